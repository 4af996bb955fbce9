/**
 * Rate-limits the pulls that a node in `push` mode sends in reply to a pull.
 *
 * Nodes in that mode never pull on their own. But a node that was restarted in another mode may get
 * the reply to its earlier process's pull, and two such nodes would then pull each other forever.
 */

import type { Millis } from "../../base/process.ts";
import { GOSSIP_COVERAGE_POINTS } from "./coverage.ts";

/** Longer than a round trip. */
const MIN_INTERVAL_MS: Millis = 1000;

/** The maximum number of nodes remembered. Beyond that, no pulls are sent for a while. */
const MAX_NODES = 1000;

export class PullLimiter {
  /** When each address was last pulled, oldest first. */
  readonly #at = new Map<string, Millis>();

  /** Returns whether this node may be pulled now, and if so records the pull. */
  tryPull(address: string, now: Millis): boolean {
    for (const [pulled, at] of this.#at) {
      if (now - at < MIN_INTERVAL_MS) break;
      this.#at.delete(pulled);
    }
    if (this.#at.has(address) || this.#at.size >= MAX_NODES) return false;
    GOSSIP_COVERAGE_POINTS.pulled.hit();
    this.#at.set(address, now);
    return true;
  }
}
