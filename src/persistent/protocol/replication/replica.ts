/**
 * One of several coordinators that share a replicated store. One of them leads: it answers requests
 * and delivers messages (`term.ts`). The others read what it writes, ask whether it is still there,
 * and take over if it isn't.
 *
 * To take over is to append an entry, which only succeeds for a coordinator that has read all before
 * it. The previous leader's next entry is then refused. So no clock and no lease decides who leads:
 * a wrong suspicion costs a moment, and nothing else.
 *
 * A coordinator that was stopped has requests waiting whose clients have long gone to another one, and
 * asked for other things there. Passing such a `register` on would undo those. So unless it still leads,
 * it knows no leader for a while, and its host closes these connections.
 *
 * - Input: `answered`, `pinged`, `moved`, `clockSetAhead`.
 *
 * @module
 */

import { type Address, formatAddress } from "../../../core/protocol/address.ts";
import type { Millis } from "../../../core/protocol/process.ts";
import { Backoff } from "../backoff.ts";
import { Coordinator, type CoordinatorOptions } from "../coordinator.ts";
import { REPLICATION_LANDMARKS } from "../landmarks.ts";
import type { CoordinatorOutbox } from "../message_log.ts";
import { describeRange } from "../messages.ts";
import type { Deletion } from "../store_history.ts";
import { latestTime } from "../td_rule.ts";
import { type Leader, type Pong, UNKNOWN_STATE } from "./entries.ts";
import { EntryStream, type StreamWorld } from "./entry_stream.ts";
import { GroupClock } from "./group_clock.ts";
import type { Ledger } from "./ledger.ts";
import { REPLICATION_LIMITS, type ReplicationLimits } from "./limits.ts";
import { ReplicatedLog } from "./replicated_log.ts";
import { type Salvage, StoreReader } from "./store_reader.ts";
import { type Fullness, releaseReserve, StoreSpace } from "./store_space.ts";
import { StoreUpkeep, type UpkeepWorld } from "./store_upkeep.ts";
import {
  attempt,
  type Call,
  call,
  failureOf,
  FullFailure,
  MissingFailure,
  StreamFailure,
  type Task,
  Tasks,
} from "./tasks.ts";
import { Term, type TermWorld } from "./term.ts";

/** The most ranges of lost messages that one warning names. */
const GAPS_NAMED = 8;

/** How a replica works. */
export interface ReplicaOptions extends Omit<CoordinatorOptions, "log" | "epoch"> {
  /** Identifies this process: no other ever has this name, or its last 12 characters. At most 40
   * characters of printable ASCII, without spaces or `+`. */
  readonly name: string;
  /** Where other coordinators reach this one, until it has `moved`. */
  readonly address: Address;
  /** Any 32 bits. */
  readonly seed: number;
  /** Those that aren't the usual ones. */
  readonly replication?: Partial<ReplicationLimits>;
}

/** The world around a replica. */
export interface ReplicaOutbox {
  /** Makes a call. It ends in exactly one `answered`, later, and within some seconds. */
  call(number: number, call: Call): void;
  /** This coordinator leads now. The host calls `begin` at once, and drives the term that it gets. */
  lead(begin: (outbox: CoordinatorOutbox) => Term): void;
  /** Another coordinator leads now; null if none is known to. If this one has led, its term is over:
   * all connections of it must be closed without a word. */
  follow(leader: Leader | null): void;
  /** Why the store can't be used at the moment; null: it can again. */
  trouble(reason: string | null): void;
  /** The store was found damaged, or has been repaired. */
  warn(reason: string): void;
}

/** The parts of a replica that a simulated bug replaces. */
export interface ReplicaParts {
  makeCoordinator(options: CoordinatorOptions, outbox: CoordinatorOutbox, now: Millis): Coordinator;
  makeStream(world: StreamWorld): EntryStream;
  makeLog(
    ledger: Ledger,
    stream: EntryStream,
    space: StoreSpace,
    entryBytes: number,
  ): ReplicatedLog;
  makeSpace(...words: ConstructorParameters<typeof StoreSpace>): StoreSpace;
  makeClock(): GroupClock;
  makeUpkeep(world: UpkeepWorld): StoreUpkeep;
  salvage(reader: StoreReader, ownTerm: string | null): Salvage;
}

/** The real parts. */
export const REPLICA_PARTS: ReplicaParts = {
  makeCoordinator: (options, outbox, now) => new Coordinator(options, outbox, now),
  makeStream: (world) => new EntryStream(world),
  makeLog: (...words) => new ReplicatedLog(...words),
  makeSpace: (...words) => new StoreSpace(...words),
  makeClock: () => new GroupClock(),
  makeUpkeep: (world) => new StoreUpkeep(world),
  salvage: (reader, ownTerm) => reader.salvage(ownTerm),
};

