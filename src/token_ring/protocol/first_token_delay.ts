/**
 * Delays a ring's first token while some machines are silent. Those machines may be running with
 * a different machines file, and their replies may have been lost.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { RingContext } from "./ring_options.ts";

/** A new ring delays its first token for this long if some machines are silent. */
export const FIRST_TOKEN_DELAY_MS: Millis = 1000;

/** Tracks the machines from which this process hasn't received a message yet. */
export class FirstTokenDelay {
  readonly #silentNodes = new Set<ProcessId>();
  /**
   * This node's offset. All nodes receive the last silent machine's first message at the same
   * moment, and would otherwise all start an election then.
   */
  readonly #staggerMs: Millis;
  #until: Millis = -Infinity;
  /** A machine that is still silent at this time counts as absent. */
  readonly #absentAt: Millis;
  #hasUnreportedVote = false;
  #isTokenKnown = false;

  constructor({ self, size, vote, timing, firstTokenDelayMs = 0 }: RingContext, now: Millis) {
    this.#staggerMs = 2 * timing.discoveryDelayMs * self / size;
    this.#absentAt = now + firstTokenDelayMs;
    if (firstTokenDelayMs === 0 || vote.epoch > 0 || size === 1) return;
    for (let node = 0; node < size; node++) if (node !== self) this.#silentNodes.add(node);
    this.#until = now + firstTokenDelayMs;
  }

  /** The node doesn't campaign before this time. */
  get until(): Millis {
    return this.#until;
  }

  get silentCount(): number {
    return this.#silentNodes.size;
  }

  /** Records a message from a node. Returns whether it is the first message from that node. */
  recordMessage(node: ProcessId, now: Millis): boolean {
    if (!this.#silentNodes.delete(node)) return false;
    if (this.#silentNodes.size === 0) this.#until = Math.min(this.#until, now + this.#staggerMs);
    return true;
  }

  /** Records this node's vote for the ring's first token. */
  recordVote(): void {
    this.#hasUnreportedVote = true;
  }

  /** Returns, once, the machines that the ring was started without; otherwise null. */
  takeAbsentNodes(now: Millis): ProcessId[] | null {
    if (!this.#hasUnreportedVote || !this.#isTokenKnown || now < this.#absentAt) return null;
    this.#hasUnreportedVote = false;
    return this.#silentNodes.size === 0 ? null : [...this.#silentNodes];
  }

  /** Ends the delay, because the ring has a token. */
  end(): void {
    this.#until = -Infinity;
    this.#isTokenKnown = true;
  }
}
