/**
 * The named group that `mpcomm member` uses. It multicasts a program's messages, passes deliveries
 * to the program, and keeps the snapshot and the log that joiners need.
 *
 * A program that reads too slowly applies backpressure instead of losing messages: its member
 * notifies the other members, which stop multicasting until the program has caught up.
 */

import { ORDER_TRAITS } from "../../base/order_traits.ts";
import type { Millis } from "../../base/process.ts";
import type { Application, RestoreResult } from "../../multicast/protocol/discovery/application.ts";
import { NamedGroup } from "../../multicast/protocol/discovery/named_group.ts";
import type { NamedGroupEvent } from "../../multicast/protocol/discovery/named_group_events.ts";
import type {
  NamedGroupOptions,
  NamedGroupOutbox,
} from "../../multicast/protocol/discovery/named_group_options.ts";
import type { GroupStats } from "../../multicast/protocol/views/group_stats.ts";
import type { Member, View } from "../../multicast/protocol/views/view.ts";
import { type CallListener, CallStamps } from "./call_stamps.ts";
import { describeDivergence, describeFailedMerge } from "./divergence.ts";
import { OrderedReads } from "./ordered_reads.ts";
import {
  encodeProgramMessage,
  MESSAGE_HEADER_BYTES,
  MessageKind,
  readBarrierCount,
  readKind,
  readProgramSeq,
  readSeq,
  writeKind,
} from "./program_message.ts";
import { ProgramQueue } from "./program_queue.ts";
import { ReplicaLog, type ReplicaState, type Snapshot } from "./replica_log.ts";
import { SnapshotRequests } from "./snapshot_requests.ts";

/** A joiner that receives no segment of the state for this long looks for another group. */
const STATE_TIMEOUT_MS: Millis = 60_000;

/**
 * The maximum size of the unsent messages in the `NamedGroup`. Further messages stay in
 * `ProgramGroup`'s queue.
 */
const MAX_UNSENT_BYTES = 2 ** 18;

/** The default for `logSizeBytes`. */
const DEFAULT_LOG_BYTES = 16 * 2 ** 20;
const LOG_SNAPSHOT_FACTOR = 2;

/**
 * A snapshot is overdue once the log has grown by this multiple of `logSizeBytes` since the snapshot
 * was first requested.
 */
const OVERDUE_LOG_FACTOR = 4;

/**
 * A program that provides no snapshot is blocked from sending once the log exceeds both
 * `BLOCKING_LOG_FACTOR` times `logSizeBytes` and `BLOCKING_SNAPSHOT_FACTOR` times the last snapshot's
 * size. The log is full at twice that threshold.
 */
const BLOCKING_LOG_FACTOR = 16;
const BLOCKING_SNAPSHOT_FACTOR = 8;

/** The callbacks to a program. They must not call back into the group. */
export interface Program {
  /** Without it, calls never expire. */
  readonly callListener?: CallListener | undefined;
  /**
   * Delivers a message. `programSeq` is its number among the sending program's messages, from 1.
   * `content` is only valid during the call.
   *
   * @param isSelf Whether the sender is this process. False for an earlier process with the same
   * name.
   */
  deliver(
    sender: string,
    programSeq: number,
    isText: boolean,
    content: Uint8Array,
    isSelf: boolean,
  ): void;
  /**
   * Resets the program to this snapshot, or to its initial state if null. The snapshot includes the
   * program's first `ownCount` messages.
   */
  restore(snapshot: Snapshot | null, ownCount: number): void;
  /** Requests a snapshot of the program's current state. */
  requestSnapshot(): void;
  /** Reports that the first `count` reads may be answered, after the deliveries so far. */
  onReadable?(count: number): void;
  onEvent(event: NamedGroupEvent): void;
}

/** Encodes and decodes states. The wire layer implements it. */
export interface StateCodec {
  encode(state: ReplicaState): Uint8Array;
  /** Returns null for a malformed state. */
  decode(bytes: Uint8Array): ReplicaState | null;
}

