/**
 * A participant's machine: its process, which may pause, crash and be restarted, its requests, and
 * its log, which survives.
 *
 * @module
 */

import type { MemberNumber } from "../history/persistent_history.ts";
import type { Address } from "../../core/protocol/address.ts";
import type { MemberId, Reply, Request } from "../protocol/messages.ts";
import type { Command, Participant } from "../protocol/participant.ts";
import type { CommandName, ParticipantState } from "../protocol/participant_states.ts";
import type { Millis } from "../../core/protocol/process.ts";
import type { Random } from "../../core/protocol/random.ts";
import { PauseGate } from "../../simulation/simulator/pause_gate.ts";
import { DeadlineTimer } from "../../simulation/simulator/virtual_time.ts";
import type { Block } from "./firewalls.ts";
import { ParticipantDisk } from "./participant_disk.ts";
import { USUAL_SIGN_MS } from "./persistent_bounds.ts";
import type { PersistentWorld } from "./persistent_world.ts";
import type { ConnectionEnd, Delivery, DeliveryConnection } from "./simulated_connection.ts";
import { SimulatedRequests } from "./simulated_requests.ts";

const PORTS = 5;

/** How soon a participant crashes that has a new connection while its disk fails. */
const ORDEAL_MAX_MS: Millis = 50;

/** An online participant without a delivery connection asks the coordinator how it stands, after so many
 * of the usual times between two heartbeats. */
const INQUIRY_SIGNS = 5;

/** A process from its start to its crash. */
interface Incarnation {
  readonly core: Participant;
  /** Where it listens, if it does. */
  address: Address;
  readonly links: Map<number, DeliveryConnection>;
  readonly requests: SimulatedRequests;
  readonly timer: DeadlineTimer;
  readonly gate: PauseGate;
}

/** A process and its place in the world. */
export interface Machine {
  /** Where it is reached. */
  readonly host: string;
  /** Counts all machines of participants, and with them the logs. */
  readonly number: MemberNumber;
  /** The member that it stands for. */
  readonly id: MemberId;
  readonly member: MemberNumber;
}

/** The outcome of a command. */
export type Outcome = "ok" | "refused" | "unanswered";

/** A participant's machine. */
export class SimulatedParticipant implements Machine {
  readonly host: string;
  readonly number: MemberNumber;
  readonly id: MemberId;
  readonly member: MemberNumber;
  /** The coordinator that it asks; each machine begins with another one. */
  coordinator: number;
  readonly #world: PersistentWorld;
  readonly #random: Random;
  readonly #disk: ParticipantDisk;
  #process: Incarnation | null = null;
  #requests = 0;
  #links = 0;
  /** The usual time between two heartbeats. */
  readonly #signMs: Millis;
  /** What a connection to each of its earlier addresses meets. */
  readonly #oldHosts = new Map<string, Block>();
  /** Whether it has moved, and no coordinator has reached it since. */
  #isUnreached = false;
  /** It takes the place of any other process. */
  #isInsistent = false;
  /** What it suffers next while its disk fails. */
  #ordeal: "reset" | "crash" | null = null;
  /** How many more steps before it crashes; null if it won't. */
  #stepsLeft: number | null = null;
  /** How to crash it. */
  onFuse: () => void = () => {};
  /** It is offline without having asked for that. */
  onFallen: () => void = () => {};

  constructor(
    world: PersistentWorld,
    random: Random,
    { host, number, id, member }: Machine,
  ) {
    this.#world = world;
    this.#random = random;
    this.host = host;
    this.number = number;
    this.id = id;
    this.member = member;
    this.coordinator = number % (world.options.coordinators ?? 1);
    this.#disk = new ParticipantDisk(world, random, number, () => this.#synced());
    this.#signMs = world.options.signOfLifeMs ?? USUAL_SIGN_MS;
  }

  /** Its state in its own view; null while its process is down. */
  get state(): ParticipantState | null {
    return this.#process?.core.state ?? null;
  }

