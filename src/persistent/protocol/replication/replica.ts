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
import { Coordinator, type CoordinatorOptions } from "../coordinator.ts";
import { REPLICATION_LANDMARKS } from "../landmarks.ts";
import type { CoordinatorOutbox } from "../message_log.ts";
import { latestTime } from "../td_rule.ts";
import { BEGINNING, emptyEntry, type Leader, type Pong } from "./entries.ts";
import { EntryStream, type StreamWorld } from "./entry_stream.ts";
import { GroupClock } from "./group_clock.ts";
import { Ledger } from "./ledger.ts";
import { REPLICATION_LIMITS, type ReplicationLimits } from "./limits.ts";
import { ReplicatedLog } from "./replicated_log.ts";
import { attempt, type Call, call, failureOf, StreamFailure, type Task, Tasks } from "./tasks.ts";
import { Term, type TermWorld } from "./term.ts";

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
}

/** The parts of a replica that a simulated mistake replaces. */
export interface ReplicaParts {
  makeCoordinator(options: CoordinatorOptions, outbox: CoordinatorOutbox, now: Millis): Coordinator;
  makeStream(world: StreamWorld): EntryStream;
  makeLog(ledger: Ledger, stream: EntryStream, entryBytes: number): ReplicatedLog;
  makeClock(): GroupClock;
}

/** The real parts. */
export const REPLICA_PARTS: ReplicaParts = {
  makeCoordinator: (options, outbox, now) => new Coordinator(options, outbox, now),
  makeStream: (world) => new EntryStream(world),
  makeLog: (ledger, stream, entryBytes) => new ReplicatedLog(ledger, stream, entryBytes),
  makeClock: () => new GroupClock(),
};

/** What has been read of the store. */
interface Copy {
  readonly ledger: Ledger;
  readonly stream: EntryStream;
}

