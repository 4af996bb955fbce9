import assert from "node:assert/strict";
import { jetstreamManager } from "@nats-io/jetstream";
import { Kvm } from "@nats-io/kv";
import { connect } from "@nats-io/transport-node";
import { formatAddress } from "../../../src/base/address.ts";
import { RunningProcess, runToEnd } from "../../cli/processes.ts";
import { runHere, startHere } from "../../cli/run_here.ts";
import { freePort } from "../../free_ports.ts";
import { ioTest } from "../../permissions.ts";
import { NATS_SERVER, NatsCluster, WITHOUT_SYNC } from "../../persistent/nats_cluster.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";

const WITH_SERVER = { ignore: NATS_SERVER === null };

/** A coordinator on the first server, whose URL begins like this. */
function words(cluster: NatsCluster, start = "nats://", name = ""): string[] {
  const store = `${start}${formatAddress(cluster.addresses[0]!)}${name}`;
  const monitor = formatAddress(cluster.monitors[0]!);
  return [
    "coordinator",
    "--listen",
    "127.0.0.1:0",
    "--td",
    "60",
    "--json",
    ...WITHOUT_SYNC,
    "--store",
    store,
    "--monitor",
    monitor,
  ];
}

ioTest("a coordinator waits for its servers until it is stopped", async () => {
  await using coordinator = startHere([
    "coordinator",
    "--listen",
    "127.0.0.1:0",
    "--td",
    "60",
    "--store",
    `nats://127.0.0.1:${freePort()}`,
  ]);
  await coordinator.complaint(/no NATS server answers .*; trying again/);
  assert.equal((await coordinator.stop()).code, 143);
});

ioTest(
  "a login comes from the URL or the environment, and is never shown",
  WITH_SERVER,
  async () => {
    const more = 'authorization { user: ada, password: "s3,cr/et@" }';
    await using cluster = await NatsCluster.start({ size: 1, more });
    const refused = await runToEnd(words(cluster, "nats://ada:wrong@"));
    assert.equal(refused.code, 2);
    assert.match(refused.stderr, /refuses the user, password or token/);
    assert.doesNotMatch(refused.stderr, /wrong/);
    const env = { NATS_USER: "ada", NATS_PASSWORD: "s3,cr/et@" };
    for (const [start, options] of [["nats://ada:s3,cr/et@@", {}], ["nats://", { env }]] as const) {
      await using coordinator = RunningProcess.start(words(cluster, start), options);
      await coordinator.event("role");
      const address = `${(await coordinator.event("listening")).address}`;
      const file = `${cluster.storeOf(0)}/backup.db`;
      const backup = await runHere(["coordinator", "backup", file, "--coordinator", address]);
      assert.match(backup.stderr, /without a login: set NATS_USER .* or NATS_NKEY\)\n$/);
      assert.doesNotMatch(coordinator.stdout + coordinator.stderr, /s3/);
    }
  },
);

ioTest(
  "the documented permissions are enough, and a missing one is named",
  WITH_SERVER,
  async () => {
    const user = (name: string, subscribe: string) =>
      `{ user: ${name}, password: p, permissions: { subscribe: [${subscribe}], ` +
      'publish: ["mpcomm.g.>", "$JS.API.>", "$KV.g.>", "_INBOX.>"] } }';
    const users = [user("ada", '"mpcomm.g.>", "_INBOX.>"'), user("ben", '"_INBOX.>"')];
    const more = `authorization { users: [${users}] }`;
    await using cluster = await NatsCluster.start({ size: 1, more });
    await using running = new AsyncDisposableStack();
    for (const role of ["leader", "follower"]) {
      const coordinator = running.use(RunningProcess.start(words(cluster, "nats://ada:p@", "/g")));
      assert.equal((await coordinator.event("role")).role, role);
    }
    const { code, stderr } = await runToEnd(words(cluster, "nats://ben:p@", "/g"));
    assert.equal(code, 1);
    assert.match(stderr, /lacks the permission for a subscription on mpcomm\.g\.coordinators\./);
  },
);

