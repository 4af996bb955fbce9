/**
 * An index of a run's events by process, message and cause.
 *
 * Events and messages are identified by numbers. An event's number is its index in the columns, and
 * `messageOf` gives the number of its message. Logs may come from any source, so they may be
 * inconsistent. An event that precedes its cause is treated as having no cause.
 */

import { DELIVER, MULTICAST, RECEIVE } from "../../history/journal.ts";
import { MessageNumbering } from "../../history/message_numbering.ts";
import type { EventColumns } from "../event_columns.ts";

/** The event number that stands for "no event". */
export const NONE = -1;

/** A delivery within this time of the arrival counts as immediate. */
const IMMEDIATE_MS = 1;

export class EventIndex {
  readonly columns: EventColumns;
  /** The number of events. */
  readonly length: number;
  /** The number of processes. Process numbers start at 0. */
  readonly processes: number;
  /** The message number of each event. */
  readonly messageOf: Int32Array;
  /**
   * For each event, the multicast at another process that caused it, or {@linkcode NONE}. A receipt
   * has a cause; a delivery has a cause only if no receipt precedes it.
   */
  readonly causeOf: Int32Array;
  /**
   * For each delivery, the event that made the message available to the process: its receipt, or
   * its multicast by the same process. {@linkcode NONE} for other events, and if the arrival is
   * unknown.
   */
  readonly arrivalOf: Int32Array;
  /** For each arrival, the matching delivery. {@linkcode NONE} for other events. */
  readonly deliveryOf: Int32Array;
  /**
   * For each delivery, its position in the process's delivery log, from 0. It is -1 for other
   * events.
   */
  readonly positionOf: Int32Array;
  /** For each event, the number of earlier events of its process. */
  readonly rankOf: Int32Array;
  readonly #lanes: readonly Int32Array[];
  readonly #deliveries: readonly Int32Array[];
  readonly #deliveredBefore: readonly number[];
  readonly #messageNumbers = new MessageNumbering();
  readonly #senders: Uint32Array;
  readonly #seqs: Uint32Array;
  readonly #multicasts: Int32Array;
  /**
   * The events of message m start at `#messageOffsets[m]` in `#eventsByMessage`, and end where
   * those of message m + 1 start.
   */
  readonly #messageOffsets: Uint32Array;
  readonly #eventsByMessage: Int32Array;

  /** The sender part of message names, by process. Defaults to the process number. */
  readonly senderNames: readonly string[];

