/**
 * One simulated process: the real endpoint and protocol, with a workload. Its events go into a
 * journal for the checkers.
 */

import { assert } from "../../base/assert.ts";
import type { PointFault } from "../../base/fault_plan.ts";
import { ORDER_TRAITS } from "../../base/order_traits.ts";
import type { Millis, Order, ProcessId } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import { SAFE_DATAGRAM_BYTES } from "../../codec/tuples.ts";
import { Journal } from "../../history/journal.ts";
import type { VirtualTime } from "../../simulation/simulator/virtual_time.ts";
import type { Network, Source } from "../endpoint/group_endpoint.ts";
import { MAX_MULTICASTS_PER_TURN, WorkloadEndpoint } from "../endpoint/workload_endpoint.ts";
import { type BallotEvent, type BallotMessage, isBallotMessage } from "../history/ballot_log.ts";
import { JournalState, MAX_ENCODED_PROCESSES } from "../history/journal_state.ts";
import { type Frame, FrameKind, type FrameOutbox } from "../protocol/frame.ts";
import { GROUP_LIMITS, type GroupLimits } from "../protocol/limits.ts";
import type { Member } from "../protocol/views/view.ts";
import type { ViewMessage } from "../protocol/views/view_messages.ts";
import { smallGroupSizeOf, type ViewOptions } from "../protocol/views/view_options.ts";
import {
  type ViewSyncEvent,
  ViewSyncGroup,
  type ViewSyncOutbox,
} from "../protocol/views/view_sync_group.ts";
import { Workload, type WorkloadOptions } from "../protocol/workload.ts";
import type { Connect } from "../wire/channel_connections.ts";
import { type FaultTarget, isTargetedFrame } from "./fault_targets.ts";
import { RELEASED_LIMITS } from "./released_processes.ts";
import { getSlot, type SharedDatagramBuffers, type Transmit } from "./simulated_channels.ts";

/** The minimum fragment size. It applies even if datagrams then exceed their intended size. */
const MIN_FRAGMENT_BYTES = 64;

/** The ID of the only simulated group, which is also the run number of its first view. */
export const SIMULATED_RUN = 1;

/** Creates one process's group endpoint. A planted bug supplies a variant. */
export type MakeGroup = (
  self: Member,
  options: ViewOptions,
  outbox: ViewSyncOutbox,
) => ViewSyncGroup;

/** The events that a process reports to the simulation, apart from datagrams. */
export interface ProcessListener {
  /** The process has opened liveness connections to `members`. */
  onConnect(process: ProcessId, members: readonly Member[]): void;
  /** The process has installed a view or has been excluded. */
  onViewChange(process: ProcessId, event: ViewSyncEvent): void;
  /** The process is sending a Paxos message to `slot`. Returns whether to transmit it. */
  interceptBallot(slot: number, message: BallotMessage, bytes: Uint8Array): boolean;
}

export interface SimulatedProcessOptions extends WorkloadOptions {
  readonly member: Member;
  /** The initial size of the group. */
  readonly size: number;
  readonly order: Order;
  /** See `ViewOptions.sequencer`. */
  readonly sequencer?: string | undefined;
  /** The messages to multicast in addition to the workload's, sorted by time. */
  readonly plannedSends: readonly PointFault[];
  /** The stop marker isn't multicast before this time. */
  readonly earliestStopMs: Millis;
  readonly payloadBytes: number;
  readonly maxDatagramBytes: number;
  readonly isLocal: boolean;
  /** The path MTU that the system reports, if any. */
  readonly systemMtuBytes: number | null;
  /** The failure timeout; Infinity if membership is fixed. */
  readonly failureTimeoutMs: Millis;
  readonly makeGroup?: MakeGroup | undefined;
  readonly limits: Partial<GroupLimits>;
  /** Whether the process behaves like a peer without the relay. */
  readonly isReleased: boolean;
  /** Draws the intervals between multicasts. */
  readonly random: Random;
  /** The virtual time, to whose trace hash the process adds each delivery. */
  readonly time: VirtualTime;
  readonly faultTargets: readonly FaultTarget[];
  readonly datagrams: SharedDatagramBuffers;
  readonly transmit: Transmit;
  readonly connect: Connect | undefined;
  readonly listener: ProcessListener;
  /** The log of all processes' Paxos messages. */
  readonly ballots: BallotEvent[];
}

