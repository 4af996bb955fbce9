/**
 * Checks whether a node has two-way contact with a majority of the machines, which it needs to get
 * the lock.
 *
 * This is Raft's CheckQuorum (Ongaro, Consensus: Bridging Theory and Practice, 2014, section 6.2),
 * run on every node because each one gets the token in turn. Any request to the other nodes starts
 * a check, which succeeds when a majority has answered. A node that has sent no requests for a
 * while sends probes.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import { RING_COVERAGE_POINTS } from "./coverage.ts";
import type { TokenRingOutbox } from "./outbox.ts";
import type { Reachability } from "./reachability.ts";
import { majorityOf, type RingTimes, type TokenRingOptions } from "./ring_options.ts";

/**
 * A check fails after this many retries. The first check has more, because the other nodes may be
 * starting as well.
 */
const RETRIES = 6;
const FIRST_RETRIES = 10;

/**
 * Probes go to half of the ring. Larger rings probe less often, so that a node's traffic doesn't
 * grow with the ring.
 */
const SMALL_RING = 8;

export class Quorum {
  readonly #outbox: TokenRingOutbox;
  readonly #times: RingTimes;
  readonly #reachability: Reachability;
  readonly #probe: (node: ProcessId, now: Millis) => void;
  readonly #others: readonly ProcessId[];
  /** How many other nodes must answer. */
  readonly #needed: number;
  readonly #intervalMs: Millis;
  #isReached: boolean | null = null;
  /** The start of the current check; null between checks. */
  #since: Millis | null = null;
  #retries = 0;
  #deadline: Millis = Infinity;

  /** @param probe Probes a machine, unless it was probed very recently. */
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

  /** Whether a majority answers; null if unknown. */
  get isReached(): boolean | null {
    return this.#isReached;
  }

  get isChecking(): boolean {
    return this.#since !== null;
  }

  /** When `tick` must be called next. */
  get deadline(): Millis {
    return this.#deadline;
  }

  /** Starts the periodic checks once the ring has been started. Later calls do nothing. */
  start(now: Millis): void {
    if (this.#deadline === Infinity) this.#deadline = now;
  }

  /** Records that a request was sent to all other machines but `except`. */
  askedAll(now: Millis, except: readonly ProcessId[] = []): void {
    for (const node of this.#others) {
      if (!except.includes(node)) this.#reachability.asked(node, now);
    }
    this.#startCheck(now);
  }

  answered(node: ProcessId, now: Millis): void {
    this.#reachability.answered(node, now);
    this.#finishIfReached(now);
  }

  /** Starts a check, or repeats its probes. */
  tick(now: Millis): void {
    if (now < this.#deadline) return;
    if (this.#since !== null) return this.#retry(this.#since, now);
    const answeredAt = (node: ProcessId) => Math.max(-Number.MAX_VALUE, this.#answeredAt(node));
    const latestFirst = this.#others.toSorted((one, other) => answeredAt(other) - answeredAt(one));
    const asked = this.#isReached === true ? latestFirst.slice(0, this.#needed) : latestFirst;
    for (const node of asked) this.#probe(node, now);
    this.#startCheck(now);
  }

  /**
   * Stops checking and reports no quorum: a node that takes no part in the ring can't get the lock.
   */
  suspend(now: Millis): void {
    this.#since = null;
    this.#deadline = Infinity;
    this.#set(false, now);
  }

  #set(isReached: boolean, now: Millis): void {
    if (isReached === this.#isReached) return;
    if (!isReached) RING_COVERAGE_POINTS.majorityLost.hit();
    this.#isReached = isReached;
    const since = isReached ? now - this.#times.quorumMs : this.#since ?? now;
    this.#outbox.quorum(isReached, 1 + this.#reachability.answeredSince(since));
  }

  #startCheck(now: Millis): void {
    if (this.#since !== null) return;
    this.#since = now;
    this.#retries = 0;
    this.#deadline = now + this.#times.retryMs;
    this.#finishIfReached(now);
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

  #finishIfReached(now: Millis): void {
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
