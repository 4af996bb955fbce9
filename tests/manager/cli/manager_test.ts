import assert from "node:assert/strict";
import { readAddress } from "../../../src/base/address.ts";
import { sendManagerRequest } from "../../../src/manager/host/manager_client.ts";
import { connectTcp } from "../../../src/net/tcp_client.ts";
import { assertRefused, type Ending, portInUse } from "../../cli/processes.ts";
import { refuses, runHere, startHere } from "../../cli/run_here.ts";
import { addressOf, Group, plain, startManager } from "../../compare/cli/group.ts";
import { ownSecret } from "../../own_secret.ts";
import { ioTest } from "../../permissions.ts";
import { testWith } from "../../requirements.ts";

ioTest("manager list prints the group, as a table and as JSON", async () => {
  await using group = await Group.start(
    ["--topology", "aws-2020", "--region", "eu-west-1"],
    ["--listen", "127.0.0.1:0", "--advertise", "192.0.2.7:7001"],
  );
  const [p0, p1] = await Promise.all(group.peers.map((peer) => peer.event("listening")));
  const { code, events, stderr } = await list(group.address, "--json", "--quiet");
  assert.equal(stderr, "");
  assert.equal(code, 0);
  const byName = events.toSorted((a, b) => String(a.name).localeCompare(String(b.name)));
  assert.deepEqual(byName.map(({ ageMs: _, ...rest }) => rest), [
    {
      event: "member",
      name: "p0",
      address: p0!.address,
      control: p0!.control,
      region: "eu-west-1",
    },
    {
      event: "member",
      name: "p1",
      address: "192.0.2.7:7001",
      control: `192.0.2.7:${String(p1!.control).split(":")[1]}`,
      region: null,
    },
  ]);
  for (const { ageMs } of events) assert.ok(Number.isInteger(ageMs) && ageMs as number >= 0);

  const { stdout } = await list(group.address);
  const [header, ...rows] = stdout.trimEnd().split("\n");
  assert.match(header!, /^name +address +control +region +registered$/);
  assert.match(
    rows.toSorted()[0]!,
    new RegExp(`^p0 +${p0!.address} +${p0!.control} +eu-west-1 +\\d+ s ago$`),
  );
  assert.match(rows.toSorted()[1]!, /^p1 +192\.0\.2\.7:7001 +192\.0\.2\.7:\d+ +- +\d+ s ago$/);
});

ioTest("manager list reports an empty group", async () => {
  await using group = await Group.start();
  assert.deepEqual(await list(group.address), {
    code: 0,
    signal: null,
    stdout: "No process is registered\n",
    stderr: "",
    events: [],
  });
  assert.equal((await list(group.address, "--json", "--quiet")).stdout, "");
});

ioTest("manager list without a manager is one line", async () => {
  assertRefused(
    await list("127.0.0.1:1"),
    1,
    "mpcomm manager list: No manager at 127.0.0.1:1 (connection refused: is it running on this machine?)",
  );
});

ioTest("a manager's port that is in use is named, and so is another manager there", async () => {
  await using group = await Group.start();
  const { port } = group.manager.address;
  await refuses(
    ["manager", "--listen", group.address],
    portInUse("mpcomm manager", port, " by another group manager, which you can use"),
    1,
  );
});

ioTest("whatever else uses a manager's port isn't taken for a manager", async () => {
  using other = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const served = other.accept().then((connection) => connection.close());
  const { port } = other.addr;
  await refuses(
    ["manager", "--listen", `127.0.0.1:${port}`],
    portInUse("mpcomm manager", port),
    1,
  );
  await served;
});

testWith("POSIX signals")(
  "a peer that leaves is removed immediately, and a silent one after its lease",
  async () => {
    await using manager = startManager();
    const address = await addressOf(manager);
    await using leaving = startHere(["peer", "--manager", address, "--name", "p0"]);
    await using staying = startHere(["peer", "--manager", address, "--name", "p2", "--json"]);
    const { control } = await staying.event("listening");
    await leaving.stop();
    await manager.event("member", ({ change, name }) => change === "left" && name === "p0");

    const idle = [address, String(control)].map((server) => untilClosed(server));
    using nonsense = await connectTcp("manager", readAddress(address)!, ownSecret());
    await nonsense.send("nonsense");
    while (await nonsense.receive() !== undefined);
    const nowhere = { host: "127.0.0.1", port: 9 };
    const silent = { name: "p1", udp: nowhere, control: nowhere, region: null };
    await sendManagerRequest(readAddress(address)!, { type: "register", ...silent }, ownSecret());
    assert.deepEqual(await names(address), ["p1", "p2"], "its lease is still on");
    await manager.event("member", ({ change, name }) => change === "expired" && name === "p1");
    assert.deepEqual(await names(address), ["p2"]);
    await Promise.all(idle);
    manager.kill("SIGTERM");
    const { code, stderr } = await manager.end();
    assert.match(stderr, /warning: 1 connection sent malformed data/);
    assert.equal(code, 143);
  },
);

ioTest("peers outlive their manager, and register with the next one at its address", async () => {
  await using group = await Group.start(...plain(2));
  await group.manager.close();
  await using manager = startHere(["manager", "--listen", group.address, "--json"]);
  await manager.count("member", 2);
  await group.comparesCleanly(10, "--peers", "2", "--messages", "5", "--interval", "1-3ms");
});

/** Connects, says this or nothing, and resolves when the server has had enough of it. */
async function untilClosed(address: string): Promise<void> {
  const { host: hostname, port } = readAddress(address)!;
  const connection = await Deno.connect({ hostname, port });
  await new Response(connection.readable).bytes();
}

async function names(manager: string): Promise<string[]> {
  const { events } = await list(manager, "--json");
  return events.map(({ name }) => String(name)).toSorted();
}

async function list(manager: string, ...more: string[]): Promise<Ending> {
  return await runHere(["manager", "list", "--manager", manager, ...more]);
}
