/**
 * The timelines of a store. Each restore starts a new timeline, which inherits a prefix of an
 * earlier timeline and reuses the later sequence numbers for other messages. Checkers therefore
 * identify a message by its `stored` event.
 */

import type { Millis } from "../../base/process.ts";
import type { PersistentEvent, RestoredEvent, StoredEvent } from "./persistent_history.ts";

/** The period of the store from its creation or a restore until the next restore. */
export interface Timeline {
  /** The events that led to the restored state, oldest first. */
  readonly inheritedEvents: readonly PersistentEvent[];
  /**
   * The indexes of the restores among the inherited events, and of the restore that started this
   * timeline.
   */
  readonly restoreIndexes: readonly number[];
  /**
   * Inherited and new messages, by sequence number. If two have the same number, the first one is
   * kept.
   */
  readonly messages: ReadonlyMap<number, StoredEvent>;
}

/** A restore that the store has recorded. Indexes are positions in the history's events. */
export interface RecordedRestore {
  readonly restoredIndex: number;
  /**
   * The index of the event that recorded the restore: the restore itself, or a later event if a
   * member's log revealed the restore.
   */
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
  /** The latest restore that the store had recorded when it stored the message. */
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
  readonly #messagesBySeq = new Map<number, StoredEvent[]>();
  /** The recorded restores, keyed by the event that recorded them. */
  readonly #recordedRestores = new Map<PersistentEvent, RecordedRestore>();
  /** The latest restore that the store has recorded at the end of the run. */
  readonly lastRecordedRestore: RecordedRestore | undefined;

  constructor(events: readonly PersistentEvent[]) {
    this.#events = events;
    let lastRecordedRestore: RecordedRestore | undefined;
    for (let index = 0; index < events.length; index++) {
      const event = events[index]!;
      if (event.event === "restored") {
        lastRecordedRestore = this.inheritedRecordedRestores(this.#startTimeline(event, index)).at(
          -1,
        );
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
      this.#messagesBySeq.getOrInsert(event.seq, []).push(event);
      this.#origins.set(event, {
        index,
        timeline,
        lastRecordedRestore,
        lostIndex: Infinity,
      });
    }
    this.lastRecordedRestore = lastRecordedRestore;
  }

  /**
   * Returns whether the store lost everything, possibly including its name, before event `index`.
   */
  wasEmptied(index: number): boolean {
    return this.#timelines.slice(1).some(({ startIndex, inheritedEvents }) =>
      startIndex < index && inheritedEvents.length === 0
    );
  }

  #startTimeline({ lastDeleted }: RestoredEvent, startIndex: number): Timeline {
    const lastIncludedIndex = lastDeleted === null ? -1 : this.#events.indexOf(lastDeleted);
    if (lastDeleted !== null && lastIncludedIndex < 0) {
      throw new RangeError("A backup ends with an unknown event");
    }
    const parentTimeline = this.#mutableTimelineAt(Math.max(0, lastIncludedIndex));
    const inheritedEvents = [
      ...parentTimeline.inheritedEvents,
      ...this.#events.slice(parentTimeline.startIndex, lastIncludedIndex + 1),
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
      restoreIndexes: [...parentTimeline.restoreIndexes, startIndex],
      messages,
    });
    return this.#timelines.at(-1)!;
  }

  /** The index of the first restore; Infinity if there is none. */
  get firstRestoreIndex(): number {
    return this.#timelines[1]?.startIndex ?? Infinity;
  }

  /** Returns the timeline that is current at event `index`. */
  at(index: number): Timeline {
    return this.#mutableTimelineAt(index);
  }

  #mutableTimelineAt(index: number): MutableTimeline {
    return this.#timelines.findLast(({ startIndex }) => startIndex <= index)!;
  }

  /** Returns all messages that ever had number `seq`, oldest first. */
  withSeq(seq: number): readonly StoredEvent[] {
    return this.#messagesBySeq.get(seq) ?? [];
  }

  /**
   * Finds the message that a participant refers to at event `index`: the latest matching message
   * stored before that event, or else the first matching message.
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
    const earlierCount = this.withSeq(message.seq).indexOf(message);
    return earlierCount === 0 ? String(message.seq) : `${message.seq}/${earlierCount}`;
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