  /** Its host, as an address may have it. */
  get hostName(): string {
    const name = this.host.replace("/", "-");
    return this.#oldHosts.size === 0 ? name : `${name}.${this.#oldHosts.size}`;
  }

  /** Its machine gets a new address. Connections to the old one meet this block. */
  move(block: Block): void {
    this.#oldHosts.set(this.hostName, block);
    if (this.#isUnreached) return;
    this.#isUnreached = true;
    this.#world.watch.hold(this.number);
    this.#world.spans.begin("clog", this.number);
  }

  /** What a connection to one of its hosts meets; null if that is the current one. */
  blockAt(host: string): Block | null {
    return this.#oldHosts.get(host) ?? null;
  }

  /** Whether its process is paused. */
  get isPaused(): boolean {
    return this.#process?.gate.isPaused ?? false;
  }

  /** Whether its log has lines that aren't durable yet. */
  get isWriting(): boolean {
    return this.#disk.isBehind;
  }

  /** Faults are over. */
  heal(): void {
    this.#isInsistent = true;
    this.#stepsLeft = null;
    this.#ordeal = null;
  }

  /** Its disk is full until then.
   *
   * @param isOrdeal Its delivery connection is reset as soon as a message waits to be written; and once
   * there is another connection, it crashes. What wasn't written must come again. */
  failDisk(until: Millis, isOrdeal: boolean): void {
    this.#disk.fail(until);
    if (isOrdeal) this.#ordeal = "reset";
  }

  /** Crashes it after so many more steps between getting a message and acknowledging it. */
  crashAfter(steps: number): void {
    if (this.#process !== null) this.#stepsLeft ??= steps;
  }

  #step(): void {
    if (this.#stepsLeft === null || this.#stepsLeft-- > 0) return;
    this.#stepsLeft = null;
    this.onFuse();
  }

  // --- the process

  /** Starts the process from its log. */
  start(): void {
    const makers = this.#world.options.makers!;
    const { signOfLifeMs } = this.#world.options;
    const gate = new PauseGate();
    const asProcess = (action: () => void) => gate.run(action);
    const incarnation: Incarnation = {
      core: makers.makeParticipant(this.id, this.#disk.durable, signOfLifeMs),
      address: { host: this.hostName, port: 0 },
      links: new Map(),
      requests: new SimulatedRequests(this.#world, this.#random, this, asProcess),
      timer: new DeadlineTimer(this.#world.time, () => gate.run(() => this.#wake(incarnation))),
      gate,
    };
    this.#process = incarnation;
    this.#lookAfter(incarnation);
  }

  /** Kills the process. */
  crash(): void {
    const incarnation = this.#process;
    if (incarnation === null) return;
    this.#world.counts.participantCrashes++;
    if (incarnation.gate.isPaused) this.#world.watch.release(this.number);
    incarnation.gate.crash();
    this.#process = null;
    this.#stepsLeft = null;
    this.#ordeal = null;
    this.#disk.crash();
    const isClean = this.#random.chance(0.5);
    for (const link of incarnation.links.values()) {
      if (isClean) link.end();
      else link.break();
    }
    incarnation.requests.crash();
  }

  /** Pauses the process. */
  pause(): void {
    if (!this.#process?.gate.pause()) return;
    this.#world.counts.paused++;
    this.#world.watch.hold(this.number);
  }

  /** Resumes it. */
  resume(): void {
    if (!this.#process?.gate.isPaused) return;
    this.#world.watch.release(this.number);
    this.#process.gate.resume();
  }

  // --- commands

  /** Why a command would be refused. */
  refusal(command: CommandName): string | null {
    return this.#process === null ? "down" : this.#process.core.refusal(command);
  }

  /** Gives a command that isn't refused, and reports its outcome. A crash ends it without one. */
  command(name: CommandName, payload: Uint8Array, onOutcome: (outcome: Outcome) => void): void {
    const incarnation = this.#process!;
    incarnation.gate.run(() => {
      if (incarnation.core.refusal(name) !== null) return onOutcome("refused");
      const request = incarnation.core.command(
        this.#makeCommand(incarnation, name, payload),
        `${this.host}-${++this.#requests}`,
      );
      this.#world.observe({ event: "asked", member: this.number, request: request.request });
      const onAnswer = (reply: Reply | null) =>
        this.#answered(incarnation, request, reply, onOutcome);
      incarnation.requests.send(request, onAnswer);
    });
  }

  #makeCommand(incarnation: Incarnation, name: CommandName, payload: Uint8Array): Command {
    if (name === "msend") return { type: name, payload };
    if (name === "disconnect" || name === "deregister") return { type: name };
    // Often the same port again.
    const port = this.number * PORTS + 1 +
      this.#random.below(this.#random.chance(0.5) ? 1 : PORTS);
    const address = incarnation.address = { host: this.hostName, port };
    return { type: name, address, takeOver: this.#isInsistent || this.#random.chance(0.5) };
  }

  /** Null: the request was given up. A change of the membership is over once the log has it. */
  #answered(
    { core }: Incarnation,
    { type, request }: Request,
    reply: Reply | null,
    onOutcome: (outcome: Outcome) => void,
  ): void {
    if (reply === null) {
      core.unanswered(request);
      return onOutcome("unanswered");
    }
    this.#disk.write(core.answered(reply).remarks);
    if (reply.type === "error") {
      this.#world.observe({ event: "refused", member: this.number, request });
      return onOutcome("refused");
    }
    if (type !== "msend") return this.#disk.flush(() => onOutcome("ok"));
    this.#world.observe({ event: "acknowledged", member: this.member, request, seq: reply.seq });
    onOutcome("ok");
  }

  // --- how it stands

  /** Now and then, sees to it that it doesn't wait in vain for the coordinator. */
  #lookAfter(incarnation: Incarnation): void {
    this.#world.time.after(INQUIRY_SIGNS * this.#signMs, () => {
      if (this.#process !== incarnation) return;
      incarnation.gate.run(() => this.#inquire(incarnation));
      this.#lookAfter(incarnation);
    });
  }

  #inquire(incarnation: Incarnation): void {
    const { core, links } = incarnation;
    if (core.state !== "online" || links.values().some((link) => !link.isBroken)) return;
    // Its host closes a connection on which the coordinator's heartbeats have stopped.
    for (const link of links.keys()) this.#drop(incarnation, link);
    const { changes } = core;
    this.#world.inquire(this, (member) =>
      incarnation.gate.run(() => {
        core.told(core.standingOf(member), changes);
        if (core.state !== "online") this.onFallen();
        else if (core.changes === changes) this.#tellAddress(incarnation, member!.address);
      }));
  }

  /** Listens at its machine's address, and tells the coordinator if that knows another. The next inquiry
   * repeats it. */
  #tellAddress(incarnation: Incarnation, known: Address): void {
    const { core } = incarnation;
    const { changes } = core;
    incarnation.address = { host: this.hostName, port: incarnation.address.port };
    const request = core.move(incarnation.address, known, `${this.host}-${this.#requests + 1}`);
    if (request === null) return;
    this.#requests++;
    incarnation.requests.sendOnce(request, (reply) => {
      if (reply.type === "ok" || reply.standing === undefined) return;
      core.told(reply.standing, changes);
      if (core.state !== "online") this.onFallen();
    });
  }

  // --- deliveries

  /** The coordinator calls; null if nobody listens there. */
  accept({ host, port }: Address, connection: DeliveryConnection): ConnectionEnd<Delivery> | null {
    const incarnation = this.#process;
    if (!incarnation?.core.isListening) return null;
    if (incarnation.address.host !== host || incarnation.address.port !== port) return null;
    if (this.#isUnreached) {
      this.#isUnreached = false;
      this.#world.watch.release(this.number);
      this.#world.spans.end("clog", this.number);
    }
    const link = ++this.#links;
    incarnation.links.set(link, connection);
    return {
      receive: (message) => incarnation.gate.run(() => this.#receive(incarnation, link, message)),
      closed: () =>
        incarnation.gate.run(() => {
          incarnation.links.delete(link);
          incarnation.core.linkClosed(link, null);
        }),
    };
  }

  #receive(incarnation: Incarnation, link: number, message: Delivery): void {
    const { core, links } = incarnation;
    switch (message.type) {
      case "open": {
        const answer = core.open(link, message, this.#world.time.nowMs);
        if (answer.type !== "opened") {
          links.get(link)?.answer(
            answer.type === "refused"
              ? answer
              : { type: "opened", logged: message.after, diverged: answer.position },
          );
          return this.#drop(incarnation, link);
        }
        if (answer.replaces !== null) this.#drop(incarnation, answer.replaces);
        this.#disk.write(answer.update.remarks);
        const { logged } = answer;
        const { written } = this.#disk;
        const at = written.logged === logged ? written.at : undefined;
        links.get(link)?.answer({ type: "opened", logged, at });
        this.#endOrdeal(incarnation);
        return incarnation.timer.fireBy(incarnation.core.deadline);
      }
      case "deliver": {
        const fresh = core.deliver(link, message.messages);
        if (fresh === null) return this.#drop(incarnation, link);
        for (const { seq, at } of fresh) {
          this.#world.observe({ event: "taken", member: this.number, seq, at });
        }
        this.#disk.write(fresh);
        // There is nothing new to say yet, unless it is mistaken.
        this.#acknowledge(incarnation);
        this.#step();
        return this.#beginOrdeal(incarnation, link);
      }
      case "end": {
        const wasOnline = core.state === "online";
        links.delete(link);
        core.linkClosed(link, message.why);
        if (wasOnline && core.state !== "online") this.onFallen();
      }
    }
  }

  #drop(incarnation: Incarnation, link: number): void {
    incarnation.links.get(link)?.end();
    incarnation.links.delete(link);
    incarnation.core.linkClosed(link, null);
  }

  #beginOrdeal(incarnation: Incarnation, link: number): void {
    if (this.#ordeal !== "reset" || !this.#disk.isBehind) return;
    this.#ordeal = "crash";
    this.#drop(incarnation, link);
  }

  #endOrdeal(incarnation: Incarnation): void {
    if (this.#ordeal !== "crash") return;
    this.#ordeal = null;
    if (!this.#disk.isBehind) return;
    this.#world.time.after(this.#random.between(0, ORDEAL_MAX_MS), () => {
      if (this.#process === incarnation) this.onFuse();
    });
  }

  // --- acknowledgements

  /** More lines are in the log to stay. */
  #synced(): void {
    const incarnation = this.#process!;
    this.#step();
    incarnation.gate.run(() => {
      const { durable, written } = this.#disk;
      if (durable.store === written.store) incarnation.core.logged(durable.logged);
      this.#wake(incarnation);
      this.#disk.proceed();
    });
  }

  /** Acknowledges, if due, a little later: it may crash in the meantime. */
  #wake(incarnation: Incarnation): void {
    if (this.#random.chance(0.5)) return this.#acknowledge(incarnation);
    this.#world.time.after(1, () => incarnation.gate.run(() => this.#acknowledge(incarnation)));
  }

  #acknowledge(incarnation: Incarnation): void {
    const acknowledgement = incarnation.core.acknowledgement(this.#world.time.nowMs);
    if (acknowledgement !== null) {
      const { link, seq } = acknowledgement;
      incarnation.links.get(link)?.answer({ type: "logged", seq });
      this.#step();
    }
    incarnation.timer.fireBy(incarnation.core.deadline);
  }
}
