/**
 * The list layer: changes a ring's machine list without ever having two holders of the lock.
 *
 * Majorities of two different lists needn't share a machine. So, as in Raft's joint consensus
 * (Ongaro, Consensus: Bridging Theory and Practice, 2014, section 4.3), a change needs a majority
 * of both. Each process runs with one list. A node that is restarted with a new list keeps the
 * previous list on disk, and stays out of the ring until a majority of the previous list's machines
 * have reported that they use the new list. From then on the previous list can't grant a lease: a
 * node only reports after its support has expired, and a node that switches back has to wait again.
 * At least one node of that majority has voted in the previous list's last epoch, so the highest
 * epoch floor in the reports keeps fencing numbers increasing.
 *
 * A late node may also join a majority that has established its list. But not if it has reported in
 * an unfinished change to another list: that majority may be older than the change, which still
 * counts on the node to stay away.
 *
 * A machine that is new to the ring has no stored state, so the new machines must not be a majority
 * of the list. If they are, they still wait once they learn of the change or of the previous list,
 * but only `start_quorum.ts` stops them if they learn of neither.
 *
 * If two rings have formed, a node yields once a machine in its list has a quorum under the other
 * list. The rings' ages don't matter: the other ring may list none of this ring's nodes, and then
 * never hears of its quorum. If each ring lists a node of the other, both may stop. The wait ends
 * when so many machines have switched to this list, or are gone (`other_rings.ts`), that the rest
 * are no majority of the other list. Neither silence, nor a restart, nor another list ends it: a
 * change completes only after that wait.
 *
 * Joint consensus itself would keep the lock available, but nodes with the old file would have to
 * count votes from a list that they don't know. Half of the previous list isn't enough, since the
 * two halves could move to different lists.
 */

import { assert } from "../../base/assert.ts";
import type { Millis, ProcessId } from "../../base/process.ts";
import type { Acceptor } from "./acceptor.ts";
import { RING_COVERAGE_POINTS } from "./coverage.ts";
import {
  type ListQuery,
  type ListReport,
  type ListState,
  type MachineId,
  type MachineList,
  MAX_EPOCH,
  MAX_INCARNATION,
  MAX_PREVIOUS_LISTS,
  type ReportedIn,
  type RingMessage,
  type Vote,
} from "./messages.ts";
import {
  haveSameMachines,
  type OtherRing,
  OtherRings,
  QUERY_INTERVAL_MS,
  quorumLossNoticeMs,
} from "./other_rings.ts";
import { broadcast } from "./outbox.ts";
import type { QuorumChecker } from "./quorum.ts";
import { type ListHistory, majoritySize, type RingContext } from "./ring_options.ts";
import { StartQuorum } from "./start_quorum.ts";

/**
 * Machines that are declared dead may have had tokens that no remaining node has seen. The ring
 * skips this many epochs to exceed the epochs of those tokens.
 */
export const EPOCHS_SKIPPED_FOR_DEAD = 1000;

/** Bounds the memory for lists that arrive from the network. */
const MAX_RETIRED_LISTS = 256;

/** The history of a node that has never had another list. */
const NO_HISTORY: ListHistory = { ids: [], previous: [], floor: 0, isUsed: true, deadIds: [] };

/** Why a node can't take part in the ring yet. */
export type ListWait =
  /**
   * Reports are needed from `needed` more of the `missing` machines, which belong to a previous
   * list.
   */
  | {
    readonly reason: "previous-list";
    readonly missing: readonly MachineId[];
    readonly needed: number;
  }
  /**
   * These nodes are still waiting for a majority of their own previous lists. If `nodes` is empty,
   * this node is only waiting for its earlier promise to expire.
   */
  | { readonly reason: "other-nodes"; readonly nodes: readonly ProcessId[] }
  /** A node uses another list, and the `missing` machines could form a majority of that list. */
  | { readonly reason: "other-list"; readonly missing: readonly MachineId[] };

/** Data from a stopped machine's state file, which substitutes for its report. */
export interface StoppedMachine extends Pick<ListReport, "ids" | "previous" | "floor"> {
  /** The longest time for which its last promise may still hold. */
  readonly quarantineMs: Millis;
}

