/**
 * Keeps a call from taking effect after the clients' table of request IDs has forgotten its retry.
 * Only a program without an archive of IDs needs this, and asks for it with the feature `expired`.
 *
 * Each of the program's calls is stamped with its position among the group's calls when it is
 * submitted, and is refused instead of multicast once the table may have moved past that stamp. The
 * sender decides, not the replicas, so clients of any release keep applying the same messages.
 *
 * A call that merely waits in a long queue doesn't expire, since its member sees every ID meanwhile.
 */

import { fnv1a } from "../../base/fnv.ts";
import type { Millis } from "../../base/process.ts";

/** See "Calls of the clients" in docs/reference/member-channel.md. */
export const CALL_PREFIX = new TextEncoder().encode("\0mpcomm-call:");

/** Half of the table. The other half is for the calls in flight, which may be ordered first. */
export const MAX_CALL_AGE = 50_000;

/**
 * A new process has no position to stamp with. If it reaches the group within this time, its first
 * calls get the position that it finds there; otherwise they count as old as its own data.
 */
const FIRST_CONTACT_MS: Millis = 2000;

/** A program that can be told that one of its calls is refused. */
export interface CallListener {
  readonly startedAt: Millis;
  /** The number of later calls after which a call expires. */
  readonly maxAge: number;
  onExpired(programSeq: number): void;
}

interface PendingCall {
  readonly stamp: number;
  readonly idHash: number;
}

/** The pending calls with one hash. A collision only makes a call subject to the age limit. */
interface PendingId {
  callCount: number;
  isDelivered: boolean;
}

export class CallStamps {
  readonly #listener: CallListener;
  /** By `programSeq`. */
  readonly #calls = new Map<number, PendingCall>();
  readonly #ids = new Map<number, PendingId>();
  /** An upper bound on the calls that the group has delivered since this process started. */
  #position = 0;
  #lastSeq = 0;
  #settledSeq = 0;
  /** The calls up to here have waited while the group ran without this member. */
  #lastInterruptedSeq = 0;

  constructor(listener: CallListener) {
    this.#listener = listener;
  }

  /** How many messages the deliveries here may be behind the group, when a message is multicast. */
  get maxLag(): number {
    return this.#calls.size === 0 ? Infinity : Math.ceil(this.#listener.maxAge / 2);
  }

  /** Whether what the group has at this time counts as older than this process. */
  isStarting(now: Millis): boolean {
    return now - this.#listener.startedAt < FIRST_CONTACT_MS;
  }

  /** Stamps a message of the program, if it is a call with an ID. */
  submit(programSeq: number, content: Uint8Array): void {
    const idHash = hashRequestId(content);
    if (idHash === null) return;
    this.#lastSeq = programSeq;
    this.#calls.set(programSeq, { stamp: this.#position, idHash });
    this.#ids.getOrInsert(idHash, { callCount: 0, isDelivered: false }).callCount++;
  }

  /** Must be called with each delivered message that may be younger than this process. */
  deliver(content: Uint8Array): void {
    const idHash = hashRequestId(content);
    if (idHash === null) return;
    this.#position++;
    const pending = this.#ids.get(idHash);
    if (pending !== undefined) pending.isDelivered = true;
  }

  /** Records that the member was out of the group, and that a snapshot hides this many messages. */
  rejoin(hiddenCount: number): void {
    this.#position += Math.max(0, hiddenCount);
    this.#lastInterruptedSeq = this.#lastSeq;
  }

  /** Forgets the calls up to this one, which has been delivered. */
  settle(programSeq: number): void {
    while (this.#settledSeq < programSeq) this.#forget(++this.#settledSeq);
  }

  /**
   * Must be called right before a message is multicast, by a member that has caught up. Returns true
   * if it must never be sent; the program has then been told.
   */
  expire(programSeq: number): boolean {
    const call = this.#calls.get(programSeq);
    if (call === undefined || this.#position - call.stamp < this.#listener.maxAge) return false;
    const mayBeApplied = programSeq <= this.#lastInterruptedSeq ||
      this.#ids.get(call.idHash)!.isDelivered;
    if (!mayBeApplied) return false;
    this.#forget(programSeq);
    this.#listener.onExpired(programSeq);
    return true;
  }

  #forget(programSeq: number): void {
    const call = this.#calls.get(programSeq);
    if (call === undefined) return;
    this.#calls.delete(programSeq);
    if (--this.#ids.get(call.idHash)!.callCount === 0) this.#ids.delete(call.idHash);
  }
}

/** Returns null unless the message is a call with an ID. */
function hashRequestId(content: Uint8Array): number | null {
  for (let i = 0; i < CALL_PREFIX.length; i++) if (content[i] !== CALL_PREFIX[i]) return null;
  const end = content.indexOf(0, CALL_PREFIX.length);
  // As a signed integer, the hash is a key that needs no allocation.
  return end > CALL_PREFIX.length ? fnv1a(content.subarray(CALL_PREFIX.length, end)) | 0 : null;
}
