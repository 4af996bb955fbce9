/**
 * The timelines of a store. Each restore begins a new one, which inherits the beginning of an earlier one
 * and gives the later numbers to other messages. So checkers identify a message by its `stored` event.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import type { PersistentEvent, Restored, Stored } from "./persistent_history.ts";

/** The store from its creation or a restore to the next restore. */
export interface Timeline {
  /** The events that led to the restored state, oldest first. */
  readonly inherited: readonly PersistentEvent[];
  /** The indexes of the restores among those events, and of the one that began this timeline. */
  readonly restores: readonly number[];
  /** Inherited and new messages. Of two with the same number, the first counts. */
  readonly messages: ReadonlyMap<number, Stored>;
}

/** A restore that the store knows of. Indexes are those of the history's events. */
export interface KnownRestore {
  readonly restoredIndex: number;
  /** When it was recorded: at once, or when a member's log showed it. */
  readonly knownIndex: number;
}

interface OpenTimeline extends Timeline {
  /** The index of its first event. */
  readonly begin: number;
  readonly messages: Map<number, Stored>;
}

/** Where a message was stored. */
interface Origin {
  readonly index: number;
  readonly timeline: Timeline;
  /** The latest restore that the store knew of. */
  readonly known: KnownRestore | undefined;
  /** The index of the first restore that lost it. */
  lostIndex: number;
}

/** All timelines of a history. */
export class Timelines {
  readonly #events: readonly PersistentEvent[];
  readonly #all: OpenTimeline[] = [{ begin: 0, inherited: [], restores: [], messages: new Map() }];
  readonly #origins = new Map<Stored, Origin>();
  readonly #bySeq = new Map<number, Stored[]>();
  /** By the event that recorded them. */
  readonly #known = new Map<PersistentEvent, KnownRestore>();
  /** The latest restore that the store knows of at the end. */
  readonly knownAtEnd: KnownRestore | undefined;

  constructor(events: readonly PersistentEvent[]) {
    this.#events = events;
    let known: KnownRestore | undefined;
    for (let index = 0; index < events.length; index++) {
      const event = events[index]!;
      if (event.event === "restored") known = this.knownIn(this.#restore(event, index)).at(-1);
      const timeline = this.#all.at(-1)!;
      const isRecord = event.event === "restored" ? event.isRecorded : event.event === "renamed";
      if (isRecord && this.#all.length > 1) {
        known = { restoredIndex: timeline.begin, knownIndex: index };
        this.#known.set(event, known);
      }
      if (event.event !== "stored") continue;
      timeline.messages.getOrInsert(event.seq, event);
      this.#bySeq.getOrInsert(event.seq, []).push(event);
      this.#origins.set(event, { index, timeline, known, lostIndex: Infinity });
    }
    this.knownAtEnd = known;
  }

  /** Whether the store has lost everything before this event, and perhaps its name too. */
  wasEmptied(index: number): boolean {
    return this.#all.slice(1).some(({ begin, inherited }) =>
      begin < index && inherited.length === 0
    );
  }

  #restore({ last }: Restored, begin: number): Timeline {
    const end = last === null ? -1 : this.#events.indexOf(last);
    if (last !== null && end < 0) throw new RangeError("A backup ends with an unknown event");
    const source = this.#at(Math.max(0, end));
    const inherited = [...source.inherited, ...this.#events.slice(source.begin, end + 1)];
    const messages = new Map<number, Stored>();
    for (const event of inherited) {
      if (event.event === "stored") messages.getOrInsert(event.seq, event);
    }
    for (const [message, origin] of this.#origins) {
      if (messages.get(message.seq) !== message) {
        origin.lostIndex = Math.min(origin.lostIndex, begin);
      }
    }
    this.#all.push({ begin, inherited, restores: [...source.restores, begin], messages });
    return this.#all.at(-1)!;
  }

  /** The index of the first restore; Infinity if there is none. */
  get firstRestoreIndex(): number {
    return this.#all[1]?.begin ?? Infinity;
  }

  /** The timeline that is current at an event. */
  at(index: number): Timeline {
    return this.#at(index);
  }

  #at(index: number): OpenTimeline {
    return this.#all.findLast(({ begin }) => begin <= index)!;
  }

  /** All messages that ever had a number, oldest first. */
  numbered(seq: number): readonly Stored[] {
    return this.#bySeq.get(seq) ?? [];
  }

  /** The message that a participant has at an event: of those that match, the latest stored before. */
  find(index: number, seq: number, at?: Millis, text?: string): Stored | undefined {
    const matching = this.numbered(seq).filter((message) =>
      (at ?? message.at) === message.at && (text ?? message.text) === message.text
    );
    return matching.findLast((message) => this.indexOf(message) < index) ?? matching[0];
  }

  /** Identifies a message in a report: its number, and how many earlier messages had it, if any did. */
  keyOf(message: Stored): string {
    const earlier = this.numbered(message.seq).indexOf(message);
    return earlier === 0 ? String(message.seq) : `${message.seq}/${earlier}`;
  }

  /** The index of the event that stored a message. */
  indexOf(message: Stored): number {
    return this.#origins.get(message)!.index;
  }

  /** The timeline in which a message was stored. */
  timelineOf(message: Stored): Timeline {
    return this.#origins.get(message)!.timeline;
  }

  /** Whether the store had one message when it stored the other. */
  precedes(one: Stored, other: Stored): boolean {
    return one.seq < other.seq && this.timelineOf(other).messages.get(one.seq) === one;
  }

  /** Whether a restore before an event has lost a message. A later one may have brought it back. */
  wasLost(message: Stored, index: number): boolean {
    return this.#origins.get(message)!.lostIndex < index;
  }

  /** The latest restore that the store knew of when it stored a message. */
  knownBefore(message: Stored): KnownRestore | undefined {
    return this.#origins.get(message)!.known;
  }

  /** The restore that an event has recorded, if any. */
  recordedBy(event: PersistentEvent): KnownRestore | undefined {
    return this.#known.get(event);
  }

  /** The restores that a timeline knows of from its backup, oldest first. */
  knownIn({ inherited }: Timeline): KnownRestore[] {
    return inherited.flatMap((event) => this.#known.get(event) ?? []);
  }
}
