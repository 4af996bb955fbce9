/**
 * How a ring changes its list of machines without ever having two holders of the lock.
 *
 * Majorities of two different lists needn't share a machine. So, as in Raft's joint consensus (Ongaro,
 * Consensus: Bridging Theory and Practice, 2014, section 4.3), a change needs a majority of both. A
 * process has one list. A node that is restarted with another one remembers the previous list on disk,
 * and takes no part in the ring until a majority of the previous list reports from the new one. From
 * then on the previous list can't make a lease: a node only reports when its support has expired, and
 * if it goes back, it has to wait in turn. One of that majority has voted in the last epoch of the
 * previous list, so the highest `floor` in the reports keeps fencing numbers growing.
 *
 * A machine that is new to the ring remembers nothing. So the new machines must not be a majority of
 * the list. If they are, they still wait once they hear of the change or of the previous list, but
 * nothing can stop them if they hear of neither. If they meet the previous list later, and that has had
 * a quorum for longer, they stop granting.
 *
 * @module
 */

import type { Millis, ProcessId } from "../../core/protocol/process.ts";
import { RING_LANDMARKS } from "./landmarks.ts";
import {
  type ListQuery,
  type ListReport,
  type ListState,
  type MachineId,
  type MachineList,
  MAX_EPOCH,
  type Vote,
} from "./messages.ts";
import { broadcast, type TokenRingOutbox } from "./outbox.ts";
import { type ListHistory, majorityOf, type TokenRingOptions } from "./ring_options.ts";

/** The pause between two queries. */
const QUERY_MS: Millis = 250;

/** Machines that are declared dead may have had tokens that nobody here has heard of. The ring skips
 * this many epochs to get above them. */
export const DEAD_EPOCHS = 1000;

/** A node that has never had another list. */
const NO_HISTORY: ListHistory = { ids: [], previous: [], floor: 0, isUsed: true, dead: [] };

/** Why a node takes no part in the ring yet. */
export type ListWait =
  /** `needed` more of `missing`, which are in a previous list, must report. */
  | {
    readonly reason: "previous-list";
    readonly missing: readonly MachineId[];
    readonly needed: number;
  }
  /** These nodes wait for a previous list of theirs. If there are none, only an earlier promise of
   * this node has yet to expire. */
  | { readonly reason: "other-nodes"; readonly nodes: readonly ProcessId[] }
  /** A node runs with another list, of which `missing` could be a majority. */
  | { readonly reason: "other-list"; readonly missing: readonly MachineId[] };

/** What the state file of a machine that isn't running says, in place of its report. */
export interface StoppedMachine extends Pick<ListReport, "ids" | "previous" | "floor"> {
  /** How long its last promise may still last. */
  readonly quarantineMs: Millis;
}

/** What a node stores when it is started with a new list after the list `from`. */
export function afterListChange<List>(
  before: ListState<List> & { readonly vote: Vote },
  from: List,
  isNewList: (list: List) => boolean,
): ListState<List> {
  const { previous, floor, isUsed, vote } = before;
  // Nobody relies on a list in which the node has done nothing, such as one with a typing error.
  const all = isUsed ? [...previous, from] : previous;
  return {
    previous: all.filter((list) => !isNewList(list)),
    floor: Math.min(MAX_EPOCH, Math.max(floor, vote.epoch === 0 ? 0 : vote.epoch + 1)),
    isUsed: all.some(isNewList),
  };
}

/** A node's part in a change of the list. */
export class ListChange {
  readonly #options: TokenRingOptions;
  readonly #outbox: TokenRingOutbox;
  readonly #history: ListHistory;
  #state: ListState;
  /** Whatever an earlier process has promised is over by then. */
  readonly #reportsFrom: Millis;
  /** Whatever dead machines have granted is over by then. */
  readonly #deadFrom: Millis;
  /** The latest report of each node to this process. */
  readonly #reports = new Map<ProcessId, ListReport>();
  /** When each machine first reported to this process. */
  readonly #firstReportAt = new Map<MachineId, Millis>();
  /** Stopped machines that count as having reported, once their promises have expired. */
  #stopping: { readonly machine: StoppedMachine; readonly from: Millis }[] = [];
  readonly #stopped: StoppedMachine[] = [];
  /** Whether this process has completed a change, so that no earlier list can grant the lock. */
  #hasCompleted = false;
  /** Whether it has stopped for an older ring. A token of its own list then proves nothing. */
  #isYielding = false;
  /** Whether the list is known to be the ring's: this node has seen a token or completed a
   * change, or an earlier process has voted. */
  #isEstablished: boolean;
  /** Until then: the nodes that are changing lists, and other lists that are in use, by the node
   * that told each. */
  readonly #changing = new Set<ProcessId>();
  readonly #otherLists = new Map<MachineId, MachineList>();
  #wait: ListWait | null = null;
  #queryAt: Millis;