/** Returns the state to store when a node that had `oldList` is started with a new list. */
export function computeStateAfterListChange<List>(
  oldState: ListState<List> & { readonly vote: Vote },
  oldList: List,
  isNewList: (list: List) => boolean,
): ListState<List> {
  const { previous, floor, isUsed, vote } = oldState;
  // No node depends on a list that was never used, such as one with a typo.
  const usedLists = isUsed ? [...previous, oldList] : previous;
  return {
    previous: usedLists.filter((list) => !isNewList(list)),
    floor: Math.min(MAX_EPOCH, Math.max(floor, vote.epoch === 0 ? 0 : vote.epoch + 1)),
    isUsed: usedLists.some(isNewList),
  };
}

/** One node's side of a list change. */
export class ListLayer {
  readonly #context: RingContext;
  readonly #acceptor: Acceptor;
  readonly #quorum: QuorumChecker;
  readonly startQuorum: StartQuorum;
  readonly #history: ListHistory;
  #state: ListState;
  /**
   * When the promises of this node's previous process expire. The node doesn't report before then.
   */
  readonly #quarantineEndsAt: Millis;
  /** The longest lease that a machine of a previous list may hold. */
  readonly #previousLeaseMs: Millis;
  /** When any leases held by dead machines expire. */
  readonly #deadLeasesExpireAt: Millis;
  /** The latest report that this process has received from each node. */
  readonly #reports = new Map<ProcessId, ListReport>();
  /** When each machine first reported to this process. */
  readonly #firstReportAt = new Map<MachineId, Millis>();
  /**
   * Stopped machines whose promises may still hold. Each counts as having reported from the given
   * time on.
   */
  #stoppedInQuarantine: { readonly machine: StoppedMachine; readonly from: Millis }[] = [];
  readonly #stoppedMachines: StoppedMachine[] = [];
  /**
   * The lists that this process has seen give way to the current one. Their remaining nodes take a
   * while to notice that they have no quorum.
   */
  #retiredLists: readonly { readonly list: MachineList; readonly retiredAt: Millis }[] = [];
  /**
   * Whether the node has suspended itself in favor of another ring. Seeing a token of the node's
   * current list doesn't end that wait.
   */
  #isYielding = false;
  /**
   * Whether the ring is known to use the current list: this node has seen a token or completed a
   * change, or its previous process has voted.
   */
  #isEstablished: boolean;
  #reportedIn: ReportedIn | undefined;
  /** The nodes that are changing lists. Only tracked until the list is established. */
  readonly #changingNodes = new Set<ProcessId>();
  readonly #otherRings = new OtherRings();
  /** The rivals that this process last stored, as JSON. */
  #storedRivals = "[]";
  #waitReason: ListWait | null = null;
  #nextQueryAt: Millis;
  /**
   * The `incarnation` in queries, which reports echo. It changes when a machine turns out to be in
   * another ring, because a reply to an earlier query may be older than that ring.
   */
  #queryId: number;
  /** When the wait is reported as a loss of quorum; null once its end has been handled. */
  #reportNoQuorumAt: Millis | null = null;
  #campaignFloor: number;