/** A coordinator of a replicated store. */
export class Replica {
  readonly #options: ReplicaOptions;
  readonly #outbox: ReplicaOutbox;
  readonly #parts: ReplicaParts;
  readonly #world: StreamWorld;
  readonly #tasks: Tasks;
  readonly #clock: GroupClock;
  #address: Address;
  /** Null until it is read, and whenever it must be read anew. */
  #copy: Copy | null = null;
  /** Its term, from when it asks for it; null while it follows. */
  #term: string | null = null;
  #terms = 0;
  /** The term that the host knows of; null if it knows of none. */
  #followed: string | null = null;
  #trouble: string | null = null;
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
      trouble: (reason) => this.#tellTrouble(reason),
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
    return { term: this.#term, index: this.#copy?.ledger.mark.index ?? 0, time: this.#time(now) };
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
      if (failure === null && this.#term !== null) return this.#lead();
      this.#term = null;
      if (failure === null) continue;
      this.#tellLeader(null);
      this.#tellTrouble(failure);
      yield* call("pause", { ms: this.#world.limits.pingMs });
    }
  }

  *#followAndTakeOver(): Task<void> {
    const copy = this.#copy ??= yield* this.#readCheckpoint();
    if (copy === null) return void (yield* call("pause", { ms: this.#world.limits.retryMs }));
    yield* this.#readToEnd(copy);
    const { term, leader } = copy.ledger;
    if (leader !== null && leader.name !== this.#options.name) {
      yield* this.#follow(copy, leader, term);
      const { index } = copy.ledger.mark;
      yield* this.#readToEnd(copy);
      if (copy.ledger.mark.index > index) return; // It is alive after all, or already replaced.
    }
    this.#tellLeader(null);
    if (!this.#isAloof) yield* this.#takeOver(copy);
  }

  /** Returns when the leader seems to be gone, or this coordinator has been stopped. */
  *#follow(copy: Copy, { name }: Leader, term: string): Task<void> {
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
        this.#tellLeader(copy.ledger);
        this.#tellTrouble(null);
        yield* this.#read(copy, pong.index);
        heardAt = this.#now;
      }
      wasAbsent = pong === null;
      yield* call("pause", { ms: wasAbsent ? pingMs / 2 : pingMs });
    }
  }

  *#takeOver({ ledger, stream }: Copy): Task<void> {
    const { name, tdMs } = this.#options;
    // After a power cut, the stream may have other entries than those that were read.
    const last = ledger.mark.index === 0 ? null : yield* stream.get(ledger.mark.index);
    if (last !== null && last.term !== ledger.term) throw this.#forget();
    this.#term = `${name}-${++this.#terms}`;
    const { lastAt, time } = ledger.mark;
    const latest = latestTime({ lastAt, members: () => ledger.members() });
    this.#clock.begin(Math.max(time, latest), this.#now);
    const entry = {
      ...emptyEntry(ledger.mark, this.#term, Math.floor(this.#time())),
      leader: { name, address: this.#address, tdMs },
    };
    if (yield* stream.append(entry)) return ledger.apply(stream.note(entry));
    REPLICATION_LANDMARKS.raceLost.pass();
    this.#term = null;
    yield* call("pause", { ms: this.#world.limits.retryMs });
  }

  // --- reading

  /** The first coordinator writes the first checkpoint, and names the store after itself. Null if another
   * one was faster. */
  *#readCheckpoint(): Task<Copy | null> {
    const { name, seed } = this.#options;
    const stream = this.#parts.makeStream(this.#world);
    const stored = yield* call("getCheckpoint", {});
    const checkpoint = stored?.checkpoint ??
      { ...BEGINNING, term: "", store: name, leader: null, members: [] };
    if (checkpoint.store === "") throw new StreamFailure("a migration to it hasn't finished");
    if (stored === null) {
      if ((yield* stream.bounds()).last > 0) throw new StreamFailure("its bucket is empty");
      const isFirst = yield* call("putCheckpoint", { checkpoint, revision: 0 });
      if (!isFirst) return null;
    }
    return { ledger: new Ledger(checkpoint, this.#world.limits, seed), stream };
  }

  /** A stream that seems shorter than what was read is usually that of a server that lags. */
  *#readToEnd(copy: Copy): Task<void> {
    const { silenceMs, retryMs } = this.#world.limits;
    for (const since = this.#now;;) {
      const { last } = yield* copy.stream.bounds();
      if (last >= copy.ledger.mark.index) return yield* this.#read(copy, last);
      if (this.#now - since >= silenceMs) throw this.#forget();
      yield* call("pause", { ms: retryMs });
    }
  }

  *#read({ ledger, stream }: Copy, last: number): Task<void> {
    while (ledger.mark.index < last) {
      const entries = yield* stream.run(ledger.mark.index + 1, last);
      if (entries.length === 0) throw this.#forget();
      for (const entry of entries) {
        if (!ledger.isNext(entry)) throw this.#forget();
        ledger.apply(entry);
      }
    }
  }

  /** The stream doesn't continue what has been read: this coordinator was away for too long, or the
   * servers have lost something. It begins again at the checkpoint. */
  #forget(): StreamFailure {
    REPLICATION_LANDMARKS.readAnew.pass();
    this.#copy = null;
    return new StreamFailure("the stream lacks entries that it had; reading it anew");
  }

  // --- leading

  #lead(): void {
    const { ledger, stream } = this.#copy!;
    const log = this.#parts.makeLog(ledger, stream, this.#world.limits.entryBytes);
    const address = formatAddress(ledger.leader!.address);
    const world: TermWorld = {
      ...{ ...this.#world, tdMs: this.#options.tdMs, ledger, stream, log },
      time: (now) => this.#time(now),
      isTroubled: () => this.#trouble !== null,
      hasMoved: () => formatAddress(this.#address) !== address,
      run: (task) => this.#tasks.run(task),
      end: () => {
        this.#term = null;
        this.#tellLeader(null);
        this.#tasks.run(this.#standBy());
      },
    };
    this.#followed = this.#term;
    this.#tellTrouble(null);
    const epoch = `${this.#options.name.slice(-12)}-${this.#terms}`;
    this.#outbox.lead((outbox) =>
      new Term(
        world,
        this.#parts.makeCoordinator({ ...this.#options, log, epoch }, outbox, this.#time()),
      )
    );
  }

  #tellLeader(ledger: Ledger | null): void {
    const term = ledger?.term ?? null;
    if (term === this.#followed) return;
    this.#followed = term;
    this.#outbox.follow(ledger?.leader ?? null);
  }

  #tellTrouble(reason: string | null): void {
    if (reason === this.#trouble) return;
    this.#trouble = reason;
    this.#outbox.trouble(reason);
  }
}
