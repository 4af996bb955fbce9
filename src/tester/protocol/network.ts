/**
 * The emulated network between the nodes of a test run, and between the nodes and the services.
 *
 * Only messages between nodes are lost, duplicated or dropped by partitions. Messages to and from a
 * service are only delayed, because programs rely on services as they would on a disk.
 */

import { DueQueue } from "../../base/due_queue.ts";
import { blocks, type PlannedPartition } from "../../base/fault_plan.ts";
import { truncate } from "../../base/json_text.ts";
import type { Millis } from "../../base/process.ts";
import { sum } from "../../base/sum.ts";
import type { Message } from "./messages.ts";
import type { FlightOutcome, Traffic } from "./run_record.ts";

/** A one-way link between two nodes. */
export interface Link {
  /** The delay without faults. It is read once for each message, and may vary. */
  readonly delayMs: Millis;
  /**
   * Returns a delay for each copy of the next message that will arrive. There are zero, one or two
   * copies.
   */
  next(): readonly Millis[];
}

/** A copy of a message in flight. In `from` and `to`, nodes are numbered first, then services. */
export interface Packet<Content = Message> {
  readonly from: number;
  readonly to: number;
  readonly message: Content;
  readonly sentAt: Millis;
  readonly sentRank: number;
  readonly isDuplicate: boolean;
}

/** Receives packets when they arrive or are dropped. It may send other packets synchronously. */
export type PacketSink<Content> = (
  packet: Packet<Content>,
  outcome: FlightOutcome,
  now: Millis,
) => void;

/** What the network needs to know about the messages that it carries. */
export interface MessageTraits<Content> {
  /** The limit on data in flight. Each message counts as its length plus `MESSAGE_OVERHEAD_CHARS`. */
  readonly maxInFlightChars: number;
  lengthOf(message: Content): number;
  typeOf(message: Content): string;
}

export const JSON_MESSAGES: MessageTraits<Message> = {
  maxInFlightChars: 2 ** 28,
  lengthOf: ({ line }) => line.length,
  typeOf: ({ body: { type } }) =>
    typeof type === "string" ? truncate(type, MAX_TYPE_LENGTH) : "(no type)",
};

const MESSAGE_OVERHEAD_CHARS = 512;

/** The maximum number of message types that are counted separately. */
const MAX_MESSAGE_TYPES = 40;
const MAX_TYPE_LENGTH = 40;

/** The lateness histogram covers one second, in buckets of 0.1 ms. */
const LATENESS_BUCKETS = 10_000;

const NO_DELAY: readonly Millis[] = [0];

/** Delays, drops and duplicates messages. */
export class Network<Content = Message> {
  readonly traffic: Traffic = {
    messages: 0,
    lost: 0,
    cut: 0,
    duplicated: 0,
    types: new Map(),
    lateness: new Uint32Array(LATENESS_BUCKETS + 1),
  };
  /** Whether links drop, duplicate and reorder messages. Delays apply in either case. */
  isFaulty = false;
  readonly #nodes: number;
  readonly #linkOf: (from: number, to: number) => Link;
  readonly #links = new Map<number, Link>();
  readonly #sink: PacketSink<Content>;
  readonly #traits: MessageTraits<Content>;
  readonly #queue = new DueQueue<Packet<Content>>();
  /**
   * The end time of each partition. An entry is kept while a message sent before that time may
   * still be in flight.
   */
  readonly #partitionEnds = new Map<PlannedPartition, Millis>();
  #longestDelayMs = 0;
  #inFlightChars = 0;

  /** @param linkOf Called once for each pair of sender and receiver that is used. */
  constructor(
    nodes: number,
    linkOf: (from: number, to: number) => Link,
    sink: PacketSink<Content>,
    traits: MessageTraits<Content>,
  ) {
    this.#nodes = nodes;
    this.#linkOf = linkOf;
    this.#sink = sink;
    this.#traits = traits;
  }

  /** When the next message arrives. */
  get deadline(): Millis {
    return this.#queue.nextDueAt;
  }

