/**
 * One term of the leader of a replicated store. It runs the same `Coordinator` as a file store
 * does, behind an input queue.
 *
 * Input is queued until a turn starts. The turn passes it to the coordinator, appends the batch to
 * the stream, and only then lets the coordinator reply and deliver. To the coordinator, the servers
 * look like a slow disk, and the end of the term looks like a crash.
 */

import type { Millis } from "../../../base/process.ts";
import type { Coordinator, CoordinatorCore, MemberView } from "../coordinator.ts";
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
  hasMoved(): boolean;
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
  #totalBytes = 0;
  #minBytes = Infinity;
  /** Callbacks that wait for proof that this coordinator is still the leader. */
  #confirmations: (() => void)[] = [];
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
   * servers; their reply updates it.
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
   * During a turn, this uses the turn's start time. A later time would make the coordinator apply
   * the td rule to a different moment than the one being looked up.
   */
  members(now: Millis): MemberView[] {
    const time = this.#context.groupTime(now);
    return this.#coordinator.members(this.#isInTurn ? this.#turnTime : time);
  }

  expectsConnection(id: MemberId, session: string): boolean {
    return this.#coordinator.expectsConnection(id, session);
  }

  // --- input

  /**
   * Even a refusal waits for an append, because a deposed leader would refuse based on stale state.
   */
  request(connection: number, request: Request): void {
    const handle = (time: Millis) => {
      this.#isWriteForced = true;
      this.#coordinator.request(connection, request, time);
    };
    if (request.type === "msend") {
      const bytes = messageSpaceBytes(request.payload.length);
      this.#totalBytes += bytes;
      this.#minBytes = Math.min(this.#minBytes, bytes);
    }
    if (!startsSession(request)) return void this.#inputs.push({ handle });
    this.#inputs.push({
      prepare: (time) => this.#prepareSessionStart(request.position, time),
      handle,
    });
  }

  /**
   * Prefetches for a request that starts a session. The store's copy of the log's last message is
   * only needed for a log without epochs.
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
        this.#confirmations.push(onConfirmed);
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
    const handle = (time: Millis) =>
      this.#coordinator.linkOpened(link, id, session, loggedUpTo, time, at, divergedEnd);
    // The coordinator compares the time of the participant's last message with its own.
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
    // The turn calls `tick` itself, after the queued input.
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
    this.#hasEnded ||= this.#context.hasMoved();
    if (this.#hasEnded) this.#context.end();
  }

  *#runTurn(): Task<void> {
    const { log, ledger, space } = this.#context;
    // Input that arrives from now on goes to the next turn; otherwise this turn might never end.
    // Queued heartbeats aren't mistaken for silence, since they arrived after this time.
    const time = this.#turnTime = this.#context.groupTime();
    const inputs = this.#inputs;
    this.#inputs = [];
    const prepareSpace = space.prepare(this.#totalBytes, this.#minBytes);
    this.#totalBytes = 0;
    this.#minBytes = Infinity;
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
    this.#coordinator.endTurn(this.#context.groupTime());
    for (const onConfirmed of this.#confirmations.splice(0)) onConfirmed();
    if (log.cacheMisses.size > 0 && !this.#isLoading) this.#context.run(this.#load());
  }

  // --- background tasks

  /** Fetches the messages for the oldest cache miss. The next turn sends them. */
  *#load(): Task<void> {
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
  return `${subject} missing from the stream: members that still need any are notified and skip them`;
}
