/**
 * One term of the leader of a replicated store. The term runs the same `Coordinator` that is used
 * with a file store, behind an input queue.
 *
 * Input is queued until a turn starts. The turn passes the input to the coordinator, appends the
 * resulting batch to the stream, and only then lets the coordinator reply and deliver. To the
 * coordinator, the servers look like a slow disk, and the end of the term looks like a crash.
 */

import { assert } from "../../../base/assert.ts";
import type { Millis } from "../../../base/process.ts";
import type { Coordinator, CoordinatorCore, MemberSummary } from "../coordinator.ts";
import { REPLICATION_COVERAGE_POINTS } from "../coverage.ts";
import { describeRange, type MemberId, type Request, startsSession } from "../messages.ts";
import type { Deletion, LogPosition } from "../store_history.ts";
import type { ReplicatedLog } from "./replicated_log.ts";
import type { MaintenanceContext, StoreMaintenance } from "./store_maintenance.ts";
import { messageSpaceBytes, SupersededFailure } from "./store_space.ts";
import { call, catchFailure, type Task } from "./tasks.ts";

export interface TermContext extends MaintenanceContext {
  readonly tdMs: Millis;
  /** Returns the group time, optionally after a new reading of the host's clock. */
  groupTime(now?: Millis): Millis;
  /** Whether the store has been reported to the host as unavailable. */
  isStoreFailing(): boolean;
  /** Whether this coordinator's address has changed since the term started. */
  hasAddressChanged(): boolean;
  /** Runs a task concurrently with the others. */
  run(task: Task<void>): void;
  /** Ends the term. */
  end(): void;
}

/** Queued input for the coordinator. */
interface Input {
  /** Prefetches the data that the coordinator will read from its store. */
  readonly prepare?: (time: Millis) => Task<void>;
  readonly handle: (time: Millis) => void;
}

/** The host calls `endTurn` after any input, and when the deadline is reached. */
export class Term implements CoordinatorCore {
  readonly #context: TermContext;
  readonly #coordinator: Coordinator;
  readonly #maintenance: StoreMaintenance;
  #inputs: Input[] = [];
  /** The space needed for all queued messages, and for the smallest one. */
  #queuedBytes = 0;
  #minMessageBytes = Infinity;
  /** Callbacks that wait for proof that this coordinator is still the leader. */
  #confirmationCallbacks: (() => void)[] = [];
  /** Whether the next turn must write an entry, even an empty one. */
  #isWriteForced = false;
  #isInTurn = false;
  /**
   * The group time at the start of the latest turn. All of the turn's input is handled at that
   * time.
   */
  #turnTime: Millis = 0;
  #isLoading = false;
  #hasEnded = false;

