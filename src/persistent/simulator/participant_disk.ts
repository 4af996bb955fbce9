/**
 * A participant's disk, with its log: messages and remarks become durable in order, a little after they
 * are written, and a crash may cut the log between any two lines that aren't durable yet.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import type { Random } from "../../core/protocol/random.ts";
import type { MemberNumber } from "../history/persistent_history.ts";
import type { Message } from "../protocol/messages.ts";
import { applyRemark, type LogState, type Remark } from "../protocol/log_state.ts";
import { textOf } from "./payload_text.ts";
import type { PersistentWorld } from "./persistent_world.ts";

/** A line of a log. */
type Line = Message | Remark;

/** Outlives the processes that write to it. */
export class ParticipantDisk {
  /** What a process finds when it starts. */
  durable: LogState = { store: null, logged: 0, isMember: false };
  /** The log with all that was written, durable or not. */
  written: LogState = this.durable;
  readonly #world: PersistentWorld;
  readonly #random: Random;
  readonly #number: MemberNumber;
  readonly #onSynced: () => void;
  /** Written, but not yet durable. */
  #unsynced: Line[] = [];
  /** Who waits, and for how many of those lines. */
  #flush: { left: number; readonly then: () => void } | null = null;
  /** Whether some lines are being made durable, or the process hasn't been told yet. */
  #isBusy = false;
  #failsUntil: Millis = 0;
  #crashes = 0;

  /** @param onSynced More lines are durable. The next ones wait for `proceed`. */
  constructor(
    world: PersistentWorld,
    random: Random,
    number: MemberNumber,
    onSynced: () => void,
  ) {
    this.#world = world;
    this.#random = random;
    this.#number = number;
    this.#onSynced = onSynced;
  }

  /** Whether a crash could lose something. */
  get isBehind(): boolean {
    return this.#unsynced.length > 0;
  }

  /** Nothing becomes durable before then. */
  fail(until: Millis): void {
    this.#failsUntil = Math.max(this.#failsUntil, until);
  }

  /** Appends lines to the log. */
  write(lines: readonly Line[]): void {
    this.written = stateAfter(this.written, lines);
    this.#unsynced.push(...lines);
    this.#sync();
  }

  /** Does something once all that was written so far is durable. One caller at a time. */
  flush(then: () => void): void {
    if (this.isBehind) this.#flush = { left: this.#unsynced.length, then };
    else then();
  }

  /** The process has been told what is durable. */
  proceed(): void {
    this.#isBusy = false;
    this.#sync();
    const flush = this.#flush;
    if (flush === null || flush.left > 0) return;
    this.#flush = null;
    flush.then();
  }

  /** The process dies. Part of what it has written may have become durable. */
  crash(): void {
    this.#crashes++;
    this.#makeDurable(this.#random.below(this.#unsynced.length + 1));
    this.written = this.durable;
    this.#unsynced = [];
    this.#flush = null;
    this.#isBusy = false;
  }

  /** Makes durable what was written, all pending at a time. */
  #sync(): void {
    const count = this.#unsynced.length;
    if (this.#isBusy || count === 0) return;
    this.#isBusy = true;
    const crashes = this.#crashes;
    const { time, options: { syncMaxMs } } = this.#world;
    const delayMs = syncMaxMs === 0 ? 0 : this.#random.between(0, syncMaxMs);
    time.at(Math.max(time.nowMs, this.#failsUntil) + delayMs, () => {
      if (this.#crashes !== crashes) return;
      this.#makeDurable(count);
      this.#onSynced();
    });
  }

  #makeDurable(count: number): void {
    const lines = this.#unsynced.splice(0, count);
    this.durable = stateAfter(this.durable, lines);
    if (this.#flush !== null) this.#flush.left -= count;
    const member = this.#number;
    for (const line of lines) {
      if ("seq" in line) {
        const { seq, at, payload } = line;
        const sender = this.#world.numberOf(line.sender);
        this.#world.observe({ event: "logged", member, seq, at, sender, text: textOf(payload) });
        this.#world.watch.logged(member, seq);
      } else if (line.type !== "epochs") {
        this.#world.observe({ event: "remarked", member, remark: line });
      }
    }
  }
}

function stateAfter(state: LogState, lines: readonly Line[]): LogState {
  for (const line of lines) {
    state = "seq" in line ? { ...state, logged: line.seq, at: line.at } : applyRemark(state, line);
  }
  return state;
}
