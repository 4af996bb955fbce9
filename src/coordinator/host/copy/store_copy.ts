/**
 * Copies a store, for backup, restore and migration. A source streams its messages and answers (the
 * replies that are stored to deduplicate retried requests) into a target, in constant memory. The
 * source and the target may each be a file or JetStream.
 *
 * A source may be in use, and the copy never blocks the source's coordinator. Stored messages are
 * immutable and are only pruned from the front, so a source takes a snapshot of the state and
 * copies the messages up to that point. If some messages are pruned before they are copied, the
 * source takes a later snapshot, in which they are no longer needed. That is why the state is
 * copied last, and why it may mark messages as pruned even though the target already has them.
 *
 * A copy made by the coordinator would share its thread, and expose every message on its port.
 * SQLite's backup API restarts at each write by another process, and one long read transaction
 * would let the WAL grow. A backup is an ordinary store file, so that every reader of stores can
 * use it.
 */

import { setImmediate } from "node:timers/promises";
import type { Millis } from "../../../base/process.ts";
import { TransientError } from "../../../os/transient_error.ts";
import type { CachedReply, MemberRecord } from "../../../persistent/protocol/message_log.ts";
import type { Message } from "../../../persistent/protocol/messages.ts";
import { DEFAULT_REPLY_CACHE_CAPACITY } from "../../../persistent/protocol/reply_cache.ts";
import {
  compareLogWithStore,
  type Deletion,
  type HistoryLog,
  MAX_DELETIONS,
  recordRestore,
  type Restore,
  type StoreHistory,
} from "../../../persistent/protocol/store_history.ts";

/** A store's identity and latest sequence number. */
export interface StoreHead {
  readonly store: string;
  readonly history: StoreHistory;
  /** 0 if there hasn't been a message yet. */
  readonly lastSeq: number;
}

/** A snapshot of a store, without its messages and answers. */
export interface StoreState extends StoreHead {
  /** The latest message's time, or 0 if there hasn't been a message yet. */
  readonly lastAt: Millis;
  /** Messages up to this sequence number are no longer needed. */
  readonly prunedUpTo: number;
  readonly members: readonly MemberRecord[];
}

/**
 * Receives a store's messages and answers, both in order from oldest to newest, at most a few
 * megabytes at a time.
 */
export interface StoreSink {
  /** Receives one or more consecutive messages. */
  addMessages(messages: readonly Message[]): Promise<void>;
  /** Receives one or more answers, none of them later than `at`. */
  addReplies(answers: readonly CachedReply[], at: Millis): Promise<void>;
}

/**
 * Reads a whole store into a sink, and returns the store's state. A source can be called
 * repeatedly.
 *
 * @throws {Error} with a one-line message if the store can't be read, or any error from the sink.
 */
export type StoreSource = (sink: StoreSink) => Promise<StoreState>;

export interface CopyOptions {
  /** Cancels the copy. */
  readonly signal: AbortSignal;
  /** Called with the number of messages checked or copied so far. */
  readonly onProgress: (step: "checked" | "copied", messages: number) => void;
}

/** A finished copy. */
export interface CopyResult {
  readonly state: StoreState;
  /** The number of copied messages that may still be needed. */
  readonly messages: number;
  readonly answers: number;
}

/**
 * The approximate number of messages or answers per read. Larger chunks would be promoted out of
 * the garbage collector's young generation, and would then use much more memory.
 */
export const CHUNK_ITEMS = 1024;

/** The maximum number of snapshots that a source takes before it gives up. */
export const MAX_SNAPSHOT_ATTEMPTS = 32;

/** Returns the error for a source that has reached `MAX_SNAPSHOT_ATTEMPTS`. */
export function prunedTooFastError(): Error {
  return new TransientError(
    "the store is pruned faster than it can be read: try again under lighter load, or from a " +
      "machine closer to the store",
  );
}

/** Runs a generator's steps, and yields to the event loop between them. */
export async function runSteps(steps: Iterable<void>, signal?: AbortSignal): Promise<void> {
  for (const _ of steps) {
    await setImmediate();
    signal?.throwIfAborted();
  }
}

/** A copy failed because of its source. */
export class SourceError extends Error {
  constructor(override readonly cause: Error) {
    super(cause.message);
  }
}

/** The source is inconsistent. */
export class DamagedSourceError extends Error {
  constructor(problem: string) {
    super(`the store is damaged: ${problem}`);
  }
}

/**
 * Copies a source into a sink, or only checks the source if `sink` is null.
 *
 * @throws {SourceError} or the signal's reason, or any error from the sink.
 */
