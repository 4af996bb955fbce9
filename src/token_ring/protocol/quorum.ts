/**
 * Whether a node has two-way contact with a majority of the machines, and so could get the lock.
 *
 * This is Raft's CheckQuorum (Ongaro, Consensus: Bridging Theory and Practice, 2014, section 6.2),
 * for every node, since each one gets the token in turn. A check begins with any request to the
 * others, and succeeds when a majority has answered. A node that has had nothing to ask for a while
 * sends probes.
 *
 * @module
 */

import type { Millis, ProcessId } from "../../core/protocol/process.ts";
import { RING_LANDMARKS } from "./landmarks.ts";
import type { TokenRingOutbox } from "./outbox.ts";
import type { Reachability } from "./reachability.ts";
import { majorityOf, type RingTimes, type TokenRingOptions } from "./ring_options.ts";

/** A check fails after this many retries. The first check has more, because the other nodes may be
 * starting as well. */
const RETRIES = 6;
const FIRST_RETRIES = 10;

/** Probes go to half of the ring. In larger rings than this they are rarer, so that a node's traffic
 * doesn't grow with the ring. */
const SMALL_RING = 8;

/** The majority, as a node sees it. */
export class Quorum {
  readonly #outbox: TokenRingOutbox;
  readonly #times: RingTimes;
  readonly #reachability: Reachability;
  readonly #probe: (node: ProcessId, now: Millis) => void;
  readonly #others: readonly ProcessId[];
  /** How many others must answer. */
  readonly #needed: number;
  readonly #intervalMs: Millis;
  #isReached: boolean | null = null;
  /** Answers count from then on; null between checks. */
  #since: Millis | null = null;
  #retries = 0;
  #deadline: Millis = Infinity;

  /** @param probe Asks a machine for an answer, unless it was asked a moment ago. */
  constructor(
    { self, size }: TokenRingOptions,
    outbox: TokenRingOutbox,
    times: RingTimes,
    reachability: Reachability,
    probe: (node: ProcessId, now: Millis) => void,
  ) {
    this.#outbox = outbox;
    this.#times = times;
    this.#reachability = reachability;
    this.#probe = probe;
    this.#others = Array.from({ length: size }, (_, node) => node).filter((node) => node !== self);
    this.#needed = majorityOf(size) - 1;
    this.#intervalMs = times.quorumMs * Math.max(1, size / SMALL_RING);
  }

  /** Whether a majority answers; null if that isn't known. */
  get isReached(): boolean | null {
    return this.#isReached;
  }

  /** Whether it is waiting for answers. */
  get isChecking(): boolean {
    return this.#since !== null;
  }

  /** When `tick` has something to do. */
  get deadline(): Millis {
    return this.#deadline;
  }

  /** The ring is known to have been started: checks begin, unless they have already. */
  begin(now: Millis): void {
    if (this.#deadline === Infinity) this.#deadline = now;
  }

  /** All other machines, but for `except`, are sent a message that they must answer. */
  askedAll(now: Millis, except: readonly ProcessId[] = []): void {
    for (const node of this.#others) {
      if (!except.includes(node)) this.#reachability.asked(node, now);
    }
    this.#open(now);
  }

  /** A machine has answered. */
  answered(node: ProcessId, now: Millis): void {
    this.#reachability.answered(node, now);
    this.#conclude(now);
  }

  /** Begins a check, or repeats its requests. */
  tick(now: Millis): void {
    if (now < this.#deadline) return;
    if (this.#since !== null) return this.#retry(this.#since, now);
    const answeredAt = (node: ProcessId) => Math.max(-Number.MAX_VALUE, this.#answeredAt(node));
    const latestFirst = this.#others.toSorted((one, other) => answeredAt(other) - answeredAt(one));
    const asked = this.#isReached === true ? latestFirst.slice(0, this.#needed) : latestFirst;
    for (const node of asked) this.#probe(node, now);
    this.#open(now);
  }

  /** The node takes no part in the ring, so it can't get the lock whoever answers. */
  suspend(now: Millis): void {
    this.#since = null;
    this.#deadline = Infinity;
    this.#set(false, now);
  }

  #set(isReached: boolean, now: Millis): void {
    if (isReached === this.#isReached) return;
    if (!isReached) RING_LANDMARKS.majorityLost.pass();
    this.#isReached = isReached;
    const since = isReached ? now - this.#times.quorumMs : this.#since ?? now;
    this.#outbox.quorum(isReached, 1 + this.#reachability.answeredSince(since));
  }

  #open(now: Millis): void {
    if (this.#since !== null) return;
    this.#since = now;
    this.#retries = 0;
    this.#deadline = now + this.#times.retryMs;
    this.#conclude(now);
  }

  #retry(since: Millis, now: Millis): void {
    this.#deadline = now + this.#times.retryMs;
    if (++this.#retries >= (this.#isReached === null ? FIRST_RETRIES : RETRIES)) {
      this.#set(false, now);
      // Answers that are far apart don't add up to a majority.
      since = this.#since = now;
      this.#retries = 0;
    }
    for (const node of this.#others) if (this.#answeredAt(node) < since) this.#probe(node, now);
  }

  #conclude(now: Millis): void {
    if (this.#since === null || this.#reachability.answeredSince(this.#since) < this.#needed) {
      return;
    }
    this.#since = null;
    this.#deadline = now + this.#intervalMs;
    this.#set(true, now);
  }

  #answeredAt(node: ProcessId): Millis {
    return this.#reachability.answeredAt(node);
  }
}
