/**
 * Leader election among the coordinators that share a replicated store. The leader handles requests
 * and delivers messages (`term.ts`). The followers read its entries, ping it, and take over if it
 * fails.
 *
 * A coordinator takes over by appending an entry, which only succeeds if the coordinator has read
 * all earlier entries. The previous leader's next append is then refused. Safety thus depends on
 * neither clocks nor leases, and a false suspicion only causes a short delay.
 *
 * A coordinator that was paused may have buffered requests whose clients have long since failed
 * over and sent later requests elsewhere. Relaying a stale request such as `register` would undo
 * the later requests. So unless the coordinator is still the leader, it enters a quarantine: it
 * reports no leader for a while, and its host closes those clients' connections.
 *
 * Input: `callCompleted`, `handlePing`, `setAddress`, `clockSetAhead`.
 */

import { type Address, formatAddress } from "../../../base/address.ts";
import type { Millis } from "../../../base/process.ts";
import { Coordinator, type CoordinatorOptions } from "../coordinator.ts";
import { REPLICATION_COVERAGE_POINTS } from "../coverage.ts";
import type { CoordinatorOutbox } from "../message_log.ts";
import { describeRange } from "../messages.ts";
import { ReconnectBackoff } from "../reconnect_backoff.ts";
import { latestTime } from "../steady_clock.ts";
import type { Deletion } from "../store_history.ts";
import { type Leader, type Pong, UNKNOWN_STATE } from "./entries.ts";
import { EntryStream, type StreamContext } from "./entry_stream.ts";
import { GroupClock } from "./group_clock.ts";
import type { Ledger } from "./ledger.ts";
import { REPLICATION_LIMITS, type ReplicationLimits } from "./limits.ts";
import { ReplicatedLog } from "./replicated_log.ts";
import { type MaintenanceContext, StoreMaintenance } from "./store_maintenance.ts";
import { type RecoveryPlan, StoreReader } from "./store_reader.ts";
import { type LastFullFailure, releaseReserve, StoreSpace } from "./store_space.ts";
import {
  type Call,
  call,
  catchFailure,
  FullFailure,
  MissingFailure,
  StreamFailure,
  type Task,
  TaskRunner,
  tryCall,
} from "./tasks.ts";
import { Term, type TermContext } from "./term.ts";

/** The maximum number of lost ranges listed in one warning. */
const MAX_LISTED_GAPS = 8;

export interface ReplicaOptions extends Omit<CoordinatorOptions, "log" | "epoch"> {
  /**
   * Identifies this process. The name, and also its last 12 characters, must be globally unique. At
   * most 40 printable ASCII characters, without spaces or `+`.
   */
  readonly name: string;
  /** The address at which other coordinators reach this one, until `setAddress` is called. */
  readonly address: Address;
  /** An arbitrary 32-bit hash seed. */
  readonly seed: number;
  /** Overrides for the default limits. */
  readonly replication?: Partial<ReplicationLimits>;
}

export interface ReplicaOutbox {
  /**
   * Starts a call. The host calls `callCompleted` exactly once, asynchronously and within a few
   * seconds.
   */
  call(callId: number, call: Call): void;
  /**
   * This coordinator has become the leader. The host calls `createTerm` immediately and drives the
   * returned term.
   */
  lead(createTerm: (outbox: CoordinatorOutbox) => Term): void;
  /**
   * Another coordinator has become the leader, or none is known (null). If this one was the leader,
   * its term is over, and the host must close the term's connections without sending anything.
   */
  follow(leader: Leader | null): void;
  /** Reports why the store is unavailable, or null once it is available again. */
  reportFailure(reason: string | null): void;
  /** Reports that the store was found damaged or has been repaired. */
  warn(reason: string): void;
}

/** The parts of a replica that the simulator replaces to inject bugs. */
export interface ReplicaParts {
  makeCoordinator(options: CoordinatorOptions, outbox: CoordinatorOutbox, now: Millis): Coordinator;
  makeStream(context: StreamContext): EntryStream;
  makeLog(
    ledger: Ledger,
    stream: EntryStream,
    space: StoreSpace,
    entryBytes: number,
  ): ReplicatedLog;
  makeSpace(...args: ConstructorParameters<typeof StoreSpace>): StoreSpace;
  makeClock(): GroupClock;
  makeMaintenance(context: MaintenanceContext): StoreMaintenance;
  planRecovery(reader: StoreReader, ownTerm: string | null): RecoveryPlan;
}

