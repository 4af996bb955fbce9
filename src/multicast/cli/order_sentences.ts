/**
 * The sentences that describe ordered multicast, in the playground and in `--trace`. The caller
 * supplies the names of processes and messages. This module also runs in a web worker.
 */

import type { ProcessId } from "../../base/process.ts";
import type { Blocker, WaitReason } from "../protocol/frame.ts";

/** Created at its first use, which takes a tenth of a process's start-up time. */
let listFormat: Intl.ListFormat | undefined;

/** A longer list of awaited processes is shortened to its first few. */
const MAX_AWAITED_NAMES = 11;
const SHORTENED_NAMES = 3;

const EVENT_VERBS = { multicast: "multicast", receive: "received", deliver: "delivered" };

/** The states of a process that involve no particular message. */
export const PROCESS_NOTES = {
  joining: "outside the group, and asking to join",
  connecting: "connecting to the other members",
  noQuorum: "blocked: it can't reach a majority",
  frozen: "blocked until the view change is done",
  unordered: "delivers on receipt",
} as const;

/** Both functions take a process as the blockers give it: by its position in the view. */
export interface BlockerNames {
  process(position: ProcessId): string;
  /** Names the message of that process which has to be delivered next. */
  nextMessage(position: ProcessId): string;
}

/** "p0, p1 and p2" */
export function listNames(names: readonly string[]): string {
  listFormat ??= new Intl.ListFormat("en-GB");
  return listFormat.format(names);
}

/** "0:1 t=3", or "0:1" if the time is NaN, as in an order without a clock. */
export function withTimestamp(label: string, time: number): string {
  return Number.isNaN(time) ? label : `${label} t=${time}`;
}

/** "p1 received 0:1" */
export function describeMessageEvent(
  process: string,
  kind: keyof typeof EVENT_VERBS,
  message: string,
): string {
  return `${process} ${EVENT_VERBS[kind]} ${message}`;
}

/** "ack t=3", where the time is the clock of the process that acknowledges. */
export function labelAck(time: number): string {
  return withTimestamp("ack", time);
}

/** "ack t=3 from p1 reached p2" */
export function describeArrival(label: string, from: string, to: string): string {
  return `${label} from ${from} reached ${to}`;
}

/** "p0 installed view 2: p0, p1" */
export function describeInstalledView(
  process: string,
  viewNumber: number,
  members: readonly string[],
): string {
  return `${process} installed view ${viewNumber}: ${members.join(", ")}`;
}

/** Describes the wait of a message that has overtaken another one of its sender. */
export function describeGap(sender: string): string {
  return `waiting for an earlier message of ${sender}`;
}

/**
 * "waiting for p1 to reach time 3, and for an ack from p2"; null if nothing blocks the delivery.
 *
 * @param headTime The timestamp at the head of the hold-back queue; NaN without a clock.
 */
export function describeBlockers(
  blockers: readonly Blocker[],
  headTime: number,
  names: BlockerNames,
): string | null {
  const phrases = Array.from(Map.groupBy(blockers, ({ reason }) => reason), ([reason, group]) => {
    const positions = [...new Set(group.map(({ process }) => process))];
    return describeAwaited(reason, positions, headTime, names);
  });
  return phrases.length === 0 ? null : `waiting for ${phrases.join(", and for ")}`;
}

function describeAwaited(
  reason: WaitReason,
  positions: readonly ProcessId[],
  headTime: number,
  names: BlockerNames,
): string {
  const allNames = positions.map((p) => names.process(p));
  const processes = listNames(
    allNames.length <= MAX_AWAITED_NAMES
      ? allNames
      : [...allNames.slice(0, SHORTENED_NAMES), `${allNames.length - SHORTENED_NAMES} more`],
  );
  switch (reason) {
    case "clock":
      return `${processes} to reach time ${headTime}`;
    case "ack":
      // Lamport's order needs every member's ack, and a sequencer only some.
      return Number.isNaN(headTime)
        ? `enough acks from among ${processes}`
        : `an ack from ${processes}`;
    case "position":
      return `the sequencer ${processes} to assign a position`;
    case "message":
      return `${listNames(positions.map((p) => names.nextMessage(p)))}, which must come first`;
  }
}
