/**
 * Delays a ring's first token while some machines are silent. They may be running with another
 * list, and their answer may have been lost.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { RingTiming, TokenRingOptions } from "./ring_options.ts";

/** Tracks the machines that this process hasn't heard from yet. */
export class FirstTokenDelay {
  readonly #silentNodes = new Set<ProcessId>();
  /** All nodes hear from the last machine at the same moment, so their campaigns are staggered. */
  readonly #staggerMs: Millis;
  #until: Millis = -Infinity;

  constructor(options: TokenRingOptions, times: RingTiming, now: Millis) {
    const { self, size, vote, firstTokenDelayMs = 0 } = options;
    this.#staggerMs = 2 * times.discoveryDelayMs * self / size;
    if (firstTokenDelayMs === 0 || vote.epoch > 0 || size === 1) return;
    for (let node = 0; node < size; node++) if (node !== self) this.#silentNodes.add(node);
    this.#until = now + firstTokenDelayMs;
  }

  /** The node doesn't campaign before this time. */
  get until(): Millis {
    return this.#until;
  }

  /** Records a message. Returns whether it is the first from that machine. */
  recordMessage(node: ProcessId, now: Millis): boolean {
    if (!this.#silentNodes.delete(node)) return false;
    if (this.#silentNodes.size === 0) this.#until = Math.min(this.#until, now + this.#staggerMs);
    return true;
  }

  /** Ends the delay, because the ring has a token. */
  end(): void {
    this.#until = -Infinity;
  }
}
