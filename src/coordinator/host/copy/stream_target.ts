/**
 * Writes a copy of a store to JetStream.
 *
 * Messages go into entries before the checkpoint; coordinators read those entries only when a
 * member needs the messages. Answers go into entries after the checkpoint.
 *
 * JetStream can't rename a stream, so the old stream must be deleted first. The bucket is kept. The
 * copy's first write replaces the bucket's checkpoint with a marker: a checkpoint without a store
 * name, which coordinators reject. The copy's last write replaces the marker. An interruption
 * therefore leaves either the old store, the marker, or the complete copy.
 *
 * If the bucket were deleted with the stream, an interrupted restore would look like a new, empty
 * store.
 */

import { assert } from "../../../base/assert.ts";
import type { Millis } from "../../../base/process.ts";
import type { CachedReply } from "../../../persistent/protocol/message_log.ts";
import type { Message } from "../../../persistent/protocol/messages.ts";
import { splitIntoPages } from "../../../persistent/protocol/recent_messages.ts";
import {
  type Checkpoint,
  copyPosition,
  emptyEntry,
  type Entry,
  INITIAL_POSITION,
  type StreamPosition,
  UNKNOWN_STATE,
} from "../../../persistent/protocol/replication/entries.ts";
import { call, FullFailure } from "../../../persistent/protocol/replication/tasks.ts";
import { latestTime } from "../../../persistent/protocol/steady_clock.ts";
import { encodeCachedReplies, encodeMessages } from "../../../persistent/wire/stored_data.ts";
import { drawInitialReplyNumber } from "../answer_numbers.ts";
import type { JetStream } from "../replication/jet_stream.ts";
import {
  type CopyOptions,
  type CopyResult,
  copyStore,
  type StoreSink,
  type StoreSource,
  type StoreState,
} from "./store_copy.ts";
import { ReplicatedStore } from "./stream_source.ts";

/** An item is a message or an answer. Each item takes at most 400 bytes besides its payload. */
const MAX_ITEMS_PER_ENTRY = 2048;

/** A generous upper bound on the size of an entry's other fields plus the server's overhead. */
const ENTRY_OVERHEAD_BYTES = 1024;

const COPY_TERM = "migration";

const CONCURRENT_WRITER_ERROR =
  "another process is writing to the store: stop all of its coordinators first";

export interface StreamTargetOptions extends CopyOptions {
  /** The store being replaced, if it has already been read. */
  readonly replaced?: ReplicatedStore;
  /** Called after the source has been checked, right before anything is changed. */
  readonly beforeChange?: () => Promise<void>;
  /** Called right before the old store becomes unusable. */
  readonly onChanged?: () => void;
}

/**
 * Replaces the store on the servers. The source is checked completely before anything is changed.
 *
 * @param source Must yield all messages before any answer. A file that isn't in use meets this
 * requirement.
 */
export async function writeReplicatedStore(
  jetStream: JetStream,
  source: StoreSource,
  options: StreamTargetOptions,
): Promise<CopyResult> {
  let bytes = 0;
  const copy = await copyStore(
    withSizeReports(source, (chunkBytes) => bytes += chunkBytes),
    null,
    options,
  );
  await options.beforeChange?.();
  // The term distinguishes this copy's marker from that of a concurrent copy.
  const marker: Checkpoint = { ...UNKNOWN_STATE, term: crypto.randomUUID() };
  await replaceStream(jetStream, marker, bytes, options);
  const store = new ReplicatedStore(jetStream, options.signal);
  const writer = new EntryWriter(store, copy.state);
  const { state, messages } = await copyStore(source, writer, options);
  if (state.lastSeq !== copy.state.lastSeq || messages !== copy.messages) {
    throw new Error("the original has changed meanwhile: stop all of its coordinators first");
  }
  const checkpoint = await writer.finish();
  const stored = await store.run(call("getCheckpoint", {}));
  if (stored?.checkpoint.term !== marker.term) throw new Error(CONCURRENT_WRITER_ERROR);
  await jetStream.overwriteCheckpoint("latest", checkpoint);
  const { revision } = stored;
  if (!await store.run(call("putCheckpoint", { checkpoint, revision }))) {
    throw new Error(CONCURRENT_WRITER_ERROR);
  }
  return copy;
}

/**
 * Wraps a source so that it reports approximately how many bytes each chunk would take in a stream.
 */
