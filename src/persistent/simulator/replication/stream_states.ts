/**
 * The agreed state of a replicated store, now and at every earlier time, so that a lagging server
 * can serve stale reads. All data is kept as the bytes that a real server would store.
 */

import type { Millis } from "../../../base/process.ts";
import type { Entry } from "../../protocol/replication/entries.ts";
import {
  type Call,
  type CheckpointKey,
  FullFailure,
  MissingFailure,
  StreamFailure,
  type UnreadableReason,
} from "../../protocol/replication/tasks.ts";
import {
  decodeCheckpoint,
  decodeEntry,
  encodeEntry,
  encodeMetadata,
} from "../../wire/stored_data.ts";

/** A call that changes the store. */
export type WriteCall =
  & Extract<Call, { type: "append" | "putCheckpoint" | "purge" | "delete" | "create" }>
  & {
    readonly isUnconditional?: true;
  };
export type ReadCall = Extract<Call, { type: "get" | "locate" | "bounds" | "getCheckpoint" }>;

export interface StreamState {
  /**
   * The entries; the entry with index i is in slot i - 1. Several states share the array, so it may
   * extend beyond `last`.
   */
  readonly slots: (Uint8Array | UnreadableReason)[];
  readonly first: number;
  readonly last: number;
  /** The deleted indexes from `first` to `last`. */
  readonly holes: readonly number[];
  readonly isRestored: boolean;
}

export type BucketState = Partial<
  Record<CheckpointKey, { readonly bytes: Uint8Array; readonly revision: number }>
>;

/** The stream and the bucket, as of time `since`. Each is null if it doesn't exist. */
export interface StoreState {
  readonly since: Millis;
  readonly stream: StreamState | null;
  readonly bucket: BucketState | null;
}

export class StreamStates {
  /** The terms whose hosts have been notified that the stream was deleted. */
  readonly fencedTerms = new Set<string>();
  /**
   * The stream's size limit. Unless `isExact` is true, one entry may exceed the limit, as it may
   * with a real server's own limit.
   */
  limit: { readonly bytes: number; readonly isExact: boolean } | null = null;
  readonly #states: StoreState[] = [{ since: -Infinity, stream: emptyStream(), bucket: {} }];
  #lastRevision = 0;

  get latest(): StoreState {
    return this.#states.at(-1)!;
  }

  /** The total size of the stream's entries. */
  get usedBytes(): number {
    const { stream } = this.latest;
    if (stream === null) return 0;
    let bytes = 0;
    for (let i = stream.first; i <= stream.last; i++) bytes += stream.slots[i - 1]!.length;
    for (const hole of stream.holes) bytes -= stream.slots[hole - 1]!.length;
    return bytes;
  }

  at(time: Millis): StoreState {
    return this.#states.findLast(({ since }) => since <= time)!;
  }

  /**
   * Returns true if the latest state accepts a write, false if the write's condition fails, or a
   * failure.
   */
  check(call: WriteCall): boolean | StreamFailure {
    const { stream, bucket } = this.latest;
    if (call.type === "create") return true;
    if (call.type === "putCheckpoint") {
      if (bucket === null) return NO_RESPONDER;
      return call.revision === (bucket[call.key ?? "checkpoint"]?.revision ?? 0);
    }
    if (call.type === "append" && this.fencedTerms.has(call.entry.term)) return NO_STREAM;
    if (stream === null) return call.type === "append" ? NO_RESPONDER : NO_STREAM;
    if (call.type !== "append" || call.isUnconditional) return true;
    const { entry, needsPrevious } = call;
    if (entry.index !== stream.last + 1 || needsPrevious && !hasEntry(stream, stream.last)) {
      return false;
    }
    if (this.limit === null) return true;
    const addedBytes = this.limit.isExact ? encodeEntry(entry).length : 0;
    return this.usedBytes + addedBytes <= this.limit.bytes || SERVERS_FULL;
  }