  /** Whether the data in flight exceeds the limit. */
  get isFlooded(): boolean {
    return this.#inFlightChars > this.#traits.maxInFlightChars;
  }

  /** Returns how many packets were handled at least this long after they were due. */
  countLate(minLateMs: Millis): number {
    return sum(this.traffic.lateness.subarray(10 * minLateMs));
  }

  startPartition(cut: PlannedPartition): void {
    this.#partitionEnds.set(cut, Infinity);
  }

  /** Ends a partition. */
  heal(partition: PlannedPartition, now: Millis): void {
    for (const [oldPartition, endedAt] of this.#partitionEnds) {
      if (endedAt + this.#longestDelayMs < now) this.#partitionEnds.delete(oldPartition);
    }
    this.#partitionEnds.set(partition, now);
  }

  /** Sends a packet. A packet without delay arrives at the next `tick`. */
  send(packet: Packet<Content>, extraDelayMs: Millis = 0): void {
    const { from, to, message, sentAt: now } = packet;
    this.#countMessage(message);
    // Draw the delays first, so that a partition doesn't change the random draws for later
    // messages.
    const delays = this.#drawDelays(from, to);
    if (this.#isBlockedByPartition(packet)) return this.#drop(packet, "cut", now);
    if (delays.length === 0) return this.#drop(packet, "lost", now);
    this.#enqueue(packet, now + extraDelayMs + Math.min(...delays));
    if (delays.length === 1) return;
    this.traffic.duplicated++;
    this.#enqueue({ ...packet, isDuplicate: true }, now + extraDelayMs + Math.max(...delays));
  }

  /** Delivers the packets that are due. */
  tick(now: Millis): void {
    for (let due = this.deadline; due <= now; due = this.deadline) {
      const packet = this.#dequeue();
      this.traffic.lateness[Math.min(Math.floor(10 * (now - due)), LATENESS_BUCKETS)]!++;
      if (this.#isBlockedByPartition(packet)) this.#drop(packet, "cut", now);
      else this.#sink(packet, "arrived", now);
    }
  }

  /** Discards the packets that are still in flight. */
  close(now: Millis): void {
    while (this.#queue.size > 0) this.#sink(this.#dequeue(), "underway", now);
  }

  #drawDelays(from: number, to: number): readonly Millis[] {
    if (from === to) return NO_DELAY;
    const linkKey = from * 2 ** 10 + to;
    let link = this.#links.get(linkKey);
    if (link === undefined) this.#links.set(linkKey, link = this.#linkOf(from, to));
    return this.isFaulty && Math.max(from, to) < this.#nodes ? link.next() : [link.delayMs];
  }

  #isBlockedByPartition({ from, to, sentAt }: Packet<Content>): boolean {
    for (const [partition, endedAt] of this.#partitionEnds) {
      if (sentAt < endedAt && blocks(partition, from, to)) return true;
    }
    return false;
  }

  #enqueue(packet: Packet<Content>, due: Millis): void {
    this.#inFlightChars += this.#traits.lengthOf(packet.message) + MESSAGE_OVERHEAD_CHARS;
    this.#longestDelayMs = Math.max(this.#longestDelayMs, due - packet.sentAt);
    this.#queue.push(due, packet);
  }

  #dequeue(): Packet<Content> {
    const packet = this.#queue.pop()!;
    this.#inFlightChars -= this.#traits.lengthOf(packet.message) + MESSAGE_OVERHEAD_CHARS;
    return packet;
  }

  #drop(packet: Packet<Content>, outcome: "lost" | "cut", now: Millis): void {
    // Count each message once, so that the dropped messages are a part of those that were sent.
    if (!packet.isDuplicate) this.traffic[outcome]++;
    this.#sink(packet, outcome, now);
  }

  #countMessage(message: Content): void {
    const { traffic, traffic: { types } } = this;
    traffic.messages++;
    const typeName = this.#traits.typeOf(message);
    const name = types.size < MAX_MESSAGE_TYPES || types.has(typeName) ? typeName : "(others)";
    types.set(name, (types.get(name) ?? 0) + 1);
  }
}
