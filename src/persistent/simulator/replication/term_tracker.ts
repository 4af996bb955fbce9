/**
 * Tracks the terms of a replicated store. It records which terms' entries are stored, and therefore
 * which of the requests that coordinators have granted take effect.
 */

import type { Millis } from "../../../base/process.ts";
import type { PersistentEvent, TermRecord } from "../../history/persistent_history.ts";
import {
  copyPosition,
  type Entry,
  type StreamPosition,
} from "../../protocol/replication/entries.ts";
import type { RecoveryPlan } from "../../protocol/replication/store_reader.ts";
import type { PersistentWorld } from "../persistent_world.ts";
import type { StreamOperator } from "./stream_operator.ts";

/** A term, from the moment that a coordinator proposes it. */
export interface TrackedTerm {
  readonly name: string;
  readonly leader: number;
  aheadMs: Millis;
  readonly lastClockSync: ClockSync | null;
  lastAnswered: TermRecord["lastAnswered"];
  /** Whether the term's coordinator believes that it is the leader. */
  isActingLeader: boolean;
  /** The events that take effect once a stored entry contains them. */
  pendingGrants: PendingGrant[];
  /** The recovered state that the term starts from. */
  readonly recoveryPlan: RecoveryPlan;
}

/** A stored entry, and the latest change that the store contained as of that entry. */
interface StoredEntry {
  readonly position: StreamPosition;
  readonly term: string;
  readonly lastChange: PersistentEvent | null;
}

/** The term that a coordinator synchronized its clock with, and the round trip of that exchange. */
export interface ClockSync {
  readonly name: string;
  readonly roundTripMs: Millis;
}

/**
 * An event that hasn't taken effect yet, and a predicate that recognizes the entry that commits it.
 */
interface PendingGrant {
  readonly event: PersistentEvent;
  readonly isCommittedBy: (entry: Entry) => boolean;
}

export class TermTracker {
  readonly #world: PersistentWorld;
  readonly #proposedTerms = new Map<string, TrackedTerm>();
  /** The terms whose first entry is stored, each with the time at which that entry was stored. */
  readonly #startedTerms: { readonly term: TrackedTerm; readonly storedAt: Millis }[] = [];
  /** The events that each entry committed. */
  readonly #eventsByEntry: PersistentEvent[][] = [];
  /** The stored entries of all timelines. They are only kept if the run has an operator. */
  readonly #entries: StoredEntry[] = [];
  #lastChange: PersistentEvent | null = null;
  /** The operator, which is notified of each stored entry. */
  operator: StreamOperator | null = null;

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
    const indexOf = (name: string) =>
      this.#startedTerms.findIndex(({ term }) => term.name === name);
    return this.#startedTerms.map(({ term, storedAt }) => {
      const { leader, aheadMs, lastClockSync, lastAnswered, recoveryPlan } = term;
      return {
        leader: leader + 1,
        storedAt,
        aheadMs,
        lastClockSync: lastClockSync &&
          { term: indexOf(lastClockSync.name), roundTripMs: lastClockSync.roundTripMs },
        recoveredTerm: indexOf(recoveryPlan.state.term),
        lastAnswered,
      };
    });
  }

  /** Records that a coordinator proposes a term, at group time `time`. */
  recordProposal(
    name: string,
    leader: number,
    time: Millis,
    lastClockSync: ClockSync | null,
    recoveryPlan: RecoveryPlan,
  ): TrackedTerm {
    const aheadMs = time - this.#world.time.nowMs;
    const term = {
      name,
      leader,
      aheadMs,
      lastClockSync,
      lastAnswered: null,
      isActingLeader: false,
      pendingGrants: [],
      recoveryPlan,
    };
    return this.#proposedTerms.getOrInsert(name, term);
  }

  /** Records a leader's event. The event takes effect only once a stored entry contains it. */
  grant(
    term: TrackedTerm,
    event: PersistentEvent,
    isCommittedBy: PendingGrant["isCommittedBy"],
  ): void {
    this.#world.recordEvent(event);
    this.#world.undo([event]);
    term.pendingGrants.push({ event, isCommittedBy });
  }

  onStored(entry: Entry): void {
    const { time, counts } = this.#world;
    const term = this.#proposedTerms.get(entry.term)!;
    if (entry.leader !== null) {
      if (this.current !== undefined) counts.takeOvers++;
      if (this.current?.isActingLeader) counts.deposed++;
      this.#startedTerms.push({ term, storedAt: time.nowMs });
      if (this.operator?.excusesLoss(entry, term.recoveryPlan.loss !== null)) {
        this.#recordRollback(term.recoveryPlan, this.operator);
      }
    }
    const events = term.pendingGrants.filter(({ isCommittedBy }) => isCommittedBy(entry)).map((
      { event },
    ) => event);
    term.pendingGrants = term.pendingGrants.filter(({ event }) => !events.includes(event));
    for (const event of events) this.#world.redo(event);
    this.#eventsByEntry.push(events);
    if (this.operator === null) return;
    this.#lastChange = events.at(-1) ?? this.#lastChange;
    this.#entries.push({
      position: copyPosition(entry),
      term: entry.term,
      lastChange: this.#lastChange,
    });
    this.operator.onStored(entry);
  }

  /**
   * Records a restore. Only the next term shows how far the operator has rolled the store back,
   * because a coordinator may still remember entries that the stream has lost. The checkers accept
   * a loss only if an operator action explains it.
   */
  #recordRollback({ state, loss }: RecoveryPlan, operator: StreamOperator): void {
    const recoveredEntry = this.#entries.findLast(({ position, term }) =>
      term === state.term && position.answered === state.answered && position.time <= state.time
    );
    const lastDeleted = recoveredEntry?.lastChange ?? null;
    if (lastDeleted === this.#lastChange && loss === null) return;
    const isRecorded = loss !== null ||
      recoveredEntry !== undefined && operator.isBucketAhead(recoveredEntry.position);
    this.#lastChange = { event: "restored", lastDeleted, isRecorded };
    this.#world.recordEvent(this.#lastChange);
    this.#world.spans.addInstantFault("restore", null);
    operator.onRestored(state.lastSeq);
  }

  /** Called when the entries after `index` were lost, although they had been acknowledged. */
  onLostAfter(index: number): void {
    this.#world.undo(this.#eventsByEntry.splice(index).flat());
  }
}