  /** Performs a write, and returns its outcome. */
  write(call: WriteCall, now: Millis): boolean | null | StreamFailure {
    const checkResult = this.check(call);
    if (checkResult !== true) return checkResult;
    const { stream, bucket } = this.latest;
    switch (call.type) {
      case "append":
        this.publish(encodeEntry({ ...call.entry, index: stream!.last + 1 }), now);
        return true;
      case "putCheckpoint": {
        const value = { bytes: encodeMetadata(call.checkpoint), revision: ++this.#lastRevision };
        this.change({ bucket: { ...bucket, [call.key ?? "checkpoint"]: value } }, now);
        return true;
      }
      case "purge":
        this.purge(call.before, now);
        return null;
      case "delete":
        this.delete(call.index, now);
        return null;
      case "create":
        this.change({ stream: stream ?? emptyStream(), bucket: bucket ?? {} }, now);
        return null;
    }
  }

  /** Appends a message to the stream, which must exist. */
  publish(message: Uint8Array | UnreadableReason, now: Millis): void {
    const stream = this.latest.stream!;
    const isShared = stream.slots.length > stream.last;
    const slots = isShared ? stream.slots.slice(0, stream.last) : stream.slots;
    this.change(
      { stream: { ...stream, slots, last: slots.push(message), isRestored: false } },
      now,
    );
  }

  /** Deletes the entries before index `before`. */
  purge(before: number, now: Millis): void {
    const stream = this.latest.stream!;
    const first = Math.max(stream.first, Math.min(before, stream.last + 1));
    this.change({ stream: withoutLeadingHoles({ ...stream, first }) }, now);
  }

  delete(index: number, now: Millis): void {
    const stream = this.latest.stream!;
    if (!hasEntry(stream, index)) return;
    const holes = [...stream.holes, index];
    this.change({ stream: withoutLeadingHoles({ ...stream, holes }) }, now);
  }

  /** Replaces or deletes the stream, the bucket, or both. */
  change(parts: Partial<StoreState>, now: Millis): void {
    this.#states.push({ ...this.latest, ...parts, since: now });
  }

  /** Drops the earlier states, so that no server serves stale reads. */
  dropEarlierStates(): void {
    this.#states.splice(0, Infinity, { ...this.latest, since: -Infinity });
  }

  /** Discards all changes after `time`. */
  rollBackTo(time: Millis): void {
    this.#states.length = this.#states.indexOf(this.at(time)) + 1;
  }
}

/** Returns the result of a read in the given state. */
export function readFromState({ stream, bucket }: StoreState, call: ReadCall): unknown {
  if (call.type === "getCheckpoint") {
    if (bucket === null) return NO_BUCKET;
    const value = bucket[call.key ?? "checkpoint"];
    return value ? { checkpoint: decodeCheckpoint(value.bytes), revision: value.revision } : null;
  }
  if (stream === null) return call.type === "get" ? NO_RESPONDER : NO_STREAM;
  const { first, last, holes, isRestored } = stream;
  if (call.type === "bounds") return { first, last, holes: holes.length, isRestored };
  if (call.type === "get") return entryAt(stream, call.index);
  let index = Math.max(first, call.index);
  while (holes.includes(index)) index++;
  return index <= last ? index : null;
}

/** Returns the entry at `index`, or null if the stream has no entry there. */
export function entryAt(stream: StreamState, index: number): Entry | UnreadableReason | null {
  if (!hasEntry(stream, index)) return null;
  const slot = stream.slots[index - 1]!;
  return typeof slot === "string" ? slot : decodeEntry(slot);
}

const SERVERS_FULL = new FullFailure("the servers are full");
const NO_STREAM = new MissingFailure("the stream has been deleted");
const NO_BUCKET = new MissingFailure("the bucket has been deleted");
const NO_RESPONDER = new StreamFailure("the stream has no leader");

function emptyStream(): StreamState {
  return { slots: [], first: 1, last: 0, holes: [], isRestored: false };
}

function hasEntry({ first, last, holes }: StreamState, index: number): boolean {
  return first <= index && index <= last && !holes.includes(index);
}

function withoutLeadingHoles(stream: StreamState): StreamState {
  let { first } = stream;
  while (stream.holes.includes(first)) first++;
  return { ...stream, first, holes: stream.holes.filter((index) => index > first) };
}