  /** @param deliveredBefore How many messages each process had delivered before the first event. */
  constructor(
    columns: EventColumns,
    processes: number,
    deliveredBefore: readonly number[] = [],
    senderNames: readonly string[] = [],
  ) {
    this.senderNames = senderNames;
    this.columns = columns;
    this.length = columns.kind.length;
    this.processes = processes;
    this.#deliveredBefore = deliveredBefore;
    this.messageOf = this.#numberMessages();
    ({ senders: this.#senders, seqs: this.#seqs } = this.#messageNumbers.messageIds());
    this.rankOf = new Int32Array(this.length);
    this.positionOf = new Int32Array(this.length).fill(NONE);
    ({ lanes: this.#lanes, deliveries: this.#deliveries } = this.#groupByProcess());
    ({ firstOf: this.#messageOffsets, grouped: this.#eventsByMessage } = this.#groupByMessage());
    this.causeOf = new Int32Array(this.length).fill(NONE);
    this.arrivalOf = new Int32Array(this.length).fill(NONE);
    this.deliveryOf = new Int32Array(this.length).fill(NONE);
    this.#multicasts = new Int32Array(this.messages).fill(NONE);
    this.#linkEvents();
  }

  /** An upper bound for message numbers; some have no events. */
  get messages(): number {
    return this.#senders.length;
  }

  /** Returns the events of a process, in order. */
  lane(process: number): Int32Array {
    return this.#lanes[process] ?? new Int32Array(0);
  }

  /** Returns the events of a message, in order. */
  eventsOf(message: number): Int32Array {
    return this.#eventsByMessage.subarray(
      this.#messageOffsets[message]!,
      this.#messageOffsets[message + 1]!,
    );
  }

  /** Returns the event that multicast a message, or {@linkcode NONE}. */
  multicastOf(message: number): number {
    return this.#multicasts[message]!;
  }

  senderOf(message: number): number {
    return this.#senders[message]!;
  }

  seqOf(message: number): number {
    return this.#seqs[message]!;
  }

  /** Returns the name of a message, such as "2:17". */
  nameOf(message: number): string {
    const sender = this.#senders[message]!;
    return `${this.senderNames[sender] ?? sender}:${this.#seqs[message]}`;
  }

  /** Returns the number of a message, or -1 if it has no events. */
  find(sender: number, seq: number): number {
    const message = this.#messageNumbers.find(sender, seq);
    return message >= 0 && this.eventsOf(message).length > 0 ? message : -1;
  }

  /** Whether any of a sender's messages from `first` to `last` has an event. */
  hasMessagesInRange(sender: number, first: number, last: number): boolean {
    const { sender: senders, seq } = this.columns;
    return senders.some((eventSender, e) =>
      eventSender === sender && first <= seq[e]! && seq[e]! <= last
    );
  }

  /** Returns the delivery at a position in a process's delivery log, or {@linkcode NONE}. */
  deliveryAt(process: number, position: number): number {
    const deliveredBefore = this.#deliveredBefore[process] ?? 0;
    return this.#deliveries[process]?.[position - deliveredBefore] ?? NONE;
  }

  /**
   * Returns the event `step` events later in the same process (earlier if negative), or {@linkcode
   * NONE}.
   */
  neighbourOf(event: number, step: number): number {
    return this.lane(this.columns.process[event]!)[this.rankOf[event]! + step] ?? NONE;
  }

  /**
   * Whether a message waited between its arrival and this delivery: either other events of the
   * process came in between, or time passed. False if the arrival is unknown.
   */
  isHeldBack(delivery: number): boolean {
    const arrival = this.arrivalOf[delivery]!;
    if (arrival === NONE) return false;
    const { at } = this.columns;
    return this.rankOf[delivery]! > this.rankOf[arrival]! + 1 ||
      at[delivery]! - at[arrival]! >= IMMEDIATE_MS; // False for NaN, an unknown time.
  }

  #numberMessages(): Int32Array {
    const { sender, seq } = this.columns;
    for (let e = 0; e < this.length; e++) this.#messageNumbers.register(sender[e]!, seq[e]!);
    this.#messageNumbers.layOut();
    return Int32Array.from(sender, (process, e) => this.#messageNumbers.add(process, seq[e]!));
  }

  #groupByProcess(): { lanes: Int32Array[]; deliveries: Int32Array[] } {
    const { process, kind } = this.columns;
    const lanes: number[][] = Array.from({ length: this.processes }, () => []);
    const deliveries: number[][] = Array.from({ length: this.processes }, () => []);
    for (let e = 0; e < this.length; e++) {
      const p = process[e]!;
      const lane = lanes[p]!;
      this.rankOf[e] = lane.length;
      lane.push(e);
      if (kind[e] !== DELIVER) continue;
      this.positionOf[e] = (this.#deliveredBefore[p] ?? 0) + deliveries[p]!.length;
      deliveries[p]!.push(e);
    }
    const toTypedArrays = (lists: readonly number[][]) =>
      lists.map((list) => Int32Array.from(list));
    return { lanes: toTypedArrays(lanes), deliveries: toTypedArrays(deliveries) };
  }

  #groupByMessage(): { firstOf: Uint32Array; grouped: Int32Array } {
    const firstOf = new Uint32Array(this.messages + 1);
    for (const message of this.messageOf) firstOf[message + 1]!++;
    for (let m = 0; m < this.messages; m++) firstOf[m + 1]! += firstOf[m]!;
    const nextOffsets = firstOf.slice();
    const grouped = new Int32Array(this.length);
    for (let e = 0; e < this.length; e++) grouped[nextOffsets[this.messageOf[e]!]!++] = e;
    return { firstOf, grouped };
  }

  /** Fills in causes, arrivals and deliveries, one message at a time. */
  #linkEvents(): void {
    const { kind, process } = this.columns;
    const arrivals = new Int32Array(this.processes);
    for (let m = 0; m < this.messages; m++) {
      const events = this.eventsOf(m);
      for (const e of events) arrivals[process[e]!] = NONE;
      let multicast = NONE;
      for (const e of events) {
        const p = process[e]!;
        const arrival = arrivals[p]!;
        if (kind[e] === MULTICAST && multicast === NONE) multicast = e;
        else if (kind[e] === RECEIVE || arrival === NONE) {
          const isFromOtherProcess = multicast !== NONE && process[multicast] !== p;
          if (isFromOtherProcess && kind[e] !== MULTICAST) this.causeOf[e] = multicast;
        }
        if (kind[e] !== DELIVER && arrival === NONE) arrivals[p] = e;
        if (kind[e] !== DELIVER || arrival === NONE || this.deliveryOf[arrival] !== NONE) continue;
        this.arrivalOf[e] = arrival;
        this.deliveryOf[arrival] = e;
      }
      this.#multicasts[m] = multicast;
    }
  }
}
