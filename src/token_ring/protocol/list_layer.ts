/**
 * The list layer: keeps a node out of the ring until the ring has started with the node's list of
 * machines and its state file. `start_rule.ts` has the rule, and this file collects its evidence.
 *
 * A waiting node queries all machines. Reports that were sent at different times prove nothing,
 * because a machine may have returned to its old list in between. So once the reports satisfy the
 * rule, the node repeats its query as a binding one. Each machine commits itself to the list on
 * disk, and reports again. If no report has changed, all machines ran with the list at the same
 * moment. This is the double collect of Afek et al., Atomic Snapshots of Shared Memory, 1993.
 *
 * Until a machine has committed itself, nobody depends on it. It can leave a list with a typo, or
 * one whose other machines never came, and only remembers the running rings that it has met.
 */

import { assert } from "../../base/assert.ts";
import type { Millis, ProcessId } from "../../base/process.ts";
import type { Acceptor } from "./acceptor.ts";
import { RING_COVERAGE_POINTS } from "./coverage.ts";
import { clockFence } from "./fencing.ts";
import {
  type EarlierList,
  type ListQuery,
  type ListReport,
  type MachineId,
  type MachineList,
  MAX_LEASE_MS,
  MAX_PREVIOUS_LISTS,
  type NodeReport,
  type RingStart,
} from "./messages.ts";
import { broadcast } from "./outbox.ts";
import type { QuorumChecker } from "./quorum.ts";
import type { ListHistory, RingContext } from "./ring_options.ts";
import {
  createStart,
  findMissingMachines,
  findRemainingMachines,
  longestLeaseMs,
  machineIdOf,
  type Reports,
} from "./start_rule.ts";
import { earlierLists, isSameList, lineName, type Lines, type ListState } from "./state_file.ts";

const QUERY_INTERVAL_MS: Millis = 250;

/** A machine that hasn't reported for this long counts as missing again. */
const REPORT_EXPIRY_MS: Millis = 2000;

/** Why a node can't take part in the ring yet. */
export type ListWait =
  /** These machines don't answer, or don't run with this list. */
  | { readonly reason: "machines"; readonly missing: readonly ProcessId[] }
  /** These machines of an earlier list could still grant the lock. */
  | { readonly reason: "previous-list"; readonly remaining: Lines }
  /** The same, for an earlier list that only these nodes know. */
  | { readonly reason: "other-nodes"; readonly nodes: readonly ProcessId[] }
  /** Only a request to start, the end of a lease, or the binding reports are still needed. */
  | { readonly reason: "confirmation" };

interface Peer {
  readonly report: ListReport;
  readonly heardAt: Millis;
  /** Since when its reports have had the same state file and earlier lists. */
  readonly unchangedSince: Millis;
}

export class ListLayer {
  readonly #context: RingContext;
  readonly #history: ListHistory;
  readonly #acceptor: Acceptor;
  readonly #quorum: QuorumChecker;
  readonly #highestEpoch: () => number;
  /** The IDs of the listed machines, by node. */
  readonly #ids: readonly MachineId[];
  #state: ListState;
  readonly #peers = new Map<ProcessId, Peer>();
  /** The process of each node that has last sent a query. */
  readonly #incarnations = new Map<ProcessId, number>();
  /** Since when this node's own report has been the same. */
  #unchangedSince: Millis;
  #deadNames: readonly string[];
  #isMajorityEnough: boolean;
  #isStartRequested = false;
  #waitReason: ListWait | null;
  #isBinding = false;
  #nextQueryAt: Millis;
  /** When this process joined the ring, and when a node that is left outside last queried it. */
  #joinedAt: Millis = -Infinity;
  #queriedAt: Millis = -Infinity;
  /** Since when a start has been wanted, but impossible. */
  #blockedSince: Millis = Infinity;

