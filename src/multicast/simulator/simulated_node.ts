/**
 * The order simulator's events, its bookkeeping for each process, and checks for invariant
 * violations that a history doesn't show.
 */

import type { IntervalFault, PointFault } from "../../base/fault_plan.ts";
import type { ProcessId } from "../../base/process.ts";
import type { Fault } from "../../simulation/simulator/fault_schedule.ts";
import type { PauseGate } from "../../simulation/simulator/pause_gate.ts";
import type { Micros, VirtualTime } from "../../simulation/simulator/virtual_time.ts";
import { countDelivered, countMulticast } from "./application_state.ts";
import type { UnfinishedProcess } from "./order_simulation_options.ts";
import type { SimulatedProcess } from "./simulated_process.ts";

/** The code of each kind of event in the trace hash. */
const EVENT_CODES = {
  arrive: 1,
  dequeue: 2,
  tick: 3,
  fault: 4,
  recover: 5,
  heal: 6,
  start: 7,
  leave: 8,
  exit: 9,
  "check-quorum": 10,
  "add-firewall": 11,
  "remove-firewall": 12,
  refusal: 13,
  isolate: 14,
} as const;

/** Adds the current event to the trace hash. */
export function traceEvent(time: VirtualTime, kind: keyof typeof EVENT_CODES, process = -1): void {
  time.addToTrace(EVENT_CODES[kind] * 4096 + process + 1);
}

/** A scheduled fault, membership change or phase of the run. */
export type ScheduledEvent =
  | {
    readonly kind: "fault" | "recover" | "add-firewall" | "remove-firewall";
    readonly fault: Fault;
    /** The plan's entry, for a planned crash or pause. */
    readonly planned?: PointFault | IntervalFault | undefined;
  }
  /** `process` is a process number for "leave", and a slot otherwise. */
  | { readonly kind: "leave" | "isolate"; readonly process: number }
  | { readonly kind: "start"; readonly process: number; readonly planned?: PointFault }
  | Refusal
  | { readonly kind: "heal" | "check-quorum" };

/**
 * A refused connection from `process` to `from`, either because `from` has exited ("exit") or
 * because a firewall blocks the connection ("refusal").
 */
export interface Refusal {
  readonly kind: "exit" | "refusal";
  readonly process: ProcessId;
  readonly from: ProcessId;
}

/** One copy of a datagram, in flight from one slot to another. */
export interface Packet {
  readonly from: number;
  readonly to: number;
  readonly sequence: number;
  readonly isDuplicate: boolean;
  readonly bytes: Uint8Array;
}

/** A process, with the simulator's bookkeeping about it. */
export interface SimulatedNode {
  readonly number: ProcessId;
  /**
   * Identifies the machine address. A restarted process gets the same slot, unless it restarts at a
   * new address.
   */
  readonly slot: number;
  readonly process: SimulatedProcess;
  readonly isSlow: boolean;
  hasCrashed: boolean;
  /** Whether the whole machine crashed, so that no connection is reset or refused. */
  isSilentCrash: boolean;
  /**
   * Whether a permanent fault has isolated the process. It then needn't finish, and doesn't count
   * towards a quorum.
   */
  isIsolated: boolean;
  /**
   * Whether the process has crashed, is isolated, has left the group, or knows that all members
   * have finished.
   */
  isDone: boolean;
  hasExited: boolean;
  /** Holds back the packets that arrive during a pause. */
  readonly gate: PauseGate;
  bufferedBytes: number;
  busyUntil: Micros;
  /** Whether a tick is scheduled for the current instant. */
  isTickScheduled: boolean;
  /** When the timer fires; Infinity if it isn't set. */
  timerAt: Micros;
}

/** Returns whether the other processes can reach this one once the network has healed. */
export function isReachable({ hasExited, isIsolated }: SimulatedNode): boolean {
  return !hasExited && !isIsolated;
}

/**
 * Lists the invariant violations at a node, which no network fault can explain: malformed
 * datagrams, corrupted payloads, dropped messages and inconsistent stop markers.
 */
export function findInvariantViolations(
  { process, hasCrashed, number: p }: SimulatedNode,
): string[] {
  const { malformedCount, firstCorruptedMessage, firstDroppedMessage, group } = process;
  return [
    ...(malformedCount > 0 ? [`process ${p} got ${malformedCount} malformed datagrams`] : []),
    ...(firstCorruptedMessage === null ? [] : [
      `process ${p} delivered ${firstCorruptedMessage} with a payload that was never multicast`,
    ]),
    ...(firstDroppedMessage === null
      ? []
      : [`process ${p} got ${firstDroppedMessage} and didn't deliver it`]),
    ...(group.stopMarkerMismatches > 0 && !hasCrashed
      ? [`process ${p} delivered a stop marker that doesn't fit the messages before it`]
      : []),
  ];
}

/** Lists the processes that left before a remaining member had delivered all their messages. */
export function findEarlyLeaves(nodes: readonly SimulatedNode[]): string[] {
  const remainingNodes = nodes.filter((node) =>
    isReachable(node) && node.process.group.areAllFinished
  );
  return nodes.flatMap(({ number: p, hasCrashed, process: { group, journal } }) => {
    if (!group.hasLeft || hasCrashed) return [];
    const multicastCount = countMulticast(journal);
    const laggingNode = remainingNodes.find(({ process }) =>
      countDelivered(process.journal, p) < multicastCount
    );
    return laggingNode === undefined
      ? []
      : [`process ${p} left before process ${laggingNode.number} had all its messages`];
  });
}

/**
 * Removes the processes that wait, directly or indirectly, for a crashed one. If a crashed sender's
 * message is missing somewhere and can't be retransmitted, the whole group blocks.
 */
export function excludeBlockedByCrash(
  crashed: ReadonlySet<ProcessId>,
  unfinished: readonly UnfinishedProcess[],
): UnfinishedProcess[] {
  const crashedOrBlocked = new Set(crashed);
  for (let previousSize = -1; previousSize < crashedOrBlocked.size;) {
    previousSize = crashedOrBlocked.size;
    for (const { process, waitingFor } of unfinished) {
      if (waitingFor.some((p) => crashedOrBlocked.has(p))) crashedOrBlocked.add(process);
    }
  }
  return unfinished.filter(({ process }) => !crashedOrBlocked.has(process));
}

/** Returns whether a process needs others to join or for a quorum, and knows none that can help. */
export function hasNoReachableContacts(p: ProcessId, nodes: readonly SimulatedNode[]): boolean {
  const { isNonMember, view } = nodes[p]!.process.group;
  if (isNonMember) return !canReachMember(p, nodes);
  const ids = view?.members.map(({ id }) => id) ?? [];
  return ids.length > 2 && ids.every((q) => q === p || !isReachable(nodes[q]!));
}

/** A joiner reaches a member directly, or through a contact that can itself join. */
function canReachMember(joiner: ProcessId, nodes: readonly SimulatedNode[]): boolean {
  const known = new Set([joiner]);
  for (const p of known) {
    const { isNonMember, waitingFor } = nodes[p]!.process.group;
    if (!isNonMember) return true;
    for (const q of waitingFor) if (isReachable(nodes[q]!)) known.add(q);
  }
  return false;
}

/** Says why a node has exited, as the reason for a skipped event. */
export function describeExit({ hasCrashed, process }: SimulatedNode): string {
  if (hasCrashed) return "the process had crashed";
  return process.group.hasLeft ? "the process had left" : "the process had finished";
}
