/**
 * The network between the nodes of a trial, and between them and the services.
 *
 * Only messages from one node to another are lost, doubled or cut off. Those to and from a service
 * are merely delayed, since programs rely on services as on their disk.
 *
 * @module
 */

import { DueQueue } from "../../core/protocol/due_queue.ts";
import { type PlannedCut, separates } from "../../core/protocol/fault_plan.ts";
import { shortened } from "../../core/protocol/json_text.ts";
import type { Millis } from "../../core/protocol/process.ts";
import type { Message } from "./messages.ts";
import type { Fate, Traffic } from "./trial_record.ts";

/** One direction between two nodes. */
export interface Link {
  /** What it takes without any fault. */
  readonly delayMs: Millis;
  /** The delay of each copy of the next message that arrives: none, one or two. */
  next(): readonly Millis[];
}

/** A copy of a message on its way. Nodes have the first numbers, and services the next. */
export interface Parcel {
  readonly from: number;
  readonly to: number;
  readonly message: Message;
  readonly sentAt: Millis;
  readonly sentRank: number;
  readonly isDuplicate: boolean;
}

/** Where parcels end up. It may send others at once. */
export type ParcelSink = (parcel: Parcel, fate: Fate, now: Millis) => void;

/** The most that may be on its way: characters, and for each message some more. */
const UNDERWAY_MAX = 2 ** 28;
const OVERHEAD = 512;

/** How many types of messages are counted by name. */
const TYPES_MAX = 40;
const TYPE_LENGTH_MAX = 40;

/** Lateness is counted up to a second, in tenths of a millisecond. */
const LATENESS_STEPS = 10_000;

const AT_ONCE: readonly Millis[] = [0];

/** Delays, loses and doubles messages. */
export class Network {
  readonly traffic: Traffic = {
    messages: 0,
    characters: 0,
    lost: 0,
    cut: 0,
    duplicated: 0,
    types: new Map(),
    lateness: new Uint32Array(LATENESS_STEPS + 1),
  };
  /** Whether links lose, double and reorder. They delay in any case. */
  isFaulty = false;
  readonly #nodes: number;
  readonly #linkOf: (from: number, to: number) => Link;
  readonly #links = new Map<number, Link>();
  readonly #sink: ParcelSink;
  readonly #queue = new DueQueue<Parcel>();
  /** When each cut ended, as long as something from before that may be on its way. */
  readonly #cuts = new Map<PlannedCut, Millis>();
  #longestMs = 0;
  #underway = 0;

  /** @param linkOf Is called once for each pair that is used. */
  constructor(nodes: number, linkOf: (from: number, to: number) => Link, sink: ParcelSink) {
    this.#nodes = nodes;
    this.#linkOf = linkOf;
    this.#sink = sink;
  }

  /** When the next message arrives. */
  get deadline(): Millis {
    return this.#queue.nextDue;
  }

  /** Whether more is on its way than can be kept. */
  get isFlooded(): boolean {
    return this.#underway > UNDERWAY_MAX;
  }

  /** Begins a cut. */
  cut(cut: PlannedCut): void {
    this.#cuts.set(cut, Infinity);
  }

  /** Ends it. */
  mend(cut: PlannedCut, now: Millis): void {
    for (const [old, endedAt] of this.#cuts) {
      if (endedAt + this.#longestMs < now) this.#cuts.delete(old);
    }
    this.#cuts.set(cut, now);
  }

  /** Takes a message. What has no delay arrives at the next `tick`. */
  send(parcel: Parcel): void {
    const { from, to, message, sentAt: now } = parcel;
    this.#count(message);
    // Drawn first, so that a cut doesn't change the fates of later messages.
    const delays = this.#delays(from, to);
    if (this.#isCut(parcel)) return this.#drop(parcel, "cut", now);
    if (delays.length === 0) return this.#drop(parcel, "lost", now);
    this.#enter(parcel, now + Math.min(...delays));
    if (delays.length === 1) return;
    this.traffic.duplicated++;
    this.#enter({ ...parcel, isDuplicate: true }, now + Math.max(...delays));
  }

  /** Lets arrive what is due. */
  tick(now: Millis): void {
    for (let due = this.deadline; due <= now; due = this.deadline) {
      const parcel = this.#leave();
      this.traffic.lateness[Math.min(Math.floor(10 * (now - due)), LATENESS_STEPS)]!++;
      if (this.#isCut(parcel)) this.#drop(parcel, "cut", now);
      else this.#sink(parcel, "arrived", now);
    }
  }

  /** Gives up what is on its way. */
  close(now: Millis): void {
    while (this.#queue.size > 0) this.#sink(this.#leave(), "underway", now);
  }

  #delays(from: number, to: number): readonly Millis[] {
    if (from === to) return AT_ONCE;
    const pair = from * 2 ** 10 + to;
    let link = this.#links.get(pair);
    if (link === undefined) this.#links.set(pair, link = this.#linkOf(from, to));
    return this.isFaulty && Math.max(from, to) < this.#nodes ? link.next() : [link.delayMs];
  }

  #isCut({ from, to, sentAt }: Parcel): boolean {
    for (const [cut, endedAt] of this.#cuts) {
      if (sentAt < endedAt && separates(cut, from, to)) return true;
    }
    return false;
  }

  #enter(parcel: Parcel, due: Millis): void {
    this.#underway += parcel.message.line.length + OVERHEAD;
    this.#longestMs = Math.max(this.#longestMs, due - parcel.sentAt);
    this.#queue.push(due, parcel);
  }

  #leave(): Parcel {
    const parcel = this.#queue.pop()!;
    this.#underway -= parcel.message.line.length + OVERHEAD;
    return parcel;
  }

  #drop(parcel: Parcel, fate: "lost" | "cut", now: Millis): void {
    this.traffic[fate]++;
    this.#sink(parcel, fate, now);
  }

  #count({ line, body: { type } }: Message): void {
    const { traffic, traffic: { types } } = this;
    traffic.messages++;
    traffic.characters += line.length;
    const own = typeof type === "string" ? shortened(type, TYPE_LENGTH_MAX) : "(no type)";
    const name = types.size < TYPES_MAX || types.has(own) ? own : "(others)";
    types.set(name, (types.get(name) ?? 0) + 1);
  }
}
