/**
 * Tracks whether a member is ready: it is in a view, it has the state, and its program has read the
 * catch-up, or has applied it if it reports that.
 */

import type { AppliedPosition } from "./applied_position.ts";
import type { ProgramOutput } from "./program_output.ts";

/** A program with at most this backlog has caught up. In a busy group, a backlog is rarely empty. */
const MAX_CAUGHT_UP_BACKLOG_BYTES = 2 ** 20;

/** `loading`: the member is in a view, and its program is still reading the catch-up. */
export type MemberPhase = "joining" | "loading" | "ready" | "cut-off" | "leaving";

/**
 * The origin of a member's state:
 * - `joined`: it was transferred from a running group.
 * - `first`: it is empty, and the group isn't known to have run before.
 * - `after-loss`: it is empty, although the group has run before.
 */
export type StateOrigin = "joined" | "first" | "after-loss";

export interface ReadinessListener {
  /** Writes the `ready` event to the program. */
  announceReady(stateOrigin: StateOrigin): void;
  onPhaseChange(phase: MemberPhase): void;
}

export class ProgramReadiness {
  readonly #output: ProgramOutput;
  readonly #listener: ReadinessListener;
  readonly #applied: AppliedPosition | undefined;
  #phase: MemberPhase = "joining";
  /** Whether the `ready` event has been written since the member last entered the group. */
  #isReadyAnnounced = false;

  /** The `start` field of the next `ready` event. */
  stateOrigin: StateOrigin = "joined";

  constructor(output: ProgramOutput, listener: ReadinessListener, applied?: AppliedPosition) {
    this.#applied = applied;
    this.#output = output;
    this.#listener = listener;
    output.startCatchUp();
  }

  get phase(): MemberPhase {
    return this.#phase;
  }

  /** Whether the member is in a view that can deliver, and isn't leaving. */
  get isInGroup(): boolean {
    return this.#phase === "loading" || this.#phase === "ready";
  }

  /** Whether only the program's confirmation of `ready` is missing. */
  get isConfirming(): boolean {
    return this.#phase === "loading" && this.#isReadyAnnounced;
  }

  /** Called when the member is in a view that can deliver. */
  enterView(): void {
    this.#output.limitCatchUp();
    if (this.#phase !== "joining" && this.#phase !== "cut-off") return;
    this.#isReadyAnnounced = false;
    this.#setPhase("loading");
  }

  /**
   * Called when the member can't deliver. `isExcluded` means that the other members have removed
   * this member, so its program has to catch up again.
   */
  loseQuorum(isExcluded: boolean): void {
    if (isExcluded) this.#output.startCatchUp();
    if (this.isInGroup) this.#setPhase("cut-off");
  }

  /** Called when the member is leaving or has failed. */
  leave(): void {
    if (this.#phase !== "leaving") this.#setPhase("leaving");
  }

  /** Must be called after entering a view, and whenever the program has read something. */
  update(): void {
    if (this.#phase !== "loading" || this.#output.unreadBytes > MAX_CAUGHT_UP_BACKLOG_BYTES) return;
    if (!this.#isReadyAnnounced) {
      this.#listener.announceReady(this.stateOrigin);
      this.stateOrigin = "joined";
      this.#isReadyAnnounced = true;
      this.#applied?.request();
      this.#output.mark();
    } else if (this.#applied?.isConfirmed ?? this.#output.hasReadMark) {
      this.#output.endCatchUp();
      this.#setPhase("ready");
    }
  }

  #setPhase(phase: MemberPhase): void {
    this.#phase = phase;
    this.#listener.onPhaseChange(phase);
  }
}
