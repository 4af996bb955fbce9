/**
 * What a replicated coordinator does with a client. The leader serves it, and a follower relays it
 * to the leader. Without a reachable leader, the client waits for a limited time.
 */

import type { Address } from "../../../base/address.ts";
import type { Millis } from "../../../base/process.ts";
import type { Leader } from "./entries.ts";

export type RoutingStep =
  | { readonly type: "serve" }
  | { readonly type: "relay"; readonly address: Address }
  /** The host asks again after this time, or as soon as the coordinator's role changes. */
  | { readonly type: "wait"; readonly ms: Millis }
  /**
   * Only `status` may get a reply. An error would imply that the request had no effect, but an
   * earlier attempt may have been executed.
   */
  | { readonly type: "close" };

/** Routes one client. */
export class ClientRouting {
  readonly #deadline: Millis;
  /** The leader of the previous step, if that was a relay. */
  #triedLeader: Leader | null = null;

  /** @param deadline When to stop waiting for a leader, which is before the client times out. */
  constructor(deadline: Millis) {
    this.#deadline = deadline;
  }

  /**
   * Returns the first step, or the next after a wait or a relay that couldn't reach the leader.
   *
   * @param leader The other coordinator that this one follows, if any.
   */
  next(isLeading: boolean, leader: Leader | null, now: Millis): RoutingStep {
    if (now >= this.#deadline) return { type: "close" };
    if (isLeading) return { type: "serve" };
    if (leader === null || leader === this.#triedLeader) {
      this.#triedLeader = null;
      return { type: "wait", ms: this.#deadline - now };
    }
    this.#triedLeader = leader;
    return { type: "relay", address: leader.address };
  }
}
