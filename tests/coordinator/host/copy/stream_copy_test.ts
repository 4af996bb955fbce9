import assert from "node:assert/strict";
import {
  copyStore,
  lostUpTo,
  type StoreSource,
} from "../../../../src/coordinator/host/copy/store_copy.ts";
import { ReplicatedStore } from "../../../../src/coordinator/host/copy/stream_source.ts";
import { writeReplicatedStore } from "../../../../src/coordinator/host/copy/stream_target.ts";
import { JetStream } from "../../../../src/coordinator/host/replication/jet_stream.ts";
import { emptyEntry } from "../../../../src/persistent/protocol/replication/entries.ts";
import { REPLICATION_LIMITS } from "../../../../src/persistent/protocol/replication/limits.ts";
import { StoreReader } from "../../../../src/persistent/protocol/replication/store_reader.ts";
import { call } from "../../../../src/persistent/protocol/replication/tasks.ts";
import { ioTest } from "../../../permissions.ts";
import { type ClusterOptions, NATS_SERVER, NatsCluster } from "../../../persistent/nats_cluster.ts";
import {
  type Contents,
  contentsOf,
  contentsWith,
  interleaved,
  memberAt,
  messageOf,
  sourceOf,
  UNWATCHED,
} from "./stores.ts";

function withServer(
  name: string,
  test: (jetStream: JetStream) => Promise<void>,
  options: ClusterOptions = {},
) {
  ioTest(name, { ignore: NATS_SERVER === null }, async () => {
    await using cluster = await NatsCluster.start({ size: 1, syncs: false, ...options });
    const place = { servers: cluster.addresses, name: "mpcomm", isTls: false };
    const jetStream = await JetStream.connect(place);
    try {
      await test(jetStream);
    } finally {
      await jetStream.close();
    }
  });
}

function streamSource(jetStream: JetStream): StoreSource {
  return (sink) => new ReplicatedStore(jetStream).copyTo(sink);
}

withServer("a copy on JetStream has everything, with gaps too", async (jetStream) => {
  const gaps = [{ first: 1, last: 2 }, { first: 10, last: 19 }, { first: 48, last: 50 }];
  for (const contents of [contentsWith(0), contentsWith(50), contentsWith(50, gaps)]) {
    await writeReplicatedStore(jetStream, sourceOf(contents), UNWATCHED);
    assert.deepEqual(await contentsOf(streamSource(jetStream)), contents);
  }
});

withServer("a source that fails leaves the store on JetStream as it was", async (jetStream) => {
  await writeReplicatedStore(jetStream, sourceOf(contentsWith(5)), UNWATCHED);
  const failing: StoreSource = async (sink) => {
    await sourceOf(contentsWith(9))(sink);
    throw new Error("damaged at its very end");
  };
  await assert.rejects(writeReplicatedStore(jetStream, failing, UNWATCHED), /very end/);
  assert.deepEqual(await contentsOf(streamSource(jetStream)), contentsWith(5));
});

withServer("a stream that is purged meanwhile is copied as of one moment", async (jetStream) => {
  await writeReplicatedStore(jetStream, sourceOf(contentsWith(100)), UNWATCHED);
  const store = new ReplicatedStore(jetStream);
  const { last } = await store.run(store.stream.bounds());
  const mark = (await store.run(store.stream.get(last)))!;
  const entry = {
    ...emptyEntry(mark, mark.term, mark.time),
    messages: [messageOf(101)],
    lastSeq: 101,
    lastAt: messageOf(101).at,
    prunedUpTo: 90,
    members: [memberAt(90)],
  };
  let reads = 0;
  const source = interleaved(streamSource(jetStream), async () => {
    if (++reads !== 1) return;
    assert.ok(await store.run(store.stream.append(entry)));
    await store.run(call("purge", { before: 91 }));
  });
  const { state, messages, answers } = await contentsOf(source);
  assert.deepEqual([state.lastSeq, state.members], [101, [memberAt(90)]]);
  assert.deepEqual(messages, contentsWith(101).messages.slice(90));
  assert.deepEqual(answers, contentsWith(100).answers);
});

withServer("a stream that has lost needed messages isn't copied", async (jetStream) => {
  await writeReplicatedStore(jetStream, sourceOf(contentsWith(100)), UNWATCHED);
  await new ReplicatedStore(jetStream).run(call("purge", { before: 31 }));
  await assert.rejects(copyStore(streamSource(jetStream), null, UNWATCHED), /messages 1 to 30/);
});

const KILLED = new Error("killed");

/** The connection of a process that is killed after this many calls. */
function killedAfter(jetStream: JetStream, calls: number): JetStream {
  const wrap = <T extends object>(object: T): T =>
    new Proxy(object, {
      get(target, name) {
        const value = Reflect.get(target, name);
        if (name === "admin") return wrap(value as object);
        if (typeof value !== "function") return value;
        return (...args: unknown[]) =>
          calls-- > 0 ? value.apply(target, args) : Promise.reject(KILLED);
      },
    });
  return wrap(jetStream);
}

