/**
 * Checks whether a node has two-way contact with a majority of the machines. The node can't get the
 * lock otherwise.
 *
 * This is Raft's CheckQuorum (Ongaro, Consensus: Bridging Theory and Practice, 2014, section 6.2),
 * run on every node because each one gets the token in turn. Any request to the other nodes starts
 * a check, which succeeds when a majority has replied. A node that has sent no requests for a while
 * sends probes.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import { RING_COVERAGE_POINTS } from "./coverage.ts";
import type { Reachability } from "./reachability.ts";
import { majoritySize, type RingContext, SMALL_RING_SIZE } from "./ring_options.ts";

/**
 * A check fails after this many retries. The first check allows more retries, because the other
 * nodes may be starting as well.
 */
const MAX_RETRIES = 6;
const MAX_FIRST_CHECK_RETRIES = 10;

export class QuorumChecker {
  readonly #context: RingContext;
  readonly #reachability: Reachability;
  readonly #peers: readonly ProcessId[];
  /** How many other nodes must reply. */
  readonly #repliesNeeded: number;
  readonly #intervalMs: Millis;
  #hasQuorum: boolean | null = null;
  /** The start of the current check; null between checks. */
  #checkStartedAt: Millis | null = null;
  #retries = 0;
  #deadline: Millis = Infinity;

  constructor(context: RingContext, reachability: Reachability) {
    const { self, size, timing } = context;
    this.#context = context;
    this.#reachability = reachability;
    this.#peers = Array.from({ length: size }, (_, node) => node).filter((node) => node !== self);
    this.#repliesNeeded = majoritySize(size) - 1;
    // Each check probes half of the ring.
    this.#intervalMs = timing.quorumCheckIntervalMs * Math.max(1, size / SMALL_RING_SIZE);
  }

  /** Whether a majority replies; null if unknown. */
  get hasQuorum(): boolean | null {
    return this.#hasQuorum;
  }

  get isChecking(): boolean {
    return this.#checkStartedAt !== null;
  }

  /** When `tick` must be called next. */
  get deadline(): Millis {
    return this.#deadline;
  }

  /** Starts the periodic checks once the ring has been started. Later calls do nothing. */
  start(now: Millis): void {
    if (this.#deadline === Infinity) this.#deadline = now;
  }

  /** Records that a request was sent to all other machines, apart from those in `except`. */
  recordBroadcast(now: Millis, except: readonly ProcessId[] = []): void {
    for (const node of this.#peers) {
      if (!except.includes(node)) this.#reachability.recordRequest(node, now);
    }
    this.#startCheck(now);
  }

  recordReply(node: ProcessId, now: Millis): void {
    this.#reachability.recordReply(node, now);
    this.#finishCheckIfMajorityReplied(now);
  }

  /**
   * Starts a check, or repeats its probes.
   *
   * @param isLockHeld If so, all machines are probed, because no moving token finds the failed ones.
   */
  tick(isLockHeld: boolean, now: Millis): void {
    if (now < this.#deadline) return;
    if (this.#checkStartedAt !== null) return this.#retry(this.#checkStartedAt, now);
    const repliedAt = (node: ProcessId) => Math.max(-Number.MAX_VALUE, this.#repliedAt(node));
    const latestFirst = this.#peers.toSorted((a, b) => repliedAt(b) - repliedAt(a));
    const targets = this.#hasQuorum === true && !isLockHeld
      ? latestFirst.slice(0, this.#repliesNeeded)
      : latestFirst;
    for (const node of targets) this.#reachability.probe(node, now);
    this.#startCheck(now);
  }

  /**
   * Stops checking and reports that there is no quorum, because a node that is outside the ring
   * can't get the lock.
   */
  suspend(now: Millis): void {
    this.#checkStartedAt = null;
    this.#deadline = Infinity;
    this.#setHasQuorum(false, now);
  }

  #setHasQuorum(hasQuorum: boolean, now: Millis): void {
    if (hasQuorum === this.#hasQuorum) return;
    if (!hasQuorum) RING_COVERAGE_POINTS.majorityLost.hit();
    this.#hasQuorum = hasQuorum;
    const since = hasQuorum
      ? now - this.#context.timing.quorumCheckIntervalMs
      : this.#checkStartedAt ?? now;
    this.#context.outbox.quorumChanged(hasQuorum, 1 + this.#reachability.countRepliedSince(since));
  }

  #startCheck(now: Millis): void {
    if (this.#checkStartedAt !== null) return;
    this.#checkStartedAt = now;
    this.#retries = 0;
    this.#deadline = now + this.#context.timing.retryMs;
    this.#finishCheckIfMajorityReplied(now);
  }

  #retry(since: Millis, now: Millis): void {
    this.#deadline = now + this.#context.timing.retryMs;
    if (++this.#retries >= (this.#hasQuorum === null ? MAX_FIRST_CHECK_RETRIES : MAX_RETRIES)) {
      this.#setHasQuorum(false, now);
      // Start a new check, so that replies that are far apart in time don't add up to a majority.
      since = this.#checkStartedAt = now;
      this.#retries = 0;
    }
    for (const node of this.#peers) {
      if (this.#repliedAt(node) < since) this.#reachability.probe(node, now);
    }
  }

  #finishCheckIfMajorityReplied(now: Millis): void {
    if (
      this.#checkStartedAt === null ||
      this.#reachability.countRepliedSince(this.#checkStartedAt) < this.#repliesNeeded
    ) {
      return;
    }
    this.#checkStartedAt = null;
    this.#deadline = now + this.#intervalMs;
    this.#setHasQuorum(true, now);
  }

  #repliedAt(node: ProcessId): Millis {
    return this.#reachability.repliedAt(node);
  }
}
