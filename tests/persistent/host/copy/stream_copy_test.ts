import assert from "node:assert/strict";
import { copyStore, type StoreSource } from "../../../../src/persistent/host/copy/store_copy.ts";
import { ReplicatedStore } from "../../../../src/persistent/host/copy/stream_source.ts";
import { writeReplicatedStore } from "../../../../src/persistent/host/copy/stream_target.ts";
import { JetStream } from "../../../../src/persistent/host/replication/jet_stream.ts";
import { emptyEntry } from "../../../../src/persistent/protocol/replication/entries.ts";
import { call } from "../../../../src/persistent/protocol/replication/tasks.ts";
import { ioTest } from "../../../permissions.ts";
import { NATS_SERVER, NatsCluster } from "../../nats_cluster.ts";
import {
  contentsOf,
  contentsWith,
  interleaved,
  memberAt,
  messageOf,
  sourceOf,
  UNWATCHED,
} from "./stores.ts";

function withServer(name: string, test: (jetStream: JetStream) => Promise<void>) {
  ioTest(name, { ignore: NATS_SERVER === null }, async () => {
    await using cluster = await NatsCluster.start({ size: 1, syncs: false });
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