export class SimulatedProcess extends WorkloadEndpoint implements ViewSyncOutbox {
  readonly #options: SimulatedProcessOptions;
  readonly #self: ProcessId;
  /** Whether faults are aimed at the frame or message that is being sent. */
  #isTargeted = false;
  readonly #workload: Workload;
  readonly #journalState: JournalState;
  #isInProtocolCall = false;
  /** The virtual time of the latest call into the protocol. */
  #now: Millis = 0;

  readonly group: ViewSyncGroup;
  readonly journal: Journal;
  readonly plannedSends: readonly PointFault[];
  /** The sequence number of each planned message that has been multicast. */
  readonly plannedSeqs = new Map<PointFault, number>();
  /** Whether the process is leaving or has left. */
  isLeaving = false;
  /** The first delivery whose payload differs from what its sender multicast; null if none. */
  firstCorruptedMessage: string | null = null;
  /** The first best-effort message that arrived but wasn't delivered; null if none. */
  firstDroppedMessage: string | null = null;
  /**
   * For best-effort multicast: the highest sequence number received from each sender, and the keys
   * of all delivered messages.
   */
  readonly #highestSeqs: number[];
  readonly #deliveredKeys = new Set<string>();

  constructor(options: SimulatedProcessOptions) {
    const { member, size, order, limits, failureTimeoutMs, datagrams, transmit } = options;
    const network: Network = {
      datagramBytes: options.maxDatagramBytes,
      isLocal: options.isLocal,
      send: (bytes, to) => transmit(getSlot(to), bytes, this.#isTargeted),
      connect: options.connect,
      readMtu: () => options.systemMtuBytes,
      allocator: datagrams.allocator,
    };
    const messageBytes = options.isReleased ? null : maxMessageBytes(options);
    super(order, datagrams.viewMessageCache, network, messageBytes);
    const makeGroup = options.makeGroup ?? makeRealGroup;
    this.#options = options;
    this.#self = member.id;
    this.journal = new Journal(member.id);
    this.#journalState = new JournalState(this.journal, MAX_ENCODED_PROCESSES);
    this.plannedSends = options.plannedSends;
    this.#highestSeqs = new Array(size).fill(0);
    this.group = makeGroup(member, {
      ...this.pathHints,
      order,
      sequencer: options.sequencer,
      fragmentBytes: (size) => Math.max(MIN_FRAGMENT_BYTES, this.fragmentBytes(size)),
      limits: { ...this.pathHints.limits, ...limits, ...options.isReleased && RELEASED_LIMITS },
      failureTimeoutMs,
    }, this);
    this.#workload = new Workload(options, options.random);
  }

  /** Starts the group with these initial members. */
  bootstrap(members: readonly Member[]): void {
    this.group.create(SIMULATED_RUN, members, 0);
  }

  /** Gives a command to the group. The caller must schedule a turn. */
  act(now: Millis, command: (group: ViewSyncGroup) => void): void {
    this.#enterProtocol(now);
    command(this.group);
    this.#isInProtocolCall = false;
  }

  protected handleMessage(message: ViewMessage, _source: Source, now: Millis): boolean {
    const { ballots } = this.#options;
    if (isBallotMessage(message)) ballots.push({ kind: "received", process: this.#self, message });
    this.#enterProtocol(now);
    const isValid = this.group.receive(message, now);
    this.#isInProtocolCall = false;
    return isValid;
  }

  protected handleFrame(run: number, frame: Frame, now: Millis): boolean {
    this.#enterProtocol(now);
    const isValid = this.group.receiveFrame(run, frame, now);
    this.#isInProtocolCall = false;
    if (isValid && frame.kind === FrameKind.bestEffort) this.#checkBestEffort(frame);
    return isValid;
  }

  /**
   * Checks that an unfragmented best-effort message was delivered, unless it was too old for
   * duplicate detection.
   */
  #checkBestEffort({ from, bestEffortSeq, fragmentCount }: Frame): void {
    if (fragmentCount > 1) return;
    const { dedupWindow = GROUP_LIMITS.dedupWindow } = this.#options.limits;
    const isBeyondDedupWindow = bestEffortSeq <= this.#highestSeqs[from]! - dedupWindow;
    this.#highestSeqs[from] = Math.max(this.#highestSeqs[from]!, bestEffortSeq);
    const key = `${from}:${bestEffortSeq}`;
    if (!isBeyondDedupWindow && !this.#deliveredKeys.has(key)) this.firstDroppedMessage ??= key;
  }

  /** The next time at which the protocol or the workload has work. */
  get deadline(): Millis {
    const { group } = this;
    const workload = this.#workload;
    const nextAt = Math.min(workload.nextAt, this.#nextPlannedSendMs);
    const { deadline } = group;
    if (workload.nextAt === Infinity && group.state === "running") {
      if (workload.remainingCount > 0) return -Infinity; // The workload still has to start.
      if (nextAt === Infinity) return Math.min(deadline, this.#options.earliestStopMs);
    }
    return deadline <= nextAt || !group.isWritable ? deadline : nextAt;
  }

  /** Counts the planned messages that are due, but that the process couldn't multicast yet. */
  countOverdueSends(now: Millis): number {
    return this.plannedSends.slice(this.plannedSeqs.size).filter(({ atMs }) => atMs <= now).length;
  }

  get #nextPlannedSendMs(): Millis {
    return this.plannedSends.at(this.plannedSeqs.size)?.atMs ?? Infinity;
  }

  /**
   * Multicasts the messages that are due, and the stop marker after the last one. Returns whether
   * it sent anything.
   */
  protected multicastDue(now: Millis): boolean {
    const { group } = this;
    if (group.state !== "running") return false;
    const { payloadBytes, earliestStopMs } = this.#options;
    const workload = this.#workload;
    workload.start(now);
    const previousCount = group.multicastCount;
    while (
      Math.min(workload.nextAt, this.#nextPlannedSendMs) <= now && group.isWritable &&
      group.multicastCount < previousCount + MAX_MULTICASTS_PER_TURN
    ) {
      const seq = group.multicastCount + 1;
      if (workload.nextAt <= now) workload.recordMulticast(now);
      else this.plannedSeqs.set(this.plannedSends[this.plannedSeqs.size]!, seq);
      group.multicast(makePayload(this.#self, seq, payloadBytes), now);
    }
    const isDone = workload.remainingCount === 0 && this.#nextPlannedSendMs === Infinity &&
      now >= earliestStopMs;
    if (isDone) group.stop(now);
    return group.multicastCount > previousCount || isDone;
  }

  override endTurn(now: Millis): void {
    this.#enterProtocol(now);
    super.endTurn(now);
    this.#isInProtocolCall = false;
  }

  #enterProtocol(now: Millis): void {
    assert(!this.#isInProtocolCall, "an outbox doesn't call back into the protocol");
    this.#isInProtocolCall = true;
    this.#now = now;
  }

  // --- outbox

  open(run: number, members: readonly Member[], self: ProcessId): FrameOutbox {
    const { faultTargets, listener } = this.#options;
    const channel = this.channels.open(run, members, self);
    listener.onConnect(this.#self, members);
    return {
      send: (to, frame) => {
        this.#isTargeted = isTargetedFrame(faultTargets, frame, true);
        channel.send(to, frame);
      },
      sendToAll: (frame) => {
        this.#isTargeted = isTargetedFrame(faultTargets, frame, false);
        channel.sendToAll(frame);
      },
      tcp: channel.tcp,
    };
  }

  close(run: number): void {
    this.channels.close(run);
  }

  sendViewMessage(to: Member, message: ViewMessage): void {
    const { faultTargets, datagrams, ballots, listener } = this.#options;
    if (isBallotMessage(message)) {
      ballots.push({ kind: "sent", message });
      const bytes = datagrams.viewMessageCache.encode(message);
      if (!listener.interceptBallot(getSlot(to), message, bytes)) return;
    }
    this.#isTargeted = message.body.type === "decided" && faultTargets.includes("decisions");
    this.sendMessage(to, message);
  }

  onMulticast(seq: number, time: number, sizeBytes: number): void {
    this.journal.multicast(seq, time, this.#now, sizeBytes);
  }

  onReceive(sender: ProcessId, seq: number, time: number): void {
    this.journal.receive(sender, seq, time, this.#now);
  }

  deliver(sender: ProcessId, seq: number, time: number, payload: Uint8Array): void {
    this.journal.deliver(sender, seq, time, this.#now);
    this.#options.time.addToTrace(sender * this.#options.size + this.#self);
    this.#options.time.addToTrace(seq);
    this.#options.time.addToTrace(time);
    if (!ORDER_TRAITS[this.#options.order].isReliable) this.#deliveredKeys.add(`${sender}:${seq}`);
    if (!isExpectedPayload(sender, seq, this.#options.payloadBytes, payload)) {
      this.firstCorruptedMessage ??= `${sender}:${seq}`;
    }
  }

  saveState(): Uint8Array {
    return this.#journalState.save();
  }

  restoreState(state: Uint8Array): void {
    this.#journalState.restore(state);
  }

  onEvent(event: ViewSyncEvent): void {
    this.#options.listener.onViewChange(this.#self, event);
    if (event.type === "outside") {
      const { self } = this.group;
      this.#options.ballots.push({
        kind: "ended",
        member: { ...self, incarnation: self.incarnation - 1 },
      });
    }
    if (event.type !== "view" || this.#options.failureTimeoutMs === Infinity) return;
    this.#journalState.recordView(event, event.blockedSince, this.#now);
  }
}

/** With tiny datagrams, even the member lists of a group just above the small size need parts. */
function maxMessageBytes({ size, limits, maxDatagramBytes }: SimulatedProcessOptions): number {
  const isLarge = size > smallGroupSizeOf({ limits });
  return isLarge ? maxDatagramBytes : Math.max(maxDatagramBytes, SAFE_DATAGRAM_BYTES);
}

function makeRealGroup(...args: Parameters<MakeGroup>): ViewSyncGroup {
  return new ViewSyncGroup(...args);
}

/** Payloads up to this size are slices of `BYTE_PATTERN`. */
const MAX_SLICE_BYTES = 8192;

/** The bytes 0 to 255, repeated. */
const BYTE_PATTERN = Uint8Array.from({ length: MAX_SLICE_BYTES + 256 }, (_, i) => i);

/**
 * Returns the payload of message `seq` of `sender`. Each byte depends on the message and on the
 * byte's offset.
 */
function makePayload(sender: ProcessId, seq: number, sizeBytes: number): Uint8Array {
  const firstByte = (sender * 31 + seq * 7) & 0xff;
  if (sizeBytes <= MAX_SLICE_BYTES) return BYTE_PATTERN.subarray(firstByte, firstByte + sizeBytes);
  return Uint8Array.from({ length: sizeBytes }, (_, i) => firstByte + i);
}

function isExpectedPayload(
  sender: ProcessId,
  seq: number,
  sizeBytes: number,
  payload: Uint8Array,
): boolean {
  if (payload.length !== sizeBytes) return false;
  const firstByte = sender * 31 + seq * 7;
  for (let i = 0; i < sizeBytes; i++) if (payload[i] !== ((firstByte + i) & 0xff)) return false;
  return true;
}