/** What a coordinator would serve; null if it would refuse the store as incomplete. */
async function served(jetStream: JetStream): Promise<Contents | null> {
  const store = new ReplicatedStore(jetStream);
  try {
    await store.run(StoreReader.open(store.stream, { limits: REPLICATION_LIMITS, seed: 0 }));
  } catch (error) {
    assert.match((error as Error).message, /a restore or a migration to it hasn't finished/);
    return null;
  }
  return await contentsOf(streamSource(jetStream));
}

withServer("an interrupted restore leaves the old store or a refused one", async (jetStream) => {
  const old = contentsWith(5);
  const backup = contentsWith(3);
  const restore = (calls: number) =>
    writeReplicatedStore(killedAfter(jetStream, calls), sourceOf(backup), UNWATCHED)
      .then(() => true, (error) => {
        assert.equal(error, KILLED);
        return false;
      });
  let refusals = 0;
  for (let calls = 0;; calls++) {
    await writeReplicatedStore(jetStream, sourceOf(old), UNWATCHED);
    if (await restore(calls)) break;
    const contents = await served(jetStream);
    if (contents !== null) assert.deepEqual(contents, old, `after ${calls} calls`);
    else refusals++;
  }
  assert.ok(refusals > 0);
  assert.deepEqual(await served(jetStream), backup);

  // A coordinator may be waiting while the restore is repeated.
  await interruptRestore(jetStream, backup);
  for (let calls = 0; !await restore(calls); calls++) {
    assert.equal(await served(jetStream), null, `after ${calls} calls of the repetition`);
  }
  assert.deepEqual(await served(jetStream), backup);
});

/** Stops a restore when it has written its first message. */
async function interruptRestore(jetStream: JetStream, backup: Contents): Promise<void> {
  const stop = new AbortController();
  await assert.rejects(writeReplicatedStore(jetStream, sourceOf(backup), {
    signal: stop.signal,
    onProgress: (step) => step === "copied" && stop.abort(),
  }));
}

withServer("a repeated restore still knows which messages are lost", async (jetStream) => {
  const backup = contentsWith(3);
  await writeReplicatedStore(jetStream, sourceOf(contentsWith(9)), UNWATCHED);
  await interruptRestore(jetStream, backup);
  await interruptRestore(jetStream, backup);
  const store = new ReplicatedStore(jetStream);
  assert.equal(await store.isUsed(), false);
  assert.equal(lostUpTo(backup.state, await store.head()), 9);
});

withServer("a restore doesn't complete the copy of a concurrent one", async (jetStream) => {
  const backup = contentsWith(3);
  let reads = 0;
  const overtaken: StoreSource = async (sink) => {
    const state = await sourceOf(backup)(sink);
    if (++reads === 2) await interruptRestore(jetStream, contentsWith(9));
    return state;
  };
  await assert.rejects(writeReplicatedStore(jetStream, overtaken, UNWATCHED), /another process/);
  assert.equal(await served(jetStream), null);
});

withServer("a restore that may not delete the stream changes nothing", async (jetStream) => {
  await writeReplicatedStore(jetStream, sourceOf(contentsWith(5)), UNWATCHED);
  const restore = writeReplicatedStore(jetStream, sourceOf(contentsWith(3)), UNWATCHED);
  await assert.rejects(restore, /lacks the permission/);
  assert.deepEqual(await served(jetStream), contentsWith(5));
}, {
  more: `no_auth_user: u
    authorization { users: [{ user: u, password: p, permissions: {
      publish: { deny: "$JS.API.STREAM.DELETE.>" } } }] }`,
});

withServer("a restore replaces a store that has filled the server", async (jetStream) => {
  await writeReplicatedStore(jetStream, sourceOf(contentsWith(5)), UNWATCHED);
  const store = new ReplicatedStore(jetStream);
  let mark = (await store.run(store.stream.get((await store.run(store.stream.bounds())).last)))!;
  await assert.rejects(async () => {
    for (;;) {
      mark = { ...emptyEntry(mark, mark.term, mark.time), padding: new Uint8Array(100_000) };
      assert.ok(await store.run(store.stream.append(mark)));
    }
  }, /full/);
  await writeReplicatedStore(jetStream, sourceOf(contentsWith(3)), UNWATCHED);
  assert.deepEqual(await served(jetStream), contentsWith(3));
}, { jetStream: "max_file_store: 1MB" });

const SIZE_LIMITS: Readonly<Record<string, ClusterOptions>> = {
  "the server": { jetStream: "max_file_store: 2MB" },
  "the cluster": { size: 3, jetStream: "max_file_store: 2MB" },
  "the account": {
    more: `no_auth_user: u
      accounts { A: { jetstream: { max_file: 2MB }, users: [{ user: u, password: p }] } }`,
  },
};

for (const [limit, options] of Object.entries(SIZE_LIMITS)) {
  withServer(`a backup that is too large for ${limit} changes nothing`, async (jetStream) => {
    const restore = (count: number) => {
      const contents = contentsWith(count);
      const messages = contents.messages.map(({ seq }) => messageOf(seq, 50_000));
      return writeReplicatedStore(jetStream, sourceOf({ ...contents, messages }), UNWATCHED);
    };
    await restore(25);
    await assert.rejects(restore(50), /nothing was deleted, because .* 2\.4 MiB/);
    assert.equal((await served(jetStream))?.messages.length, 25);
    await restore(30); // It fits only without the old store.
    assert.equal((await served(jetStream))?.messages.length, 30);
  }, options);
}