  constructor(options: TokenRingOptions, outbox: TokenRingOutbox, now: Millis) {
    const { history = NO_HISTORY, isQuarantined, leaseMs, vote } = options;
    const { previous, floor, isUsed } = history;
    this.#options = options;
    this.#outbox = outbox;
    this.#history = history;
    this.#state = { previous, floor, isUsed };
    this.#reportsFrom = isQuarantined ? now + leaseMs : now;
    this.#deadFrom = now + leaseMs;
    this.#isEstablished = previous.length === 0 && vote.epoch > 0;
    this.#queryAt = now;
    if (previous.length > 0) this.#wait = this.#previousWait(history.ids);
  }

  /** Why the node must neither vote nor support a token; null if it may. */
  get wait(): ListWait | null {
    return this.#wait;
  }

  /** All epochs of earlier lists are below this. */
  get floor(): number {
    return this.#state.floor;
  }

  /** Whether a majority of the current list has reported, this node included. */
  get isViable(): boolean {
    return this.#reports.size + 1 >= majorityOf(this.#options.size);
  }

  /** When `tick` has something to do, while the node waits. */
  get deadline(): Millis {
    return this.#queryAt;
  }

  /** The node has seen a token. Only call it if no previous list is left. */
  establish(): void {
    if (this.#isEstablished) return;
    this.#isEstablished = true;
    this.#wait = null;
    this.use();
  }

  /** Others are about to rely on what this node does with its list, so a later process must remember
   * the list. */
  use(): void {
    if (this.#state.isUsed) return;
    this.#state = { ...this.#state, isUsed: true };
    this.#outbox.storeList(this.#state.floor, false);
  }

  /** A node has just started. It must hear of the change before it makes a token. */
  greeted(from: ProcessId): void {
    this.#outbox.send(from, this.#query);
  }

  /** Whether a token of this list ends the wait. It doesn't show that a previous list is done with. */
  get yieldsToToken(): boolean {
    return this.#state.previous.length === 0 && !this.#isYielding;
  }

  /** Asks for reports when that is due. Only call it while the node waits. */
  tick(now: Millis): void {
    if (now < this.#queryAt) return;
    this.#queryAt = now + QUERY_MS;
    broadcast(this.#query, this.#options, this.#outbox);
    this.#decide(now);
  }

  /** Another node asks for a report. */
  queried(from: ProcessId, { incarnation: to, isChanging }: ListQuery, now: Millis): void {
    if (isChanging && !this.#isEstablished) this.#changing.add(from);
    if (now >= this.#reportsFrom) {
      if (isChanging) this.use();
      const { previous, floor } = this.#state;
      const { ids } = this.#history;
      const isEstablished = this.#isEstablished;
      this.#outbox.send(from, { type: "report", to, floor, isEstablished, ids, previous });
    }
    if (this.#wait !== null || !this.#isEstablished) this.#decide(now);
  }

  /** Another node reports. */
  reported(from: ProcessId, report: ListReport, now: Millis): void {
    // An answer to an earlier process may be from a node that has changed its list again since.
    if (report.to !== this.#options.incarnation || this.#wait === null) return;
    this.#reports.set(from, report);
    for (const id of report.ids) if (!this.#firstReportAt.has(id)) this.#firstReportAt.set(id, now);
    if (report.previous.length === 0) this.#changing.delete(from);
    // The older ring may go on without the node that told of it.
    if (!this.#isYielding) { for (const id of report.ids) this.#otherLists.delete(id); }
    this.#decide(now);
  }

  /** The machine `sender` runs with another list. */
  sawOtherList(sender: MachineId, list: MachineList, now: Millis): void {
    if (this.#isEstablished) return;
    this.#otherLists.set(sender, list);
    this.#decide(now);
  }

  /** The machine `sender` is in an older ring with another list, which may be granting the lock. */
  yieldTo(sender: MachineId, list: MachineList, now: Millis): void {
    if (this.#isEstablished && !this.#hasCompleted) {
      this.#reports.clear();
      this.#isYielding = true;
      this.#isEstablished = false;
    }
    this.sawOtherList(sender, list, now);
  }

  /** A machine of a previous list isn't running, and will wait for this list if it is started. */
  switched(machine: StoppedMachine, now: Millis): void {
    if (this.#state.previous.length === 0) return;
    this.#stopping.push({ machine, from: now + machine.quarantineMs });
    this.#decide(now);
  }

  /** What nodes have reported, and what the files of stopped machines say. */
  get #accounts(): Pick<ListReport, "ids" | "previous" | "floor">[] {
    return [...this.#reports.values(), ...this.#stopped];
  }

  get #query(): ListQuery {
    const isChanging = this.#state.previous.length > 0;
    return { type: "query", incarnation: this.#options.incarnation, isChanging };
  }

  #decide(now: Millis): void {
    if (this.#state.previous.length > 0) return this.#decideChange(now);
    if (this.#establishedCount() > 0 && !this.#isYielding) return this.#complete(0);
    this.#wait = this.#newcomerWait();
    if (this.#wait === null && this.#isYielding) this.#complete(0);
  }

  #decideChange(now: Millis): void {
    // The ring runs with this list already, so the change was completed without this node.
    if (this.#establishedCount() >= majorityOf(this.#options.size)) {
      RING_LANDMARKS.changeJoined.pass();
      return this.#complete(0);
    }
    const own = this.#history.ids;
    const dead = [...now >= this.#deadFrom ? this.#history.dead : [], ...this.#replaced(now)];
    for (const { machine, from } of this.#stopping) if (now >= from) this.#stopped.push(machine);
    this.#stopping = this.#stopping.filter(({ from }) => now < from);
    const isDone = (given: readonly MachineId[]) =>
      now >= this.#reportsFrom && hasMajorities(this.#state.previous, this.#reliable(given));
    if (isDone(own)) return this.#complete(0);
    if (dead.length > 0 && isDone([...own, ...dead])) return this.#complete(DEAD_EPOCHS);
    this.#wait = this.#previousWait([...own, ...dead]);
  }

  /** The machines whose address another one has had for a lease. Their votes are unknown. */
  #replaced(now: Millis): MachineId[] {
    const isOver = (successor: MachineId) =>
      now >= (this.#firstReportAt.get(successor) ?? Infinity) + this.#options.leaseMs;
    return [...this.#history.successors ?? []].filter(([, by]) => isOver(by)).map(([id]) => id);
  }

  /** `given`, and the machines whose reports can be relied on. A node that has previous lists itself
   * only counts if they have majorities as well: else one of them might still grant the lock. */
  #reliable(given: readonly MachineId[]): Set<MachineId> {
    let reports = this.#accounts;
    for (;;) {
      const present = new Set([...given, ...reports.flatMap(({ ids }) => ids)]);
      const kept = reports.filter(({ previous }) => hasMajorities(previous, present));
      if (kept.length === reports.length) return present;
      reports = kept;
    }
  }

  #complete(skippedEpochs: number): void {
    RING_LANDMARKS.changeCompleted.pass();
    const floors = this.#accounts.map(({ floor }) => floor);
    const floor = Math.min(MAX_EPOCH, Math.max(this.#state.floor, ...floors) + skippedEpochs);
    this.#hasCompleted = this.#isYielding || this.#state.previous.length > 0;
    this.#state = { previous: [], floor, isUsed: true };
    this.#isEstablished = true;
    this.#isYielding = false;
    this.#wait = null;
    this.#outbox.storeList(floor, true);
  }

  #previousWait(given: readonly MachineId[]): ListWait {
    const present = new Set([...given, ...this.#accounts.flatMap(({ ids }) => ids)]);
    const list = this.#state.previous.find((list) => !hasMajorities([list], present));
    if (list !== undefined) {
      const missing = list.filter((id) => !present.has(id));
      const needed = majorityOf(list.length) - (list.length - missing.length);
      return { reason: "previous-list", missing, needed };
    }
    const reliable = this.#reliable(given);
    const nodes = [...this.#reports].filter(([, { ids }]) => !ids.some((id) => reliable.has(id)));
    return { reason: "other-nodes", nodes: nodes.map(([node]) => node) };
  }

  /** A node that remembers nothing leaves the first token to those that do. */
  #newcomerWait(): ListWait | null {
    if (this.#changing.size > 0) return { reason: "other-nodes", nodes: [...this.#changing] };
    const present = this.#reliable(this.#history.ids);
    for (const list of this.#otherLists.values()) {
      const missing = list.filter((id) => !present.has(id));
      if (missing.length >= majorityOf(list.length)) return { reason: "other-list", missing };
    }
    return null;
  }

  #establishedCount(): number {
    return [...this.#reports.values()].filter(({ isEstablished }) => isEstablished).length;
  }
}

/** Whether a majority of each list is present. */
function hasMajorities(lists: readonly MachineList[], present: ReadonlySet<MachineId>): boolean {
  return lists.every((list) =>
    list.filter((id) => present.has(id)).length >= majorityOf(list.length)
  );
}