export async function copyStore(
  source: StoreSource,
  sink: StoreSink | null,
  options: CopyOptions,
): Promise<CopyResult> {
  const verifier = new VerifyingSink(sink, options);
  try {
    return verifier.finish(await source(verifier));
  } catch (error) {
    options.signal.throwIfAborted();
    throw verifier.isErrorFromSink ? error : new SourceError(error as Error);
  }
}

/** Wraps a sink, and checks that no needed message is missing. */
class VerifyingSink implements StoreSink {
  /** Whether an error thrown now is the wrapped sink's: true during a call, and after it fails. */
  isErrorFromSink = false;
  readonly #sink: StoreSink | null;
  readonly #options: CopyOptions;
  readonly #gaps: Deletion[] = [];
  #lastSeq = 0;
  #messageCount = 0;
  #replyCount = 0;

  constructor(sink: StoreSink | null, options: CopyOptions) {
    this.#sink = sink;
    this.#options = options;
  }

  async addMessages(messages: readonly Message[]): Promise<void> {
    const firstSeq = messages[0]!.seq;
    if (firstSeq <= this.#lastSeq) throw new DamagedSourceError(`it has message ${firstSeq} twice`);
    if (firstSeq > this.#lastSeq + 1) {
      this.#gaps.push({ first: this.#lastSeq + 1, last: firstSeq - 1 });
    }
    this.#lastSeq = messages.at(-1)!.seq;
    await this.#forward((sink) => sink.addMessages(messages));
    this.#messageCount += messages.length;
    this.#options.onProgress(this.#sink === null ? "checked" : "copied", this.#messageCount);
  }

  async addReplies(answers: readonly CachedReply[], at: Millis): Promise<void> {
    await this.#forward((sink) => sink.addReplies(answers, at));
    this.#replyCount += answers.length;
  }

  finish(state: StoreState): CopyResult {
    this.#options.signal.throwIfAborted();
    const { lastSeq, prunedUpTo, history } = state;
    if (this.#lastSeq > lastSeq) throw new DamagedSourceError(`it has messages after its last one`);
    let messageCount = lastSeq - prunedUpTo;
    for (const gap of [...this.#gaps, { first: this.#lastSeq + 1, last: lastSeq }]) {
      const first = Math.max(gap.first, prunedUpTo + 1);
      const last = gap.last;
      if (first > last) continue;
      if (!isRecorded({ first, last }, history)) {
        throw new DamagedSourceError(`messages ${first} to ${last} are missing`);
      }
      messageCount -= last - first + 1;
    }
    return {
      state,
      messages: messageCount,
      answers: Math.min(this.#replyCount, DEFAULT_REPLY_CACHE_CAPACITY),
    };
  }

  async #forward(add: (sink: StoreSink) => Promise<void>): Promise<void> {
    this.#options.signal.throwIfAborted();
    if (this.#sink === null) return;
    this.isErrorFromSink = true;
    await add(this.#sink);
    this.isErrorFromSink = false;
  }
}

/**
 * Whether the history records a gap as a deletion. Always true if the list of deletions is full,
 * since the gap's record may have been evicted.
 */
function isRecorded(gap: Deletion, { deletions }: StoreHistory): boolean {
  return deletions.length >= MAX_DELETIONS ||
    deletions.some(({ first, last }) => first <= gap.first && gap.last <= last);
}

/**
 * Returns the highest sequence number that is known to be lost if a copy replaces a store. If the
 * replaced store is unknown or belongs to another group, returns the copy's `lastSeq`.
 */
export function lostUpTo(copy: StoreHead, replaced: StoreHead | null): number {
  if (replaced === null) return copy.lastSeq;
  const { store, lastSeq: logged, history: { epochs } } = copy;
  const relation = compareLogWithStore({ store, logged, epochs, isMember: true }, replaced);
  return relation.type === "unrelated" ? copy.lastSeq : Math.max(copy.lastSeq, replaced.lastSeq);
}

/** Returns a copy of the state that has a new store name, and whose history records a restore. */
export function withRestore(state: StoreState, loss: Omit<Restore, "store" | "at">): StoreState {
  const log = createHistoryLog(state.store, state.history);
  const at = Math.max(Date.now(), state.lastAt); // The group clock must never run backwards.
  recordRestore(log, crypto.randomUUID(), loss, at);
  return { ...state, store: log.store, history: log.history };
}

/** Returns a log that keeps only a name and a history, in memory. */
export function createHistoryLog(store: string, history: StoreHistory): HistoryLog {
  const log: HistoryLog = {
    store,
    history,
    saveHistory: (store, history) => void Object.assign(log, { store, history }),
  };
  return log;
}
