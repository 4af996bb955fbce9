/**
 * A coordinator's time as the leader of a replicated store: the same coordinator as with a file, behind
 * a queue.
 *
 * Input waits until a turn begins. The turn hands it to the coordinator, has the batch appended to
 * the stream, and only then lets the coordinator answer and act. So to the coordinator, the servers
 * look like a slow disk; and the end of a term, like the end of its process.
 *
 * @module
 */

import type { Millis } from "../../../core/protocol/process.ts";
import type { Coordinator, CoordinatorCore, MemberView } from "../coordinator.ts";
import { REPLICATION_LANDMARKS } from "../landmarks.ts";
import { describeRange, isStart, type MemberId, type Request } from "../messages.ts";
import type { Deletion, LogPosition } from "../store_history.ts";
import type { ReplicatedLog } from "./replicated_log.ts";
import { spaceFor, Superseded } from "./store_space.ts";
import type { StoreUpkeep, UpkeepWorld } from "./store_upkeep.ts";
import { call, failureOf, type Task } from "./tasks.ts";

/** What a term needs of its coordinator. */
export interface TermWorld extends UpkeepWorld {
  readonly tdMs: Millis;
  /** Takes a reading of the host's clock. Returns the group's time. */
  time(now?: Millis): Millis;
  /** Whether the host was told that the store can't be used. */
  isTroubled(): boolean;
  /** Whether this coordinator's address has changed since the term began. */
  hasMoved(): boolean;
  /** Runs a task beside the others. */
  run(task: Task<void>): void;
  /** The term is over. */
  end(): void;
}

/** Something for the coordinator. */
interface Input {
  /** Fetches what the coordinator will ask its store. */
  readonly prepare?: (time: Millis) => Task<void>;
  readonly handle: (time: Millis) => void;
}

/** A term. Its host calls `endTurn` after any input, and when the deadline is reached. */
export class Term implements CoordinatorCore {
  readonly #world: TermWorld;
  readonly #core: Coordinator;
  readonly #upkeep: StoreUpkeep;
  #inputs: Input[] = [];
  /** What the messages among them would take in the store, and the smallest one. */
  #totalBytes = 0;
  #leastBytes = Infinity;
  /** Who waits for the proof that this coordinator still leads. */
  #confirmations: (() => void)[] = [];
  /** Whether the next turn must write an entry, even an empty one. */
  #isForced = false;
  #isInTurn = false;
  /** The group's time when the latest turn began. All of its input is handled at that time. */
  #turnTime: Millis = 0;
  #isLoading = false;
  #isOver = false;

  /** @param core Has the world's log as its store, and the group's time as its clock. */
  constructor(world: TermWorld, core: Coordinator, upkeep: StoreUpkeep) {
    this.#world = world;
    this.#core = core;
    this.#upkeep = upkeep;
    world.run(this.#keepUp());
  }

  /** The store's name and numbers. */
  get log(): Pick<ReplicatedLog, "store" | "history" | "lastSeq" | "kept"> {
    return this.#world.log;
  }

  /** When `endTurn` must be called next, on the host's clock. Infinity while the servers are awaited:
   * their answer changes it. */
  get deadline(): Millis {
    if (this.#isInTurn || this.#isOver) return Infinity;
    const now = this.#world.now();
    if (this.#inputs.length > 0 || this.#isForced || this.#world.log.isDue) return now;
    return now + this.#core.deadline - this.#world.time();
  }

  get delivered(): number {
    return this.#core.delivered;
  }

  /** During a turn, as of its beginning: a later time would make the coordinator apply the td rule to
   * another moment than the one that is being looked up. */
  members(now: Millis): MemberView[] {
    const time = this.#world.time(now);
    return this.#core.members(this.#isInTurn ? this.#turnTime : time);
  }

  awaits(id: MemberId, session: string): boolean {
    return this.#core.awaits(id, session);
  }

  // --- input

  /** Even a refusal waits for an entry: a leader that has been replaced would give wrong ones. */
  request(connection: number, request: Request): void {
    const handle = (time: Millis) => {
      this.#isForced = true;
      this.#core.request(connection, request, time);
    };
    if (request.type === "msend") {
      const bytes = spaceFor(request.payload.length);
      this.#totalBytes += bytes;
      this.#leastBytes = Math.min(this.#leastBytes, bytes);
    }
    if (!isStart(request)) return void this.#inputs.push({ handle });
    this.#inputs.push({ prepare: (time) => this.#prepareStart(request.position, time), handle });
  }

  /** Only a log without epochs depends on the comparison of its last message with the store's. */
  *#prepareStart(position: LogPosition | undefined, time: Millis): Task<void> {
    const { log } = this.#world;
    if (
      position?.store === log.store && position.epochs.length === 0 && position.at !== undefined
    ) {
      yield* log.load(position.logged - 1);
    }
    yield* this.#lookUpTd(time);
  }

  /** Calls back between two turns, when what this coordinator knows is proven to be the latest; never,
   * if it isn't. */
  confirm(onConfirmed: () => void): void {
    this.#inputs.push({
      prepare: this.#lookUpTd,
      handle: () => {
        this.#isForced = true;
        this.#confirmations.push(onConfirmed);
      },
    });
  }

