/**
 * When a member that leaves a group may go, and what is lost if it goes too early.
 *
 * @module
 */

import type { Millis } from "../../../core/protocol/process.ts";

/** How long to wait for others who may be gone. */
const LEAVE_ANYWAY_MS: Millis = 5000;

/** What matters for a graceful leave. */
export interface Readiness {
  /** Whether all its messages have got through. */
  readonly isDone: boolean;
  /** Whether nobody can hear a goodbye. */
  readonly isAlone: boolean;
  /** Whether a joiner is receiving the state from it, however long that takes. */
  readonly isProviding: boolean;
}

/** One process's graceful leave. */
export class Farewell {
  #hasBegun = false;
  /** Whether it has said goodbye. */
  #isDone = false;
  #stuckSince: Millis = Infinity;

  /** Whether this process wants to leave. */
  get hasBegun(): boolean {
    return this.#hasBegun;
  }

  /** It wants to leave from now on. */
  begin(): void {
    this.#hasBegun = true;
  }

  /** Says goodbye once nothing is lost by that. If the goodbye or its messages don't get through, it goes
   * without them after a while. */
  decide(
    { isDone, isAlone, isProviding }: Readiness,
    now: Millis,
  ): "wait" | "say goodbye" | "go" {
    this.#isDone ||= isDone;
    const isStuck = (this.#isDone || isAlone) && !isProviding;
    this.#stuckSince = isStuck ? Math.min(this.#stuckSince, now) : Infinity;
    if (now - this.#stuckSince >= LEAVE_ANYWAY_MS) return "go";
    return this.#isDone ? "say goodbye" : "wait";
  }
}

/** What a process takes with it when it goes. */
export interface Losses {
  /** How many of its messages haven't been delivered. */
  readonly undelivered: number;
  /** Whether it has delivered messages of its own that the others may lack. */
  readonly hasUnconfirmed: boolean;
  /** Whether a second group of its name goes on, which may lack what it has delivered. */
  readonly isUnmerged: boolean;
  /** The joiners that wanted the state, of which it has the only copy. */
  readonly joiners: readonly string[];
  /** The members that would have had to confirm that they keep the state. */
  readonly unreachable: readonly string[];
}

/** Says in one line why a leave has failed; null if nothing was lost. */
export function describeLosses(losses: Losses): string | null {
  const { undelivered, hasUnconfirmed, isUnmerged, joiners, unreachable } = losses;
  const parts: string[] = [];
  if (undelivered > 0) {
    const messages = undelivered === 1 ? "message was" : `${undelivered} messages were`;
    parts.push(`its last ${messages} not delivered, and may be lost`);
  } else if (hasUnconfirmed) parts.push("the other members may lack its last messages");
  if (isUnmerged) {
    parts.push("a second group of this name goes on, and may lack the messages of this one");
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
