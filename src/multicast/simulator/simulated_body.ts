/**
 * What a simulated world knows about each process besides its own state, and what was wrong there
 * that no history shows.
 *
 * @module
 */

import type { ProcessId } from "../../core/protocol/process.ts";
import type { Fault } from "../../simulation/simulator/fault_schedule.ts";
import type { Micros, VirtualTime } from "../../simulation/simulator/virtual_time.ts";
import { countDelivered, countMulticast } from "./delivery_log.ts";
import type { Unfinished } from "./order_simulation_options.ts";
import type { SimulatedProcess } from "./simulated_process.ts";

/** What can happen, each with its number in trace hashes. */
const EVENT_CODES = {
  arrive: 1,
  served: 2,
  turn: 3,
  fault: 4,
  recover: 5,
  heal: 6,
  start: 7,
  leave: 8,
  death: 9,
  review: 10,
  reject: 11,
  unreject: 12,
  refusal: 13,
  strand: 14,
} as const;

/** Adds the event that is running to the trace hash. */
export function traceEvent(time: VirtualTime, kind: keyof typeof EVENT_CODES, process = -1): void {
  time.note(EVENT_CODES[kind] * 4096 + process + 1);
}

/** A scheduled fault, membership change or phase of the run. */
export type Occasion =
  | { readonly kind: "fault" | "recover" | "reject" | "unreject"; readonly fault: Fault }
  /** `process` is a process number for "leave", and a slot otherwise. */
  | { readonly kind: "start" | "leave" | "strand"; readonly process: number }
  | Refusal
  | { readonly kind: "heal" | "review" };

/** The connection of `process` to `from` is refused, because `from` has died or by a firewall. */
export interface Refusal {
  readonly kind: "death" | "refusal";
  readonly process: ProcessId;
  readonly from: ProcessId;
}

/** One copy of a datagram, between two slots. */
export interface Packet {
  readonly from: number;
  readonly to: number;
  readonly sequence: number;
  readonly isDuplicate: boolean;
  readonly bytes: Uint8Array;
}

/** A process and what happens to it. */
export interface Body {
  readonly number: ProcessId;
  /** Its address. A process that is started again has the same one, unless it moves. */
  readonly place: number;
  readonly process: SimulatedProcess;
  readonly isSlow: boolean;
  crashed: boolean;
  /** Its whole machine crashed, so nobody is told. */
  vanished: boolean;
  /** Behind a fault that never heals, so it needn't finish, and doesn't count towards a quorum. */
  isStranded: boolean;
  /** Crashed, stranded, complete, or not in the group any more. */
  ended: boolean;
  /** Nobody answers there any more. */
  gone: boolean;
  /** Pauses now in effect. */
  pauses: number;
  /** What came while it was paused or busy. */
  waiting: Packet[];
  waitingBytes: number;
  busyUntil: Micros;
  /** Whether it takes a turn before time goes on. */
  isDue: boolean;
  /** When its timer fires; Infinity if it isn't set. */
  wakesAt: Micros;
}

/** Whether a process can take part once the network has healed. */
export function isReachable({ gone, isStranded }: Body): boolean {
  return !gone && !isStranded;
}

/** Garbage on the wire, changed payloads, lost messages: what can't happen in any network. */
export function defectsOf({ process, crashed, number: p }: Body): string[] {
  const { malformed, corrupted, dropped, group } = process;
  return [
    ...(malformed > 0 ? [`process ${p} got ${malformed} malformed datagrams`] : []),
    ...(corrupted === null
      ? []
      : [`process ${p} delivered ${corrupted} with a payload that was never multicast`]),
    ...(dropped === null ? [] : [`process ${p} got ${dropped} and didn't deliver it`]),
    ...(group.inconsistencies > 0 && !crashed
      ? [`process ${p} delivered a stop marker that doesn't fit the messages before it`]
      : []),
  ];
}

/** Who left although somebody who stays lacks a message of theirs. */
export function defectsOfGoodbyes(bodies: readonly Body[]): string[] {
  const staying = bodies.filter((body) => isReachable(body) && body.process.group.complete);
  return bodies.flatMap(({ number: p, crashed, process: { group, journal } }) => {
    if (!group.left || crashed) return [];
    const count = countMulticast(journal);
    const other = staying.find(({ process }) => countDelivered(process.journal, p) < count);
    return other === undefined
      ? []
      : [`process ${p} left before process ${other.number} had all its messages`];
  });
}

/** Without those who wait for a dead process, maybe indirectly: if some lack a message of it, and
 * nobody can send it again, everybody waits for them. */
export function withoutBereaved(
  crashed: ReadonlySet<ProcessId>,
  unfinished: readonly Unfinished[],
): Unfinished[] {
  const excused = new Set(crashed);
  for (let before = -1; before < excused.size;) {
    before = excused.size;
    for (const { process, waitingFor } of unfinished) {
      if (waitingFor.some((p) => excused.has(p))) excused.add(process);
    }
  }
  return unfinished.filter(({ process }) => !excused.has(process));
}

/** Whether a process looks for a group and knows nobody who could still be in it. */
export function isLost(p: ProcessId, bodies: readonly Body[]): boolean {
  const { isOutside, waitingFor } = bodies[p]!.process.group;
  return isOutside && waitingFor.every((other) => !isReachable(bodies[other]!));
}
