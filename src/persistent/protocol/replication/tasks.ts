/**
 * Sans-I/O access to the servers of a replicated store. A task is a generator that yields calls and
 * is resumed with their outcomes.
 */

import { assert } from "../../../base/assert.ts";
import type { Millis } from "../../../base/process.ts";
import type { Checkpoint, Entry, Pong } from "./entries.ts";

/**
 * The calls, with their arguments and outcomes. Any read may be stale, and a failed call may still
 * take effect at any later time.
 */
export interface Calls {
  /**
   * Appends an entry if the stream ends just before the entry's index. With `needsPrevious`, the
   * stream must also still contain the previous entry. Returns false if the condition doesn't
   * appear to hold. With `isRefusable`, even an entry without messages must leave the stream's spare
   * entries unused.
   */
  append: {
    readonly args: {
      readonly entry: Entry;
      readonly needsPrevious?: boolean;
      readonly isRefusable?: boolean;
    };
    readonly outcome: boolean;
  };
  /** Reads an entry. Returns null if the responding server doesn't have it. */
  get: {
    readonly args: { readonly index: number };
    readonly outcome: Entry | UnreadableReason | null;
  };
  /** Returns the lowest index at or after `index` that the stream's leader can read, or null. */
  locate: { readonly args: { readonly index: number }; readonly outcome: number | null };
  /** Returns the stream's first and last index. */
  bounds: { readonly args: unknown; readonly outcome: StreamBounds };
  /** Deletes the entries before an index. */
  purge: { readonly args: { readonly before: number }; readonly outcome: null };
  /** Deletes one entry, if it exists. */
  delete: { readonly args: { readonly index: number }; readonly outcome: null };
  /** Reads a checkpoint. Returns null if it is missing or damaged. */
  getCheckpoint: { readonly args: CheckpointKeyArgs; readonly outcome: StoredCheckpoint | null };
  /**
   * Replaces the stored checkpoint if its revision is `revision` (0 if there is no checkpoint yet).
   * Returns false on a conflict.
   */
  putCheckpoint: { readonly args: CheckpointKeyArgs & StoredCheckpoint; readonly outcome: boolean };
  /** Creates the stream and the bucket, unless they exist. */
  create: { readonly args: unknown; readonly outcome: null };
  /** Pings another coordinator. Returns null if that coordinator isn't connected to the servers. */
  ping: { readonly args: { readonly name: string }; readonly outcome: Pong | null };
  pause: { readonly args: { readonly ms: Millis }; readonly outcome: null };
}

/** A stream's first and last index. Even in an empty stream, `first` is at most `last + 1`. */
export interface StreamBounds {
  readonly first: number;
  readonly last: number;
  /** The number of deleted entries between `first` and `last`. */
  readonly holes: number;
  /** Whether the stream was created after its last entry was stored, as only a restore can do. */
  readonly isRestored: boolean;
}

/** Why a stream message isn't a valid entry: it is damaged, or another program wrote it. */
export type UnreadableReason = "damaged" | "foreign";

/**
 * The keys of the bucket. The entries after `checkpoint` hold all stored replies that are still
 * needed. `latest` holds the state as of the latest roster change.
 */
export type CheckpointKey = "checkpoint" | "latest";

interface CheckpointKeyArgs {
  /** Defaults to `checkpoint`. */
  readonly key?: CheckpointKey;
}

/** A checkpoint, with a revision that changes on every write. */
export interface StoredCheckpoint {
  readonly checkpoint: Checkpoint;
  readonly revision: number;
}

export type Call = { [Type in keyof Calls]: { readonly type: Type } & Calls[Type]["args"] }[
  keyof Calls
];

/** The outcome of a call that timed out or failed. Its message is shown to users. */
export class StreamFailure extends Error {}

/** The servers refused a write because they are full. */
export class FullFailure extends StreamFailure {}

/** The stream or the bucket doesn't exist. */
export class MissingFailure extends StreamFailure {}

/** A coroutine that yields batches of concurrent calls and returns a `T`. */
export type Task<T> = Generator<readonly Call[], T, readonly unknown[]>;

/** Makes a call, and returns its outcome or failure. */
export function* tryCall<Type extends keyof Calls>(
  type: Type,
  args: Calls[Type]["args"] & object,
): Task<Calls[Type]["outcome"] | StreamFailure> {
  const [outcome] = yield [{ type, ...args } as Call];
  return outcome as Calls[Type]["outcome"] | StreamFailure;
}

/**
 * Makes a call.
 *
 * @throws {StreamFailure} If it fails.
 */
export function* call<Type extends keyof Calls>(
  type: Type,
  args: Calls[Type]["args"] & object,
): Task<Calls[Type]["outcome"]> {
  const outcome = yield* tryCall(type, args);
  if (outcome instanceof StreamFailure) throw outcome;
  return outcome;
}

/** Runs a task, and returns its failure or null. */
export function* catchFailure(task: Task<unknown>): Task<StreamFailure | null> {
  try {
    yield* task;
    return null;
  } catch (error) {
    if (error instanceof StreamFailure) return error;
    throw error;
  }
}

/** A task that waits for outcomes. */
interface SuspendedTask {
  readonly task: Task<void>;
  readonly outcomes: unknown[];
  pendingCount: number;
}

export class TaskRunner {
  readonly #send: (callId: number, call: Call) => void;
  readonly #pendingCalls = new Map<number, readonly [SuspendedTask, slot: number]>();
  #callCount = 0;

  /**
   * @param send Starts a call. The host must later call `callCompleted` exactly once for that call.
   */
  constructor(send: (callId: number, call: Call) => void) {
    this.#send = send;
  }

  /** Runs a task until it needs an outcome. */
  run(task: Task<void>, outcomes: readonly unknown[] = []): void {
    const { done, value: calls } = task.next(outcomes);
    if (done) return;
    assert(calls.length > 0, "a suspended task has made a call");
    const suspended = { task, outcomes: new Array(calls.length), pendingCount: calls.length };
    for (const [slot, call] of calls.entries()) {
      this.#pendingCalls.set(++this.#callCount, [suspended, slot]);
      this.#send(this.#callCount, call);
    }
  }

  /** Records the outcome of a call, and resumes its task once all outcomes are in. */
  callCompleted(callId: number, outcome: unknown): void {
    const [suspended, slot] = this.#pendingCalls.get(callId)!;
    this.#pendingCalls.delete(callId);
    suspended.outcomes[slot] = outcome;
    if (--suspended.pendingCount === 0) this.run(suspended.task, suspended.outcomes);
  }
}
