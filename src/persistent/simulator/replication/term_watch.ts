/**
 * Watches the terms of a replicated store: whose entries are stored, and so which of the things that
 * coordinators have granted count.
 *
 * @module
 */

import type { Millis } from "../../../core/protocol/process.ts";
import type { PersistentEvent, TermRecord } from "../../history/persistent_history.ts";
import { type Entry, type Mark, markOf } from "../../protocol/replication/entries.ts";
import type { Salvage } from "../../protocol/replication/store_reader.ts";
import type { PersistentWorld } from "../persistent_world.ts";
import type { StreamObserver } from "./simulated_servers.ts";

/** A term, from when a coordinator asks for it. */
export interface WatchedTerm {
  readonly name: string;
  readonly leader: number;
  aheadMs: Millis;
  readonly heard: Heard | null;
  answered: TermRecord["answered"];
  /** Whether its coordinator takes itself for the leader. */
  isActing: boolean;
  /** What counts once an entry has it. */
  granted: Granted[];
  /** What it goes on from. */
  readonly salvage: Salvage;
}

/** An entry that was stored, and the latest change that the store had with it. */
interface Step {
  readonly mark: Mark;
  readonly term: string;
  readonly last: PersistentEvent | null;
}

/** The term whose time a coordinator has heard, and how long that took. */
export interface Heard {
  readonly name: string;
  readonly roundTripMs: Millis;
}

/** An event, and how to know the entry that makes it count. */
interface Granted {
  readonly event: PersistentEvent;
  readonly isIn: (entry: Entry) => boolean;
}

/** What the watch needs of an operator. */
export interface OperatorWatch {
  /** Whether the stream may have lost its end before this entry. */
  excusesLoss(entry: Entry, isRecorded: boolean): boolean;
  /** Whether the bucket shows that the store was further than this. */
  isBucketAhead(mark: Mark): boolean;
  /** The store has gone back to a state, which may lack some of its messages. */
  restored(lastSeq: number): void;
  stored(entry: Entry): void;
}

/** Watches all terms of a run. */
export class TermWatch implements StreamObserver {
  readonly #world: PersistentWorld;
  readonly #asked = new Map<string, WatchedTerm>();
  /** Those whose first entry is stored, and when that was. */
  readonly #stored: { readonly term: WatchedTerm; readonly storedAt: Millis }[] = [];
  /** What each entry has made count. */
  readonly #events: PersistentEvent[][] = [];
  /** Of all timelines. Only kept if an operator may act. */
  readonly #steps: Step[] = [];
  #last: PersistentEvent | null = null;
  /** Is told of each entry. */
  operator: OperatorWatch | null = null;

  constructor(world: PersistentWorld) {
    this.#world = world;
  }

  /** The term that began last. */
  get current(): WatchedTerm | undefined {
    return this.#stored.at(-1)?.term;
  }

  /** The names of all that were asked for. */
  get names(): Iterable<string> {
    return this.#asked.keys();
  }

  /** All that began, for the checkers. */
  get records(): TermRecord[] {
    return this.#stored.map(({ term: { leader, aheadMs, heard, answered }, storedAt }) => {
      const term = this.#stored.findIndex(({ term }) => term.name === heard?.name);
      const known = heard === null ? null : { term, roundTripMs: heard.roundTripMs };
      return { leader: leader + 1, storedAt, aheadMs, heard: known, answered };
    });
  }

  /** A coordinator asks for a term, at this time of the group. */
  asked(
    name: string,
    leader: number,
    time: Millis,
    heard: Heard | null,
    salvage: Salvage,
  ): WatchedTerm {
    const aheadMs = time - this.#world.time.nowMs;
    const term = {
      name,
      leader,
      aheadMs,
      heard,
      answered: null,
      isActing: false,
      granted: [],
      salvage,
    };
    return this.#asked.getOrInsert(name, term);
  }

  /** Notes what a leader has done. It counts only if an entry has it. */
  grant(term: WatchedTerm, event: PersistentEvent, isIn: Granted["isIn"]): void {
    this.#world.observe(event);
    this.#world.undo([event]);
    term.granted.push({ event, isIn });
  }

  stored(entry: Entry): void {
    const { time, counts } = this.#world;
    const term = this.#asked.get(entry.term)!;
    if (entry.leader !== null) {
      if (this.current !== undefined) counts.takeOvers++;
      if (this.current?.isActing) counts.deposed++;
      this.#stored.push({ term, storedAt: time.nowMs });
      if (this.operator?.excusesLoss(entry, term.salvage.loss !== null)) {
        this.#wentBack(term.salvage, this.operator);
      }
    }
    const events = term.granted.filter(({ isIn }) => isIn(entry)).map(({ event }) => event);
    term.granted = term.granted.filter(({ event }) => !events.includes(event));
    for (const event of events) this.#world.redo(event);
    this.#events.push(events);
    if (this.operator === null) return;
    this.#last = events.at(-1) ?? this.#last;
    this.#steps.push({ mark: markOf(entry), term: entry.term, last: this.#last });
    this.operator.stored(entry);
  }

  /** Only the next term shows how far back an operator has set the store, since a coordinator may still
   * know what the stream has lost. Without such an act, the checkers excuse no loss. */
  #wentBack({ state, loss }: Salvage, operator: OperatorWatch): void {
    const step = this.#steps.findLast(({ mark, term }) =>
      term === state.term && mark.answered === state.answered && mark.time <= state.time
    );
    const last = step?.last ?? null;
    if (last === this.#last && loss === null) return;
    const isRecorded = loss !== null || step !== undefined && operator.isBucketAhead(step.mark);
    this.#last = { event: "restored", last, isRecorded };
    this.#world.observe(this.#last);
    this.#world.spans.note("restore", null);
    operator.restored(state.lastSeq);
  }

  lostAfter(index: number): void {
    this.#world.undo(this.#events.splice(index).flat());
  }
}