  constructor(context: RingContext, acceptor: Acceptor, quorum: QuorumChecker, now: Millis) {
    const { history = NO_HISTORY, isQuarantined, leaseMs, vote } = context;
    const { previous, floor: epochFloor, isUsed } = history;
    this.#context = context;
    this.#acceptor = acceptor;
    this.#quorum = quorum;
    this.startQuorum = new StartQuorum(context, quorum, now);
    this.#history = history;
    this.#reportedIn = history.reportedIn;
    this.#state = { previous, floor: epochFloor, isUsed };
    this.#quarantineEndsAt = isQuarantined ? now + leaseMs : now;
    this.#previousLeaseMs = history.previousLeaseMs ?? leaseMs;
    this.#deadLeasesExpireAt = now + this.#previousLeaseMs;
    this.#isEstablished = previous.length === 0 && vote.epoch > 0;
    this.#nextQueryAt = now;
    this.#queryId = context.incarnation;
    this.#campaignFloor = context.otherRingsEpochFloor ?? 0;
    acceptor.observeEpoch(epochFloor);
    if (this.#isEstablished) this.startQuorum.end();
    this.#restoreRivals(now);
    if (previous.length > 0) this.#waitReason ??= this.#computePreviousListWait(history.ids);
  }

  #restoreRivals(now: Millis): void {
    const { rivals = [], deadIds } = this.#history;
    this.#storedRivals = JSON.stringify(rivals);
    for (const { hasQuorum = true, ...rival } of rivals) {
      this.#otherRings.record({ ...rival, hasQuorum }, now);
    }
    // The stops are backdated, so that no answer to this process counts as overtaken by them.
    const stoppedIds = rivals.flatMap(({ stopped = [] }) => stopped);
    this.#otherRings.recordStop([...stoppedIds, ...deadIds], now - QUERY_INTERVAL_MS);
    this.#waitReason = this.#computeRivalWait([]);
    if (this.#waitReason === null) return;
    this.#isYielding = rivals.some(({ isYielding }) => isYielding);
    this.#isEstablished = false;
  }

  #storeRivals(): void {
    if (this.#isEstablished) return;
    const rivals = this.#otherRings.toRivals(this.#isYielding);
    const json = JSON.stringify(rivals);
    if (json !== this.#storedRivals) this.#context.outbox.storeRivals?.(rivals);
    this.#storedRivals = json;
  }

  /** Why the node must neither vote nor support a token; null if it may. */
  get waitReason(): ListWait | null {
    return this.#waitReason;
  }

  /** Whether the ring is known to use the current list. */
  get isEstablished(): boolean {
    return this.#isEstablished;
  }

  /** All epochs of earlier lists are below this. */
  get epochFloor(): number {
    return this.#state.floor;
  }

  /** This node only campaigns for epochs above this, which other rings may have used. */
  get campaignFloor(): number {
    return this.#campaignFloor;
  }

  /** Files are only switched to a list that a majority uses, and so never to a list with a typo. */
  get maySwitchStoppedMachines(): boolean {
    return this.#state.previous.length > 0 &&
      this.#reports.size + 1 >= majoritySize(this.#context.size);
  }

  /** When the next query is due. */
  get deadline(): Millis {
    return this.#waitReason === null ? this.startQuorum.deadline : this.#nextQueryAt;
  }

  /**
   * Records that the node has seen a token, which establishes the list. Only call this if the node
   * has no previous lists.
   */
  markEstablished(now: Millis): void {
    assert(this.#state.previous.length === 0, "no token is used before a list change is complete");
    if (this.#isEstablished) return;
    this.#retire(this.#otherRings.lists, now);
    this.#isEstablished = true;
    this.#waitReason = null;
    this.markUsed();
    if (this.#otherRings.rings.length > 0) this.#context.outbox.storeRivals?.([]);
    if (this.#reportedIn !== undefined) this.#context.outbox.storeList(this.#state.floor, true);
    this.#reportedIn = undefined;
  }

  /**
   * Durably marks the list as used, because other nodes are about to depend on this node's actions
   * under it.
   */
  markUsed(): void {
    if (this.#state.isUsed) return;
    this.#state = { ...this.#state, isUsed: true };
    this.#context.outbox.storeList(this.#state.floor, false);
  }

  /** Durably records that a changing node is about to depend on this node's report. */
  #markReported(): void {
    this.markUsed();
    if (this.#isEstablished || this.#reportedIn !== undefined) return;
    this.#reportedIn = "current";
    this.#context.outbox.storeReported?.();
  }

  /** Returns whether the node may handle this message. While it waits, it ignores most of them. */
  admit(from: ProcessId, { type }: RingMessage): boolean {
    if (this.#waitReason === null || ["query", "report", "dead"].includes(type)) return true;
    // A node that has just started must learn of the change before it creates a token.
    if (type === "hello") this.#context.outbox.send(from, this.#query);
    // A token of the current list ends the wait, but doesn't prove that a previous list is unused.
    return type === "renew" && this.#state.previous.length === 0 && !this.#isYielding;
  }

  /** Advances the wait for a list change. Returns whether the wait has just ended. */
  advanceChange(now: Millis): boolean {
    if (this.#waitReason !== null) {
      // Delay reporting the loss of quorum, because most changes finish within a lease or two.
      this.#reportNoQuorumAt ??= now + 2 * this.#context.leaseMs;
      if (now >= this.#nextQueryAt) this.#sendQueries(now);
      if (this.#waitReason !== null && now >= this.#reportNoQuorumAt) this.#quorum.suspend(now);
    }
    if (this.#waitReason !== null || this.#reportNoQuorumAt === null) return false;
    this.#reportNoQuorumAt = null;
    this.#acceptor.observeEpoch(this.#state.floor);
    return true;
  }

  advanceStartWait(now: Millis): void {
    if (!this.startQuorum.isWaiting) return;
    // A completed change with a floor of 0 comes from a list that never had a token either.
    if (this.#isEstablished && this.#state.floor > 0) return this.startQuorum.end();
    this.startQuorum.tick(now);
  }

  #sendQueries(now: Millis): void {
    this.#nextQueryAt = now + QUERY_INTERVAL_MS;
    broadcast(this.#query, this.#context);
    this.#updateWait(now);
    if (this.#waitReason === null) return;
    for (const machine of this.#otherRings.countQuery()) {
      this.#context.outbox.sendToOtherRing?.(machine, this.#query);
    }
  }

  /**
   * Moves past the epochs of a ring that is gone without reporting them. The bound is fixed, so that
   * a ring that keeps coming back can't use up the epochs.
   */
  #succeedOtherRing(): void {
    this.#otherRings.clear();
    this.#campaignFloor = Math.max(this.#campaignFloor, EPOCHS_SKIPPED_FOR_DEAD);
    const knowsOfToken = this.#acceptor.highestEpoch > 0;
    if (knowsOfToken) this.#acceptor.observeEpoch(EPOCHS_SKIPPED_FOR_DEAD);
    this.#storeRivals();
    this.#context.outbox.otherRingGone?.();
  }

  /** Handles another node's request for a report. */
  receiveQuery(from: ProcessId, { incarnation, isChanging }: ListQuery, now: Millis): void {
    if (isChanging && !this.#isEstablished && !this.#isYielding) this.#changingNodes.add(from);
    if (now >= this.#quarantineEndsAt) {
      if (isChanging) this.#markReported();
      const { floor: epochFloor } = this.#state;
      const { ids } = this.#history;
      // Nodes that know of no rival must not rely on this report to start the list.
      const rivalLists = this.#waitReason === null ? [] : this.#otherRings.listsWithQuorum;
      const previous = [...this.#state.previous, ...rivalLists].slice(0, MAX_PREVIOUS_LISTS);
      // A node that waits for the start quorum must not end another node's wait for it.
      const isEstablished = this.#isEstablished && !this.startQuorum.isWaiting;
      this.#context.outbox.send(from, {
        type: "report",
        toIncarnation: incarnation,
        floor: epochFloor,
        isEstablished,
        ids,
        previous,
      });
    }
    if (this.#waitReason !== null || !this.#isEstablished) this.#updateWait(now);
  }

  receiveReport(from: ProcessId, report: ListReport, now: Millis): void {
    this.#campaignFloor = Math.max(this.#campaignFloor, report.floor);
    // A reply with another ID may come from a node that has changed its list again since.
    if (report.toIncarnation !== this.#queryId || this.#waitReason === null) return;
    this.#reports.set(from, report);
    for (const id of report.ids) if (!this.#firstReportAt.has(id)) this.#firstReportAt.set(id, now);
    if (report.previous.length === 0) this.#changingNodes.delete(from);
    const replacedIds = [...this.#history.replacements ?? []]
      .filter(([, replacementId]) => report.ids.includes(replacementId))
      .map(([id]) => id);
    this.#retire(this.#otherRings.recordSwitch([...report.ids, ...replacedIds], now), now);
    this.#storeRivals();
    this.#updateWait(now);
  }

  /**
   * Handles a node that uses another list. If that node has a quorum, its ring may be granting the
   * lock, and this node suspends itself. Returns whether the message makes or keeps it suspended.
   */
  receiveOtherList(other: OtherRing, now: Millis): boolean {
    if (!this.#mustWaitFor(other, now)) return false;
    if (this.#isEstablished) {
      this.#storedRivals = "[]";
      this.#otherRings.clear();
      this.#changingNodes.clear();
      this.#reports.clear();
      this.#isYielding = true;
      this.#isEstablished = false;
    }
    if (this.#otherRings.isUnexpected(other)) this.#queryId = (this.#queryId % MAX_INCARNATION) + 1;
    this.#otherRings.record(other, now);
    this.#updateWait(now);
    if (this.#waitReason !== null) this.#storeRivals();
    return this.#isYielding;
  }

  /** Handles the stop notice of another ring's node. Returns whether this node is suspended. */
  receiveStopNotice(sender: MachineId, now: Millis): boolean {
    // New machines must not replace the ring that they were meant to join: it may be rebooting.
    if (this.#isEstablished || this.#isYielding) this.#otherRings.recordStopNotice(sender, now);
    if (this.#isYielding) this.#storeRivals();
    return this.#isYielding;
  }

  /** Takes the operator's word that these machines no longer run in another ring. */
  declareDead(ids: readonly MachineId[], now: Millis): void {
    if (this.#waitReason === null) return;
    this.#otherRings.recordStop(
      this.#otherRings.lists.flat().filter((id) => ids.includes(id)),
      now,
    );
    this.#storeRivals();
  }

  #mustWaitFor(other: OtherRing, now: Millis): boolean {
    if (this.#otherRings.isOvertaken(other, now)) return false;
    // A change has its own wait, and only follows the rivals from before it.
    if (this.#state.previous.length > 0) return this.#otherRings.includes(other.list);
    if (!this.#isEstablished && !this.#isYielding) return true;
    if (other.hasQuorum) return !this.#isRetired(other, now);
    // An unknown list without a quorum may be a typo, and doesn't prolong the wait.
    return this.#isYielding && this.#otherRings.includes(other.list);
  }

  /** Returns whether a node's quorum may be one that it has lost without noticing yet. */
  #isRetired(other: OtherRing, now: Millis): boolean {
    return this.#retiredLists.some(({ list, retiredAt }) =>
      now < retiredAt + quorumLossNoticeMs(other) && haveSameMachines(list, other.list)
    );
  }

  /** Records a stopped machine of a previous list whose state file was switched to this list. */
  addStoppedMachine(machine: StoppedMachine, now: Millis): void {
    if (this.#state.previous.length === 0) return;
    this.#stoppedInQuarantine.push({ machine, from: now + machine.quarantineMs });
    this.#updateWait(now);
  }

  /** The received reports, and their equivalents from the files of stopped machines. */
  get #allReports(): Pick<ListReport, "ids" | "previous" | "floor">[] {
    return [...this.#reports.values(), ...this.#stoppedMachines];
  }

  get #query(): ListQuery {
    const isChanging = this.#state.previous.length > 0;
    return { type: "query", incarnation: this.#queryId, isChanging };
  }

  #updateWait(now: Millis): void {
    if (this.#state.previous.length > 0) return this.#updateChangeWait(now);
    if (this.#countEstablishedReports() > 0 && !this.#isYielding) {
      return this.#completeChange(0, now);
    }
    // A node without stored state lets the nodes that have state create the first token.
    this.#waitReason = this.#changingNodes.size > 0
      ? { reason: "other-nodes", nodes: [...this.#changingNodes] }
      : this.#advanceRivalWait(now);
    if (this.#waitReason === null && this.#isYielding) this.#completeChange(0, now);
  }

  /** Returns the wait for other rings, or null once it has ended. */
  #advanceRivalWait(now: Millis): ListWait | null {
    const wait = this.#computeRivalWait(this.#otherRings.findGone(now));
    const reliesOnGoneMachines = wait === null && this.#computeRivalWait([]) !== null;
    if (reliesOnGoneMachines) this.#succeedOtherRing();
    return wait;
  }

  #updateChangeWait(now: Millis): void {
    // The ring already uses this list, so the change was completed without this node.
    const isCompleted = this.#countEstablishedReports() >= majoritySize(this.#context.size);
    this.#waitReason = isCompleted && !this.#isYielding ? null : this.#advanceRivalWait(now);
    if (this.#waitReason !== null) return;
    if (isCompleted && this.#reportedIn !== "other") {
      RING_COVERAGE_POINTS.changeJoined.hit();
      return this.#completeChange(0, now);
    }
    const ownIds = this.#history.ids;
    const deadIds = [
      ...now >= this.#deadLeasesExpireAt ? this.#history.deadIds : [],
      ...this.#findReplacedMachines(now),
    ];
    for (const { machine, from } of this.#stoppedInQuarantine) {
      if (now >= from) this.#stoppedMachines.push(machine);
    }
    this.#stoppedInQuarantine = this.#stoppedInQuarantine.filter(({ from }) => now < from);
    const canComplete = (assumedIds: readonly MachineId[]) =>
      now >= this.#quarantineEndsAt &&
      hasMajorities(this.#state.previous, this.#findTrustedMachines(assumedIds));
    if (canComplete(ownIds)) return this.#completeChange(0, now);
    if (deadIds.length > 0 && canComplete([...ownIds, ...deadIds])) {
      return this.#completeChange(EPOCHS_SKIPPED_FOR_DEAD, now);
    }
    this.#waitReason = this.#computePreviousListWait([...ownIds, ...deadIds]);
  }

  /**
   * Returns the machines whose address has been used by another machine for a full lease. The
   * replaced machines' votes are unknown.
   */
  #findReplacedMachines(now: Millis): MachineId[] {
    const hasHeldForLease = (replacementId: MachineId) =>
      now >= (this.#firstReportAt.get(replacementId) ?? Infinity) + this.#previousLeaseMs;
    return [...this.#history.replacements ?? []].filter(([, replacementId]) =>
      hasHeldForLease(replacementId)
    )
      .map(([id]) => id);
  }

  /**
   * Returns `assumedIds` plus the machines whose reports can be trusted. If the reporting node has
   * previous lists, its report only counts when a majority of each of those lists is present too;
   * otherwise one of them might still grant the lock.
   */
  #findTrustedMachines(assumedIds: readonly MachineId[]): Set<MachineId> {
    let reports = this.#allReports;
    for (;;) {
      const presentIds = new Set([...assumedIds, ...reports.flatMap(({ ids }) => ids)]);
      const trustedReports = reports.filter(({ previous }) => hasMajorities(previous, presentIds));
      if (trustedReports.length === reports.length) return presentIds;
      reports = trustedReports;
    }
  }

  #completeChange(skippedEpochs: number, now: Millis): void {
    RING_COVERAGE_POINTS.changeCompleted.hit();
    const floors = this.#allReports.map(({ floor: epochFloor }) => epochFloor);
    const epochFloor = Math.min(MAX_EPOCH, Math.max(this.#state.floor, ...floors) + skippedEpochs);
    this.#retire([...this.#state.previous, ...this.#otherRings.lists], now);
    this.#state = { previous: [], floor: epochFloor, isUsed: true };
    this.#isEstablished = true;
    this.#reportedIn = undefined;
    this.#isYielding = false;
    this.#waitReason = null;
    this.#context.outbox.storeList(epochFloor, true);
  }

  #retire(lists: readonly MachineList[], now: Millis): void {
    const retired = lists.map((list) => ({ list, retiredAt: now }));
    this.#retiredLists = [...this.#retiredLists, ...retired].slice(-MAX_RETIRED_LISTS);
  }

  #computePreviousListWait(assumedIds: readonly MachineId[]): ListWait {
    const presentIds = new Set([...assumedIds, ...this.#allReports.flatMap(({ ids }) => ids)]);
    const listWithoutMajority = this.#state.previous.find((list) =>
      !hasMajorities([list], presentIds)
    );
    if (listWithoutMajority !== undefined) {
      const missing = listWithoutMajority.filter((id) => !presentIds.has(id));
      const needed = majoritySize(listWithoutMajority.length) -
        (listWithoutMajority.length - missing.length);
      return { reason: "previous-list", missing, needed };
    }
    const trustedIds = this.#findTrustedMachines(assumedIds);
    const untrustedReports = [...this.#reports].filter(([, { ids }]) =>
      !ids.some((id) => trustedIds.has(id))
    );
    return { reason: "other-nodes", nodes: untrustedReports.map(([node]) => node) };
  }

  /** Returns the wait for another ring that may be granting the lock, or null. */
  #computeRivalWait(goneIds: readonly MachineId[]): ListWait | null {
    const assumedIds = [...this.#history.ids, ...goneIds];
    const presentIds = this.#findTrustedMachines(assumedIds);
    // The process that reports may have another state file than the one that was in the other ring,
    // and then hasn't waited for that ring's lease.
    for (const { sender, hasQuorum } of this.#otherRings.rings) {
      if (hasQuorum && !assumedIds.includes(sender)) presentIds.delete(sender);
    }
    for (const list of this.#otherRings.lists) {
      const missing = list.filter((id) => !presentIds.has(id));
      if (missing.length >= majoritySize(list.length)) return { reason: "other-list", missing };
    }
    return null;
  }

  #countEstablishedReports(): number {
    return [...this.#reports.values()].filter(({ isEstablished }) => isEstablished).length;
  }
}

/** Returns whether a majority of each list is present. */
function hasMajorities(lists: readonly MachineList[], presentIds: ReadonlySet<MachineId>): boolean {
  return lists.every((list) =>
    list.filter((id) => presentIds.has(id)).length >= majoritySize(list.length)
  );
}
