/**
 * A persistent multicast in a simulated world: the same coordinator and participants that run on
 * sockets, in virtual time, under faults, all drawn from one seed.
 *
 * During the fault period, no log may contain anything wrong (safety). Then everything heals, and
 * within a time limit all online members must have everything (liveness).
 *
 * @module
 */

import type { PersistentEvent, PersistentHistory } from "../history/persistent_history.ts";
import type { Address } from "../../core/protocol/address.ts";
import { BrokenInvariant } from "../../core/protocol/assert.ts";
import type { MemberView } from "../protocol/coordinator.ts";
import { SILENT_SIGNS } from "../protocol/limits.ts";
import type { MemberId } from "../protocol/messages.ts";
import type { Millis } from "../../core/protocol/process.ts";
import {
  noPersistentFaultCounts,
  type PersistentFaultCounts,
  type PersistentSimulationOptions,
  REAL_PROTOCOLS,
} from "./persistent_simulation_options.ts";
import { MemberWatch } from "./member_watch.ts";
import { USUAL_GIVE_UP_MS, USUAL_SIGN_MS } from "./persistent_bounds.ts";
import { SimulatedInternet } from "./simulated_connection.ts";
import type { Coordination } from "./coordination.ts";
import type { Block, Site } from "./firewalls.ts";
import { LoneCoordination } from "./lone_coordination.ts";
import { ReplicatedCoordination } from "./replication/replicated_coordination.ts";
import type { ParticipantMachine, PersistentWorld } from "./persistent_world.ts";
import { SimulatedParticipant } from "./simulated_participant.ts";
import { SimulatedUser } from "./simulated_user.ts";
import type { Costs } from "../../simulation/simulator/costs.ts";
import { type WorldResult, WorldSimulation } from "../../simulation/simulator/world_simulation.ts";
import { streamOf } from "../../simulation/simulator/streams.ts";

/** Separate streams of random numbers, so that draws stay independent. */
const STREAM = { network: 1, workload: 3, coordinator: 4, participant: 5 } as const;

/** A participant crashes within this many steps. */
const PARTICIPANT_CRASH_STEPS = 6;

/** The share of firewalls and address changes that hit a coordinator. */
const COORDINATOR_SHARE = 0.3;

/** The longest time until a coordinator's name has its new address. */
const NAME_UPDATE_MAX_MS: Millis = 2000;

/** How often to check, after healing, whether all is done. */
const CHECK_MS: Millis = 100;

/** More than there are members, and kinds of events: so one number tells the events apart. */
const MEMBERS = 1024;
const EVENTS = 32;

const EVENT_NUMBER: Readonly<Record<PersistentEvent["event"], number>> = {
  stored: 1,
  register: 2,
  reconnect: 3,
  disconnect: 4,
  deregister: 5,
  alive: 6,
  restart: 7,
  acknowledged: 8,
  taken: 9,
  logged: 10,
  givenUp: 11,
  lost: 12,
  dismissed: 13,
  restored: 14,
  deleted: 15,
  renamed: 16,
  readmitted: 17,
  removed: 18,
  remarked: 19,
  asked: 20,
  refused: 21,
};

/** The outcome of a run. */
export interface PersistentSimulationResult extends WorldResult {
  readonly history: PersistentHistory;
  readonly faults: PersistentFaultCounts;
  /** When each event in the history was seen, in virtual time. */
  readonly seenAt: readonly Millis[];
  /** Why it didn't settle in time after everything had healed; null if it did. */
  readonly unsettled: string | null;
  /** Messages stored, and how often one was logged. */
  readonly stored: number;
  readonly logged: number;
  readonly costs: Costs;
}

