/** Decides who waits for a program that can't keep up: the whole group, or only the program. */

import type { ProgramBacklog } from "./program_backlog.ts";
import type { ProgramGroup } from "./program_group.ts";
import type { MemberPhase } from "./program_readiness.ts";

interface ThrottledGroup extends
  Pick<
    ProgramGroup,
    "isSendingPaused" | "setLagging" | "isLogFull"
  > {
  /** See `DurableGroup`. */
  readonly isFedFromDisk?: boolean;
}

/** A group, and the way to change it. */
export interface BackpressureTarget {
  readonly group: Readonly<ThrottledGroup>;
  act(action: (group: ThrottledGroup) => void): void;
}

export class Backpressure {
  readonly #backlog: ProgramBacklog;
  #isBlockingGroup = false;

  constructor(backlog: ProgramBacklog) {
    this.#backlog = backlog;
  }

  /** Whether this member has asked the group to wait. */
  get isBlockingGroup(): boolean {
    return this.#isBlockingGroup;
  }

  /** @param hasProgramEnded Whether the program has had its last event, and so owes no snapshot. */
  update(target: BackpressureTarget, phase: MemberPhase, hasProgramEnded: boolean): void {
    const { isLagging, isCatchingUp } = this.#backlog;
    this.#backlog.isFedFromDisk = target.group.isFedFromDisk ?? false;
    // The group doesn't wait for a joiner that is catching up. So a lagging joiner holds back the
    // messages that it sends, because delivering them would add to its backlog.
    const isHeld = isLagging && isCatchingUp && phase !== "leaving";
    if (isHeld !== target.group.isSendingPaused) {
      target.act((group) => group.isSendingPaused = isHeld);
    }
    const isBlocking = isLagging && !isCatchingUp || target.group.isLogFull && !hasProgramEnded;
    if (isBlocking === this.#isBlockingGroup) return;
    this.#isBlockingGroup = isBlocking;
    target.act((group) => group.setLagging(isBlocking));
  }
}