  /** @param highestEpoch Returns the highest epoch that this node has seen or campaigned for. */
  constructor(
    context: RingContext,
    history: ListHistory,
    acceptor: Acceptor,
    quorum: QuorumChecker,
    highestEpoch: () => number,
    now: Millis,
  ) {
    this.#context = context;
    this.#history = history;
    this.#acceptor = acceptor;
    this.#quorum = quorum;
    this.#highestEpoch = highestEpoch;
    this.#ids = history.lines.map(machineIdOf);
    this.#state = history.state;
    this.#unchangedSince = now;
    this.#deadNames = history.deadNames;
    this.#isMajorityEnough = context.startQuorum === "majority";
    this.#nextQueryAt = now;
    acceptor.observeEpoch(history.state.floor);
    this.#waitReason = this.#isCommitted && this.#state.start !== null
      ? null
      : this.#findWait(this.#collectReports(now));
  }

  /** Why the node must neither vote nor support a token; null if it may. */
  get waitReason(): ListWait | null {
    return this.#waitReason;
  }

  /** Whether the ring has been started with any list, or this node was asked to start it. */
  get isStarted(): boolean {
    return this.#isStartRequested || this.#state.hasTakenPart;
  }

  /** Whether the node waits although it knows of an earlier ring. */
  get isChanging(): boolean {
    return this.#waitReason !== null &&
      (this.#hasHistory || this.#peers.values().some(({ report }) => report.leaseMs > 0));
  }

  /** When `advance` must be called next, while the node waits. */
  get deadline(): Millis {
    return this.#nextQueryAt;
  }

  /** Returns whether another node needs this one's reports in order to join the ring. */
  isAwaited(now: Millis): boolean {
    return now < this.#queriedAt + 2 * QUERY_INTERVAL_MS;
  }

  // --- the operator's commands

  requestStart(): void {
    this.#isStartRequested = true;
  }

  setStartQuorum(startQuorum: "majority" | "all"): void {
    this.#isMajorityEnough = startQuorum === "majority";
  }

  /** Takes the operator's word that these machines of earlier lists have stopped for good. */
  declareDead(names: readonly string[], now: Millis): void {
    this.#deadNames = [...this.#deadNames, ...names];
    this.#unchangedSince = now;
  }

  /** The machines of earlier lists whose addresses are no longer listed. Only they can be dead. */
  get removedLines(): Lines {
    const lines = this.#earlierLists.flat();
    return [...new Set(lines)].filter((line) => !this.#ids.includes(machineIdOf(line)));
  }

  // --- incoming messages

  receiveQuery(from: ProcessId, { incarnation, sentAt, isBinding }: ListQuery, now: Millis): void {
    const { outbox } = this.#context;
    // Queries that have crossed the start come from nodes that it has counted.
    const isSettled = this.#waitReason === null && now >= this.#joinedAt + QUERY_INTERVAL_MS;
    if (isSettled) this.#queriedAt = now;
    if (this.#waitReason === null) outbox.send(from, { type: "started", ...this.#state.start! });
    else if (isBinding && !this.#isCommitted) this.#store(this.#committedState);
    outbox.send(from, { type: "report", incarnation, sentAt, isBinding, ...this.#report });
    // The sender may have just come up, and may be the last machine that this node waits for.
    const isNewProcess = this.#incarnations.get(from) !== incarnation;
    this.#incarnations.set(from, incarnation);
    if (this.#waitReason !== null && isNewProcess) outbox.send(from, this.#query(now));
  }

  receiveReport(from: ProcessId, report: ListReport, now: Millis): void {
    const peer = this.#peers.get(from);
    const isOutdated = peer !== undefined && report.sentAt < peer.report.sentAt;
    if (report.incarnation !== this.#context.incarnation || isOutdated) return;
    const isUnchanged = peer?.report.stateId === report.stateId &&
      JSON.stringify(peer.report.previous) === JSON.stringify(report.previous);
    const unchangedSince = isUnchanged ? peer.unchangedSince : now;
    this.#peers.set(from, { report, heardAt: now, unchangedSince });
  }

  /** Handles a start that another node has completed. Returns whether it ends this node's wait. */
  receiveStart({ stateIds, absent, floor, fenceLimit }: RingStart, now: Millis): boolean {
    if (this.#waitReason === null) return false;
    const isCounted = this.#isCommitted && stateIds.includes(this.#state.stateId);
    // The operator has started the ring without this machine, which has nothing to give up.
    const isLate = absent.includes(this.#ids[this.#context.self]!) && !this.#hasHistory;
    if (!isCounted && !isLate) return false;
    RING_COVERAGE_POINTS.startJoined.hit();
    this.#takePart({ stateIds, absent, floor, fenceLimit }, now);
    return true;
  }

  /**
   * Records that a node takes part in the ring. If it was absent at the start, it is no longer
   * admitted as a late machine: with a new state file, it may have forgotten a vote or its support.
   */
  recordPresence(node: ProcessId): void {
    const { start } = this.#state;
    const id = this.#ids[node]!;
    if (!start?.absent.includes(id)) return;
    const absent = start.absent.filter((other) => other !== id);
    this.#store({ ...this.#state, start: { ...start, absent } });
  }

  /** Records a ring that runs on some of the listed machines as an earlier list. */
  receiveOtherList(lines: Lines, leaseMs: Millis, now: Millis): void {
    const { previous, longestLeaseMs } = this.#state;
    const known = [this.#history.lines, ...this.#earlierLists];
    const isNew = !known.some((list) => isSameList(list, lines));
    if (this.#waitReason === null || !isNew || known.length > MAX_PREVIOUS_LISTS) return;
    // A mistyped address may reach an unrelated ring, whose machine there has another name.
    const sharesMachine = lines.some((line) => this.#history.lines.includes(line));
    if (leaseMs > MAX_LEASE_MS || !sharesMachine) return;
    RING_COVERAGE_POINTS.otherListLearned.hit();
    this.#unchangedSince = now;
    this.#store({
      ...this.#state,
      previous: [...previous, lines],
      longestLeaseMs: Math.max(longestLeaseMs, leaseMs),
    });
  }

  // --- collecting the reports

  /** Advances the wait. Returns whether this node has just completed the start. */
  advance(now: Millis): boolean {
    if (this.#waitReason === null) return false;
    const reports = this.#collectReports(now);
    const peers = [...this.#peers].filter(([node]) => reports.has(node)).map(([, peer]) => peer);
    this.#waitReason = this.#findWait(reports);
    const isWanted = this.isStarted || peers.some(({ report }) => report.hasTakenPart);
    const isPossible = this.#waitReason.reason === "confirmation";
    this.#reportIfBlocked(isWanted && !isPossible, now);
    const bindingFrom = longestLeaseMs(reports) +
      Math.max(this.#unchangedSince, ...peers.map(({ unchangedSince }) => unchangedSince));
    const wasBinding = this.#isBinding;
    this.#isBinding = isWanted && isPossible && now >= bindingFrom;
    const isConfirmed = ({ report }: Peer) => report.isBinding && report.sentAt >= bindingFrom;
    if (this.#isBinding && peers.every(isConfirmed)) {
      this.#complete(createStart(reports, this.#ids), now);
      return true;
    }
    if (now >= this.#nextQueryAt || (this.#isBinding && !wasBinding)) {
      this.#nextQueryAt = now + QUERY_INTERVAL_MS;
      broadcast(this.#query(now), this.#context);
    }
    return false;
  }

  #query(now: Millis): ListQuery {
    const { incarnation } = this.#context;
    return { type: "query", incarnation, sentAt: now, isBinding: this.#isBinding };
  }

  #collectReports(now: Millis): Reports {
    const reports = new Map([[this.#context.self, this.#report]]);
    for (const [node, { report, heardAt }] of this.#peers) {
      if (now < heardAt + REPORT_EXPIRY_MS) reports.set(node, report);
    }
    return reports;
  }

  #findWait(reports: Reports): ListWait {
    const { self, size } = this.#context;
    const missing = findMissingMachines(reports, self, size, this.#isMajorityEnough);
    if (missing.length > 0) return { reason: "machines", missing };
    const findRemaining = (list: MachineList) => findRemainingMachines(list, reports, this.#ids);
    const remaining = this.#earlierLists.flatMap((lines) => {
      const ids = findRemaining(lines.map(machineIdOf));
      return lines.filter((line) => ids.includes(machineIdOf(line)));
    });
    if (remaining.length > 0) {
      return { reason: "previous-list", remaining: [...new Set(remaining)] };
    }
    const nodes = [...reports.keys()].filter((node) =>
      reports.get(node)!.previous.some(({ machines }) => findRemaining(machines).length > 0)
    );
    return nodes.length > 0 ? { reason: "other-nodes", nodes } : { reason: "confirmation" };
  }

  /** Reports a lack of quorum, unless the other nodes may just be starting. */
  #reportIfBlocked(isBlocked: boolean, now: Millis): void {
    this.#blockedSince = isBlocked ? Math.min(this.#blockedSince, now) : Infinity;
    if (now >= this.#blockedSince + this.#context.timing.startWaitMs) this.#quorum.suspend(now);
  }

  #complete(start: RingStart, now: Millis): void {
    RING_COVERAGE_POINTS.startCompleted.hit();
    this.#takePart(start, now);
    broadcast({ type: "started", ...start }, this.#context);
  }

  // --- this node's own state

  get #isCommitted(): boolean {
    return isSameList(this.#state.list, this.#history.lines);
  }

  get #earlierLists(): Lines[] {
    return earlierLists(this.#state, this.#history.lines);
  }

  get #hasHistory(): boolean {
    return this.#state.hasTakenPart || this.#earlierLists.length > 0;
  }

  /** The state once the node has committed itself to its list. No earlier start has counted it. */
  get #committedState(): ListState {
    if (this.#isCommitted) return this.#state;
    return {
      ...this.#state,
      list: this.#history.lines.toSorted(),
      stateId: this.#context.incarnation,
      start: null,
      previous: this.#earlierLists,
    };
  }

  get #report(): NodeReport {
    const { next, leaseMs } = this.#context;
    const { stateId, hasTakenPart, longestLeaseMs } = this.#committedState;
    const isWaiting = this.#waitReason !== null;
    return {
      stateId,
      next,
      hasTakenPart,
      highestEpoch: this.#highestEpoch(),
      fenceLimit: Math.max(this.#acceptor.fenceLimit, clockFence(this.#history.unixTimeMs())),
      leaseMs: this.#hasHistory ? Math.max(leaseMs, isWaiting ? longestLeaseMs : 0) : 0,
      previous: isWaiting ? this.#earlierLists.map((lines) => this.#describeEarlier(lines)) : [],
    };
  }

  #describeEarlier(lines: Lines): EarlierList {
    const { self } = this.#context;
    // A node counts once: at its address, or at the one that it has moved from.
    const hasMoved = !lines.map(machineIdOf).includes(this.#ids[self]!);
    const isGone = (line: string) =>
      (hasMoved && line === this.#state.ownLine) ||
      (this.#deadNames.includes(lineName(line)) && !this.#ids.includes(machineIdOf(line)));
    return { machines: lines.map(machineIdOf), gone: lines.filter(isGone).map(machineIdOf) };
  }

  #takePart(start: RingStart, now: Millis): void {
    assert(this.#waitReason !== null, "a process joins the ring only once");
    this.#acceptor.observeEpoch(start.floor);
    this.#acceptor.reserveFences(start.fenceLimit);
    this.#store({
      ...this.#committedState,
      start,
      previous: [],
      longestLeaseMs: this.#context.leaseMs,
      floor: Math.max(this.#state.floor, start.floor),
      hasTakenPart: true,
      ownLine: this.#history.lines[this.#context.self]!,
    });
    this.#waitReason = null;
    this.#joinedAt = now;
  }

  #store(state: ListState): void {
    this.#state = state;
    this.#context.outbox.storeListState(state);
  }
}
