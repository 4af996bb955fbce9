/**
 * A standing group for a program: it multicasts what the program says, tells it what is delivered, and
 * keeps what newcomers need.
 *
 * A program that reads too slowly holds all up, rather than that anything is lost: its member says so to the
 * others, who then multicast nothing until it has caught up.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import type { Application, Restored } from "../../multicast/protocol/standing/application.ts";
import { StandingGroup } from "../../multicast/protocol/standing/standing_group.ts";
import type {
  StandingGroupOptions,
  StandingOutbox,
} from "../../multicast/protocol/standing/standing_options.ts";
import type { StandingNews } from "../../multicast/protocol/standing/standing_news.ts";
import type { GroupFigures } from "../../multicast/protocol/views/group_figures.ts";
import type { Member, View } from "../../multicast/protocol/views/view.ts";
import { describeDivergence, describeUnmerged } from "./divergence.ts";
import { HEAD_BYTES, kindOf, MessageKind, ownOf, seqOf, writeMessage } from "./program_message.ts";
import { ReplicaLog, type ReplicaState, type Snapshot } from "./replica_log.ts";

/** A newcomer that gets nothing of the state for this long looks for another group. */
const TOLD_WITHIN_MS: Millis = 60_000;

/** As much is handed to the group before it has taken what came earlier. */
const UNSENT_BYTES = 2 ** 18;

/** See `logBytes`. */
const LOG_BYTES = 16 * 2 ** 20;
const LOG_TO_SNAPSHOT = 2;

/** A snapshot is overdue once the log has grown by this many times `logBytes` since it was first wanted. */
const OVERDUE_FACTOR = 4;

/** Without a snapshot, a program can't send once the log is longer than this many times `logBytes`, and
 * than this many times the last snapshot. The log is full at twice that. */
const HELD_FACTOR = 16;
const HELD_TO_SNAPSHOT = 8;

/** What a program is told. Nothing here calls the group back. */
export interface Program {
  /** A message. `own` counts those of its sender's program from 1. `content` is only valid now.
   *
   * @param isSelf Whether this very process has sent it, and no earlier one with its name. */
  deliver(
    sender: string,
    own: number,
    isText: boolean,
    content: Uint8Array,
    isSelf: boolean,
  ): void;
  /** Begin with this state, or anew if it is null. It has the first `own` of the program's messages. */
  restore(snapshot: Snapshot | null, own: number): void;
  /** Say what your state is now. */
  wantSnapshot(): void;
  news(news: StandingNews): void;
}

/** Turns states into bytes and back. The wire defines the format. */
export interface StateCodec {
  encode(state: ReplicaState): Uint8Array;
  /** Returns null for anything else. */
  decode(bytes: Uint8Array): ReplicaState | null;
}

/** How a process takes part. */
export interface ProgramGroupOptions
  extends Omit<StandingGroupOptions, "noun" | "isCareful" | "toldWithinMs" | "waitingMax"> {
  readonly codec: StateCodec;
  /** Whether newcomers get what was multicast before they came. */
  readonly keepsLog: boolean;
  /** A snapshot is wanted once the log is longer than this, and than so many times the last one. So the
   * work for snapshots stays in proportion to that for messages.
   *
   * Trade-off: more often, and programs are busy with snapshots; less, and newcomers take longer.
   *
   * @default {16 MiB} */
  readonly logBytes?: number | undefined;
}

/** One process's part in a group. */
export class ProgramGroup extends StandingGroup {
  readonly #replica: Replica;
  /** What the program has said and the group hasn't taken, from `#next` on. */
  #queue: { readonly own: number; readonly isText: boolean; readonly content: Uint8Array }[] = [];
  #next = 0;
  #queuedBytes = 0;
  /** How many messages the program has said, and the latest one that the group has taken. */
  #said = 0;
  #own = 0;
  #isLeaving = false;
  #hasRefusedBootstrap = false;

  /** While this is set, the program's messages stay in the queue. The other members are not affected. */
  isHeld = false;

