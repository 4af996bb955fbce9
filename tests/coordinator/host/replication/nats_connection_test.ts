/** These tests also pin the internals of the NATS library that `NatsLink` uses. */

import assert from "node:assert/strict";
import { NatsLink } from "../../../../src/coordinator/host/replication/nats_connection.ts";
import { ioTest } from "../../../permissions.ts";
import { NATS_SERVER, NatsCluster } from "../../../persistent/nats_cluster.ts";
import { makeCertificates } from "../../../persistent/nats_keys.ts";
import { TemporaryFolder } from "../../../temporary_folder.ts";
import { inTime } from "../../../waiter.ts";

const WITH_SERVER = { ignore: NATS_SERVER === null };

/** More than the kernel buffers for one connection. */
const BACKLOG_MEGABYTES = 48;

/** Connects to one of two servers, suspends that one, and leaves a write to it unfinished. */
async function openBlockedLink(owned: AsyncDisposableStack, isTls: boolean) {
  const folder = owned.use(new TemporaryFolder());
  const options = { size: 1, more: isTls ? await makeCertificates(`${folder}`) : "" };
  const first = owned.use(await NatsCluster.start(options));
  const second = owned.use(await NatsCluster.start(options));
  const link = await NatsLink.open({
    servers: [...first.addresses, ...second.addresses],
    name: "mpcomm",
    isTls,
    files: isTls ? { NATS_CA: `${folder}/ca.pem` } : {},
  });
  owned.defer(() => link.close());
  const isAtFirst = link.connection.info!.port === first.addresses[0]!.port;
  const [dead, live] = isAtFirst ? [first, second] : [second, first];
  dead.servers[0]!.kill("SIGSTOP");
  const payload = new Uint8Array(1_000_000);
  for (let i = 0; i < BACKLOG_MEGABYTES; i++) link.connection.publish("backlog", payload);
  return { link, livePort: live.addresses[0]!.port };
}

/** Returns the types of the connection's events before the next reconnect. */
async function untilReconnected({ connection }: NatsLink): Promise<string[]> {
  const types: string[] = [];
  for await (const { type } of connection.status()) {
    if (type === "reconnect") break;
    types.push(type);
  }
  return types;
}

for (const isTls of [false, true]) {
  const subject = `a ${isTls ? "TLS" : "TCP"} link with unsent data`;

  ioTest(`${subject} leaves a dead server`, WITH_SERVER, async () => {
    await using owned = new AsyncDisposableStack();
    const { link, livePort } = await openBlockedLink(owned, isTls);
    await inTime(untilReconnected(link), "failover");
    await inTime(link.connection.flush(), "reply from the other server");
    assert.equal(link.connection.info!.port, livePort);
  });

  ioTest(`${subject} can be forced to reconnect`, WITH_SERVER, async () => {
    await using owned = new AsyncDisposableStack();
    const { link } = await openBlockedLink(owned, isTls);
    const events = untilReconnected(link);
    await link.connection.reconnect();
    assert.ok(!(await inTime(events, "failover")).includes("staleConnection"));
  });

  ioTest(`${subject} can be closed`, WITH_SERVER, async () => {
    await using owned = new AsyncDisposableStack();
    const { link } = await openBlockedLink(owned, isTls);
    await inTime(link.close(), "end of the connection");
  });
}
