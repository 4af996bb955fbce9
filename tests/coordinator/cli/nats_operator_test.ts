/**
 * What an operator can do to the stream and the bucket of real servers. The scenarios in
 * `protocol/replication/repair_test.ts` have more cases; these show that the servers behave as there.
 */

import assert from "node:assert/strict";
import { jetstreamManager } from "@nats-io/jetstream";
import { connect, type NatsConnection } from "@nats-io/transport-node";
import { formatAddress } from "../../../src/base/address.ts";
import { decodeEntry } from "../../../src/persistent/wire/stored_data.ts";
import { ask } from "../../cli/nodes.ts";
import { runHere } from "../../cli/run_here.ts";
import { ioTest } from "../../permissions.ts";
import { got, runCommands } from "../../persistent/cli/persistent_group.ts";
import { type ClusterOptions, NATS_SERVER, NatsCluster } from "../../persistent/nats_cluster.ts";
import { ReplicatedGroup } from "./replicated_group.ts";

type Participant = Awaited<ReturnType<ReplicatedGroup["startAll"]>>[number];

/** Ada has sent "one", and Ben is offline. */
interface Scene {
  readonly group: ReplicatedGroup;
  readonly ada: Participant;
  readonly ben: Participant;
  readonly connection: NatsConnection;
  readonly streams: Awaited<ReturnType<typeof jetstreamManager>>["streams"];
}

function withGroup(
  name: string,
  options: ClusterOptions,
  test: (scene: Scene) => Promise<void>,
): void {
  ioTest(`a NATS operator: ${name}`, { ignore: NATS_SERVER === null }, async () => {
    await using cluster = await NatsCluster.start({ size: 1, syncs: false, ...options });
    await using group = new ReplicatedGroup(cluster.words(), 1);
    await (await group.startCoordinator(0)).event("role");
    const [ada, ben] = await group.startAll("ada", "ben");
    await runCommands(ben!, "disconnect");
    await runCommands(ada!, "msend one");
    const connection = await connect({ servers: formatAddress(cluster.addresses[0]!) });
    await using _ = { [Symbol.asyncDispose]: () => connection.close() };
    const { streams } = await jetstreamManager(connection);
    await test({ group, ada: ada!, ben: ben!, connection, streams });
  });
}

/** Kills the coordinator, and lets Ben fetch his messages from the next one. */
async function bensTextsUpTo({ group, ben }: Scene, last: string): Promise<string[]> {
  await group.kill(0);
  await (await group.startCoordinator(0)).event("role");
  await runCommands(ben, "join");
  await got(ben, last);
  return group.texts("ben");
}

/** Saves a stream as `nats stream backup` does. Returns a function that restores it. */
async function snapshot({ connection }: Scene, name: string): Promise<() => Promise<void>> {
  const request = async (subject: string, body: unknown) => {
    const data = body instanceof Uint8Array ? body : JSON.stringify(body);
    const reply = await connection.request(subject, data, { timeout: 20_000 });
    const answer = reply.data.length === 0 ? {} : reply.json<Record<string, unknown>>();
    assert.equal(answer.error, undefined);
    return answer;
  };
  const inbox = `snapshots.${crypto.randomUUID()}`;
  const parts = connection.subscribe(inbox);
  const saved = await request(`$JS.API.STREAM.SNAPSHOT.${name}`, { deliver_subject: inbox });
  const chunks: Uint8Array[] = [];
  for await (const part of parts) {
    chunks.push(new Uint8Array(part.data));
    if (part.data.length === 0) break;
    part.respond();
  }
  return async () => {
    await request(`$JS.API.STREAM.DELETE.${name}`, new Uint8Array());
    const { config, state } = saved;
    const target = await request(`$JS.API.STREAM.RESTORE.${name}`, { config, state });
    for (const chunk of chunks) await request(String(target.deliver_subject), chunk);
  };
}

withGroup("a purge and a foreign message lose nothing", { size: 3 }, async (scene) => {
  const { group, ada, streams, connection } = scene;
  await streams.purge("mpcomm");
  await streams.purge("KV_mpcomm");
  await runCommands(ada, "msend two");
  await group.coordinators[0]!.complaint(/the stream has been purged: the store has been repaired/);
  await connection.request("mpcomm.mpcomm.entries", "hello");
  await runCommands(ada, "msend three");
  assert.deepEqual(await bensTextsUpTo(scene, "three"), ["one", "two", "three"]);
});