/** The production implementations. */
export const REPLICA_PARTS: ReplicaParts = {
  makeCoordinator: (options, outbox, now) => new Coordinator(options, outbox, now),
  makeStream: (context) => new EntryStream(context),
  makeLog: (...args) => new ReplicatedLog(...args),
  makeSpace: (...args) => new StoreSpace(...args),
  makeClock: () => new GroupClock(),
  makeMaintenance: (context) => new StoreMaintenance(context),
  planRecovery: (reader, ownTerm) => reader.planRecovery(ownTerm),
};

/** A coordinator of a replicated store. */
export class Replica {
  readonly #options: ReplicaOptions;
  readonly #outbox: ReplicaOutbox;
  readonly #parts: ReplicaParts;
  readonly #context: StreamContext;
  readonly #tasks: TaskRunner;
  readonly #clock: GroupClock;
  #address: Address;
  /** Null until the store has been opened, and whenever it must be reopened. */
  #reader: StoreReader | null = null;
  /** The ledger from before the store was reopened. */
  #previousLedger: Ledger | undefined;
  /**
   * When the stream was first found missing, and when it was first found to have lost its tail.
   * Each is null while the stream doesn't have that problem.
   */
  #missingSince: Millis | null = null;
  #damagedSince: Millis | null = null;
  /** When the lost tail was last observed. */
  #damageSeenAt: Millis = -Infinity;
  /** This coordinator's latest term as leader, and the earliest time for its next takeover. */
  #lastOwnTerm: string | null = null;
  #nextTermAt: Millis = -Infinity;
  readonly #lastFullFailure: LastFullFailure = { at: -Infinity, reason: "" };
  readonly #backoff = new ReconnectBackoff();
  /** This coordinator's term, from the start of a takeover attempt. Null while it is a follower. */
  #term: string | null = null;
  #termCount = 0;
  /** The term that was last reported to the host, or null. */
  #reportedTerm: string | null = null;
  #reportedFailure: string | null = null;
  #now: Millis;
  /** After a pause, the coordinator neither follows nor takes over before this time. */
  #quarantinedUntil: Millis = -Infinity;

