/** The user of a participant, who registers, sends, disconnects, and reconnects after about td. */

import type { IntervalFault, PointFault } from "../../base/fault_plan.ts";
import type { Millis } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import type { CommandName } from "../protocol/participant_states.ts";
import { encodePayload } from "./payload_text.ts";
import type { PersistentWorld } from "./persistent_world.ts";
import type { OutcomeKind } from "./simulated_commands.ts";
import type { SimulatedParticipant } from "./simulated_participant.ts";

/** The maximum delay before retrying after a refusal or a timeout. */
const RETRY_MAX_MS: Millis = 500;

/**
 * If commands needn't be apart, another message follows a message with this probability, without
 * waiting for the reply, as with `msend --stdin`.
 */
const PIPELINE_PROBABILITY = 0.15;

/** The probability of queueing a message, and each further one, after a random disconnection. */
const QUEUE_PROBABILITY = 0.4;

/** The probability that a membership ends while a queued message is in doubt. */
const REMOVAL_PROBABILITY = 0.8;

/** Why a planned message isn't in the store, by the outcome of its command. */
const UNSTORED_REASONS: Readonly<Record<OutcomeKind, string>> = {
  ok: "the message was acknowledged, but never stored",
  refused: "the request was refused",
  unanswered: "the coordinator didn't answer, and never stored the message",
};

export class SimulatedUser {
  readonly #world: PersistentWorld;
  readonly #random: Random;
  readonly #participant: SimulatedParticipant;
  /** The number of messages still to send. */
  #remainingMessages: number;
  #sentCount = 0;
  /** The command that still awaits its outcome, if any. */
  #pendingCommand: CommandName | null = null;
  /** Increases whenever a command is scheduled, which cancels the commands scheduled earlier. */
  #generation = 0;
  /** Whether the outcome of a command is unknown, and no command has succeeded since. */
  #isInDoubt = false;
  #isHealed = false;
  /** Whether to use `join` rather than `register`. A refusal toggles it. */
  #prefersJoin = false;
  /** Whether another process has used the same ID, and may have left it registered. */
  #hasDuplicate = false;
  /** The planned commands that are due, and wait until the participant is online and idle. */
  #plannedCommands: ("msend" | "disconnect")[] = [];
  /** The plan's entry for each `msend` in `#plannedCommands`. */
  readonly #dueSends: PointFault[] = [];
  /** The planned offline periods that have begun without the participant being offline yet. */
  #dueOfflinePeriods: IntervalFault[] = [];
  /** The number of planned offline periods that are active. */
  #offlinePeriodCount = 0;
  /** Whether the plan wants the participant back online. */
  #isReconnectDue = false;

  /** The planned sends that have been attempted, by the text of their messages. */
  readonly plannedSendsByText = new Map<string, PointFault>();

  constructor(world: PersistentWorld, random: Random, participant: SimulatedParticipant) {
    this.#world = world;
    this.#random = random;
    this.#participant = participant;
    this.#remainingMessages = world.options.messages;
  }

  get pendingCommand(): CommandName | null {
    return this.#pendingCommand;
  }