  /**
   * @param coordinator Must use the context's log as its store, and the group time as its clock.
   */
  constructor(context: TermContext, coordinator: Coordinator, maintenance: StoreMaintenance) {
    this.#context = context;
    this.#coordinator = coordinator;
    this.#maintenance = maintenance;
    context.run(this.#runMaintenance());
  }

  /** The store's name, history and counters. */
  get log(): Pick<ReplicatedLog, "store" | "history" | "lastSeq" | "kept"> {
    return this.#context.log;
  }

  /**
   * When `endTurn` must be called next, on the host's clock. Infinity while a turn waits for the
   * servers; the deadline changes when they reply.
   */
  get deadline(): Millis {
    if (this.#isInTurn || this.#hasEnded) return Infinity;
    const now = this.#context.now();
    if (this.#inputs.length > 0 || this.#isWriteForced || this.#context.log.isWriteDue) return now;
    return now + this.#coordinator.deadline - this.#context.groupTime();
  }

  get deliveredCount(): number {
    return this.#coordinator.deliveredCount;
  }

  /**
   * During a turn, this uses the turn's start time. With a later time, the coordinator would apply
   * the td rule with a different cutoff than the one that the turn looks up.
   */
  members(now: Millis): MemberSummary[] {
    const time = this.#context.groupTime(now);
    return this.#coordinator.members(this.#isInTurn ? this.#turnTime : time);
  }

  expectsConnection(id: MemberId, session: string): boolean {
    return this.#coordinator.expectsConnection(id, session);
  }

  // --- input

  /**
   * Queues a request. Even a refusal is sent only after an append, because a deposed leader would
   * otherwise refuse requests based on stale state.
   */
  request(connection: number, request: Request): void {
    const handle = (time: Millis) => {
      this.#isWriteForced = true;
      this.#coordinator.request(connection, request, time);
    };
    if (request.type === "msend") {
      const bytes = messageSpaceBytes(request.payload.length);
      this.#queuedBytes += bytes;
      this.#minMessageBytes = Math.min(this.#minMessageBytes, bytes);
    }
    if (!startsSession(request)) return void this.#inputs.push({ handle });
    this.#inputs.push({
      prepare: (time) => this.#prepareSessionStart(request.position, time),
      handle,
    });
  }

  /**
   * Prefetches the data for a request that starts a session. The store's copy of the participant's
   * last logged message is only needed if the participant's log has no epochs.
   */
  *#prepareSessionStart(position: LogPosition | undefined, time: Millis): Task<void> {
    const { log } = this.#context;
    if (
      position?.store === log.store && position.epochs.length === 0 && position.at !== undefined
    ) {
      yield* log.load(position.logged - 1);
    }
    yield* this.#lookUpTdCutoff(time);
  }

