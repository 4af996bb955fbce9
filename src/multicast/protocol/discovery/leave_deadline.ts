/**
 * The limit on a whole leave. `GracefulLeave` gives up on members that may be dead, but a leave can
 * also be blocked by live ones, such as a member whose program reads slowly.
 */

import type { Millis } from "../../../base/process.ts";
import type { NamedGroup } from "./named_group.ts";

/** The timeout starts again after a state transfer, because the joiner may get the only copy. */
const LEAVE_TIMEOUT_MS: Millis = 60_000;

/** How often a leaving member calls {@linkcode LeaveDeadline.enforce}. */
export const LEAVE_POLL_INTERVAL_MS: Millis = 1000;

export interface LeavingGroup
  extends Pick<NamedGroup, "isHandingOverState" | "hasLeft" | "abandon"> {
  /** Called at the deadline. The group may start to hand over its state instead of being abandoned. */
  giveUpMessages?(): void;
}

export class LeaveDeadline {
  #expiresAt: Millis;

  /** @param now When the member is asked to leave. */
  constructor(now: Millis) {
    this.#expiresAt = now + LEAVE_TIMEOUT_MS;
  }

  /** Abandons the group if the deadline has passed, and returns whether it has. */
  enforce(group: LeavingGroup, now: Millis): boolean {
    if (now >= this.#expiresAt) group.giveUpMessages?.();
    if (group.isHandingOverState) this.#expiresAt = now + LEAVE_TIMEOUT_MS;
    if (now < this.#expiresAt) return false;
    if (!group.hasLeft) group.abandon();
    return true;
  }
}
