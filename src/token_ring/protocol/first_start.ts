/**
 * Delays a ring's first token while some machines are silent. They may run with another list, and their
 * answer may have been lost.
 *
 * @module
 */

import type { Millis, ProcessId } from "../../core/protocol/process.ts";
import type { RingTimes, TokenRingOptions } from "./ring_options.ts";

/** The machines that a process hasn't heard yet. */
export class FirstStart {
  readonly #silent = new Set<ProcessId>();
  /** All nodes hear the last machine at the same moment, and must not all ask for votes then. */
  readonly #staggerMs: Millis;
  #until: Millis = -Infinity;

  constructor(options: TokenRingOptions, times: RingTimes, now: Millis) {
    const { self, size, vote, silentStartMs = 0 } = options;
    this.#staggerMs = 2 * times.firstStartMs * self / size;
    if (silentStartMs === 0 || vote.epoch > 0 || size === 1) return;
    for (let node = 0; node < size; node++) if (node !== self) this.#silent.add(node);
    this.#until = now + silentStartMs;
  }

  /** The node doesn't campaign before then. */
  get until(): Millis {
    return this.#until;
  }

  /** A message has come. Returns whether it is that machine's first. */
  heard(node: ProcessId, now: Millis): boolean {
    if (!this.#silent.delete(node)) return false;
    if (this.#silent.size === 0) this.#until = Math.min(this.#until, now + this.#staggerMs);
    return true;
  }

  /** The ring has a token. */
  end(): void {
    this.#until = -Infinity;
  }
}
