/**
 * Copying a store: the one mechanism behind backup, restore and migration. A source of either kind
 * streams its messages and answers into a target of either kind, so memory doesn't grow with the store.
 *
 * A source may be in use, and nothing holds up its coordinator. Stored messages never change, and are
 * only pruned from the front. So a source picks a moment, and copies the messages up to it. If some are
 * pruned before it gets to them, it picks a later moment, at which nobody needs them. That is why the
 * state comes last, and may declare messages needless that the target already has.
 *
 * @module
 */

import { setImmediate } from "node:timers/promises";
import { TransientError } from "../../../core/host/transient_error.ts";
import type { Millis } from "../../../core/protocol/process.ts";
import { ANSWERS_KEPT } from "../../protocol/answer_index.ts";
import type { Answer, MemberRecord } from "../../protocol/message_log.ts";
import type { Message } from "../../protocol/messages.ts";
import { type Deletion, type HistoryLog, MAX_DELETIONS, recordRestore, relate, type StoreHistory } from "../../protocol/store_history.ts";

/** Which store it is, and how far it has come. */
export interface StoreHead {
  readonly store: string;
  readonly history: StoreHistory;
  /** The latest message's number; 0 before the first. */
  readonly lastSeq: number;
}

/** A store at one moment, without its messages and answers. */
export interface StoreState extends StoreHead {
  /** The latest message's time; 0 before the first. */
  readonly lastAt: Millis;
  /** Nobody needs the messages up to this number. */
  readonly prunedUpTo: number;
  readonly members: readonly MemberRecord[];
}

/** Takes a store's messages and answers, each oldest first, and at most a few megabytes at a time. */
export interface StoreSink {
  /** Takes at least one message. Their numbers are consecutive within one call. */
  addMessages(messages: readonly Message[]): Promise<void>;
  /** Takes at least one answer. None was given after `at`. */
  addAnswers(answers: readonly Answer[], at: Millis): Promise<void>;
}

/** Reads a whole store into a sink, and returns its state. It can be called again.
 *
 * @throws {Error} in one line if the store can't be read, or whatever the sink throws. */
export type StoreSource = (sink: StoreSink) => Promise<StoreState>;

/** How a copy is controlled. */
export interface CopyOptions {
  /** Stops it when aborted. */
  readonly signal: AbortSignal;
  /** Called with the number of messages so far. */
  readonly onProgress: (step: "checked" | "copied", messages: number) => void;
}

/** A finished copy. */
export interface Copy {
  readonly state: StoreState;
  /** How many it has that may still be needed. */
  readonly messages: number;
  readonly answers: number;
}

/** About how many messages or answers a source reads at once. Larger parts outlive the young generation of
 * the garbage collector, and then take much more memory. */
export const PART_ITEMS = 1024;

/** How often a source picks a later moment before it gives up. */
export const MOMENTS_MAX = 32;

/** The error of a source that gives up. */
export function overtaken(): Error {
  return new TransientError(
    "the store is pruned faster than it can be read: try again with less load, or nearer to it",
  );
}

/** Runs work that yields between its steps, and lets the event loop run in between. */
export async function runSteps(steps: Iterable<void>, signal?: AbortSignal): Promise<void> {
  for (const _ of steps) {
    await setImmediate();
    signal?.throwIfAborted();
  }
}

/** A copy has failed because of its source. The cause says how. */
export class SourceError extends Error {
  constructor(override readonly cause: Error) {
    super(cause.message);
  }
}

/** The source contradicts itself. */
export class DamagedSource extends Error {
  constructor(what: string) {
    super(`the store is damaged: ${what}`);
  }
}

/** Reads a source into a sink, or only checks it if there is none.
 *
 * @throws {SourceError} or the signal's reason, or whatever the sink throws. */
