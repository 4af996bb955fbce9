import assert from "node:assert/strict";
import { runToEnd } from "../../cli/processes.ts";
import { runHere } from "../../cli/run_here.ts";
import { freePort, freePorts } from "../../free_ports.ts";
import { ioTest } from "../../permissions.ts";
import {
  CAN_SYNC,
  NATS_SERVER,
  NatsCluster,
  OLD_SERVER,
  WITHOUT_SYNC,
} from "../../persistent/nats_cluster.ts";
import { ReplicatedGroup } from "./replicated_group.ts";

const COORDINATOR = ["coordinator", "--listen", "127.0.0.1:0", "--td", "60"];
const WITH_SERVER = { ignore: NATS_SERVER === null };

ioTest("an in-memory store is refused if --acknowledge requires more", async () => {
  for (const level of ["disk", "majority"]) {
    const words = [...COORDINATOR, "--store", ":memory:", "--acknowledge", level];
    const { code, stderr } = await runHere(words);
    assert.equal(code, 2);
    assert.match(stderr, new RegExp(`--acknowledge: ${level} was requested, but .* memory only`));
  }
});

ioTest("servers that don't sync are named, and refused by default", WITH_SERVER, async () => {
  await using cluster = await NatsCluster.start({ size: 1, syncs: false });
  const why = CAN_SYNC ? /n1 runs without sync_interval: always/ : /n1 is NATS 2\.9\.\d+, and only/;
  for (const level of [null, "disk"]) {
    const refused = await runToEnd([...COORDINATOR, ...cluster.words("", level)]);
    assert.equal(refused.code, 2);
    assert.match(refused.stderr, why);
    assert.equal(refused.stderr.includes("--acknowledge majority"), level === null);
  }
  await using group = new ReplicatedGroup(cluster.words("", "majority"), 1);
  await (await group.startCoordinator(0)).complaint(why);
  assert.equal((await group.status()).acknowledgement!.means, "majority");
  const { stdout } = await runHere(["coordinator", "status", "--coordinator", group.place]);
  assert.match(stdout, /at the only server, where a power cut may lose them: n1 /);
});

ioTest(
  "a server before 2.10 needs no monitoring to be known",
  { ignore: !OLD_SERVER },
  async () => {
    await using cluster = await NatsCluster.start({ size: 1, syncs: false, ...OLD_SERVER });
    await using group = new ReplicatedGroup([
      "--store",
      cluster.url(),
      "--monitor",
      `127.0.0.1:${freePort()}`,
      ...WITHOUT_SYNC,
    ], 1);
    await group.startCoordinator(0);
    const { why } = (await group.status()).acknowledgement!;
    assert.match(why!, /^n1 is NATS 2\.9\.\d+, and only 2\.10 and later have sync_interval/);
  },
);

ioTest("a server isn't assumed to sync unless it reports that", { ignore: !CAN_SYNC }, async () => {
  await using cluster = await NatsCluster.start({ size: 1 });
  const monitor = `127.0.0.1:${freePort()}`;
  const store = ["--store", cluster.url(), "--monitor", monitor];
  await using group = new ReplicatedGroup([...store, ...WITHOUT_SYNC], 1);
  await group.startCoordinator(0);
  assert.deepEqual((await group.status()).acknowledgement, {
    means: "majority",
    servers: [{ name: "n1", state: "leader", syncs: null }],
    why: `whether n1 syncs is unknown: its monitoring endpoint isn't at ${monitor}`,
  });
});

ioTest(
  "a server's sync setting is queried again after a restart",
  { ignore: !CAN_SYNC },
  async () => {
    await using cluster = await NatsCluster.start({ size: 1 });
    await using group = new ReplicatedGroup(cluster.words(), 1);
    const coordinator = await group.startCoordinator(0);
    await cluster.killServer(0);
    await cluster.startServer(0, { syncs: false, more: `http: "127.0.0.1:${freePort()}"` });
    const { code, stderr } = await coordinator.end();
    assert.equal(code, 1);
    assert.match(stderr, /whether n1 syncs is unknown/);
  },
);

ioTest("--acknowledge disk applies to every running server", { ignore: !CAN_SYNC }, async () => {
  await using cluster = await NatsCluster.start();
  await using group = new ReplicatedGroup(cluster.words("", "disk"), 1);
  await (await group.startCoordinator(0)).complaint(/are on disk at 2 or more of 3 servers/);
  const { servers } = (await group.status()).acknowledgement!;
  const follower = servers!.findIndex(({ state }) => state === "follower");
  await Promise.all([group.kill(0), cluster.killServer(follower)]);
  const coordinator = await group.startCoordinator(0);
  assert.equal((await group.status()).acknowledgement!.means, "disk");
  // Without routes, the stream's leader doesn't hear from it. They could come back at any moment.
  const [own, other] = freePorts(2).map((port) => `127.0.0.1:${port}`);
  const more = `cluster { name: c, listen: "${own}", routes: ["nats://${other}"] }`;
  await cluster.startServer(follower, { syncs: false, more });
  const { code, stderr } = await coordinator.end();
  assert.equal(code, 1);
  assert.match(stderr, /disk was requested, but .* runs without sync_interval: always\n$/);
});

ioTest(
  "an unreachable monitoring endpoint isn't a usage error",
  { ignore: !CAN_SYNC },
  async () => {
    await using cluster = await NatsCluster.start({ size: 1 });
    const store = ["--store", cluster.url(), "--monitor", `127.0.0.1:${freePort()}`];
    const { code, stderr } = await runHere([...COORDINATOR, ...store]);
    assert.match(
      stderr,
      /whether n1 syncs is unknown.* --monitor here, or .* --acknowledge majority/,
    );
    assert.equal(code, 1);
  },
);