  /**
   * Calls `onConfirmed` between two turns, once an append has proved that this coordinator's state
   * is current. Never calls it if the coordinator has been deposed.
   */
  confirmLeadership(onConfirmed: () => void): void {
    this.#inputs.push({
      prepare: this.#lookUpTdCutoff,
      handle: () => {
        this.#isWriteForced = true;
        this.#confirmationCallbacks.push(onConfirmed);
      },
    });
  }

  linkOpened(
    link: number,
    id: MemberId,
    session: string,
    loggedUpTo: number,
    _now: Millis,
    at?: Millis,
    divergedEnd?: LogPosition,
  ): void {
    const handle = (time: Millis) => {
      // The log may follow a later leader. It accepts the next offer, so prove the leadership first.
      this.#isWriteForced ||= divergedEnd !== undefined;
      this.#coordinator.linkOpened(link, id, session, loggedUpTo, time, at, divergedEnd);
    };
    // The coordinator compares `at`, the time of the participant's last message, with the time of
    // the stored copy.
    const prepare = () => this.#context.log.load(loggedUpTo - 1);
    this.#inputs.push(at === undefined ? { handle } : { prepare, handle });
  }

  linkFailed(id: MemberId, session: string, _now: Millis, hasExited?: boolean): void {
    this.#inputs.push({
      handle: (time) => this.#coordinator.linkFailed(id, session, time, hasExited),
    });
  }

  acknowledged(link: number, seq: number): void {
    this.#inputs.push({ handle: (time) => this.#coordinator.acknowledged(link, seq, time) });
  }

  linkClosed(link: number): void {
    this.#inputs.push({ handle: (time) => this.#coordinator.linkClosed(link, time) });
  }

  readonly #lookUpTdCutoff = (time: Millis): Task<void> => {
    return this.#context.log.lookUpTime(Math.floor(time) - Math.floor(this.#context.tdMs));
  };

  // --- turns

  tick(): void {
    // Does nothing: `#runTurn` calls the coordinator's `tick` after the queued input.
  }

  /** Starts a turn, unless one is in progress. */
  endTurn(now: Millis): void {
    this.#context.groupTime(now);
    if (this.#isInTurn || this.#hasEnded) return;
    this.#isInTurn = true;
    this.#context.run(this.#runTurnOrEndTerm());
  }

  *#runTurnOrEndTerm(): Task<void> {
    const failure = yield* catchFailure(this.#runTurn());
    this.#isInTurn = false;
    if (failure instanceof SupersededFailure) REPLICATION_COVERAGE_POINTS.leaderReplaced.hit();
    else if (failure !== null) {
      REPLICATION_COVERAGE_POINTS.leaderSteppedDown.hit();
      this.#context.reportFailure(failure.message);
    }
    this.#hasEnded ||= failure !== null;
    // Followers relay requests to the address in the term's first entry, so a new address needs a
    // new term.
    this.#hasEnded ||= this.#context.hasAddressChanged();
    if (this.#hasEnded) this.#context.end();
  }

  *#runTurn(): Task<void> {
    const { log, ledger, space } = this.#context;
    // Input that arrives from now on goes to the next turn; otherwise this turn might never end.
    // Heartbeats that are left in the queue can't cause a false timeout, since they arrived after
    // `time`.
    const time = this.#turnTime = this.#context.groupTime();
    const inputs = this.#inputs;
    this.#inputs = [];
    const prepareSpace = space.prepare(this.#queuedBytes, this.#minMessageBytes);
    this.#queuedBytes = 0;
    this.#minMessageBytes = Infinity;
    const { index } = ledger.position;
    yield* prepareSpace;
    for (const { prepare, handle } of inputs) {
      if (prepare !== undefined) yield* prepare(time);
      handle(time);
    }
    this.#coordinator.tick(time);
    const deletions = log.recordMissing();
    const isWriteForced = this.#isWriteForced;
    this.#isWriteForced = false;
    yield* log.write(Math.floor(this.#context.groupTime()), isWriteForced);
    if (ledger.position.index > index) this.#context.reportFailure(space.fullReason);
    for (const deletion of deletions) this.#context.warn(describeDeletion(deletion));
    yield* this.#maintenance.saveRoster();
    assert(!log.hasOpenBatch, "a turn's changes are in the stream before it replies");
    this.#coordinator.endTurn(this.#context.groupTime());
    for (const onConfirmed of this.#confirmationCallbacks.splice(0)) onConfirmed();
    if (log.cacheMisses.size > 0 && !this.#isLoading) this.#context.run(this.#loadMissedMessages());
  }

  // --- background tasks

  /** Fetches the messages for the oldest cache miss. The next turn sends them. */
  *#loadMissedMessages(): Task<void> {
    const { log, limits } = this.#context;
    this.#isLoading = true;
    const [after] = log.cacheMisses;
    const failure = yield* catchFailure(log.load(after!));
    if (failure !== null && !this.#hasEnded) {
      this.#context.reportFailure(failure.message);
      yield* call("pause", { ms: limits.leaderTimeoutMs });
    }
    log.cacheMisses.delete(after!);
    this.#isLoading = false;
    this.#inputs.push({ handle: () => this.#coordinator.messagesLoaded() });
  }

  *#runMaintenance(): Task<void> {
    for (;;) {
      yield* call("pause", { ms: this.#context.limits.maintenanceIntervalMs });
      if (this.#hasEnded) return;
      // After a current or earlier failure, force a write in the next turn to probe the servers.
      const failure = yield* catchFailure(this.#maintainStream());
      if (failure !== null || this.#context.isStoreFailing()) this.#isWriteForced = true;
    }
  }

  *#maintainStream(): Task<void> {
    const { ledger, log } = this.#context;
    // An idle leader wouldn't otherwise notice that it has been deposed or that the stream was
    // purged.
    if (!(yield* this.#maintenance.run())) this.#isWriteForced = true;
    else if (log.kept > 1) yield* this.#lookUpTdCutoff(ledger.position.lastAt); // Pruning needs this lookup.
  }
}

function describeDeletion({ first, last }: Deletion): string {
  const subject = `${describeRange(first, last)} ${first === last ? "is" : "are"}`;
  return `${subject} missing from the stream: members that haven't received them will be notified and ` +
    "skip them";
}
