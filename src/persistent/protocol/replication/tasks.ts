/**
 * How a coordinator talks to the servers of a replicated store, and stays pure: a task is a generator
 * that yields calls, and is resumed with their outcomes.
 *
 * @module
 */

import { assert } from "../../../core/protocol/assert.ts";
import type { Millis } from "../../../core/protocol/process.ts";
import type { Checkpoint, Entry, Pong } from "./entries.ts";

/** What can be asked, and how it is answered. Whatever is read may be out of date, and a call that
 * has failed may still take effect, at any later time. */
export interface Calls {
  /** Appends an entry if the stream ends just before its index and, if `needsPrevious`, still has the
   * entry there. False if that doesn't seem to be so. */
  append: {
    readonly words: { readonly entry: Entry; readonly needsPrevious?: boolean };
    readonly outcome: boolean;
  };
  /** Reads an entry; null if the server that answers doesn't have it. */
  get: { readonly words: { readonly index: number }; readonly outcome: Entry | Unreadable | null };
  /** The lowest index from this one on that the stream's leader can read; null if there is none. */
  locate: { readonly words: { readonly index: number }; readonly outcome: number | null };
  /** Where the stream begins and ends. */
  bounds: { readonly words: unknown; readonly outcome: Bounds };
  /** Deletes the entries before an index. */
  purge: { readonly words: { readonly before: number }; readonly outcome: null };
  /** Deletes one entry, if it exists. */
  delete: { readonly words: { readonly index: number }; readonly outcome: null };
  /** Reads a checkpoint; null if there is none, or if it is damaged. */
  getCheckpoint: { readonly words: Keyed; readonly outcome: StoredCheckpoint | null };
  /** Replaces the checkpoint of this revision, 0 for none. False if there is another one. */
  putCheckpoint: { readonly words: Keyed & StoredCheckpoint; readonly outcome: boolean };
  /** Creates the stream and the bucket, unless they exist. */
  create: { readonly words: unknown; readonly outcome: null };
  /** Asks another coordinator. Null if the servers have no connection to it. */
  ping: { readonly words: { readonly name: string }; readonly outcome: Pong | null };
  /** Waits. */
  pause: { readonly words: { readonly ms: Millis }; readonly outcome: null };
}

/** The first and last index. In an empty stream, `first` isn't above `last + 1`. */
export interface Bounds {
  readonly first: number;
  readonly last: number;
  /** How many entries between them have been deleted. */
  readonly holes: number;
  /** Whether the stream was created after its last entry was stored, as only a restore can do. */
  readonly isRestored: boolean;
}

/** A message in the stream that is no entry: a coordinator's that was damaged, or another program's. */
export type Unreadable = "damaged" | "foreign";

/** The keys of the bucket. The entries after `checkpoint` have all answers that are still needed.
 * `latest` has the latest change of the roster. */
export type CheckpointKey = "checkpoint" | "latest";

interface Keyed {
  /** `checkpoint`, if left out. */
  readonly key?: CheckpointKey;
}

/** A checkpoint, and a number that is different for each one that is written. */
export interface StoredCheckpoint {
  readonly checkpoint: Checkpoint;
  readonly revision: number;
}

/** One call. */
export type Call = { [Type in keyof Calls]: { readonly type: Type } & Calls[Type]["words"] }[
  keyof Calls
];

/** The outcome of a call that got no answer in time, or an error. Its message is a sentence for
 * users. */
export class StreamFailure extends Error {}

/** The servers have no room for a write, and haven't stored it. */
export class FullFailure extends StreamFailure {}

/** The stream or the bucket doesn't exist. */
export class MissingFailure extends StreamFailure {}

/** Work that yields calls which may run side by side, and ends with a `T`. */
export type Task<T> = Generator<readonly Call[], T, readonly unknown[]>;

/** Makes a call. */
export function* attempt<Type extends keyof Calls>(
  type: Type,
  words: Calls[Type]["words"] & object,
): Task<Calls[Type]["outcome"] | StreamFailure> {
  const [outcome] = yield [{ type, ...words } as Call];
  return outcome as Calls[Type]["outcome"] | StreamFailure;
}

/** Makes a call.
 *
 * @throws {StreamFailure} If it fails. */
export function* call<Type extends keyof Calls>(
  type: Type,
  words: Calls[Type]["words"] & object,
): Task<Calls[Type]["outcome"]> {
  const outcome = yield* attempt(type, words);
  if (outcome instanceof StreamFailure) throw outcome;
  return outcome;
}

/** Does a task. Returns its failure, or null. */
export function* failureOf(task: Task<unknown>): Task<StreamFailure | null> {
  try {
    yield* task;
    return null;
  } catch (error) {
    if (error instanceof StreamFailure) return error;
    throw error;
  }
}

/** A task that waits for outcomes. */
interface Waiting {
  readonly task: Task<void>;
  readonly outcomes: unknown[];
  missing: number;
}

/** Runs tasks. */
export class Tasks {
  readonly #send: (number: number, call: Call) => void;
  readonly #waiting = new Map<number, readonly [Waiting, slot: number]>();
  #calls = 0;

  /** @param send Makes a call. It ends in exactly one `answered`, later. */
  constructor(send: (number: number, call: Call) => void) {
    this.#send = send;
  }

  /** Runs a task until it needs an outcome. */
  run(task: Task<void>, outcomes: readonly unknown[] = []): void {
    const { done, value: calls } = task.next(outcomes);
    if (done) return;
    assert(calls.length > 0, "a task waits for something");
    const waiting = { task, outcomes: new Array(calls.length), missing: calls.length };
    for (const [slot, call] of calls.entries()) {
      this.#waiting.set(++this.#calls, [waiting, slot]);
      this.#send(this.#calls, call);
    }
  }

  /** A call has this outcome. */
  answered(number: number, outcome: unknown): void {
    const [waiting, slot] = this.#waiting.get(number)!;
    this.#waiting.delete(number);
    waiting.outcomes[slot] = outcome;
    if (--waiting.missing === 0) this.run(waiting.task, waiting.outcomes);
  }
}
