/**
 * Whether a member is ready: it is in a view, it has the state, and its program has read the catch-up.
 *
 * @module
 */

import type { ProgramOutput } from "./program_output.ts";

/** A program with at most this backlog has caught up. In a busy group, a backlog is rarely empty. */
const CAUGHT_UP_BYTES = 2 ** 20;

/** `loading`: the member is in a view, and its program is still reading the catch-up. */
export type Phase = "joining" | "loading" | "ready" | "cut-off" | "leaving";

/** Where a member's state comes from: `joined`, from a running group; `first`, it is empty, and no
 * earlier run of the group is known; `after-loss`, it is empty, although the group has run before. */
export type Start = "joined" | "first" | "after-loss";

/** Is told about a member's readiness. */
export interface ReadinessListener {
  /** Writes the `ready` event to the program. */
  announce(start: Start): void;
  changed(phase: Phase): void;
}

/** One member's readiness. */
export class ProgramReadiness {
  readonly #output: ProgramOutput;
  readonly #listener: ReadinessListener;
  #phase: Phase = "joining";
  /** Whether the `ready` event for the present stay in the group has been written. */
  #isAnnounced = false;

  /** What the next `ready` event says. */
  start: Start = "joined";

  constructor(output: ProgramOutput, listener: ReadinessListener) {
    this.#output = output;
    this.#listener = listener;
    output.beginCatchUp();
  }

  get phase(): Phase {
    return this.#phase;
  }

  /** Whether the member is in a view that can deliver, and means to stay. */
  get isInGroup(): boolean {
    return this.#phase === "loading" || this.#phase === "ready";
  }

  /** The member is in a view that can deliver. */
  enter(): void {
    this.#output.boundCatchUp();
    if (this.#phase !== "joining" && this.#phase !== "cut-off") return;
    this.#isAnnounced = false;
    this.#change("loading");
  }

  /** The member can't deliver. `isOutside`: the others have gone on, so it has to catch up again. */
  cutOff(isOutside: boolean): void {
    if (isOutside) this.#output.beginCatchUp();
    if (this.isInGroup) this.#change("cut-off");
  }

  /** The member is leaving, or has failed. */
  leave(): void {
    if (this.#phase !== "leaving") this.#change("leaving");
  }

  /** Call it when the member has entered a view, and whenever the program has read something. */
  update(): void {
    if (this.#phase !== "loading" || this.#output.unreadBytes > CAUGHT_UP_BYTES) return;
    if (!this.#isAnnounced) {
      this.#listener.announce(this.start);
      this.start = "joined";
      this.#isAnnounced = true;
      this.#output.mark();
    } else if (this.#output.hasReadMark) {
      this.#output.endCatchUp();
      this.#change("ready");
    }
  }

  #change(phase: Phase): void {
    this.#phase = phase;
    this.#listener.changed(phase);
  }
}