  linkOpened(
    link: number,
    id: MemberId,
    session: string,
    logged: number,
    _now: Millis,
    at?: Millis,
    diverged?: LogPosition,
  ): void {
    const handle = (time: Millis) =>
      this.#core.linkOpened(link, id, session, logged, time, at, diverged);
    // The coordinator compares the time of the participant's last message with its own.
    const prepare = () => this.#world.log.load(logged - 1);
    this.#inputs.push(at === undefined ? { handle } : { prepare, handle });
  }

  linkFailed(id: MemberId, session: string, _now: Millis, isGone?: boolean): void {
    this.#inputs.push({ handle: (time) => this.#core.linkFailed(id, session, time, isGone) });
  }

  acknowledged(link: number, seq: number): void {
    this.#inputs.push({ handle: (time) => this.#core.acknowledged(link, seq, time) });
  }

  linkClosed(link: number): void {
    this.#inputs.push({ handle: (time) => this.#core.linkClosed(link, time) });
  }

  readonly #lookUpTd = (time: Millis): Task<void> => {
    return this.#world.log.lookUp(Math.floor(time) - Math.floor(this.#world.tdMs));
  };

  // --- turns

  tick(): void {
    // A turn does that, after the input that has waited.
  }

  /** Begins a turn, unless one is under way. */
  endTurn(now: Millis): void {
    this.#world.time(now);
    if (this.#isInTurn || this.#isOver) return;
    this.#isInTurn = true;
    this.#world.run(this.#turnOrEnd());
  }

  *#turnOrEnd(): Task<void> {
    const failure = yield* failureOf(this.#turn());
    this.#isInTurn = false;
    if (failure instanceof Superseded) REPLICATION_LANDMARKS.leaderReplaced.pass();
    else if (failure !== null) {
      REPLICATION_LANDMARKS.leaderGaveUp.pass();
      this.#world.trouble(failure.message);
    }
    this.#isOver ||= failure !== null;
    // Followers relay requests to the address in the term's first entry, so a new one needs a new term.
    this.#isOver ||= this.#world.hasMoved();
    if (this.#isOver) this.#world.end();
  }

  *#turn(): Task<void> {
    const { log, ledger, space } = this.#world;
    // What comes meanwhile is for the next turn, or this one might never end. Heartbeats that wait
    // aren't taken for silence, since they came after this time.
    const time = this.#turnTime = this.#world.time();
    const inputs = this.#inputs;
    this.#inputs = [];
    const room = space.prepare(this.#totalBytes, this.#leastBytes);
    this.#totalBytes = 0;
    this.#leastBytes = Infinity;
    const { index } = ledger.mark;
    yield* room;
    for (const { prepare, handle } of inputs) {
      if (prepare !== undefined) yield* prepare(time);
      handle(time);
    }
    this.#core.tick(time);
    const deletions = log.recordMissing();
    const isForced = this.#isForced;
    this.#isForced = false;
    yield* log.write(Math.floor(this.#world.time()), isForced);
    if (ledger.mark.index > index) this.#world.trouble(space.whyFull);
    for (const deletion of deletions) this.#world.warn(describeDeletion(deletion));
    yield* this.#upkeep.saveRoster();
    this.#core.endTurn(this.#world.time());
    for (const onConfirmed of this.#confirmations.splice(0)) onConfirmed();
    if (log.wanted.size > 0 && !this.#isLoading) this.#world.run(this.#load());
  }

  // --- beside the turns

  /** Fetches messages for whoever has waited longest. The next turn sends them. */
  *#load(): Task<void> {
    const { log, limits } = this.#world;
    this.#isLoading = true;
    const [after] = log.wanted;
    const failure = yield* failureOf(log.load(after!));
    if (failure !== null && !this.#isOver) {
      this.#world.trouble(failure.message);
      yield* call("pause", { ms: limits.silenceMs });
    }
    log.wanted.delete(after!);
    this.#isLoading = false;
    this.#inputs.push({ handle: () => this.#core.messagesLoaded() });
  }

  *#keepUp(): Task<void> {
    for (;;) {
      yield* call("pause", { ms: this.#world.limits.upkeepMs });
      if (this.#isOver) return;
      // If the servers don't answer, or didn't, the next turn finds out how they are.
      const failure = yield* failureOf(this.#lookAfterStream());
      if (failure !== null || this.#world.isTroubled()) this.#isForced = true;
    }
  }

  *#lookAfterStream(): Task<void> {
    const { ledger, log } = this.#world;
    // An idle leader wouldn't notice otherwise that it has been replaced, or the stream purged.
    if (!(yield* this.#upkeep.run())) this.#isForced = true;
    else if (log.kept > 1) yield* this.#lookUpTd(ledger.mark.lastAt); // What pruning goes by.
  }
}

function describeDeletion({ first, last }: Deletion): string {
  const what = `${describeRange(first, last)} ${first === last ? "is" : "are"}`;
  return `${what} missing from the stream: members that still need any are told, and go on`;
}