export async function copyStore(
  source: StoreSource,
  sink: StoreSink | null,
  options: CopyOptions,
): Promise<Copy> {
  const audit = new AuditingSink(sink, options);
  try {
    return audit.end(await source(audit));
  } catch (error) {
    options.signal.throwIfAborted();
    throw audit.isInSink ? error : new SourceError(error as Error);
  }
}

/** Stands before a sink, and checks that no needed message is missing. */
class AuditingSink implements StoreSink {
  /** Whether a call of the sink hasn't succeeded yet. */
  isInSink = false;
  readonly #sink: StoreSink | null;
  readonly #options: CopyOptions;
  readonly #gaps: Deletion[] = [];
  #lastSeq = 0;
  #messages = 0;
  #answers = 0;

  constructor(sink: StoreSink | null, options: CopyOptions) {
    this.#sink = sink;
    this.#options = options;
  }

  async addMessages(messages: readonly Message[]): Promise<void> {
    const first = messages[0]!.seq;
    if (first <= this.#lastSeq) throw new DamagedSource(`it has message ${first} twice`);
    if (first > this.#lastSeq + 1) this.#gaps.push({ first: this.#lastSeq + 1, last: first - 1 });
    this.#lastSeq = messages.at(-1)!.seq;
    await this.#pass((sink) => sink.addMessages(messages));
    this.#messages += messages.length;
    this.#options.onProgress(this.#sink === null ? "checked" : "copied", this.#messages);
  }

  async addAnswers(answers: readonly Answer[], at: Millis): Promise<void> {
    await this.#pass((sink) => sink.addAnswers(answers, at));
    this.#answers += answers.length;
  }

  end(state: StoreState): Copy {
    this.#options.signal.throwIfAborted();
    const { lastSeq, prunedUpTo, history } = state;
    if (this.#lastSeq > lastSeq) throw new DamagedSource(`it has messages after its last one`);
    let messages = lastSeq - prunedUpTo;
    for (const gap of [...this.#gaps, { first: this.#lastSeq + 1, last: lastSeq }]) {
      const first = Math.max(gap.first, prunedUpTo + 1);
const last = gap.last;
      if (first > last) continue;
      if (!isRecorded({ first, last }, history)) {
        throw new DamagedSource(`it lacks messages ${first} to ${last}`);
      }
      messages -= last - first + 1;
    }
    return { state, messages, answers: Math.min(this.#answers, ANSWERS_KEPT) };
  }

  async #pass(add: (sink: StoreSink) => Promise<void>): Promise<void> {
    this.#options.signal.throwIfAborted();
    if (this.#sink === null) return;
    this.isInSink = true;
    await add(this.#sink);
    this.isInSink = false;
  }
}

/** A full list of deletions may have forgotten any. */
function isRecorded(gap: Deletion, { deletions }: StoreHistory): boolean {
  return deletions.length >= MAX_DELETIONS ||
    deletions.some(({ first, last }) => first <= gap.first && gap.last <= last);
}

/** The highest message number that is known to be lost if a copy replaces a store; the copy's own if
 * that is another group's, or unknown. */
export function lostUpTo(copy: StoreHead, replaced: StoreHead | null): number {
  if (replaced === null) return copy.lastSeq;
  const { store, lastSeq: logged, history: { epochs } } = copy;
  const relation = relate({ store, logged, epochs, isMember: true }, replaced);
  return relation.type === "unrelated" ? copy.lastSeq : Math.max(copy.lastSeq, replaced.lastSeq);
}

/** The state with a new name, and with a restore in its history that lost the messages up to `upTo`. */
export function restored(state: StoreState, upTo: number): StoreState {
  let result = state;
  const log: HistoryLog = {
    store: state.store,
    history: state.history,
    saveHistory: (store, history) => void (result = { ...state, store, history }),
  };
  const at = Math.max(Date.now(), state.lastAt); // The group's clock never goes back.
  recordRestore(log, crypto.randomUUID(), { after: state.lastSeq, upTo }, at);
  return result;
}
