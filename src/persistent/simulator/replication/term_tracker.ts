/**
 * Tracks the terms of a replicated store: whose entries are stored, and therefore which of the
 * coordinators' grants take effect.
 */

import type { Millis } from "../../../base/process.ts";
import type { PersistentEvent, TermRecord } from "../../history/persistent_history.ts";
import {
  copyPosition,
  type Entry,
  type StreamPosition,
} from "../../protocol/replication/entries.ts";
import type { Salvage } from "../../protocol/replication/store_reader.ts";
import type { PersistentWorld } from "../persistent_world.ts";
import type { StreamObserver } from "./simulated_servers.ts";

/** A term, from the moment that a coordinator proposes it. */
export interface TrackedTerm {
  readonly name: string;
  readonly leader: number;
  aheadMs: Millis;
  readonly heard: HeardTerm | null;
  answered: TermRecord["answered"];
  /** Whether the term's coordinator believes that it is the leader. */
  isActing: boolean;
  /** The events that take effect once an entry contains them. */
  granted: PendingGrant[];
  /** The recovered state that the term starts from. */
  readonly salvage: Salvage;
}

/** A stored entry, and the latest change that the store contained as of that entry. */
interface StoredEntry {
  readonly mark: StreamPosition;
  readonly term: string;
  readonly last: PersistentEvent | null;
}

/** The term that a coordinator synchronized its clock with, and the round trip of that exchange. */
export interface HeardTerm {
  readonly name: string;
  readonly roundTripMs: Millis;
}

/** An event, and a test for the entry that commits it. */
interface PendingGrant {
  readonly event: PersistentEvent;
  readonly isCommittedBy: (entry: Entry) => boolean;
}

/** The tracker's view of the operator. */
export interface OperatorObserver {
  /**
   * Returns whether the operator's actions explain a loss of the stream's tail before this entry.
   */
  excusesLoss(entry: Entry, isRecorded: boolean): boolean;
  /** Returns whether the bucket shows that the store was beyond `position`. */
  isBucketAhead(position: StreamPosition): boolean;
  /**
   * Called when the store has been rolled back to a state that may be missing some of its messages.
   */
  restored(lastSeq: number): void;
  stored(entry: Entry): void;
}

export class TermTracker implements StreamObserver {
  readonly #world: PersistentWorld;
  readonly #proposedTerms = new Map<string, TrackedTerm>();
  /** The terms whose first entry is stored, and when it was. */
  readonly #startedTerms: { readonly term: TrackedTerm; readonly storedAt: Millis }[] = [];
  /** The events that each entry committed. */
  readonly #events: PersistentEvent[][] = [];
  /** The entries of all timelines. Only kept if the run has an operator. */
  readonly #entries: StoredEntry[] = [];
  #lastChange: PersistentEvent | null = null;
  /** The operator, which is notified of each stored entry. */
  operator: OperatorObserver | null = null;

  constructor(world: PersistentWorld) {
    this.#world = world;
  }

  /** The term that started last. */
  get current(): TrackedTerm | undefined {
    return this.#startedTerms.at(-1)?.term;
  }

  /** The names of all proposed terms. */
  get names(): Iterable<string> {
    return this.#proposedTerms.keys();
  }

  /** The terms that started, for the checkers. */
  get records(): TermRecord[] {
    return this.#startedTerms.map(
      ({ term: { leader, aheadMs, heard: lastClockSync, answered }, storedAt }) => {
        const term = this.#startedTerms.findIndex(({ term }) => term.name === lastClockSync?.name);
        const clockSync = lastClockSync === null
          ? null
          : { term, roundTripMs: lastClockSync.roundTripMs };
        return { leader: leader + 1, storedAt, aheadMs, heard: clockSync, answered };
      },
    );
  }

  /** Records that a coordinator proposes a term, at group time `time`. */
  proposed(
    name: string,
    leader: number,
    time: Millis,
    lastClockSync: HeardTerm | null,
    salvage: Salvage,
  ): TrackedTerm {
    const aheadMs = time - this.#world.time.nowMs;
    const term = {
      name,
      leader,
      aheadMs,
      heard: lastClockSync,
      answered: null,
      isActing: false,
      granted: [],
      salvage,
    };
    return this.#proposedTerms.getOrInsert(name, term);
  }

  /** Records an event of a leader, which takes effect only if a stored entry contains it. */
  grant(
    term: TrackedTerm,
    event: PersistentEvent,
    isCommittedBy: PendingGrant["isCommittedBy"],
  ): void {
    this.#world.observe(event);
    this.#world.undo([event]);
    term.granted.push({ event, isCommittedBy });
  }

  stored(entry: Entry): void {
    const { time, counts } = this.#world;
    const term = this.#proposedTerms.get(entry.term)!;
    if (entry.leader !== null) {
      if (this.current !== undefined) counts.takeOvers++;
      if (this.current?.isActing) counts.deposed++;
      this.#startedTerms.push({ term, storedAt: time.nowMs });
      if (this.operator?.excusesLoss(entry, term.salvage.loss !== null)) {
        this.#recordRollback(term.salvage, this.operator);
      }
    }
    const events = term.granted.filter(({ isCommittedBy }) => isCommittedBy(entry)).map((
      { event },
    ) => event);
    term.granted = term.granted.filter(({ event }) => !events.includes(event));
    for (const event of events) this.#world.redo(event);
    this.#events.push(events);
    if (this.operator === null) return;
    this.#lastChange = events.at(-1) ?? this.#lastChange;
    this.#entries.push({ mark: copyPosition(entry), term: entry.term, last: this.#lastChange });
    this.operator.stored(entry);
  }

  /**
   * Records a restore. Only the next term shows how far the operator has rolled the store back,
   * because a coordinator may still remember entries that the stream has lost. Without an operator
   * action, the checkers excuse no loss.
   */
  #recordRollback({ state, loss }: Salvage, operator: OperatorObserver): void {
    const stored = this.#entries.findLast(({ mark: position, term }) =>
      term === state.term && position.answered === state.answered && position.time <= state.time
    );
    const last = stored?.last ?? null;
    if (last === this.#lastChange && loss === null) return;
    const isRecorded = loss !== null || stored !== undefined && operator.isBucketAhead(stored.mark);
    this.#lastChange = { event: "restored", last, isRecorded };
    this.#world.observe(this.#lastChange);
    this.#world.spans.note("restore", null);
    operator.restored(state.lastSeq);
  }

  lostAfter(index: number): void {
    this.#world.undo(this.#events.splice(index).flat());
  }
}