export interface ProgramGroupOptions extends
  Omit<
    NamedGroupOptions,
    "noun" | "stateTimeoutMs" | "maxQueuedMessages"
  > {
  readonly codec: StateCodec;
  /** Whether joiners receive the messages that were multicast before they joined. */
  readonly keepsLog: boolean;
  /**
   * A snapshot is requested once the log exceeds both this size and twice the last snapshot. That
   * keeps the cost of snapshots proportional to that of messages.
   *
   * Trade-off: a lower value makes programs spend more time on snapshots; a higher one makes
   * joining slower.
   *
   * @default {16 MiB}
   */
  readonly logBytes?: number | undefined;
}

export class ProgramGroup extends NamedGroup {
  readonly #replica: Replica;
  /** A message is settled once it is passed to `multicast`, which resends it if necessary. */
  readonly #queue: ProgramQueue;
  /** The `programSeq` of the latest message passed to `multicast`. */
  #lastMulticastProgramSeq = 0;
  #isViewHidden = false;
  /** Whether this member has joined in the current view, and hasn't said that it has the state. */
  #isCopyUnconfirmed = false;

  /** While this is set, the program's messages stay in the queue. The other members are not affected. */
  isSendingPaused = false;

  constructor(
    options: ProgramGroupOptions,
    program: Program,
    network: NamedGroupOutbox,
    now: Millis,
  ) {
    const replica = new Replica(options, program);
    super(
      {
        ...options,
        noun: "group",
        stateTimeoutMs: STATE_TIMEOUT_MS,
        maxQueuedMessages: Infinity,
      },
      replica,
      network,
      now,
    );
    this.#replica = replica;
    this.#queue = new ProgramQueue(replica.callStamps);
  }

  get queuedBytes(): number {
    return this.#queue.waitingBytes;
  }

  get queuedCount(): number {
    return this.#queue.waitingCount;
  }

  /** The size of the messages that are kept for joiners. */
  get logSizeBytes(): number {
    return this.#replica.logSizeBytes;
  }

  /** The size at which the log is full. */
  get maxLogBytes(): number {
    return 2 * this.#replica.blockingThresholdBytes;
  }

  /**
   * Whether the log has grown by `OVERDUE_LOG_FACTOR` times `logSizeBytes` since a snapshot was
   * requested.
   */
  get isSnapshotOverdue(): boolean {
    return this.#replica.isSnapshotOverdue;
  }

  /**
   * Whether the log must not grow further. The snapshot has to be overdue too, so a joiner whose
   * received log is already at the maximum size has time to take a snapshot.
   */
  get isLogFull(): boolean {
    return this.isSnapshotOverdue && this.logSizeBytes >= this.maxLogBytes;
  }

