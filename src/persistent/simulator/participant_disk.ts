/**
 * A participant's disk, with its log: what is written becomes durable a little later, and a crash loses
 * part of what isn't yet.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import type { Random } from "../../core/protocol/random.ts";
import type { MemberNumber } from "../history/persistent_history.ts";
import type { Message } from "../protocol/messages.ts";
import { applyRemark, type LogState, type Remark } from "../protocol/log_state.ts";
import { textOf } from "./payload_text.ts";
import type { PersistentSimulation } from "./persistent_simulation.ts";

/** Outlives the processes that write to it. */
export class ParticipantDisk {
  /** What a process finds when it starts. */
  log: LogState = { store: null, logged: 0, isMember: false };
  readonly #world: PersistentSimulation;
  readonly #random: Random;
  readonly #number: MemberNumber;
  readonly #onWritten: (seq: number) => void;
  /** Written, but not yet durable. */
  #unwritten: Message[] = [];
  /** Whether some of it is being made durable, or the process hasn't been told yet. */
  #isBusy = false;
  #failsUntil: Millis = 0;
  #crashes = 0;

  /** @param onWritten Everything up to `seq` is durable. The next messages wait for `proceed`. */
  constructor(
    world: PersistentSimulation,
    random: Random,
    number: MemberNumber,
    onWritten: (seq: number) => void,
  ) {
    this.#world = world;
    this.#random = random;
    this.#number = number;
    this.#onWritten = onWritten;
  }

  /** Whether a crash could lose something. */
  get isBehind(): boolean {
    return this.#unwritten.length > 0;
  }

  /** Nothing becomes durable before then. */
  fail(until: Millis): void {
    this.#failsUntil = Math.max(this.#failsUntil, until);
  }

  /** Appends remarks to the log. They are durable at once, but say nothing about unwritten messages. */
  remark(remarks: readonly Remark[]): void {
    const { store, logged } = this.log;
    this.log = remarks.reduce(applyRemark, this.log);
    if (this.log.store === store) this.log = { ...this.log, logged };
  }

  /** Appends messages to the log. */
  write(messages: readonly Message[]): void {
    this.#unwritten.push(...messages);
    this.#sync();
  }

  /** The process has been told what is durable. */
  proceed(): void {
    this.#isBusy = false;
    this.#sync();
  }

  /** The process dies. Part of what it has written may have become durable. */
  crash(): void {
    this.#crashes++;
    const survive = this.#random.below(this.#unwritten.length + 1);
    this.#makeDurable(this.#unwritten.slice(0, survive));
    this.#unwritten = [];
    this.#isBusy = false;
  }

  /** Makes durable what was written, all pending at a time. */
  #sync(): void {
    if (this.#isBusy || this.#unwritten.length === 0) return;
    this.#isBusy = true;
    const messages = [...this.#unwritten];
    const crashes = this.#crashes;
    const { time, options: { syncMaxMs } } = this.#world;
    const delayMs = syncMaxMs === 0 ? 0 : this.#random.between(0, syncMaxMs);
    time.at(Math.max(time.nowMs, this.#failsUntil) + delayMs, () => {
      if (this.#crashes !== crashes) return;
      this.#unwritten.splice(0, messages.length);
      this.#makeDurable(messages);
      this.#onWritten(messages.at(-1)!.seq);
    });
  }

  #makeDurable(messages: readonly Message[]): void {
    for (const { seq, at, sender, payload } of messages) {
      this.#world.observe({
        event: "logged",
        member: this.#number,
        seq,
        at,
        sender: this.#world.numberOf(sender),
        text: textOf(payload),
      });
      this.#world.watch.logged(this.#number, seq);
    }
    if (messages.length > 0) this.log = { ...this.log, logged: messages.at(-1)!.seq };
  }
}