/** The world shared by its processes. */
export class PersistentSimulation extends WorldSimulation<PersistentSimulationOptions>
  implements PersistentWorld {
  readonly counts = noPersistentFaultCounts();
  readonly net: SimulatedInternet;
  readonly watch: MemberWatch;
  readonly coordination: Coordination;
  /** The participants; behind them, further processes with their IDs. Each has a user. */
  readonly #participants: SimulatedParticipant[] = [];
  readonly #users: SimulatedUser[] = [];
  readonly #byHost = new Map<string, SimulatedParticipant>();
  /** What happened, and when. */
  readonly #events: PersistentEvent[] = [];
  readonly #seenAt: Millis[] = [];
  /** What was undone before taking effect. */
  readonly #undone = new Set<PersistentEvent>();
  readonly #numbers = new Map<MemberId, number>();
  #unsettled: string | null = null;

  constructor(options: PersistentSimulationOptions) {
    const { faults, participants } = options;
    const makers = options.makers ?? REAL_PROTOCOLS;
    super({ ...options, makers });
    this.net = new SimulatedInternet(
      this.time,
      streamOf(options, STREAM.network),
      faults,
      this.counts,
    );
    this.watch = new MemberWatch(options, this.net);
    const random = streamOf(options, STREAM.coordinator);
    const Coordination = options.servers === undefined ? LoneCoordination : ReplicatedCoordination;
    this.coordination = new Coordination(this, this.random, random);
    for (let p = 0; p < participants; p++) {
      this.#numbers.set(nameOf(p), p);
      this.#addParticipant(nameOf(p), p);
    }
    this.coordination.start();
    for (const user of this.#users) user.start();
    this.#scheduleFaults();
    this.time.after(options.faultPeriodMs, () => this.#heal());
  }

  override advance(maxEvents: number): boolean {
    try {
      return super.advance(maxEvents);
    } catch (error) {
      if (!(error instanceof BrokenInvariant)) throw error;
      this.defect(`it does not hold that ${error.message}`);
      return true;
    }
  }

  observe(event: PersistentEvent): void {
    this.#events.push(event);
    this.#seenAt.push(this.time.nowMs);
    const { member = 0, seq = 0 } = event as { readonly member?: number; readonly seq?: number };
    this.time.note((seq * MEMBERS + member) * EVENTS + EVENT_NUMBER[event.event]);
  }

  undo(events: readonly PersistentEvent[]): void {
    for (const event of events) this.#undone.add(event);
  }

  redo(event: PersistentEvent): void {
    this.#undone.delete(event);
  }

  numberOf(id: MemberId): number {
    return this.#numbers.get(id)!;
  }

  machineAt({ host }: Address): SimulatedParticipant {
    return this.#byHost.get(host)!;
  }

  inquire(
    { number, coordinator, id }: ParticipantMachine,
    onAnswer: (member: MemberView | undefined) => void,
  ): void {
    const ends = { machine: number, coordinator, isFromCoordinator: false };
    if (this.net.firewalls.blockOf(ends) !== null) return;
    const answer = (members: readonly MemberView[]) => {
      const member = members.find((member) => member.id === id);
      this.time.at(this.net.arrivalMs(ends, false), () => onAnswer(member));
    };
    const ask = () => this.coordination.status(coordinator, answer);
    this.time.at(this.net.arrivalMs(ends, true), ask);
  }

  /** The outcome, once it is over. */
  result(): PersistentSimulationResult {
    const { tdMs, signOfLifeMs = USUAL_SIGN_MS } = this.options;
    const isDone = (_: unknown, i: number) => !this.#undone.has(this.#events[i]!);
    const events = this.#undone.size === 0 ? this.#events : this.#events.filter(isDone);
    const seenAt = this.#undone.size === 0 ? this.#seenAt : this.#seenAt.filter(isDone);
    let stored = 0;
    let logged = 0;
    for (const { event } of events) {
      if (event === "stored") stored++;
      else if (event === "logged") logged++;
    }
    const { terms } = this.coordination;
    return {
      ...this.outcome,
      history: {
        members: this.#participants.map(({ host }) => host),
        owners: this.#participants.map(({ member }) => member),
        waits: this.watch.waits,
        tdMs,
        silenceMs: SILENT_SIGNS * signOfLifeMs,
        giveUpMs: Math.max(tdMs, this.options.giveUpMs ?? USUAL_GIVE_UP_MS),
        events,
        ...(terms === undefined ? {} : { terms }),
        isSettled: this.isOver && this.isHealed,
      },
      seenAt,
      faults: { ...this.counts, returnsAtTd: countReturnsAtTd(events, tdMs) },
      unsettled: this.#unsettled,
      stored,
      logged,
      // The usual costs are those of a file.
      costs: terms === undefined ? this.watch.costs.costs : {},
    };
  }

  /** Starts a process for a member, on a machine of its own. */
  #addParticipant(host: string, member: number): SimulatedUser {
    const number = this.#participants.length;
    const machine = { host, number, id: nameOf(member), member };
    const participant = new SimulatedParticipant(
      this,
      streamOf(this.options, STREAM.participant, number),
      machine,
    );
    const random = streamOf(this.options, STREAM.workload, number);
    const user = new SimulatedUser(this, random, participant);
    participant.onFallen = () => user.fallen();
    participant.onFuse = () => this.#crash(number);
    this.#byHost.set(participant.hostName, participant);
    this.#participants.push(participant);
    this.#users.push(user);
    this.watch.add(member);
    participant.start();
    return user;
  }

  // --- faults

  override schedule(count: number, fault: () => void): void {
    super.schedule(count, fault);
  }

  #scheduleFaults(): void {
    const { faults } = this.options;
    this.schedule(faults.coordinatorCrashes, () => this.coordination.crash());
    this.schedule(faults.coordinatorSleeps, () => this.coordination.sleep());
    this.schedule(faults.participantCrashes, () => this.#crashSome());
    this.schedule(faults.pauses, () => this.#pauseSome());
    this.schedule(faults.cuts, () => this.#cutSome());
    this.schedule(faults.diskFailures, () => this.#failSomeDisk());
    this.schedule(faults.twins, () => this.#startTwin());
    this.schedule(faults.storeFailures, () => this.coordination.failStore());
    this.schedule(faults.firewalls, () => this.#addFirewall());
    this.schedule(faults.addressChanges, () => this.#changeAddress());
  }

  endOf(maxMs: Millis): Millis {
    return Math.min(this.options.faultPeriodMs, this.time.nowMs + this.random.between(0, maxMs));
  }

  /** After a restart there may soon be another crash, of whoever takes part in the recovery. */
  #relapse(): void {
    const { relapseRate } = this.options.faults;
    if (relapseRate === 0 || this.isHealed || !this.random.chance(relapseRate)) return;
    if (this.random.chance(0.5)) this.coordination.crash();
    else this.#crashSome();
  }

  #some(): SimulatedParticipant {
    return this.#participants[this.random.below(this.#participants.length)]!;
  }

  /** Holds a participant up until then, or all if `number` is null. */
  #holdUntil(number: number | null, end: Millis, kind: "clog" | "store"): void {
    this.watch.hold(number);
    this.spans.begin(kind, number);
    this.time.at(end, () => {
      this.watch.release(number);
      this.spans.end(kind, number);
    });
  }

  #cutSome(): void {
    const { number } = this.#some();
    const isBothWays = this.random.chance(0.5);
    const isOutward = this.random.chance(0.5);
    const end = this.endOf(this.options.faults.cutMaxMs);
    this.counts.cuts++;
    this.net.cut(number, {
      toCoordinator: isBothWays || isOutward,
      fromCoordinator: isBothWays || !isOutward,
    }, end);
    this.#holdUntil(number, end, "clog");
  }

  #someSite(): Site {
    return this.random.chance(COORDINATOR_SHARE)
      ? { coordinator: this.coordination.pick() }
      : { machine: this.#some().number };
  }

  #someBlock(): Block {
    return this.random.chance(this.options.faults.rejectRate) ? "reject" : "drop";
  }

  #addFirewall(): void {
    const site = this.#someSite();
    const block = this.#someBlock();
    const isBothWays = this.random.chance(0.4);
    const isFromCoordinator = this.random.chance(0.6);
    const until = this.endOf(this.options.faults.firewallMaxMs);
    this.counts.firewalls++;
    if (block === "reject") this.counts.rejectingFirewalls++;
    if (!isBothWays) this.counts.oneWayFirewalls++;
    this.net.firewalls.add({
      site,
      blocksFromCoordinator: isBothWays || isFromCoordinator,
      blocksToCoordinator: isBothWays || !isFromCoordinator,
      block,
      until,
    });
    this.#holdUntil("machine" in site ? site.machine : null, until, "clog");
    if ("coordinator" in site && block === "reject") {
      this.coordination.rejected?.(site.coordinator, until);
    }
  }

  #changeAddress(): void {
    const site = this.#someSite();
    const block = this.#someBlock();
    this.counts.addressChanges++;
    this.net.firewalls.move(site);
    if ("machine" in site) {
      const participant = this.#participants[site.machine]!;
      participant.move(block);
      this.#byHost.set(participant.hostName, participant);
      return;
    }
    // Until its name is updated, participants call the old address.
    const until = this.endOf(NAME_UPDATE_MAX_MS);
    this.net.firewalls.add({
      site,
      blocksFromCoordinator: false,
      blocksToCoordinator: true,
      block,
      until,
    });
    this.#holdUntil(null, until, "clog");
    this.coordination.moved?.(site.coordinator);
  }

  #failSomeDisk(): void {
    const participant = this.#some();
    const end = this.endOf(this.options.faults.diskFailureMaxMs);
    this.counts.diskFailures++;
    participant.failDisk(end, this.options.faults.relapseRate > 0);
    this.#holdUntil(participant.number, end, "store");
  }

  /** A second process of a member, as when a command was started twice. */
  #startTwin(): void {
    const member = this.random.below(this.options.participants);
    const host = `${nameOf(member)}/2`;
    if (this.#participants.some((other) => other.host === host)) return;
    this.counts.twins++;
    this.#users[member]!.rivalled();
    this.#addParticipant(host, member).start();
  }

  restartCoordinator(start: (clockStepMs: Millis) => void): void {
    const { downMaxMs, clockStepMaxMs } = this.options.faults;
    const isStep = clockStepMaxMs > 0 && this.random.chance(0.5);
    const stepMs = isStep ? this.random.between(-clockStepMaxMs, clockStepMaxMs) : 0;
    this.#startLater(this.random.between(0, downMaxMs), () => {
      start(stepMs);
      this.#relapse();
    });
  }

  /** Starts a process that has crashed: after this time, but no later than everything heals. */
  #startLater(delayMs: Millis, start: () => void): void {
    const healsInMs = this.options.faultPeriodMs - this.time.nowMs;
    this.time.after(Math.min(delayMs, Math.max(0, healsInMs)), start);
  }

  /** At once, or between getting a message and acknowledging it. */
  #crashSome(): void {
    const participant = this.#some();
    if (this.random.chance(0.5)) this.#crash(participant.number);
    else participant.crashAfter(this.random.below(PARTICIPANT_CRASH_STEPS));
  }

  /** Whether this is a further process of a member. */
  #isTwin(p: number): boolean {
    return p >= this.options.participants;
  }

  #stop(p: number): boolean {
    const participant = this.#participants[p]!;
    if (participant.state === null) return false;
    participant.crash();
    this.spans.end("pause", p);
    this.spans.begin("crash", p);
    return true;
  }

  #crash(p: number): void {
    if (!this.#stop(p)) return;
    const participant = this.#participants[p]!;
    const { downMaxMs } = this.options.faults;
    this.#startLater(this.random.between(0, downMaxMs), () => {
      if (this.isHealed && this.#isTwin(p)) return;
      participant.start();
      this.spans.up(p);
      if (this.isHealed) participant.heal();
      this.#users[p]!.restarted();
      this.#relapse();
    });
  }

  #pauseSome(): void {
    const participant = this.#some();
    const p = participant.number;
    participant.pause();
    if (participant.isPaused) this.spans.begin("pause", p);
    this.time.after(this.random.between(0, this.options.faults.pauseMaxMs), () => {
      participant.resume();
      this.spans.end("pause", p);
    });
  }

  // --- the end

  #heal(): void {
    this.isHealed = true;
    this.coordination.heal();
    this.net.heal();
    for (const [p, participant] of this.#participants.entries()) {
      if (this.#isTwin(p)) {
        this.#stop(p);
        continue;
      }
      participant.resume();
      this.spans.end("pause", p);
      participant.heal();
    }
    const users = this.#users.slice(0, this.options.participants);
    const backInMs = Math.max(...users.map((user) => user.heal()));
    const endMs = this.time.nowMs + backInMs + this.options.livenessMs;
    const look = () => {
      this.#unsettled = this.#whatIsLeft();
      if (this.#unsettled === null || this.time.nowMs >= endMs) this.end();
      else this.time.after(CHECK_MS, look);
    };
    this.time.after(CHECK_MS, look);
  }

  /** Why the run can't end yet, or null. */
  #whatIsLeft(): string | null {
    const { members, unsettled } = this.coordination;
    if (unsettled !== null) return unsettled;
    if (members === null) return "the coordinator is down";
    for (let p = 0; p < this.options.participants; p++) {
      const { id, state, isWriting } = this.#participants[p]!;
      if (!this.#users[p]!.isDone) return `${id} is in the state "${state ?? "down"}"`;
      if (isWriting) return `${id} is still writing its log`;
      const member = members.find((member) => member.id === id);
      if (state !== "online") continue;
      if (member?.state !== "online") return `${id} doesn't know that it is offline`;
      if (!member.connected) return `${id} is online, but not connected`;
      if (member.backlog > 0) return `${id} has not acknowledged ${member.backlog} messages`;
    }
    const connected = members.filter(({ connected }) => connected).length;
    const left = this.coordination.openLinks - connected;
    return left === 0 ? null : `${left} delivery connections are open that serve nobody`;
  }
}

function nameOf(p: number): MemberId {
  return p < 26 ? String.fromCharCode(65 + p) : `P${p}`;
}

/** How often a member disconnected and returned exactly td later. */
function countReturnsAtTd(events: readonly PersistentEvent[], tdMs: Millis): number {
  const leftAt = new Map<number, Millis>();
  let count = 0;
  for (const event of events) {
    if (event.event === "disconnect") leftAt.set(event.member, event.at);
    if (event.event !== "reconnect") continue;
    if (event.at - (leftAt.get(event.member) ?? -Infinity) === tdMs) count++;
    leftAt.delete(event.member);
  }
  return count;
}
