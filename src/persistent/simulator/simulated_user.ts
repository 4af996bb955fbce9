/**
 * The user of a participant: registers, sends, leaves, and returns after about td.
 *
 * @module
 */

import type { CommandName } from "../protocol/participant_states.ts";
import type { Millis } from "../../core/protocol/process.ts";
import type { Random } from "../../core/protocol/random.ts";
import { payloadOf } from "./payload_text.ts";
import type { PersistentWorld } from "./persistent_world.ts";
import type { Outcome, SimulatedParticipant } from "./simulated_participant.ts";

/** The longest pause after a refusal or no answer. */
const PATIENCE_MS: Millis = 500;

/** Gives commands to one participant. */
export class SimulatedUser {
  readonly #world: PersistentWorld;
  readonly #random: Random;
  readonly #participant: SimulatedParticipant;
  /** Messages still to be sent. */
  #left: number;
  #sent = 0;
  /** Whether a command still awaits its outcome. */
  #isWaiting = false;
  /** A new plan replaces the old one. */
  #plan = 0;
  /** Whether the outcome of a command is unknown, and none has been granted since. */
  #isInDoubt = false;
  #isHealed = false;
  /** Whether it asks to come back rather than to be a new member; changes when that is refused. */
  #isReturning = false;
  /** Whether another process has had its ID, and may have left it a member. */
  #hasTwin = false;

  constructor(world: PersistentWorld, random: Random, participant: SimulatedParticipant) {
    this.#world = world;
    this.#random = random;
    this.#participant = participant;
    this.#left = world.options.messages;
  }

  /** Begins. */
  start(): void {
    this.#next(this.#pauseMs());
  }

  /** The participant's process was restarted. */
  restarted(): void {
    this.#isWaiting = false;
    this.#next(this.#pauseMs());
  }

  /** The participant is offline without having been told to. */
  fallen(): void {
    if (!this.#isWaiting) this.#next(this.#random.between(0, PATIENCE_MS));
  }

  /** Another process begins to use the ID. */
  rivalled(): void {
    this.#hasTwin = true;
  }

  /** Faults are over: makes sure it is online, or isn't a member (never was or no longer is), and
   * is done. One more message, if it has any left, shows that all is well again. Returns how long it
   * takes to begin with that. */
  heal(): Millis {
    this.#isHealed = true;
    this.#left = Math.min(this.#left, 1);
    if (this.#isWaiting) return 0;
    const delayMs = this.#random.between(0, 2 * this.#world.options.tdMs);
    this.#next(delayMs);
    return delayMs;
  }

  /** Whether it has nothing more to do. */
  get isDone(): boolean {
    const { state } = this.#participant;
    if (!this.#isHealed || this.#isWaiting) return false;
    return (state === "online" && this.#left === 0) ||
      (state === "deregistered" && !this.#isInDoubt && !this.#hasTwin);
  }

  #next(delayMs: Millis): void {
    const plan = ++this.#plan;
    const { time, options } = this.#world;
    const { gridMs } = options;
    const atMs = time.nowMs + delayMs;
    const onGrid = gridMs > 0 ? Math.ceil(atMs / gridMs) * gridMs : atMs;
    time.at(onGrid, () => {
      if (plan === this.#plan) this.#act();
    });
  }

  #act(): void {
    if (this.#isWaiting || this.isDone) return;
    const command = this.#choose();
    if (command === null) return;
    this.#isWaiting = true;
    const payload = command === "msend" ? this.#payload() : new Uint8Array();
    this.#participant.command(command, payload, (outcome) => this.#react(command, outcome));
  }

  #choose(): CommandName | null {
    const { disconnectRate, deregisterRate } = this.#world.options;
    switch (this.#participant.state) {
      case "unregistered":
      case "deregistered":
        return this.#isReturning ? "join" : "register";
      case "offline": {
        if (this.#isHealed) return "reconnect";
        // It may not end the other process.
        if (this.#hasTwin && this.#random.chance(0.2)) return "deregister";
        if (!this.#random.chance(deregisterRate)) return "reconnect";
        return this.#random.chance(0.5) ? "register" : "deregister";
      }
      case "online": {
        if (this.#left === 0) return null;
        if (this.#isHealed) return "msend";
        if (this.#random.chance(deregisterRate)) return "deregister";
        return this.#random.chance(disconnectRate) ? "disconnect" : "msend";
      }
      default:
        return null;
    }
  }

  #payload(): Uint8Array {
    this.#left--;
    const text = `${this.#participant.host}:${++this.#sent}`;
    const { payloadBytes } = this.#world.options;
    const length = Math.max(text.length, this.#random.below(payloadBytes + 1));
    return payloadOf(text.padEnd(length, "."));
  }

  #react(command: CommandName, outcome: Outcome): void {
    this.#isWaiting = false;
    if (outcome !== "refused") this.#isInDoubt = outcome === "unanswered";
    if (outcome === "refused") this.#isReturning = !this.#isReturning;
    if (outcome !== "ok") return this.#next(this.#random.between(0, PATIENCE_MS));
    if (this.#isHealed) return this.#next(this.#pauseMs());
    if (command === "disconnect") return this.#next(this.#absenceMs());
    // A deregistration must last for a restore to undo it.
    const { faults, faultPeriodMs } = this.#world.options;
    const staysAway = command === "deregister" && faults.restores > 0 && this.#random.chance(0.7);
    this.#next(staysAway ? this.#random.between(0, faultPeriodMs / 2) : this.#pauseMs());
  }

  #pauseMs(): Millis {
    if (this.#isHealed) return this.#random.between(0, PATIENCE_MS);
    const { intervalMinMs, intervalMaxMs } = this.#world.options;
    return this.#random.between(intervalMinMs, intervalMaxMs);
  }

  /** Chosen so that the coordinator sees td, or a millisecond less or more, on a network without
   * tails: the next request, which first asks for a token, will take three times as long as the answer. */
  #absenceMs(): Millis {
    const { tdMs } = this.#world.options;
    const { delayMinMs } = this.#world.options.faults;
    if (this.#random.chance(0.4)) return this.#random.between(0, 3 * tdMs);
    return Math.max(0, tdMs - 4 * delayMinMs - 1 + this.#random.below(3));
  }
}
