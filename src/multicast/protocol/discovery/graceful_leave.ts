/** The graceful leave: when a leaving member may exit, and what is lost if it exits too early. */

import type { Millis } from "../../../base/process.ts";

/** How long a leave may be blocked by members that are possibly dead. */
const LEAVE_TIMEOUT_MS: Millis = 5000;

export interface LeaveConditions {
  /** Whether all of this member's messages have been delivered. */
  readonly areMessagesDelivered: boolean;
  /** Whether no other member can receive the leave request. */
  readonly cannotRequestLeave: boolean;
  /** Whether a joiner is receiving the state from this member. The transfer has no time limit. */
  readonly isProvidingState: boolean;
}

export class GracefulLeave {
  #hasStarted = false;
  /** Whether the leave request has been sent. */
  #isRequested = false;
  #stuckSince: Millis = Infinity;

  get hasStarted(): boolean {
    return this.#hasStarted;
  }

  start(): void {
    this.#hasStarted = true;
  }

  /**
   * Decides the next step. The leave request is sent as soon as leaving can no longer lose a
   * message. If the request or the messages don't reach the other members, this member eventually
   * abandons the group.
   */
  decide(
    { areMessagesDelivered, cannotRequestLeave, isProvidingState }: LeaveConditions,
    now: Millis,
  ): "wait" | "request-leave" | "abandon" {
    this.#isRequested ||= areMessagesDelivered;
    const isStuck = (this.#isRequested || cannotRequestLeave) && !isProvidingState;
    this.#stuckSince = isStuck ? Math.min(this.#stuckSince, now) : Infinity;
    if (now - this.#stuckSince >= LEAVE_TIMEOUT_MS) return "abandon";
    return this.#isRequested ? "request-leave" : "wait";
  }
}

/** What may be lost when a process exits. */
export interface LeaveLosses {
  /** The number of the process's messages that haven't been delivered. */
  readonly undeliveredCount: number;
  /** Whether the process has delivered some of its own messages that the others may be missing. */
  readonly hasUnconfirmedMessages: boolean;
  /**
   * Whether a second group with the same name is still running, possibly without the messages that
   * this process has delivered.
   */
  readonly isUnmerged: boolean;
  /** The joiners that were waiting for the state, of which this process has the only copy. */
  readonly joiners: readonly string[];
  /** The members that didn't confirm that they have the state. */
  readonly unreachable: readonly string[];
}

/** Describes in one line why a leave failed. Returns null if nothing was lost. */
export function describeLosses(losses: LeaveLosses): string | null {
  const {
    undeliveredCount,
    hasUnconfirmedMessages,
    isUnmerged,
    joiners,
    unreachable,
  } = losses;
  const parts: string[] = [];
  if (undeliveredCount > 0) {
    const subject = undeliveredCount === 1 ? "message was" : `${undeliveredCount} messages were`;
    parts.push(`its last ${subject} not delivered, and may be lost`);
  } else if (hasUnconfirmedMessages) parts.push("the other members may lack its last messages");
  if (isUnmerged) {
    parts.push("a second group with this name is running, and may lack this group's messages");
  }
  if (joiners.length > 0) {
    parts.push(
      `the group's state is lost, because ${joiners.join(", ")} didn't receive it in time`,
    );
  } else if (unreachable.length > 0) {
    parts.push(`it may have the only copy of the state: ${unreachable.join(", ")} didn't answer`);
  }
  return parts.length === 0 ? null : `this member couldn't leave cleanly: ${parts.join("; ")}`;
}
