/**
 * Tracks whether a member is ready: it is in a view, it has the state, and its program has read the
 * catch-up, or has applied it if it reports that.
 */

import type { NamedGroupEvent } from "../../multicast/protocol/discovery/named_group_events.ts";
import type { AppliedPosition } from "./applied_position.ts";
import type { ProgramBacklog } from "./program_backlog.ts";

/**
 * `loading`: the member is in a view, and its program doesn't have the group's state: it is still
 * reading the catch-up, or its state differs from the majority's.
 */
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
  readonly #backlog: ProgramBacklog;
  readonly #listener: ReadinessListener;
  readonly #applied: AppliedPosition | undefined;
  #phase: MemberPhase = "joining";
  /** Whether the `ready` event has been written since the member last entered the group. */
  #isReadyAnnounced = false;
  #isOutvoted = false;

  /** The `start` field of the next `ready` event. */
  stateOrigin: StateOrigin = "joined";

  constructor(backlog: ProgramBacklog, listener: ReadinessListener, applied?: AppliedPosition) {
    this.#applied = applied;
    this.#backlog = backlog;
    this.#listener = listener;
    backlog.startCatchUp();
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

  /** Must be called with each event of the group. */
  handleEvent(event: NamedGroupEvent, isInView: boolean): void {
    if (event.type === "view") {
      this.#enterView();
      this.update();
    } else if (event.type === "outside") this.#loseQuorum(true);
    else if (event.type === "blocked") {
      if (event.names.length > 0) this.#loseQuorum(false);
      else if (this.#phase === "cut-off" && isInView) this.#enterView();
    }
  }

  /** Records whether the program's state differs from the one that a majority agrees on. */
  setOutvoted(isOutvoted: boolean): void {
    this.#isOutvoted = isOutvoted;
    this.#isReadyAnnounced = false;
    if (this.#phase === "ready") this.#setPhase("loading");
  }

  /** Called when the member is leaving or has failed. */
  leave(): void {
    if (this.#phase !== "leaving") this.#setPhase("leaving");
  }

  /** Must be called after entering a view, and whenever the program has read something. */
  update(): void {
    if (this.#phase !== "loading" || this.#isOutvoted || !this.#backlog.isNearlyEmpty) return;
    if (!this.#isReadyAnnounced) {
      this.#listener.announceReady(this.stateOrigin);
      this.stateOrigin = "joined";
      this.#isReadyAnnounced = true;
      this.#applied?.request();
      this.#backlog.mark();
    } else if (this.#applied?.isConfirmed ?? this.#backlog.hasReadMark) {
      this.#backlog.endCatchUp();
      this.#setPhase("ready");
    }
  }

  /** Called when the member is in a view that can deliver. */
  #enterView(): void {
    this.#backlog.limitCatchUp();
    if (this.#phase !== "joining" && this.#phase !== "cut-off") return;
    this.#isReadyAnnounced = false;
    this.#setPhase("loading");
  }

  /**
   * Called when the member can't deliver. `isExcluded` means that the other members have removed
   * this member, so its program has to catch up again.
   */
  #loseQuorum(isExcluded: boolean): void {
    if (isExcluded) this.#backlog.startCatchUp();
    if (this.isInGroup) this.#setPhase("cut-off");
  }

  #setPhase(phase: MemberPhase): void {
    this.#phase = phase;
    this.#listener.onPhaseChange(phase);
  }
}