/** A coordinator of a replicated store. */
export class Replica {
  readonly #options: ReplicaOptions;
  readonly #outbox: ReplicaOutbox;
  readonly #parts: ReplicaParts;
  readonly #world: StreamWorld;
  readonly #tasks: Tasks;
  readonly #clock: GroupClock;
  #address: Address;
  /** Null until it is read, and whenever it must be read again. */
  #reader: StoreReader | null = null;
  /** What it had read before that. */
  #former: Ledger | undefined;
  /** When it found that the stream doesn't exist, or has lost its end; null while that isn't so. */
  #missingSince: Millis | null = null;
  #damagedSince: Millis | null = null;
  /** When it last found the latter. */
  #damageSeenAt: Millis = -Infinity;
  /** The latest term that it has led, and when it may ask for the next. */
  #ledTerm: string | null = null;
  #nextTermAt: Millis = -Infinity;
  readonly #fullness: Fullness = { at: -Infinity, reason: "" };
  readonly #backoff = new Backoff();
  /** Its term, from when it asks for it; null while it follows. */
  #term: string | null = null;
  #terms = 0;
  /** The term that the host knows of; null if it knows of none. */
  #followed: string | null = null;
  #failure: string | null = null;
  #now: Millis;
  /** It has been stopped, and neither follows nor takes over before this. */
  #aloofUntil: Millis = -Infinity;

