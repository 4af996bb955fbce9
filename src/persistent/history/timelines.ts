/**
 * The timelines of a store. Each restore starts a new timeline, which inherits a prefix of an
 * earlier one and reuses the later numbers for other messages. Checkers therefore identify a
 * message by its `stored` event.
 */

import type { Millis } from "../../base/process.ts";
import type { PersistentEvent, RestoredEvent, StoredEvent } from "./persistent_history.ts";

/** The period of the store from its creation or a restore until the next restore. */
export interface Timeline {
  /** The events that led to the restored state, oldest first. */
  readonly inheritedEvents: readonly PersistentEvent[];
  /**
   * The indexes of the restores among those events, and of the restore that started this timeline.
   */
  readonly restoreIndexes: readonly number[];
  /** Inherited and new messages, by number. If two have the same number, the first one wins. */
  readonly messages: ReadonlyMap<number, StoredEvent>;
}

/** A restore that the store has recorded. Indexes are positions in the history's events. */
export interface RecordedRestore {
  readonly restoredIndex: number;
  /** When the restore was recorded: immediately, or once a member's log revealed it. */
  readonly recordedIndex: number;
}

interface MutableTimeline extends Timeline {
  /** The index of the timeline's first event. */
  readonly startIndex: number;
  readonly messages: Map<number, StoredEvent>;
}

/** Where a message was stored. */
interface MessageOrigin {
  readonly index: number;
  readonly timeline: Timeline;
  /** The latest restore that the store had recorded. */
  readonly lastRecordedRestore: RecordedRestore | undefined;
  /** The index of the first restore that lost the message. */
  lostIndex: number;
}

/** All timelines of a history. */
export class Timelines {
  readonly #events: readonly PersistentEvent[];
  readonly #timelines: MutableTimeline[] = [{
    startIndex: 0,
    inheritedEvents: [],
    restoreIndexes: [],
    messages: new Map(),
  }];
  readonly #origins = new Map<StoredEvent, MessageOrigin>();
  readonly #bySeq = new Map<number, StoredEvent[]>();
  /** By the event that recorded the restore. */
  readonly #recordedRestores = new Map<PersistentEvent, RecordedRestore>();
  /** The latest restore that the store has recorded at the end of the run. */
  readonly lastRecordedRestore: RecordedRestore | undefined;

  constructor(events: readonly PersistentEvent[]) {
    this.#events = events;
    let lastRecordedRestore: RecordedRestore | undefined;
    for (let index = 0; index < events.length; index++) {
      const event = events[index]!;
      if (event.event === "restored") {
        lastRecordedRestore = this.inheritedRecordedRestores(this.#restore(event, index)).at(-1);
      }
      const timeline = this.#timelines.at(-1)!;
      const recordsRestore = event.event === "restored"
        ? event.isRecorded
        : event.event === "renamed";
      if (recordsRestore && this.#timelines.length > 1) {
        lastRecordedRestore = { restoredIndex: timeline.startIndex, recordedIndex: index };
        this.#recordedRestores.set(event, lastRecordedRestore);
      }
      if (event.event !== "stored") continue;
      timeline.messages.getOrInsert(event.seq, event);
      this.#bySeq.getOrInsert(event.seq, []).push(event);
      this.#origins.set(event, {
        index,
        timeline,
        lastRecordedRestore,
        lostIndex: Infinity,
      });
    }
    this.lastRecordedRestore = lastRecordedRestore;
  }

  /** Returns whether the store lost everything, possibly including its name, before this event. */
  wasEmptied(index: number): boolean {
    return this.#timelines.slice(1).some(({ startIndex, inheritedEvents }) =>
      startIndex < index && inheritedEvents.length === 0
    );
  }

  #restore({ lastIncluded }: RestoredEvent, startIndex: number): Timeline {
    const end = lastIncluded === null ? -1 : this.#events.indexOf(lastIncluded);
    if (lastIncluded !== null && end < 0) {
      throw new RangeError("A backup ends with an unknown event");
    }
    const source = this.#at(Math.max(0, end));
    const inheritedEvents = [
      ...source.inheritedEvents,
      ...this.#events.slice(source.startIndex, end + 1),
    ];
    const messages = new Map<number, StoredEvent>();
    for (const event of inheritedEvents) {
      if (event.event === "stored") messages.getOrInsert(event.seq, event);
    }
    for (const [message, origin] of this.#origins) {
      if (messages.get(message.seq) !== message) {
        origin.lostIndex = Math.min(origin.lostIndex, startIndex);
      }
    }
    this.#timelines.push({
      startIndex,
      inheritedEvents,
      restoreIndexes: [...source.restoreIndexes, startIndex],
      messages,
    });
    return this.#timelines.at(-1)!;
  }

  /** The index of the first restore; Infinity if there is none. */
  get firstRestoreIndex(): number {
    return this.#timelines[1]?.startIndex ?? Infinity;
  }

  /** Returns the timeline that is current at an event. */
  at(index: number): Timeline {
    return this.#at(index);
  }

  #at(index: number): MutableTimeline {
    return this.#timelines.findLast(({ startIndex }) => startIndex <= index)!;
  }

  /** Returns all messages that ever had number `seq`, oldest first. */
  withSeq(seq: number): readonly StoredEvent[] {
    return this.#bySeq.get(seq) ?? [];
  }

  /**
   * Finds the message that a participant has at an event: the latest matching one stored before it.
   */
  find(index: number, seq: number, at?: Millis, text?: string): StoredEvent | undefined {
    const matching = this.withSeq(seq).filter((message) =>
      (at ?? message.at) === message.at && (text ?? message.text) === message.text
    );
    return matching.findLast((message) => this.indexOf(message) < index) ?? matching[0];
  }

  /**
   * Returns a message's key in reports: its number, plus the count of earlier messages with that
   * number, if any.
   */
  keyOf(message: StoredEvent): string {
    const earlier = this.withSeq(message.seq).indexOf(message);
    return earlier === 0 ? String(message.seq) : `${message.seq}/${earlier}`;
  }

  /** Returns the index of the event that stored a message. */
  indexOf(message: StoredEvent): number {
    return this.#origins.get(message)!.index;
  }

  /** Returns the timeline in which a message was stored. */
  timelineOf(message: StoredEvent): Timeline {
    return this.#origins.get(message)!.timeline;
  }

  /** Returns whether the store contained `earlier` when it stored `later`. */
  precedes(earlier: StoredEvent, later: StoredEvent): boolean {
    return earlier.seq < later.seq && this.timelineOf(later).messages.get(earlier.seq) === earlier;
  }

  /**
   * Returns whether a restore before event `index` lost the message. A later restore may have
   * brought it back.
   */
  wasLost(message: StoredEvent, index: number): boolean {
    return this.#origins.get(message)!.lostIndex < index;
  }

  /** Returns the latest restore that the store had recorded when it stored the message. */
  lastRestoreRecordedBefore(message: StoredEvent): RecordedRestore | undefined {
    return this.#origins.get(message)!.lastRecordedRestore;
  }

  /** Returns the restore that an event recorded, if any. */
  restoreRecordedBy(event: PersistentEvent): RecordedRestore | undefined {
    return this.#recordedRestores.get(event);
  }

  /** Returns the recorded restores that a timeline inherits from its backup, oldest first. */
  inheritedRecordedRestores({ inheritedEvents }: Timeline): RecordedRestore[] {
    return inheritedEvents.flatMap((event) => this.#recordedRestores.get(event) ?? []);
  }
}