  constructor(
    options: ProgramGroupOptions,
    program: Program,
    network: StandingOutbox,
    now: Millis,
  ) {
    const replica = new Replica(options, program);
    super(
      {
        ...options,
        noun: "group",
        isCareful: true,
        toldWithinMs: TOLD_WITHIN_MS,
        waitingMax: Infinity,
      },
      replica,
      network,
      now,
    );
    this.#replica = replica;
  }

  /** The bytes that wait to be multicast. */
  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  /** How many messages wait to be multicast. */
  get queued(): number {
    return this.#queue.length - this.#next;
  }

  /** The size of the messages that are kept for joiners. */
  get logBytes(): number {
    return this.#replica.logLengthBytes;
  }

  /** The size at which the log is full. */
  get logBytesMax(): number {
    return 2 * this.#replica.heldBytes;
  }

  /** Whether the log has grown a lot since the program was asked for a snapshot. */
  get isSnapshotOverdue(): boolean {
    return this.#replica.isSnapshotOverdue;
  }

  /** Whether the log must not grow further. A joiner that receives a full log first gets time to answer. */
  get isLogFull(): boolean {
    return this.isSnapshotOverdue && this.logBytes >= this.logBytesMax;
  }

  /** Whether another member is known to have the state: it isn't a joiner of this view, or it has
   * multicast something since. */
  get hasOtherCopy(): boolean {
    const newcomers = this.view?.newcomers ?? [];
    return this.members.some(({ id }, place) =>
      id !== this.self.id && (!newcomers.includes(place) || this.#replica.sendersInView.has(id))
    );
  }

  /** Whose programs are behind with their reading, in the order of the view. */
  get behind(): readonly string[] {
    const { behind } = this.#replica;
    if (behind.size === 0) return [];
    return this.members.filter(({ id }) => behind.has(id)).map(({ name }) => name);
  }

  /** How many messages the program has said, including those that weren't sent. */
  get said(): number {
    return this.#said;
  }

  /** Whether the program has to give a snapshot before it can send more. */
  get lacksSnapshot(): boolean {
    return this.#replica.lacksSnapshot;
  }

  /** How many messages the group's sequence has, as far as this member has delivered it. */
  get position(): number {
    return this.#replica.position;
  }

  override get undelivered(): number {
    // `underWay` includes flow control messages, and the program's numbers include refused ones.
    const taken = Math.min(this.underWay, this.#own - this.#replica.ownDelivered);
    return Math.max(0, taken) + this.queued;
  }

  override get view(): View | null {
    return this.#hasRefusedBootstrap ? null : super.view;
  }

  override get figures(): GroupFigures {
    const figures = super.figures;
    return { ...figures, waiting: figures.waiting + this.queued };
  }

  override get deadline(): Millis {
    return this.#mayTake && this.unsentBytes === 0 ? -Infinity : super.deadline;
  }

  /** Multicasts a message of the program, now or as soon as possible. The content must not change
   * afterwards.
   *
   * @throws {Error} This process is leaving. */
  say(isText: boolean, content: Uint8Array): void {
    if (this.#isLeaving) throw new Error("A member that is leaving can't send anything");
    this.#queue.push({ own: ++this.#said, isText, content });
    this.#queuedBytes += content.length;
  }

  /** The program has said something that isn't sent. Its number is taken: programs count all the same. */
  skip(): void {
    this.#said++;
  }

  /** Drops the messages that wait to be multicast, and returns their number. */
  discardQueue(): number {
    const { queued } = this;
    this.#queue = [];
    this.#next = 0;
    this.#queuedBytes = 0;
    return queued;
  }

  /** The state that the program was asked for.
   *
   * @throws {Error} It wasn't. */
  snapshot(snapshot: Snapshot): void {
    this.#replica.compact(snapshot);
  }

  /** The program's answer can't be understood. Returns whether it was asked. */
  missSnapshot(): boolean {
    return this.#replica.missSnapshot();
  }

  /** Asks the program for its state again, after an answer that couldn't be understood. */
  wantSnapshot(): void {
    this.#replica.wantSnapshot();
  }

  /** The program has ended. What it has said is sent all the same, however long the log gets. */
  expectNoSnapshot(): void {
    this.#replica.mayExpectSnapshot = false;
  }

  /** Tells the others that this program is behind with its reading, or isn't any more. */
  fallBehind(isBehind: boolean): void {
    this.#replica.isBehind = isBehind;
    this.#tell(isBehind ? MessageKind.behind : MessageKind.ready);
  }

  /** Answers the news `bootstrap`: this member stops, and never counts as having been in the view. So its
   * manager doesn't record that the group has run. */
  refuseBootstrap(): void {
    this.#hasRefusedBootstrap = true;
    this.abandon();
  }

  override leave(): void {
    this.#isLeaving = true; // What it has said is sent first.
  }

  override tick(now: Millis): void {
    if (this.#replica.isInNewView) this.#beginView();
    while (this.#mayTake && this.unsentBytes < UNSENT_BYTES) {
      const { own, isText, content } = this.#queue[this.#next++]!;
      this.#queuedBytes -= content.length;
      this.#own = own;
      this.#multicast(isText ? MessageKind.text : MessageKind.bytes, content);
    }
    if (2 * this.#next > this.#queue.length) {
      this.#queue = this.#queue.slice(this.#next);
      this.#next = 0;
    }
    if (this.#isLeaving && this.#queue.length === 0) super.leave();
    super.tick(now);
  }

  /** Whether the group may take something that the program has said. */
  get #mayTake(): boolean {
    const { behind, lacksSnapshot, hasConflict } = this.#replica;
    return this.#next < this.#queue.length && !lacksSnapshot && !hasConflict && !this.isHeld &&
      (behind.size === 0 || this.behind.length === 0);
  }

  /** Newcomers may not know who is behind, and whoever has gone holds up nobody. */
  #beginView(): void {
    const { behind, isBehind } = this.#replica;
    this.#replica.isInNewView = false;
    for (const id of behind) if (!this.members.some((each) => each.id === id)) behind.delete(id);
    if (isBehind) this.#tell(MessageKind.behind);
  }

  #tell(kind: number): void {
    const isSayingGoodbye = this.#isLeaving && this.#queue.length === 0;
    if (!isSayingGoodbye && !this.#replica.hasConflict) this.#multicast(kind, NOTHING);
  }

  #multicast(kind: number, content: Uint8Array): void {
    this.multicast(writeMessage(kind, this.sent + 1, this.#own, content));
  }
}

const NOTHING = new Uint8Array(0);

/** What a program has been told, and what newcomers need of it. */
class Replica implements Application {
  readonly #self: number;
  readonly #codec: StateCodec;
  readonly #program: Program;
  readonly #log: ReplicaLog;
  readonly #logBytes: number;
  /** Where a snapshot was asked for; null if the program has got another state since. */
  #wanted: (ReturnType<ReplicaLog["mark"]> | null)[] = [];
  /** Whether the next one isn't wanted yet. */
  #isPatient = false;
  /** The log's length at the first request for a snapshot that is still unanswered. */
  #wantedAtBytes = Infinity;
  /** Spreads the snapshots of a group's programs over time, lest all work on one at once. */
  readonly #spread: number;

  /** The `id` of those who are behind with their reading: whoever comes back with the same name isn't. */
  readonly behind = new Set<number>();
  /** The `id` of those whose messages have been delivered in the present view. */
  readonly sendersInView = new Set<number>();
  isBehind = false;
  isInNewView = false;
  mayExpectSnapshot = true;
  /** Whether the program has read something that the group lacks. It is told nothing more. */
  hasConflict = false;

  constructor(
    { self, codec, order, keepsLog, logBytes = LOG_BYTES }: ProgramGroupOptions,
    program: Program,
  ) {
    this.#logBytes = logBytes;
    this.#self = self.id;
    this.#codec = codec;
    this.#program = program;
    this.#log = new ReplicaLog(order === "lamport" || order === "sequencer", keepsLog);
    this.#spread = 1 + self.id % 100 / 100;
  }

  get hasHistory(): boolean {
    return this.#log.hasHistory;
  }

  get position(): number {
    return this.#log.position;
  }

  /** The number of the program's latest message that was delivered. */
  get ownDelivered(): number {
    return this.#log.ownOf(this.#self);
  }

  get lacksSnapshot(): boolean {
    return this.mayExpectSnapshot && this.#log.lengthBytes >= this.#spread * this.heldBytes;
  }

  get logLengthBytes(): number {
    return this.#log.lengthBytes;
  }

  /** The shortest log at which a program that gives no snapshot may be held. */
  get heldBytes(): number {
    return Math.max(HELD_FACTOR * this.#logBytes, HELD_TO_SNAPSHOT * this.#log.snapshotBytes);
  }

  get isSnapshotOverdue(): boolean {
    return this.#log.lengthBytes - this.#wantedAtBytes >= OVERDUE_FACTOR * this.#logBytes;
  }

  get #wantedBytes(): number {
    return this.#spread * Math.max(this.#logBytes, LOG_TO_SNAPSHOT * this.#log.snapshotBytes);
  }

  deliver(sender: Member, message: Uint8Array): number {
    if (kindOf(message) === -1) return 0;
    this.sendersInView.add(sender.id);
    if (this.#log.note(sender, message)) this.#hear(sender, message);
    this.#shorten();
    return seqOf(message);
  }

  compact(snapshot: Snapshot): void {
    const mark = this.#wanted.shift();
    if (mark === undefined) throw new Error("no snapshot was wanted");
    if (mark !== null) this.#log.compact(snapshot, mark);
    this.#wantedAtBytes = Infinity;
    this.#shorten();
  }

  missSnapshot(): boolean {
    if (this.#wanted.length === 0) return false;
    this.#wanted.shift();
    this.#isPatient = true;
    return true;
  }

  wantSnapshot(): void {
    this.#isPatient = false;
    this.#shorten();
  }

  save(): Uint8Array {
    return this.#codec.encode(this.#log.state);
  }

  restore(bytes: Uint8Array, isMerge: boolean): Restored | null {
    const state = this.#codec.decode(bytes);
    if (state === null) return null;
    const divergence = this.#log.divergence(state, isMerge);
    const { isReset, snapshot, own, missed, seq, lacking } = this.#log.restore(state, this.#self);
    this.#wanted = this.#wanted.map(() => null);
    if (this.#wantedAtBytes < Infinity) {
      this.#wantedAtBytes = Math.min(this.#wantedAtBytes, this.#log.lengthBytes);
    }
    this.hasConflict ||= divergence !== null;
    if (divergence !== null) {
      return { own: seq, again: [], conflict: describeDivergence(divergence) };
    }
    if (this.hasConflict) return { own: seq, again: [] };
    if (isReset) {
      this.behind.clear();
      this.#program.restore(snapshot, own);
    }
    for (const { sender, message } of missed) this.#hear(sender, message);
    this.#shorten();
    return { own: seq, again: lacking };
  }

  describeUnmerged(): string {
    this.hasConflict = true; // The process leaves, so its program's messages must stay queued.
    return describeUnmerged(this.#log.ranges);
  }

  news(news: StandingNews): void {
    if (news.type === "view") {
      this.isInNewView = true;
      this.sendersInView.clear();
    }
    this.#program.news(news);
  }

  /** Asks for a snapshot if the log is long. */
  #shorten(): void {
    if (this.#wanted.length > 0 || this.#isPatient || this.hasConflict) return;
    if (this.#log.lengthBytes < this.#wantedBytes) return;
    this.#wanted.push(this.#log.mark());
    this.#wantedAtBytes = Math.min(this.#wantedAtBytes, this.#log.lengthBytes);
    this.#program.wantSnapshot();
  }

  #hear({ id, name }: Pick<Member, "id" | "name">, message: Uint8Array): void {
    const kind = kindOf(message);
    if (kind === MessageKind.behind) this.behind.add(id);
    else if (kind === MessageKind.ready) this.behind.delete(id);
    else if (!this.hasConflict) {
      const isText = kind === MessageKind.text;
      const content = message.subarray(HEAD_BYTES);
      this.#program.deliver(name, ownOf(message), isText, content, id === this.#self);
    }
  }
}