  /**
   * Starts reading the store.
   *
   * @param now The host's clock, in milliseconds since the epoch. It never goes back.
   */
  constructor(
    options: ReplicaOptions,
    outbox: ReplicaOutbox,
    now: Millis,
    parts: ReplicaParts = REPLICA_PARTS,
  ) {
    this.#options = options;
    this.#address = options.address;
    this.#outbox = outbox;
    this.#parts = parts;
    this.#now = now;
    this.#clock = parts.makeClock();
    this.#context = {
      limits: { ...REPLICATION_LIMITS, ...options.replication },
      now: () => this.#now,
      reportFailure: (reason) => this.#reportFailure(reason),
    };
    this.#tasks = new TaskRunner((callId, call) => outbox.call(callId, call));
    this.#tasks.run(this.#runFollower());
    this.#tasks.run(this.#runPauseCheck());
  }

  /** Handles the outcome of a call, which may be a {@linkcode StreamFailure}. */
  callCompleted(callId: number, outcome: unknown, now: Millis): void {
    this.#advanceClock(now);
    const isLeading = this.#term !== null && this.#reportedTerm === this.#term;
    if (this.#isQuarantined && !isLeading) this.#reportLeader(null);
    this.#tasks.callCompleted(callId, outcome);
  }

  /** Returns the reply to a follower's ping. */
  handlePing(now: Millis): Pong {
    return {
      term: this.#term,
      index: this.#reader?.ledger.position.index ?? 0,
      time: this.#groupTime(now),
    };
  }

  /** Changes the address at which other coordinators reach this one. */
  setAddress(address: Address): void {
    this.#address = address;
  }

  /** Called when the system clock has been set ahead by `ms`. */
  clockSetAhead(ms: Millis, now: Millis): void {
    this.#now = now;
    this.#clock.setAhead(ms);
  }

  #groupTime(now = this.#now): Millis {
    this.#advanceClock(now);
    return this.#clock.read(now);
  }

  // --- pause detection

  #advanceClock(now: Millis): void {
    const { pauseCheckMs, quarantineMs } = this.#context.limits;
    if (now - this.#now > 2 * pauseCheckMs) {
      REPLICATION_COVERAGE_POINTS.replicaPaused.hit();
      this.#quarantinedUntil = now + quarantineMs;
    }
    this.#now = now;
  }

  /** Generates regular input, so that a long gap between inputs can only be a pause. */
  *#runPauseCheck(): Task<void> {
    for (;;) yield* call("pause", { ms: this.#context.limits.pauseCheckMs });
  }

  get #isQuarantined(): boolean {
    return this.#now < this.#quarantinedUntil;
  }

  *#waitOutQuarantine(): Task<void> {
    while (this.#isQuarantined) {
      yield* call("pause", { ms: Math.ceil(this.#quarantinedUntil - this.#now) });
    }
  }

  // --- following

  /** Follows the current leader until this coordinator takes over. */
  *#runFollower(): Task<void> {
    for (;;) {
      const failure = yield* catchFailure(this.#followAndTakeOver());
      yield* this.#waitOutQuarantine();
      // Each deletion of the stream restarts both grace periods: first the one in which the
      // operator can restore the stream, and then the one in which the previous leader can repair
      // it.
      if (failure instanceof MissingFailure) this.#damagedSince = null;
      else this.#missingSince = null;
      if (failure === null && this.#term !== null) return this.#lead();
      this.#term = null;
      if (failure === null) continue;
      this.#reportLeader(null);
      if (failure instanceof MissingFailure) yield* this.#recreate(failure);
      else this.#reportFailure(failure.message);
      if (failure instanceof FullFailure) yield* catchFailure(this.#freeSpace(failure));
      yield* call("pause", { ms: this.#context.limits.pingIntervalMs });
    }
  }

  /** Frees space when the first entry of a term doesn't fit. */
  *#freeSpace({ message }: FullFailure): Task<void> {
    Object.assign(this.#lastFullFailure, { at: this.#now, reason: message });
    if (this.#reader === null) return;
    const { stream, ledger } = this.#reader;
    if (yield* releaseReserve(stream, ledger.reserve)) return;
    // Wait before retrying: in a cluster, each refusal makes the stream's leader step down.
    yield* call("pause", { ms: this.#context.limits.leaderTimeoutMs });
  }

  /**
   * Recreates a missing stream after a delay. NATS only restores a snapshot if the stream doesn't
   * exist, so the delay gives the operator time to restore it.
   */
  *#recreate({ message }: MissingFailure): Task<void> {
    const { recreateDelayMs } = this.#context.limits;
    this.#missingSince ??= this.#now;
    if (this.#now - this.#missingSince < recreateDelayMs) {
      const seconds = Math.ceil(recreateDelayMs / 1000);
      return this.#reportFailure(
        `${message}: it is created again unless restored within ${seconds} s`,
      );
    }
    const outcome = yield* tryCall("create", {});
    if (outcome instanceof StreamFailure) this.#reportFailure(`${message}, and ${outcome.message}`);
    else REPLICATION_COVERAGE_POINTS.recreated.hit();
  }

  *#followAndTakeOver(): Task<void> {
    const reader = this.#reader ??= yield* this.#open();
    if (reader === null) return void (yield* call("pause", { ms: this.#context.limits.retryMs }));
    yield* this.#readOrReopen(reader.readToEnd());
    const { term, leader } = reader.ledger;
    if (leader !== null && leader.name !== this.#options.name) {
      yield* this.#follow(reader, leader, term);
      const { index } = reader.ledger.position;
      yield* this.#readOrReopen(reader.readToEnd());
      if (reader.ledger.position.index > index) return; // The leader is alive after all, or has already been replaced.
    }
    this.#reportLeader(null);
    if (!this.#isQuarantined) yield* this.#takeOver(reader);
  }

  /**
   * Follows a leader. Returns when the leader is suspected, or when this coordinator has been
   * paused.
   */
  *#follow(reader: StoreReader, { name }: Leader, term: string): Task<void> {
    const { pingIntervalMs, leaderTimeoutMs } = this.#context.limits;
    let lastPongAt = this.#now;
    for (let wasLeaderAbsent = false;;) {
      const sentAt = this.#now;
      const pong = yield* tryCall("ping", { name });
      if (this.#isQuarantined) return;
      if (pong instanceof StreamFailure) {
        // A follower that was suspended has sent only one ping since, which isn't enough to suspect
        // the leader.
        if (
          sentAt - lastPongAt >= leaderTimeoutMs / 2 && this.#now - lastPongAt >= leaderTimeoutMs
        ) return;
      } else if (pong === null) {
        // Tolerate one missed ping: the leader may be reconnecting to another server.
        if (wasLeaderAbsent) return;
      } else {
        if (pong.term !== term) return;
        this.#clock.addSample(pong.time, sentAt, this.#now);
        this.#reportLeader(reader.ledger);
        this.#missingSince = null;
        this.#damagedSince = null;
        this.#reportFailure(null);
        yield* this.#readOrReopen(reader.readTo(pong.index));
        lastPongAt = this.#now;
      }
      wasLeaderAbsent = pong === null;
      yield* call("pause", { ms: wasLeaderAbsent ? pingIntervalMs / 2 : pingIntervalMs });
    }
  }

  *#takeOver(reader: StoreReader): Task<void> {
    const { retryMs } = this.#context.limits;
    yield* this.#readOrReopen(reader.verify());
    const recoveryPlan = this.#parts.planRecovery(reader, this.#lastOwnTerm);
    if (this.#mustWait(recoveryPlan)) return void (yield* call("pause", { ms: retryMs }));
    const { name, tdMs } = this.#options;
    const term = this.#term = `${name}-${++this.#termCount}`;
    const { lastAt, time, members } = recoveryPlan.state;
    this.#clock.startTerm(
      Math.max(time, latestTime({ lastAt, members: () => members })),
      this.#now,
    );
    const leader = { name, address: this.#address, tdMs };
    const termStart = {
      term,
      leader,
      time: Math.floor(this.#groupTime()),
      name: this.#shortTermId,
    };
    if (yield* reader.startTerm(recoveryPlan, termStart)) {
      if (recoveryPlan.loss !== null) REPLICATION_COVERAGE_POINTS.restoreRecorded.hit();
      this.#lastOwnTerm = term;
      this.#damagedSince = null;
      if (recoveryPlan.problems.length > 0) {
        this.#outbox.warn(describeRecovery(recoveryPlan, reader.missingMessages));
      }
      return;
    }
    REPLICATION_COVERAGE_POINTS.raceLost.hit();
    this.#term = null;
    yield* call("pause", { ms: retryMs });
  }

  /**
   * Whether to delay the takeover. The previous leader has the most complete state, so it gets the
   * first chance to repair the store without loss.
   */
  #mustWait({ state, loss, problems }: RecoveryPlan): boolean {
    const isRosterUnknown = state.store === "" && problems.length > 0;
    if (loss === null && !isRosterUnknown) this.#damagedSince = null;
    else if (state.term !== this.#lastOwnTerm) {
      const { leaderTimeoutMs } = this.#context.limits;
      // A gap between two observations of the damage counts for at most a fifth of the grace
      // period, because the store may have been repaired in the meantime.
      const unobservedMs = Math.max(0, this.#now - this.#damageSeenAt - leaderTimeoutMs / 5);
      this.#damagedSince = this.#damagedSince === null
        ? this.#now
        : this.#damagedSince + unobservedMs;
      this.#damageSeenAt = this.#now;
      if (this.#now - this.#damagedSince < leaderTimeoutMs) return true;
    }
    return this.#now < this.#nextTermAt;
  }

  // --- reading

  /**
   * Opens the store. The first coordinator writes the first checkpoint and names the store after
   * itself. Returns null if the store must be reopened.
   */
  *#open(): Task<StoreReader | null> {
    const { name, seed } = this.#options;
    const options = { limits: this.#context.limits, seed, previousLedger: this.#previousLedger };
    const reader = yield* StoreReader.open(this.#parts.makeStream(this.#context), options);
    this.#previousLedger = undefined;
    if (!reader.isBlank) return reader;
    const checkpoint = { ...UNKNOWN_STATE, store: name };
    const isCreator = yield* call("putCheckpoint", { checkpoint, revision: 0 });
    return isCreator ? yield* StoreReader.open(reader.stream, options) : null;
  }

  /**
   * Restarts from the checkpoint if the stream doesn't continue the entries read so far, either
   * because this coordinator was away too long or because the stream has lost entries.
   */
  *#readOrReopen(readTask: Task<boolean>): Task<void> {
    if (yield* readTask) return;
    REPLICATION_COVERAGE_POINTS.reopened.hit();
    this.#previousLedger = this.#reader!.latestLedger;
    this.#reader = null;
    throw new StreamFailure("the stream has lost entries; reading it again");
  }

  // --- leading

  #lead(): void {
    const { ledger, stream } = this.#reader!;
    const startedAt = this.#now;
    const space = this.#parts.makeSpace(this.#context, ledger, stream, this.#lastFullFailure);
    const log = this.#parts.makeLog(ledger, stream, space, this.#context.limits.entryBytes);
    const address = formatAddress(ledger.leader!.address);
    const context: TermContext = {
      ...this.#context,
      tdMs: this.#options.tdMs,
      ledger,
      stream,
      log,
      space,
      warn: (reason) => this.#outbox.warn(reason),
      groupTime: (now) => this.#groupTime(now),
      isStoreFailing: () => this.#reportedFailure !== null,
      hasAddressChanged: () => formatAddress(this.#address) !== address,
      run: (task) => this.#tasks.run(task),
      end: () => {
        // Back off, so that a recurring failure doesn't fill the stream with new terms.
        if (this.#now - startedAt >= this.#context.limits.leaderTimeoutMs) this.#backoff.reset();
        this.#nextTermAt = this.#backoff.nextAttemptAt(startedAt);
        this.#term = null;
        this.#reportLeader(null);
        this.#tasks.run(this.#runFollower());
      },
    };
    this.#reportedTerm = this.#term;
    this.#reportFailure(null);
    const epoch = this.#shortTermId;
    this.#outbox.lead((outbox) =>
      new Term(
        context,
        this.#parts.makeCoordinator({ ...this.#options, log, epoch }, outbox, this.#groupTime()),
        this.#parts.makeMaintenance(context),
      )
    );
  }

  /** A short name for this coordinator's latest term. */
  get #shortTermId(): string {
    return `${this.#options.name.slice(-12)}-${this.#termCount}`;
  }

  #reportLeader(ledger: Ledger | null): void {
    const term = ledger?.term ?? null;
    if (term === this.#reportedTerm) return;
    this.#reportedTerm = term;
    this.#outbox.follow(ledger?.leader ?? null);
  }

  #reportFailure(reason: string | null): void {
    if (reason === this.#reportedFailure) return;
    this.#reportedFailure = reason;
    this.#outbox.reportFailure(reason);
  }
}

/** Describes the damage to a store, and how the new term recovered from it. */
function describeRecovery(
  { state, loss, problems }: RecoveryPlan,
  missing: readonly Deletion[],
): string {
  const problemText = problems.join(", and ");
  if (state.store === "") return `${problemText}: the group continues with a new store`;
  const lostRanges = missing.slice(0, MAX_LISTED_GAPS).map(({ first, last }) =>
    describeRange(first, last)
  );
  if (missing.length > MAX_LISTED_GAPS) lostRanges.push(`others up to ${missing.at(-1)!.last}`);
  if (loss !== null) {
    lostRanges.push(
      loss.upTo > loss.after
        ? `messages after ${loss.after}, at least up to ${loss.upTo},`
        : `any messages after ${loss.after}`,
    );
  }
  if (lostRanges.length === 0) return `${problemText}: the store has been repaired`;
  const isSingleMessage = loss === null && missing[0]!.first === missing.at(-1)!.last;
  return `${problemText}: ${lostRanges.join(" and ")} ${
    isSingleMessage ? "is" : "are"
  } lost, and members will be notified`;
}