function withSizeReports(source: StoreSource, onBytes: (bytes: number) => void): StoreSource {
  return (sink) =>
    source({
      addMessages(messages) {
        onBytes(ENTRY_OVERHEAD_BYTES + encodeMessages(messages).length);
        return sink.addMessages(messages);
      },
      addReplies(answers, at) {
        onBytes(ENTRY_OVERHEAD_BYTES + encodeCachedReplies(answers).length);
        return sink.addReplies(answers, at);
      },
    });
}

/**
 * Writes the marker, and replaces the stream with an empty one. The key `latest` keeps the old
 * store's position, so that a repeated restore still knows which messages are lost.
 */
async function replaceStream(
  jetStream: JetStream,
  marker: Checkpoint,
  bytes: number,
  { signal, replaced = new ReplicatedStore(jetStream, signal), onChanged }: StreamTargetOptions,
): Promise<void> {
  const furthestState = await replaced.furthestState();
  await jetStream.admin.prepareNewStream(bytes);
  signal.throwIfAborted();
  const writeMarker = async () => {
    await jetStream.overwriteCheckpoint("checkpoint", marker);
    if (furthestState !== null) await jetStream.overwriteCheckpoint("latest", furthestState);
  };
  onChanged?.();
  // If the servers are full, they can store the marker only after the stream is deleted. If the
  // copy is interrupted between the deletion and that write, the old checkpoints reveal that
  // entries are missing.
  const isMarkerWritten = await writeMarker().then(() => true, (error) => {
    if (error instanceof FullFailure) return false;
    throw error;
  });
  await jetStream.admin.deleteStream();
  if (!isMarkerWritten) await writeMarker();
  await jetStream.admin.create();
}

/** Appends the entries of one copy: first all messages, then all answers. */
class EntryWriter implements StoreSink {
  readonly #store: ReplicatedStore;
  readonly #state: StoreState;
  readonly #time: Millis;
  #position: StreamPosition;
  /** The checkpoint after the messages. Null until all messages have been written. */
  #checkpoint: Checkpoint | null = null;

  constructor(store: ReplicatedStore, state: StoreState) {
    const { lastAt, members, prunedUpTo } = state;
    this.#store = store;
    this.#state = state;
    this.#time = latestTime({ lastAt, members: () => members });
    const answered = drawInitialReplyNumber();
    this.#position = { ...INITIAL_POSITION, lastSeq: prunedUpTo, prunedUpTo, answered };
  }

  async addMessages(items: readonly Message[]): Promise<void> {
    assert(this.#checkpoint === null, "messages come before answers");
    const neededMessages = items.filter(({ seq }) => seq > this.#state.prunedUpTo);
    for (const { messages } of splitIntoPages(neededMessages, MAX_ITEMS_PER_ENTRY)) {
      const { seq: lastSeq, at: lastAt } = messages.at(-1)!;
      await this.#append({ messages, lastSeq, lastAt });
    }
  }

  async addReplies(items: readonly CachedReply[]): Promise<void> {
    this.#checkpoint ??= await this.#endMessages();
    for (let i = 0; i < items.length; i += MAX_ITEMS_PER_ENTRY) {
      const answers = items.slice(i, i + MAX_ITEMS_PER_ENTRY);
      await this.#append({ answers, answered: this.#position.answered + answers.length });
    }
  }

  /** Returns the copy's checkpoint. */
  async finish(): Promise<Checkpoint> {
    return this.#checkpoint ?? await this.#endMessages();
  }

  /** Returns the checkpoint that follows the messages. */
  async #endMessages(): Promise<Checkpoint> {
    const { store, history, members, lastSeq, lastAt } = this.#state;
    // If the latest messages were lost, an empty entry records the sequence number after which
    // numbering continues.
    if (this.#position.lastSeq < lastSeq || this.#position.lastAt < lastAt) {
      await this.#append({ lastSeq, lastAt });
    }
    return {
      ...this.#position,
      time: this.#time,
      term: COPY_TERM,
      store,
      history,
      leader: null,
      members,
    };
  }

  async #append(contents: Partial<Entry>): Promise<void> {
    const entry = { ...emptyEntry(this.#position, COPY_TERM, this.#time), ...contents };
    if (!await this.#store.run(this.#store.stream.append(entry))) {
      throw new Error(CONCURRENT_WRITER_ERROR);
    }
    this.#position = copyPosition(entry);
  }
}