  /**
   * Whether another member is known to have the state: that member either didn't join in this view,
   * or has multicast a message since joining.
   */
  get hasOtherCopy(): boolean {
    const joiners = this.view?.joiners ?? [];
    return this.members.some(({ id }, position) =>
      id !== this.self.id && (!joiners.includes(position) || this.#replica.sendersInView.has(id))
    );
  }

  /** The names of the members whose programs are lagging, in view order. */
  get laggingNames(): readonly string[] {
    const { laggingIds } = this.#replica;
    if (laggingIds.size === 0) return [];
    return this.members.filter(({ id }) => laggingIds.has(id)).map(({ name }) => name);
  }

  /** The number of messages that the program has submitted, including rejected ones. */
  get submittedCount(): number {
    return this.#queue.submittedCount;
  }

  /** Whether the program has to provide a snapshot before it can send more. */
  get needsSnapshot(): boolean {
    return this.#replica.needsSnapshot;
  }

  /** The length of the group's sequence, as far as this member has delivered it. */
  get position(): number {
    return this.#replica.position;
  }

  override get undeliveredCount(): number {
    // Both terms are upper bounds: `inFlightCount` includes flow control messages, and the
    // program's sequence numbers include rejected messages.
    const inFlightCount = Math.min(
      this.inFlightCount,
      this.#lastMulticastProgramSeq - this.#replica.lastDeliveredOwnSeq,
    );
    return Math.max(0, inFlightCount) + this.queuedCount;
  }

  override get view(): View | null {
    return this.#isViewHidden ? null : super.view;
  }

  override get stats(): GroupStats {
    const stats = super.stats;
    return { ...stats, undeliveredCount: stats.undeliveredCount + this.queuedCount };
  }

  override get deadline(): Millis {
    const canSend = (this.#canMulticastNext && this.unsentBytes === 0) || this.#canMulticastBarrier;
    return canSend ? -Infinity : super.deadline;
  }

  /**
   * Queues a message of the program for multicast. The content must not change afterwards.
   *
   * @throws {Error} This process is leaving.
   */
  submit(isText: boolean, content: Uint8Array): void {
    this.#queue.submit(isText, content);
  }

  /**
   * Skips the sequence number of a rejected message, since programs count every message that they
   * submit.
   */
  skipSeq(): void {
    this.#queue.skip();
  }

  /**
   * Requests a linearizable read, which `onReadable` answers. It needs a total order. Backpressure
   * doesn't delay it, since it adds nothing to the other programs' backlogs.
   */
  requestRead(): void {
    this.#replica.reads.request();
  }

  /** Drops the queued messages, and returns how many there were. */
  discardQueue(): number {
    return this.#queue.discardWaiting();
  }

  /**
   * Accepts the requested snapshot.
   *
   * @throws {Error} No snapshot was requested.
   */
  acceptSnapshot(snapshot: Snapshot): void {
    this.#replica.compact(snapshot);
  }

  /** Records that the program's snapshot was malformed. Returns whether one had been requested. */
  rejectSnapshot(): boolean {
    return this.#replica.requests.reject();
  }

  /** Requests a snapshot again, after a malformed one. */
  requestSnapshot(): void {
    this.#replica.requestSnapshot();
  }

  /**
   * Must be called when the program has exited. Its queued messages are still sent, regardless of
   * the log's size.
   */
  expectNoSnapshot(): void {
    this.#replica.canProvideSnapshot = false;
  }

  /** Notifies the other members that this program is lagging, or has caught up. */
  setLagging(isLagging: boolean): void {
    this.#replica.isLagging = isLagging;
    this.#sendFlowControl(isLagging ? MessageKind.behind : MessageKind.ready);
  }

  /**
   * Handles the `bootstrap` event by stopping the member. The manager learns from a view that the
   * group has run, so the view is hidden unless this member has run before. A manager that has lost
   * its state can then tell the members that have no marker.
   */
  refuseBootstrap(hasRunBefore = false): void {
    this.#isViewHidden = !hasRunBefore;
    this.abandon();
  }

  override leave(): void {
    this.#queue.isClosed = true; // The queued messages are sent first.
  }

  override tick(now: Millis): void {
    const replica = this.#replica;
    if (replica.hasUnhandledView) this.#onNewView();
    // A member with a full log pauses the group, and can leave only once it knows of another copy.
    if (this.#isCopyUnconfirmed && replica.laggingIds.size > 0) {
      this.#isCopyUnconfirmed = false;
      this.setLagging(replica.isLagging);
    }
    if (replica.isStarting && this.status(now).state !== "receiving-state") {
      replica.isStarting = replica.callStamps?.isStarting(now) ?? false;
    }
    if (this.#canMulticastBarrier) this.multicastUnnumbered(replica.reads.take(), now);
    while (this.#canMulticastNext && this.unsentBytes < MAX_UNSENT_BYTES) {
      const { programSeq, isText, content } = this.#queue.take();
      this.#lastMulticastProgramSeq = programSeq;
      this.#multicast(isText ? MessageKind.text : MessageKind.bytes, content);
    }
    this.#queue.settle(this.#lastMulticastProgramSeq);
    if (this.#queue.isClosed && this.queuedCount === 0) super.leave();
    super.tick(now);
  }

  /** Whether the next queued message may be multicast. */
  get #canMulticastNext(): boolean {
    const { laggingIds, needsSnapshot, hasConflict } = this.#replica;
    return this.queuedCount > 0 && !needsSnapshot && !hasConflict &&
      !this.isSendingPaused &&
      (laggingIds.size === 0 || this.laggingNames.length === 0);
  }

  get #canMulticastBarrier(): boolean {
    return this.#replica.reads.isDue && !this.#replica.hasConflict && this.isWritable;
  }

  /**
   * Notifies joiners if this program is lagging, and forgets the lagging members that have left.
   */
  #onNewView(): void {
    const { laggingIds, isLagging } = this.#replica;
    this.#replica.hasUnhandledView = false;
    const joiners = this.view?.joiners ?? [];
    this.#isCopyUnconfirmed = joiners.some((p) => this.members[p]!.id === this.self.id);
    for (const id of laggingIds) {
      if (!this.members.some((member) => member.id === id)) laggingIds.delete(id);
    }
    if (isLagging) this.#sendFlowControl(MessageKind.behind);
  }

  #sendFlowControl(kind: number): void {
    const hasStartedLeaving = this.#queue.isClosed && this.queuedCount === 0;
    if (!hasStartedLeaving && !this.#replica.hasConflict) this.#multicast(kind, EMPTY_CONTENT);
  }

  #multicast(kind: number, content: Uint8Array): void {
    this.multicast(
      encodeProgramMessage(kind, this.sentCount + 1, this.#lastMulticastProgramSeq, content),
    );
  }
}

const EMPTY_CONTENT = new Uint8Array(0);

/** The replicated state of a program: its log, its snapshots and the backpressure flags. */
class Replica implements Application {
  readonly #selfId: number;
  readonly #codec: StateCodec;
  readonly #program: Program;
  readonly #log: ReplicaLog;
  readonly #minSnapshotThresholdBytes: number;
  /**
   * Staggers the thresholds of a group's members, so that their programs don't all take snapshots
   * at the same time.
   */
  readonly #staggerFactor: number;

