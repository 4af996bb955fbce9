/**
 * Targeted faults. They hit the few datagrams and processes that the group depends on at a given
 * moment, and that random faults rarely hit.
 */

import type { Fault } from "../../simulation/simulator/fault_schedule.ts";
import { type Frame, FrameFlag, FrameKind, SegmentKind } from "../protocol/frame.ts";

/** The values of `--aim`, which are part of the command-line interface. */
export const FAULT_TARGETS = [
  "hellos",
  "stops",
  "orders",
  "repairs",
  "requests",
  "acknowledgements",
  "ends",
  "decisions",
  "awaited",
  "relapses",
  "starts",
] as const;

/**
 * A target for faults.
 *
 * - `hellos`: the handshake.
 * - `stops`: stop markers.
 * - `orders`: ordering metadata.
 * - `repairs`: retransmissions.
 * - `requests`: frames without segments that request a reply.
 * - `acknowledgements`: frames without segments that don't request a reply.
 * - `ends`: the announcement that a process has finished.
 * - `decisions`: the decision on the next view. The first process to install the view is isolated.
 * - `awaited`: pauses, crashes and isolation hit the process that most others are waiting for.
 * - `relapses`: recurring faults, which strike again right after recovery.
 * - `starts`: temporary faults start with the run, so that processes start late or can't reach each
 *   other at first.
 */
export type FaultTarget = (typeof FAULT_TARGETS)[number];

/** The loss rate of targeted datagrams, until the network heals. */
export const TARGETED_LOSS_RATE = 0.7;

/**
 * Returns whether the frame matches any of `targets`. Unicast frames are replies, requests and
 * retransmissions.
 */
export function isTargetedFrame(
  targets: readonly FaultTarget[],
  frame: Frame,
  isUnicast: boolean,
): boolean {
  return targets.some((target) => matchesTarget(target, frame, isUnicast));
}

function matchesTarget(
  target: FaultTarget,
  { kind, flags, kinds }: Frame,
  isUnicast: boolean,
): boolean {
  if (kind !== FrameKind.data) return target === "hellos" && kind === FrameKind.hello;
  const isEmpty = kinds.length === 0;
  const isRequest = (flags & FrameFlag.replyRequested) !== 0;
  switch (target) {
    case "stops":
      return kinds.includes(SegmentKind.stop);
    case "orders":
      return kinds.includes(SegmentKind.order);
    case "repairs":
      return isUnicast && !isEmpty;
    case "requests":
      return isEmpty && isRequest;
    case "acknowledgements":
      return isEmpty && !isRequest;
    case "ends":
      return (flags & FrameFlag.done) !== 0;
    default:
      return false;
  }
}

/** Moves the start of a fault to the start of the run, unless the fault is permanent. */
export function moveToStart(fault: Fault): Fault {
  return fault.end === Infinity ? fault : { ...fault, at: 0 };
}