withGroup("only the messages of deleted entries are skipped", {}, async (scene) => {
  const { ada, ben, streams } = scene;
  await runCommands(ada, "msend two", "msend three", "msend four");
  const indexOf = async (text: string): Promise<number> => {
    for (let seq = 1;; seq++) {
      const { messages } = decodeEntry((await streams.getMessage("mpcomm", { seq }))!.data);
      if (messages.some(({ payload }) => new TextDecoder().decode(payload) === text)) return seq;
    }
  };
  const two = await indexOf("two");
  const three = await indexOf("three");
  await streams.purge("mpcomm", { seq: two });
  await streams.deleteMessage("mpcomm", three);
  await runCommands(ada, "msend five");
  assert.deepEqual(await bensTextsUpTo(scene, "five"), ["two", "four", "five"]);
  await ben.complaint(/message 1 was deleted/);
  await ben.complaint(/message 3 was deleted/);
});

withGroup("the bucket may be saved after the stream", {}, async (scene) => {
  const { group, ada, ben } = scene;
  const restoreStream = await snapshot(scene, "mpcomm");
  await runCommands(ada, "msend lost", "disconnect");
  const restoreBucket = await snapshot(scene, "KV_mpcomm");
  await group.kill(0);
  await restoreStream();
  await restoreBucket();
  const coordinator = await group.startCoordinator(0);
  await coordinator.complaint(/an older copy: messages after 1, at least up to 2, are lost/);
  await runCommands(ben, "join", "msend two");
  await ben.complaint(/restored/);
  await got(ben, "two");
  assert.deepEqual(group.texts("ben"), ["one", "two"]);
});

withGroup("a participant reports why its requests get no answer", {}, async (scene) => {
  const { ada, ben, streams } = scene;
  await streams.update("mpcomm", { max_msg_size: 100 });
  const sent = ask(ada, "msend two");
  const joined = ask(ben, "join");
  await ada.complaint(/the stream mpcomm has max_msg_size 100.*; trying again/);
  await ben.complaint(/the stream mpcomm has max_msg_size 100.*; trying again/);
  assert.match(String((await sent).reason), /the outcome is unknown\. .* has max_msg_size 100/);
  await streams.update("mpcomm", { max_msg_size: -1 });
  assert.equal((await joined).event, "ok");
});

const LIMITS = {
  "a cluster's max_file_store": { size: 3, jetStream: "max_file_store: 2MB" },
  "an account's limit": {
    more: "accounts { A { jetstream { max_file: 2MB }, users: [{ user: a }] } }\nno_auth_user: a",
  },
};

for (const [limit, options] of Object.entries(LIMITS)) {
  withGroup(`a store at ${limit} recovers once a member has caught up`, options, async (scene) => {
    const { group, ada, ben } = scene;
    const large = `msend ${"x".repeat(200_000)}`;
    let answer = await ask(ada, large);
    while (answer.event === "ok") answer = await ask(ada, large);
    assert.match(String(answer.reason), /^Not stored: the servers are full/);
    await runCommands(ada, "msend small");
    await runCommands(ben, "join");
    await got(ben, "small");
    await group.settled(({ kept }) => kept === 1);
    await runCommands(ada, large, large, large);
    await group.caughtUp("ada", "ben");
    assert.deepEqual(group.texts("ben"), group.texts("ada"));
  });
}

withGroup("a store at max_msgs lets a member be removed, and recovers", {}, async (scene) => {
  const { group, ada, streams } = scene;
  await streams.update("mpcomm", { max_msgs: 128 });
  let answer = await ask(ada, "msend more");
  while (answer.event === "ok") answer = await ask(ada, "msend more");
  assert.match(String(answer.reason), /^Not stored: the servers are full .* max_msgs/);
  // Each status takes an entry.
  for (let count = 0; count < 150; count++) await group.status();
  const removal = await runHere(["coordinator", "remove", "ben", "--coordinator", group.place]);
  assert.equal(removal.code, 0);
  await group.settled(({ kept }) => kept === 1);
  await runCommands(ada, "msend last");
  await got(ada, "last");
});

withGroup("requests without messages don't use up a stream's max_msgs", {}, async (scene) => {
  const { group, ada, streams } = scene;
  await group.kill(0);
  await streams.update("mpcomm", { max_msgs: 128 });
  await (await group.startCoordinator(0)).event("role");
  // Each status takes an entry, and no refused message tells the leader that the stream is filling.
  for (let count = 0; count < 300; count++) await group.status();
  await runCommands(ada, "msend two");
  assert.deepEqual(await bensTextsUpTo(scene, "two"), ["one", "two"]);
});