  /**
   * The IDs of the members whose programs are lagging. A restarted member has a new ID, even if its
   * name is the same.
   */
  readonly laggingIds = new Set<number>();
  /** The IDs of the members whose messages have been delivered in the current view. */
  readonly sendersInView = new Set<number>();
  /** A request's log position is null if a state has been restored since. */
  readonly requests: SnapshotRequests<{ mark: ReturnType<ReplicaLog["mark"]> | null }>;
  readonly callStamps: CallStamps | undefined;
  readonly reads = new OrderedReads();
  /** Whether the next state is the process's first, and counts as older than its calls. */
  isStarting = true;
  isLagging = false;
  hasUnhandledView = false;
  canProvideSnapshot = true;
  /**
   * Whether the program has read messages that the group is missing. If so, nothing more is
   * delivered to the program.
   */
  hasConflict = false;

  constructor(
    { self, codec, order, keepsLog, logBytes = DEFAULT_LOG_BYTES }: ProgramGroupOptions,
    program: Program,
  ) {
    this.#minSnapshotThresholdBytes = logBytes;
    this.#selfId = self.id;
    this.#codec = codec;
    this.#program = program;
    this.requests = new SnapshotRequests(OVERDUE_LOG_FACTOR * logBytes);
    this.callStamps = program.callListener && new CallStamps(program.callListener);
    this.#log = new ReplicaLog(ORDER_TRAITS[order].isTotal, keepsLog);
    this.#staggerFactor = 1 + self.id % 100 / 100;
  }

  get hasHistory(): boolean {
    return this.#log.hasHistory;
  }

  get position(): number {
    return this.#log.position;
  }

  /** The `programSeq` of the latest delivered message that this program sent. */
  get lastDeliveredOwnSeq(): number {
    return this.#log.getProgramSeq(this.#selfId);
  }

  get needsSnapshot(): boolean {
    return this.canProvideSnapshot &&
      this.#log.lengthBytes >= this.#staggerFactor * this.blockingThresholdBytes;
  }

  get logSizeBytes(): number {
    return this.#log.lengthBytes;
  }

  /** The minimum log size at which a program without a snapshot may be blocked. */
  get blockingThresholdBytes(): number {
    return Math.max(
      BLOCKING_LOG_FACTOR * this.#minSnapshotThresholdBytes,
      BLOCKING_SNAPSHOT_FACTOR * this.#log.snapshotBytes,
    );
  }

