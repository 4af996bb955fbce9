/**
 * Watches the terms of a replicated store: whose entries are stored, and so which of the things that
 * coordinators have granted count.
 *
 * @module
 */

import type { Millis } from "../../../core/protocol/process.ts";
import type { PersistentEvent, TermRecord } from "../../history/persistent_history.ts";
import type { Entry } from "../../protocol/replication/entries.ts";
import type { PersistentSimulation } from "../persistent_simulation.ts";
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

/** Watches all terms of a run. */
export class TermWatch implements StreamObserver {
  readonly #world: PersistentSimulation;
  readonly #asked = new Map<string, WatchedTerm>();
  /** Those whose first entry is stored, and when that was. */
  readonly #stored: { readonly term: WatchedTerm; readonly storedAt: Millis }[] = [];
  /** What each entry has made count. */
  readonly #events: PersistentEvent[][] = [];

  constructor(world: PersistentSimulation) {
    this.#world = world;
  }

  /** The term that began last. */
  get current(): WatchedTerm | undefined {
    return this.#stored.at(-1)?.term;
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
  asked(name: string, leader: number, time: Millis, heard: Heard | null): WatchedTerm {
    const aheadMs = time - this.#world.time.nowMs;
    const term = { name, leader, aheadMs, heard, answered: null, isActing: false, granted: [] };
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
    }
    const events = term.granted.filter(({ isIn }) => isIn(entry)).map(({ event }) => event);
    term.granted = term.granted.filter(({ event }) => !events.includes(event));
    for (const event of events) this.#world.redo(event);
    this.#events.push(events);
  }

  lostAfter(index: number): void {
    this.#world.undo(this.#events.splice(index).flat());
  }
}