ioTest("a server's certificate must be for the address that is named", WITH_SERVER, async () => {
  using folder = new TemporaryFolder();
  const openssl = async (line: string) => {
    const options = { args: line.split(" "), cwd: `${folder}` };
    assert.ok((await new Deno.Command("openssl", options).output()).success);
  };
  const certify = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2";
  await openssl(`${certify} -subj /CN=ca -keyout ca.key -out ca.pem`);
  const env = { NATS_CA: `${folder}/ca.pem` };
  for (const name of ["IP:127.0.0.1", "DNS:localhost"]) {
    await openssl(
      `${certify} -subj /CN=s -keyout s.key -out s.pem -CA ca.pem -CAkey ca.key ` +
        `-addext basicConstraints=CA:FALSE -addext subjectAltName=${name}`,
    );
    const more = `tls { cert_file: "${folder}/s.pem", key_file: "${folder}/s.key" }`;
    await using cluster = await NatsCluster.start({ size: 1, more });
    await using coordinator = RunningProcess.start(words(cluster, "tls://"), { env });
    if (name.startsWith("IP")) await coordinator.event("role");
    else assert.match((await coordinator.end()).stderr, /TLS fails: .*127\.0\.0\.1/);
    const missing = await runToEnd(words(cluster, "tls://"), { env: { NATS_CA: "none.pem" } });
    assert.equal(missing.code, 2);
    assert.match(missing.stderr, /NATS_CA: none\.pem: no such file/);
  }
});

ioTest(
  "another program's stream or bucket is neither used nor deleted",
  WITH_SERVER,
  async () => {
    await using cluster = await NatsCluster.start({ size: 1 });
    const connection = await connect({ servers: formatAddress(cluster.addresses[0]!) });
    await using _ = { [Symbol.asyncDispose]: () => connection.close() };
    const { streams } = await jetstreamManager(connection);
    await streams.add({ name: "orders", subjects: ["orders"] });
    await new Kvm(connection).create("shop");
    for (const [what, name] of [["stream", "orders"], ["bucket", "shop"]]) {
      for (const more of [[], ["--fresh"]]) {
        const { code, stderr } = await runToEnd([
          ...words(cluster, "nats://", `/${name}`),
          ...more,
        ]);
        assert.equal(code, 2);
        assert.match(stderr, new RegExp(`the ${what} ${name} belongs to another program`));
      }
    }
    assert.deepEqual((await streams.names().next()).sort(), ["KV_shop", "orders"]);
  },
);

/** A server that sends this INFO, answers one PING, and closes the connection on anything else. */
function fakeServer(info: object) {
  const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const encoder = new TextEncoder();
  const serve = async (connection: Deno.Conn) => {
    await connection.write(
      encoder.encode(`INFO ${JSON.stringify({ proto: 1, version: "2.10.0", ...info })}\r\n`),
    );
    for await (const bytes of connection.readable) {
      const text = new TextDecoder().decode(bytes);
      if (text.includes("PING")) await connection.write(encoder.encode("PONG\r\n"));
      else if (!text.startsWith("CONNECT")) break;
    }
  };
  void (async () => {
    for await (const connection of listener) serve(connection).catch(() => {});
  })();
  return listener;
}

function withStore(store: string): string[] {
  return ["coordinator", "--listen", "127.0.0.1:0", "--td", "60", "--store", store];
}

ioTest("a server that exits during the TLS handshake is waited for", async () => {
  using server = fakeServer({ tls_required: true });
  await using coordinator = RunningProcess.start(withStore(`tls://127.0.0.1:${server.addr.port}`));
  await coordinator.complaint(/no NATS server answers .*; trying again/);
});

ioTest("a server that has disabled JetStream isn't a usage error", async () => {
  using server = fakeServer({ jetstream: false, max_payload: 2 ** 20 });
  const { code, stderr } = await runToEnd(withStore(`nats://127.0.0.1:${server.addr.port}`));
  assert.match(stderr, /the server runs without JetStream/);
  assert.equal(code, 1);
});
