/**
 * Writes a copy of a store to JetStream.
 *
 * Messages go into entries before the checkpoint, which coordinators read only when a member needs them,
 * and answers into entries after it. Until the end, the checkpoint has no store name, so no coordinator
 * uses an incomplete copy.
 *
 * @module
 */

import { assert } from "../../../core/protocol/assert.ts";
import type { Millis } from "../../../core/protocol/process.ts";
import type { Answer } from "../../protocol/message_log.ts";
import type { Message } from "../../protocol/messages.ts";
import { pagesOf } from "../../protocol/recent_messages.ts";
import {
  BEGINNING,
  type Checkpoint,
  emptyEntry,
  type Entry,
  type Mark,
  markOf,
} from "../../protocol/replication/entries.ts";
import { call } from "../../protocol/replication/tasks.ts";
import { latestTime } from "../../protocol/td_rule.ts";
import type { JetStream } from "../replication/jet_stream.ts";
import {
  type Copy,
  type CopyOptions,
  copyStore,
  type StoreSink,
  type StoreSource,
  type StoreState,
} from "./store_copy.ts";
import { ReplicatedStore } from "./stream_source.ts";

/** How many messages or answers go into one entry: at most 400 bytes each, besides payloads. */
const ENTRY_ITEMS = 2048;

/** The term of a copy's entries. */
const TERM = "migration";

/** The checkpoint of an incomplete copy. */
const UNFINISHED: Checkpoint = { ...BEGINNING, term: TERM, store: "", leader: null, members: [] };

const DISTURBED = "another process is writing to the store: stop all of its coordinators first";

/** How a replicated store is written. */
export interface StreamTargetOptions extends CopyOptions {
  /** Called when the source has been checked, as the last step before anything is changed. */
  readonly beforeChange?: () => Promise<void>;
  /** Called when the earlier store is gone. */
  readonly onChanged?: () => void;
}

/** Replaces whatever the servers have. JetStream can't rename a stream,
 * so the earlier store must go first; the source is checked completely before that.
 *
 * @param source Gives all messages before any answer, as a file does that nobody is using. */
export async function writeReplicatedStore(
  jetStream: JetStream,
  source: StoreSource,
  options: StreamTargetOptions,
): Promise<Copy> {
  const copy = await copyStore(source, null, options);
  await options.beforeChange?.();
  await jetStream.destroy();
  options.onChanged?.();
  await jetStream.create();
  const writer = new EntryWriter(new ReplicatedStore(jetStream, options.signal), copy.state);
  await writer.begin();
  const { state, messages } = await copyStore(source, writer, options);
  if (state.lastSeq !== copy.state.lastSeq || messages !== copy.messages) {
    throw new Error("the original has changed meanwhile: stop all of its coordinators first");
  }
  await writer.finish();
  return copy;
}

/** Appends the entries of one copy: first all messages, then all answers. */
class EntryWriter implements StoreSink {
  readonly #store: ReplicatedStore;
  readonly #state: StoreState;
  readonly #time: Millis;
  #mark: Mark;
  /** The one that follows the messages; null until they have ended. */
  #checkpoint: Checkpoint | null = null;

  constructor(store: ReplicatedStore, state: StoreState) {
    const { lastAt, members, prunedUpTo } = state;
    this.#store = store;
    this.#state = state;
    this.#time = latestTime({ lastAt, members: () => members });
    this.#mark = { ...BEGINNING, lastSeq: prunedUpTo, prunedUpTo };
  }

  async begin(): Promise<void> {
    await this.#replaceCheckpoint(UNFINISHED);
  }

  async addMessages(all: readonly Message[]): Promise<void> {
    assert(this.#checkpoint === null, "messages come before answers");
    const needed = all.filter(({ seq }) => seq > this.#state.prunedUpTo);
    for (const { messages } of pagesOf(needed, ENTRY_ITEMS)) {
      const { seq: lastSeq, at: lastAt } = messages.at(-1)!;
      await this.#append({ messages, lastSeq, lastAt });
    }
  }

  async addAnswers(all: readonly Answer[]): Promise<void> {
    this.#checkpoint ??= await this.#endMessages();
    for (let i = 0; i < all.length; i += ENTRY_ITEMS) {
      const answers = all.slice(i, i + ENTRY_ITEMS);
      await this.#append({ answers, answered: this.#mark.answered + answers.length });
    }
  }

  async finish(): Promise<void> {
    await this.#replaceCheckpoint(this.#checkpoint ?? await this.#endMessages());
  }

  /** Returns the checkpoint that follows the messages. */
  async #endMessages(): Promise<Checkpoint> {
    const { store, history, members, lastSeq, lastAt } = this.#state;
    // If the latest messages were lost, an empty entry says where the numbers go on.
    if (this.#mark.lastSeq < lastSeq || this.#mark.lastAt < lastAt) {
      await this.#append({ lastSeq, lastAt });
    }
    return { ...UNFINISHED, ...this.#mark, time: this.#time, store, history, members };
  }

  async #append(contents: Partial<Entry>): Promise<void> {
    const entry = { ...emptyEntry(this.#mark, TERM, this.#time), ...contents };
    if (!await this.#store.run(this.#store.stream.append(entry))) throw new Error(DISTURBED);
    this.#mark = markOf(entry);
  }

  async #replaceCheckpoint(checkpoint: Checkpoint): Promise<void> {
    const stored = await this.#store.run(call("getCheckpoint", {}));
    if (stored !== null && stored.checkpoint.store !== "") throw new Error(DISTURBED);
    const revision = stored?.revision ?? 0;
    const isWritten = await this.#store.run(call("putCheckpoint", { checkpoint, revision }));
    if (!isWritten) throw new Error(DISTURBED);
  }
}
