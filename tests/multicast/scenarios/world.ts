/**
 * The world of a scenario: a group in virtual time, on a network that the commands control.
 *
 * A datagram stays in flight until a command delivers or drops it. Virtual time passes only in
 * `tick` and `run`.
 */

import { assert } from "../../../src/base/assert.ts";
import type { Millis, ProcessId } from "../../../src/base/process.ts";
import type { Run } from "../../../src/history/run.ts";
import { LivelockDetector } from "../../bounded_loops.ts";
import type { GroupSettings, MemberWorld } from "../protocol/recorded_member.ts";
import { describeDatagram } from "./describe.ts";
import { Member } from "./member.ts";

/** How long a datagram takes while `run` lets them all arrive. */
const DELAY_MS = 10;

/** The reasons printed for a dropped datagram. */
const DROP_REASONS = {
  frame: "",
  malformed: " and is dropped: malformed",
  "other run": " and is dropped: of another run",
  refused: " and is dropped: no member of this run says that",
} as const;

/** A datagram that has been sent and has not arrived. */
export interface Datagram {
  readonly number: number;
  readonly from: ProcessId;
  readonly to: ProcessId;
  readonly bytes: Uint8Array;
  readonly sentAt: Millis;
  /** `run` leaves it in flight. */
  isHeld: boolean;
}

/** An event. Summaries include actions, but not details. */
export interface LoggedEvent {
  readonly at: Millis;
  readonly level: "action" | "detail";
  readonly text: string;
}

/** Everything that a scenario's commands act on. */
export class World implements MemberWorld {
  now: Millis = 0;
  settings: GroupSettings;
  members: Member[];
  inFlight: Datagram[] = [];
  /** Links that lose everything, as `0>1`. */
  readonly blocked = new Set<string>();
  #events: LoggedEvent[] = [];
  #lastDatagramNumber = 0;
  #arrived = 0;

  constructor(settings: GroupSettings) {
    this.settings = settings;
    this.members = [];
    this.startGroup(settings);
  }

  /** Replaces the group. Datagrams in flight stay in flight. */
  startGroup(settings: GroupSettings): void {
    this.settings = settings;
    this.members = [];
    for (let p = 0; p < settings.size; p++) this.members.push(new Member(this, p, settings));
  }

  /** How many datagrams have reached a process so far. */
  get arrived(): number {
    return this.#arrived;
  }

  /** The journals, for the checkers. */
  get run(): Run {
    return {
      processes: this.members.length,
      journals: new Map(this.members.map(({ self, journal }) => [self, journal])),
      incomplete: new Set(
        this.members.flatMap(({ self, process }) => process.areAllFinished ? [] : [self]),
      ),
    };
  }

  /** Returns the events since the last call. */
  takeEvents(): LoggedEvent[] {
    const notes = this.#events;
    this.#events = [];
    return notes;
  }

  logEvent(level: LoggedEvent["level"], text: string): void {
    this.#events.push({ at: this.now, level, text });
  }

  violate(description: string): void {
    throw new Error(description);
  }

  /** A process multicasts all `payloads` in one turn. */
  multicast(member: Member, payloads: readonly Uint8Array[]): void {
    for (const payload of payloads) member.process.multicast(payload, this.now);
    this.endTurn([member]);
  }

  /** Sends a copy of a datagram to each receiver. */
  transmit(from: ProcessId, to: readonly ProcessId[], bytes: Uint8Array): void {
    if (to.length === 0) return; // a group of one
    const copies = to.map((q) => {
      const number = ++this.#lastDatagramNumber;
      if (this.blocked.has(`${from}>${q}`)) return `#${number} to ${q} (lost)`;
      this.inFlight.push({ number, from, to: q, bytes, sentAt: this.now, isHeld: false });
      return `#${number} to ${q}`;
    });
    const description = describeDatagram(bytes, to[0]!, this.settings);
    this.logEvent("detail", `${from} sends ${copies.join(", ")}: ${description}`);
  }

  /** Sends other bytes on the same link as `datagram`. Returns the new datagram's number. */
  copy(datagram: Datagram, bytes: Uint8Array): number {
    const number = ++this.#lastDatagramNumber;
    this.inFlight.push({ ...datagram, number, bytes, sentAt: this.now, isHeld: false });
    return number;
  }

  /** Restarts the datagram numbers at 1. No datagram may be in flight. */
  renumber(): void {
    if (this.inFlight.length === 0) this.#lastDatagramNumber = 0;
  }

  /** A datagram arrives, and its receiver's turn ends. */
  receive(datagram: Datagram): void {
    this.#deliver(datagram);
    const receiver = this.members[datagram.to];
    if (receiver !== undefined) this.endTurn([receiver]);
  }

  /** Ticks those of the processes whose deadline has passed. */
  endTurn(members: readonly Member[]): void {
    for (const { self, health, process } of members) {
      if (health !== "up" || process.deadline > this.now) continue;
      const finished = process.isFinished;
      process.tick(this.now);
      assert(process.deadline > this.now, `process ${self} has done what was due`);
      if (process.isFinished && !finished) {
        this.logEvent("action", `${self} has delivered everything up to the last stop marker`);
      }
    }
  }

  /** Time passes for `spanMs`, and nothing arrives. */
  tick(spanMs: Millis): void {
    const end = this.now + spanMs;
    this.#runEvents(end, () => Infinity, () => false);
    this.now = end;
  }

  /**
   * Time passes, and every datagram that is not held takes {@linkcode DELAY_MS}. Ends when `done`,
   * after `spanMs`, or when nothing is left to happen.
   */
  runNetwork(spanMs: Millis, done: () => boolean = () => false): void {
    const end = this.now + spanMs;
    const next = this.#runEvents(end, ({ sentAt }) => sentAt + DELAY_MS, done);
    if (next > end && next < Infinity) this.now = end;
  }

  /** Runs events until `end`, or until `done`. Returns the time of the next event. */
  #runEvents(end: Millis, arrivalOf: (datagram: Datagram) => Millis, done: () => boolean): Millis {
    this.endTurn(this.members);
    const livelock = new LivelockDetector();
    for (;;) {
      livelock.turn(this.now);
      const arrivals = this.inFlight.filter((datagram) => this.#canArrive(datagram));
      const next = Math.min(...arrivals.map(arrivalOf), ...this.#deadlines());
      if (done() || next > end) return next;
      this.now = Math.max(this.now, next);
      for (const datagram of arrivals) if (arrivalOf(datagram) <= this.now) this.#deliver(datagram);
      this.endTurn(this.members);
    }
  }

  #canArrive({ isHeld, to }: Datagram): boolean {
    return !isHeld && this.members[to]?.health !== "paused";
  }

  #deadlines(): Millis[] {
    return this.members.flatMap(({ health, process }) => health === "up" ? [process.deadline] : []);
  }

  #deliver(datagram: Datagram): void {
    this.inFlight = this.inFlight.filter((other) => other !== datagram);
    this.#arrived++;
    const { number, to, bytes } = datagram;
    const member = this.members[to];
    if (member === undefined || member.health === "crashed") {
      this.logEvent("detail", `#${number} reaches nobody`);
      return;
    }
    const before = this.#events.length;
    const dropReason = DROP_REASONS[member.receive(bytes)];
    this.#events.splice(before, 0, {
      at: this.now,
      level: dropReason === "" ? "detail" : "action",
      text: `#${number} reaches ${to}${dropReason}`,
    });
  }
}