  get isSnapshotOverdue(): boolean {
    return this.requests.isOverdue(this.#log.lengthBytes);
  }

  get #snapshotThresholdBytes(): number {
    return this.#staggerFactor *
      Math.max(this.#minSnapshotThresholdBytes, LOG_SNAPSHOT_FACTOR * this.#log.snapshotBytes);
  }

  deliver(sender: Member, message: Uint8Array): number {
    if (readKind(message) === -1) {
      if (sender.id === this.#selfId) this.#deliverBarrier(readBarrierCount(message));
      return 0;
    }
    this.sendersInView.add(sender.id);
    if (this.#log.add(sender, message)) this.#apply(sender, message);
    this.#requestSnapshotIfDue();
    return readSeq(message);
  }

  /** Sequence numbers have no gaps, so an expired call turns into a repeat of the backpressure flag. */
  prepareToSend(message: Uint8Array): void {
    if (readKind(message) > MessageKind.bytes) return;
    if (!this.callStamps?.expire(readProgramSeq(message))) return;
    writeKind(message, this.isLagging ? MessageKind.behind : MessageKind.ready);
  }

  compact(snapshot: Snapshot): void {
    const { mark } = this.requests.accept();
    if (mark !== null) this.#log.compact(snapshot, mark);
    this.#requestSnapshotIfDue();
  }

  requestSnapshot(): void {
    this.requests.resume();
    this.#requestSnapshotIfDue();
  }

  saveState(): Uint8Array {
    return this.#codec.encode(this.#log.state);
  }

  restoreState(bytes: Uint8Array, isMerge: boolean): RestoreResult | null {
    const state = this.#codec.decode(bytes);
    if (state === null) return null;
    const divergence = this.#log.findDivergence(state, isMerge);
    if (!this.isStarting) this.callStamps?.rejoin(state.from.position - this.#log.position);
    const { needsReset, snapshot, ownCount, missedMessages, sentCountInState, toResend } = this.#log
      .restore(
        state,
        this.#selfId,
      );
    if (this.requests.pending !== null) this.requests.pending.mark = null;
    this.requests.rebase(this.#log.lengthBytes);
    this.hasConflict ||= divergence !== null;
    if (divergence !== null) {
      return {
        ownMessageCount: sentCountInState,
        toResend: [],
        conflict: describeDivergence(divergence),
      };
    }
    if (this.hasConflict) return { ownMessageCount: sentCountInState, toResend: [] };
    if (needsReset) {
      this.laggingIds.clear();
      this.#program.restore(snapshot, ownCount);
    }
    for (const { sender, message } of missedMessages) this.#apply(sender, message);
    this.callStamps?.settle(this.lastDeliveredOwnSeq);
    this.isStarting = false;
    this.#requestSnapshotIfDue();
    return { ownMessageCount: sentCountInState, toResend };
  }

  describeUnmerged(): string {
    this.hasConflict = true; // The process leaves, so its program's messages must stay queued.
    return describeFailedMerge(this.#log.ranges);
  }

  onEvent(event: NamedGroupEvent): void {
    if (event.type === "view") {
      this.isStarting = false;
      this.hasUnhandledView = true;
      this.sendersInView.clear();
      this.reads.rewind();
    }
    this.#program.onEvent(event);
  }

  #deliverBarrier(readCount: number): void {
    if (!this.hasConflict && this.reads.deliver(readCount)) this.#program.onReadable?.(readCount);
  }

  #requestSnapshotIfDue(): void {
    if (!this.requests.mayRequest || this.hasConflict) return;
    if (this.#log.lengthBytes < this.#snapshotThresholdBytes) return;
    this.requests.add({ mark: this.#log.mark() }, this.#log.lengthBytes);
    this.#program.requestSnapshot();
  }

  #apply({ id, name }: Pick<Member, "id" | "name">, message: Uint8Array): void {
    const kind = readKind(message);
    if (kind === MessageKind.behind) this.laggingIds.add(id);
    else if (kind === MessageKind.ready) this.laggingIds.delete(id);
    else if (!this.hasConflict) {
      const isText = kind === MessageKind.text;
      const content = message.subarray(MESSAGE_HEADER_BYTES);
      if (id === this.#selfId) this.callStamps?.settle(readProgramSeq(message));
      if (!this.isStarting) this.callStamps?.deliver(content);
      this.#program.deliver(name, readProgramSeq(message), isText, content, id === this.#selfId);
    }
  }
}