  /** Begins to read the store.
   *
   * @param now The host's clock, in milliseconds since the epoch. It never goes back. */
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
    this.#world = {
      limits: { ...REPLICATION_LIMITS, ...options.replication },
      now: () => this.#now,
      trouble: (reason) => this.#reportFailure(reason),
    };
    this.#tasks = new Tasks((number, call) => outbox.call(number, call));
    this.#tasks.run(this.#standBy());
    this.#tasks.run(this.#pulse());
  }

  /** A call has this outcome, or has ended in a {@linkcode StreamFailure}. */
  answered(number: number, outcome: unknown, now: Millis): void {
    this.#advance(now);
    const isLeading = this.#term !== null && this.#followed === this.#term;
    if (this.#isAloof && !isLeading) this.#tellLeader(null);
    this.#tasks.answered(number, outcome);
  }

  /** Another coordinator asks whether this one leads. */
  pinged(now: Millis): Pong {
    return { term: this.#term, index: this.#reader?.ledger.mark.index ?? 0, time: this.#time(now) };
  }

  /** Other coordinators reach this one at another address from now on. */
  moved(address: Address): void {
    this.#address = address;
  }

  /** Somebody has set the machine's clock ahead by `ms`. */
  clockSetAhead(ms: Millis, now: Millis): void {
    this.#now = now;
    this.#clock.setAhead(ms);
  }

  #time(now = this.#now): Millis {
    this.#advance(now);
    return this.#clock.read(now);
  }

  // --- after a stop

  #advance(now: Millis): void {
    const { pulseMs, aloofMs } = this.#world.limits;
    if (now - this.#now > 2 * pulseMs) {
      REPLICATION_LANDMARKS.wasStopped.pass();
      this.#aloofUntil = now + aloofMs;
    }
    this.#now = now;
  }

  /** Sees to it that only a stop leaves a long gap between two inputs. */
  *#pulse(): Task<void> {
    for (;;) yield* call("pause", { ms: this.#world.limits.pulseMs });
  }

  get #isAloof(): boolean {
    return this.#now < this.#aloofUntil;
  }

  *#stayAloof(): Task<void> {
    while (this.#isAloof) yield* call("pause", { ms: Math.ceil(this.#aloofUntil - this.#now) });
  }

  // --- following

  /** Follows whoever leads, until this coordinator does. */
  *#standBy(): Task<void> {
    for (;;) {
      const failure = yield* failureOf(this.#followAndTakeOver());
      yield* this.#stayAloof();
      // Each deletion gives the operator, and then the previous leader, their full time.
      if (failure instanceof MissingFailure) this.#damagedSince = null;
      else this.#missingSince = null;
      if (failure === null && this.#term !== null) return this.#lead();
      this.#term = null;
      if (failure === null) continue;
      this.#tellLeader(null);
      if (failure instanceof MissingFailure) yield* this.#recreate(failure);
      else this.#reportFailure(failure.message);
      if (failure instanceof FullFailure) yield* failureOf(this.#makeRoom(failure));
      yield* call("pause", { ms: this.#world.limits.pingMs });
    }
  }

  /** There is no room for the first entry of a term. */
  *#makeRoom({ message }: FullFailure): Task<void> {
    Object.assign(this.#fullness, { at: this.#now, reason: message });
    if (this.#reader === null) return;
    const { stream, ledger } = this.#reader;
    if (yield* releaseReserve(stream, ledger.reserve)) return;
    // In a cluster, each refusal costs the stream its leader.
    yield* call("pause", { ms: this.#world.limits.silenceMs });
  }

  /** NATS restores a snapshot only where no stream exists, so an operator gets time for that. */
  *#recreate({ message }: MissingFailure): Task<void> {
    const { recreateMs } = this.#world.limits;
    this.#missingSince ??= this.#now;
    if (this.#now - this.#missingSince < recreateMs) {
      const seconds = Math.ceil(recreateMs / 1000);
      return this.#reportFailure(
        `${message}: it is created again unless restored within ${seconds} s`,
      );
    }
    const outcome = yield* attempt("create", {});
    if (outcome instanceof StreamFailure) this.#reportFailure(`${message}, and ${outcome.message}`);
    else REPLICATION_LANDMARKS.recreated.pass();
  }

  *#followAndTakeOver(): Task<void> {
    const reader = this.#reader ??= yield* this.#open();
    if (reader === null) return void (yield* call("pause", { ms: this.#world.limits.retryMs }));
    yield* this.#require(reader.readToEnd());
    const { term, leader } = reader.ledger;
    if (leader !== null && leader.name !== this.#options.name) {
      yield* this.#follow(reader, leader, term);
      const { index } = reader.ledger.mark;
      yield* this.#require(reader.readToEnd());
      if (reader.ledger.mark.index > index) return; // It is alive after all, or already replaced.
    }
    this.#tellLeader(null);
    if (!this.#isAloof) yield* this.#takeOver(reader);
  }

  /** Returns when the leader seems to be gone, or this coordinator has been stopped. */
  *#follow(reader: StoreReader, { name }: Leader, term: string): Task<void> {
    const { pingMs, silenceMs } = this.#world.limits;
    let heardAt = this.#now;
    for (let wasAbsent = false;;) {
      const askedAt = this.#now;
      const pong = yield* attempt("ping", { name });
      if (this.#isAloof) return;
      if (pong instanceof StreamFailure) {
        // A process that was suspended has asked only once.
        if (askedAt - heardAt >= silenceMs / 2 && this.#now - heardAt >= silenceMs) return;
      } else if (pong === null) {
        // The first time, it may be on its way from one server to another.
        if (wasAbsent) return;
      } else {
        if (pong.term !== term) return;
        this.#clock.heard(pong.time, askedAt, this.#now);
        this.#tellLeader(reader.ledger);
        this.#missingSince = null;
        this.#damagedSince = null;
        this.#reportFailure(null);
        yield* this.#require(reader.readTo(pong.index));
        heardAt = this.#now;
      }
      wasAbsent = pong === null;
      yield* call("pause", { ms: wasAbsent ? pingMs / 2 : pingMs });
    }
  }

  *#takeOver(reader: StoreReader): Task<void> {
    const { retryMs } = this.#world.limits;
    yield* this.#require(reader.verify());
    const salvage = this.#parts.salvage(reader, this.#ledTerm);
    if (this.#mustWait(salvage)) return void (yield* call("pause", { ms: retryMs }));
    const { name, tdMs } = this.#options;
    const term = this.#term = `${name}-${++this.#terms}`;
    const { lastAt, time, members } = salvage.state;
    this.#clock.begin(Math.max(time, latestTime({ lastAt, members: () => members })), this.#now);
    const leader = { name, address: this.#address, tdMs };
    const start = { term, leader, time: Math.floor(this.#time()), name: this.#epoch };
    if (yield* reader.beginTerm(salvage, start)) {
      if (salvage.loss !== null) REPLICATION_LANDMARKS.restoreRecorded.pass();
      this.#ledTerm = term;
      this.#damagedSince = null;
      if (salvage.problems.length > 0) {
        this.#outbox.warn(describeSalvage(salvage, reader.missingMessages));
      }
      return;
    }
    REPLICATION_LANDMARKS.raceLost.pass();
    this.#term = null;
    yield* call("pause", { ms: retryMs });
  }

  /** The previous leader knows most, so it gets the first chance to repair a store without loss. */
  #mustWait({ state, loss, problems }: Salvage): boolean {
    const isUnknown = state.store === "" && problems.length > 0;
    if (loss === null && !isUnknown) this.#damagedSince = null;
    else if (state.term !== this.#ledTerm) {
      const { silenceMs } = this.#world.limits;
      // A long wait for the servers counts little: the store may have been repaired meanwhile.
      const unseenMs = Math.max(0, this.#now - this.#damageSeenAt - silenceMs / 5);
      this.#damagedSince = this.#damagedSince === null ? this.#now : this.#damagedSince + unseenMs;
      this.#damageSeenAt = this.#now;
      if (this.#now - this.#damagedSince < silenceMs) return true;
    }
    return this.#now < this.#nextTermAt;
  }

  // --- reading

  /** The first coordinator writes the first checkpoint, and names the store after itself. Null if the
   * store must be read again. */
  *#open(): Task<StoreReader | null> {
    const { name, seed } = this.#options;
    const options = { limits: this.#world.limits, seed, former: this.#former };
    const reader = yield* StoreReader.open(this.#parts.makeStream(this.#world), options);
    this.#former = undefined;
    if (!reader.isBlank) return reader;
    const checkpoint = { ...UNKNOWN_STATE, store: name };
    const isFirst = yield* call("putCheckpoint", { checkpoint, revision: 0 });
    return isFirst ? yield* StoreReader.open(reader.stream, options) : null;
  }

  /** Begins again at the checkpoint if the stream doesn't continue what has been read: this coordinator
   * was away for too long, or the stream has lost something. */
  *#require(reading: Task<boolean>): Task<void> {
    if (yield* reading) return;
    REPLICATION_LANDMARKS.readAnew.pass();
    this.#former = this.#reader!.latestLedger;
    this.#reader = null;
    throw new StreamFailure("the stream lacks entries that it had; reading it again");
  }

  // --- leading

  #lead(): void {
    const { ledger, stream } = this.#reader!;
    const beganAt = this.#now;
    const space = this.#parts.makeSpace(this.#world, ledger, stream, this.#fullness);
    const log = this.#parts.makeLog(ledger, stream, space, this.#world.limits.entryBytes);
    const address = formatAddress(ledger.leader!.address);
    const world: TermWorld = {
      ...this.#world,
      tdMs: this.#options.tdMs,
      ledger,
      stream,
      log,
      space,
      warn: (reason) => this.#outbox.warn(reason),
      time: (now) => this.#time(now),
      isTroubled: () => this.#failure !== null,
      hasMoved: () => formatAddress(this.#address) !== address,
      run: (task) => this.#tasks.run(task),
      end: () => {
        // Whatever keeps ending terms must not fill the stream with new ones.
        if (this.#now - beganAt >= this.#world.limits.silenceMs) this.#backoff.reset();
        this.#nextTermAt = this.#backoff.after(beganAt);
        this.#term = null;
        this.#tellLeader(null);
        this.#tasks.run(this.#standBy());
      },
    };
    this.#followed = this.#term;
    this.#reportFailure(null);
    const epoch = this.#epoch;
    this.#outbox.lead((outbox) =>
      new Term(
        world,
        this.#parts.makeCoordinator({ ...this.#options, log, epoch }, outbox, this.#time()),
        this.#parts.makeUpkeep(world),
      )
    );
  }

  /** A short name of its latest term. */
  get #epoch(): string {
    return `${this.#options.name.slice(-12)}-${this.#terms}`;
  }

  #tellLeader(ledger: Ledger | null): void {
    const term = ledger?.term ?? null;
    if (term === this.#followed) return;
    this.#followed = term;
    this.#outbox.follow(ledger?.leader ?? null);
  }

  #reportFailure(reason: string | null): void {
    if (reason === this.#failure) return;
    this.#failure = reason;
    this.#outbox.trouble(reason);
  }
}

/** What was wrong with a store, and how a term has gone on from it. */
function describeSalvage({ state, loss, problems }: Salvage, missing: readonly Deletion[]): string {
  const found = problems.join(", and ");
  if (state.store === "") return `${found}: the group goes on as a new store`;
  const lost = missing.slice(0, GAPS_NAMED).map(({ first, last }) => describeRange(first, last));
  if (missing.length > GAPS_NAMED) lost.push(`others up to ${missing.at(-1)!.last}`);
  if (loss !== null) {
    const known = loss.upTo > loss.after ? `at least up to ${loss.upTo}` : "if there were any";
    lost.push(`messages after ${loss.after}, ${known},`);
  }
  if (lost.length === 0) return `${found}: the store has been repaired`;
  const isOne = loss === null && missing[0]!.first === missing.at(-1)!.last;
  return `${found}: ${lost.join(" and ")} ${isOne ? "is" : "are"} lost, and members are told`;
}