  get #isWaiting(): boolean {
    return this.#pendingCommand !== null;
  }

  start(): void {
    this.#scheduleCommand(this.#drawPauseMs());
  }

  /** Called when the participant's process has restarted. */
  onRestarted(): void {
    this.#pendingCommand = null;
    this.#scheduleCommand(this.#drawPauseMs());
  }

  /** Called when the participant has gone offline without a command. */
  onForcedOffline(): void {
    if (!this.#isWaiting) this.#scheduleCommand(this.#random.between(0, RETRY_MAX_MS));
  }

  /** Called when another process starts using the same ID. */
  onDuplicateStarted(): void {
    this.#hasDuplicate = true;
  }

  /**
   * Ends the fault period. From now on, the user only tries to get online, unless it is
   * deregistered, and sends at most one more message to show that the group works again. Returns
   * the delay before the user's next command.
   */
  heal(): Millis {
    this.#isHealed = true;
    this.#remainingMessages = Math.min(this.#remainingMessages, 1);
    if (this.#isWaiting) return 0;
    const delayMs = this.#random.between(0, 2 * this.#world.options.tdMs);
    this.#scheduleCommand(delayMs);
    return delayMs;
  }

  /** Whether the user has nothing more to do. */
  get isDone(): boolean {
    const { state, hasQueued } = this.#participant;
    if (!this.#isHealed || this.#isWaiting || this.#plannedCommands.length > 0) return false;
    return (state === "online" && this.#remainingMessages === 0 && !hasQueued) ||
      (state === "deregistered" && !this.#isInDoubt && !this.#hasDuplicate);
  }

  // --- the plan

  /** The number of planned messages that are due, but haven't been sent. */
  get unsentCount(): number {
    return this.#dueSends.length;
  }

  /** Sends one more message, as soon as possible. */
  send(event: PointFault): void {
    this.#dueSends.push(event);
    this.#plannedCommands.push("msend");
    this.#runCommand();
  }

  startOfflinePeriod(period: IntervalFault): void {
    this.#dueOfflinePeriods.push(period);
    this.#world.planOutcomes.explain(period, "the participant couldn't disconnect");
    if (this.#offlinePeriodCount++ > 0) return;
    this.#plannedCommands.push("disconnect");
    this.#runCommand();
  }

  endOfflinePeriod(): void {
    this.#offlinePeriodCount--;
    this.reconnect();
  }

  /** Goes online as soon as possible, unless an offline period is active. */
  reconnect(): void {
    this.#isReconnectDue = true;
    if (this.#hasPlannedWork) this.#runCommand();
  }

  get #hasPlannedWork(): boolean {
    return this.#plannedCommands.length > 0 ||
      (this.#participant.state === "online" ? this.#offlinePeriodCount > 0 : this.#isReconnectDue);
  }

  // --- commands

  #scheduleCommand(delayMs: Millis): void {
    const generation = ++this.#generation;
    const { time, options } = this.#world;
    const { gridMs } = options;
    const atMs = time.nowMs + delayMs;
    const roundedAtMs = gridMs > 0 ? Math.ceil(atMs / gridMs) * gridMs : atMs;
    time.at(roundedAtMs, () => {
      if (generation === this.#generation) this.#runCommand();
    });
  }

  #runCommand(): void {
    if (this.#isWaiting || this.isDone) return;
    if (this.#participant.state === "online" && this.#participant.hasQueued) {
      this.#pendingCommand = "msend";
      return this.#participant.sendQueued((outcome) => this.#onOutcome("msend", outcome));
    }
    const command = this.#chooseCommand();
    if (command === null) return;
    this.#pendingCommand = command;
    while (command === "msend" && this.#drawIsPipelined()) {
      this.#remainingMessages--;
      // The outcomes come in order, so it is enough to wait for the last.
      this.#participant.runCommand(command, encodePayload(this.#nextText()), () => {});
    }
    const text = command === "msend" ? this.#nextText() : "";
    // Planned messages come before the user's own.
    const send = command === "msend" ? this.#dueSends.shift() : undefined;
    const { planOutcomes } = this.#world;
    if (send !== undefined) {
      this.plannedSendsByText.set(text, send);
      planOutcomes.explain(send, "the participant stopped before the message was stored");
    }
    this.#participant.runCommand(command, encodePayload(text), (outcome) => {
      if (send !== undefined) planOutcomes.explain(send, UNSTORED_REASONS[outcome]);
      this.#onOutcome(command, outcome);
    });
  }

  #drawIsPipelined(): boolean {
    return this.#world.options.intervalMinMs === 0 && this.#remainingMessages > 0 &&
      this.#dueSends.length === 0 && this.#random.chance(PIPELINE_PROBABILITY);
  }

  #chooseCommand(): CommandName | null {
    const { disconnectRate, deregisterRate } = this.#world.options;
    switch (this.#participant.state) {
      case "unregistered":
      case "deregistered":
        return this.#prefersJoin || this.#isHealed ? "join" : "register";
      case "offline": {
        for (const period of this.#dueOfflinePeriods) this.#world.planOutcomes.confirm(period);
        this.#dueOfflinePeriods = [];
        this.#plannedCommands = this.#plannedCommands.filter((command) => command === "msend");
        if (this.#offlinePeriodCount > 0) return null;
        if (this.#isHealed || this.#hasPlannedWork) return "reconnect";
        // This stands for `coordinator remove`: a host doesn't deregister with queued messages.
        const mayBeRemoved = deregisterRate > 0 && this.#participant.hasQueuedInDoubt;
        if (mayBeRemoved && this.#random.chance(REMOVAL_PROBABILITY)) return "deregister";
        if (this.#participant.hasQueued) return "join";
        // Tests that this request doesn't deregister the duplicate process.
        if (this.#hasDuplicate && this.#random.chance(0.2)) return "deregister";
        if (!this.#random.chance(deregisterRate)) return "reconnect";
        return this.#random.chance(0.5) ? "register" : "deregister";
      }
      case "online": {
        // A disconnection that has failed is repeated.
        if (this.#hasPlannedWork) return this.#plannedCommands.shift() ?? "disconnect";
        this.#isReconnectDue = false;
        this.#dueOfflinePeriods = []; // They have passed.
        if (this.#remainingMessages === 0) return null;
        if (!this.#isHealed && this.#random.chance(deregisterRate)) return "deregister";
        if (!this.#isHealed && this.#random.chance(disconnectRate)) return "disconnect";
        this.#remainingMessages--;
        return "msend";
      }
      default:
        return null;
    }
  }

  #nextText(): string {
    const text = `${this.#participant.host}:${++this.#sentCount}`;
    const { payloadBytes } = this.#world.options;
    const length = Math.max(text.length, this.#random.below(payloadBytes + 1));
    return text.padEnd(length, ".");
  }

  #onOutcome(command: CommandName, outcome: OutcomeKind): void {
    this.#pendingCommand = null;
    if (outcome !== "refused") this.#isInDoubt = outcome === "unanswered";
    if (outcome === "refused") this.#prefersJoin = !this.#prefersJoin;
    if (outcome !== "ok") return this.#scheduleCommand(this.#random.between(0, RETRY_MAX_MS));
    if (this.#hasPlannedWork || this.#participant.hasQueued) return this.#scheduleCommand(0);
    if (this.#isHealed) return this.#scheduleCommand(this.#drawPauseMs());
    if (command === "disconnect") {
      if (this.#offlinePeriodCount === 0) this.#queueMessages();
      return this.#scheduleCommand(this.#drawOfflineMs());
    }
    // A restore can only undo a deregistration that lasts for some time.
    const { faults, faultPeriodMs } = this.#world.options;
    const staysDeregistered = command === "deregister" && faults.restores > 0 &&
      this.#random.chance(0.7);
    this.#scheduleCommand(
      staysDeregistered ? this.#random.between(0, faultPeriodMs / 2) : this.#drawPauseMs(),
    );
  }

  #queueMessages(): void {
    if (!this.#participant.isQueueing) return;
    while (this.#remainingMessages > 0 && this.#random.chance(QUEUE_PROBABILITY)) {
      this.#remainingMessages--;
      this.#participant.enqueue(encodePayload(this.#nextText()));
    }
  }

  #drawPauseMs(): Millis {
    if (this.#isHealed) return this.#random.between(0, RETRY_MAX_MS);
    const { intervalMinMs, intervalMaxMs } = this.#world.options;
    return this.#random.between(intervalMinMs, intervalMaxMs);
  }

  /**
   * Draws how long to stay offline. If network delays are constant, the coordinator often measures
   * the result as exactly td, or td ± 1 ms. To achieve that, four one-way delays are subtracted:
   * one for the reply, and three for the next request, which first asks for a token.
   */
  #drawOfflineMs(): Millis {
    const { tdMs } = this.#world.options;
    const { delayMinMs } = this.#world.options.faults;
    if (this.#random.chance(0.4)) return this.#random.between(0, 3 * tdMs);
    return Math.max(0, tdMs - 4 * delayMinMs + this.#random.below(2) - this.#random.below(2));
  }
}
