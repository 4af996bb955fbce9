/**
 * What happened in a trial, and the questions that checkers and reports ask about it.
 *
 * @module
 */

import type { FaultSpan } from "../../core/history/network_trace.ts";
import { restartAfter } from "../../core/protocol/fault_plan.ts";
import type { Millis } from "../../core/protocol/process.ts";
import { linksBetween } from "../../multicast/history/fault_trace.ts";
import type { Flight, Request, TrialRecord } from "../protocol/trial_record.ts";

export type { Body, WorkloadName } from "../protocol/messages.ts";
export type { Standing } from "../protocol/settling.ts";
export type * from "../protocol/trial_record.ts";

/** Something that a node wrote to stderr. */
export interface Remark {
  readonly node: number;
  /** When it was read. */
  readonly at: Millis;
  readonly text: string;
}

/** What was kept for people to read. Times count as those of the record do. */
export interface Transcribed {
  /** In the order in which their ways ended. */
  readonly flights: readonly Flight[];
  readonly remarks: readonly Remark[];
  /** Whether nothing was left out for lack of room. */
  readonly isWhole: boolean;
}

/** The verdict on one property. */
export interface Finding {
  readonly property: string;
  /** A sentence without a full stop, like the next two. */
  readonly meaning: string;
  /** Whether the program is wrong if it is violated. */
  readonly isPromised: boolean;
  readonly outcome: "holds" | "violated" | "inconclusive";
  /** How it was violated, or why the trial can't tell; null if it holds. */
  readonly sentence: string | null;
  /** What may have caused that, or what to do. */
  readonly advice: string | null;
  /** Whether a violation would be gone if nodes caught up. */
  readonly mayMend: boolean;
  /** Non-null exactly if it is violated. */
  readonly witness: Witness | null;
}

/** Where a violation can be seen. */
export interface Witness {
  readonly nodes: readonly number[];
  readonly at: Millis;
  readonly requests: readonly Request[];
  /** Places among the trial's deliveries. */
  readonly deliveries: readonly number[];
}

/** The numbers of all nodes. */
export function nodesOf({ nodes }: Pick<TrialRecord, "nodes">): number[] {
  return Array.from({ length: nodes }, (_, node) => node);
}

/** The nodes that crashed for good. */
export function goneIn({ plan: { crashes, restarts }, endedAt }: TrialRecord): ReadonlySet<number> {
  return new Set(
    crashes.filter((crash) => crash.atMs <= endedAt && !restartAfter(restarts, crash))
      .map(({ process }) => process),
  );
}

/** The faults that began before the trial's end, in that order. */
export function faultsIn(record: TrialRecord): FaultSpan[] {
  const { plan: { crashes, restarts, stops, cuts }, requests, endedAt } = record;
  const span = (kind: FaultSpan["kind"], process: number | null, at: Millis, end = Infinity) => (
    { kind, process, links: [], at, end: end <= endedAt ? end : null }
  );
  const faults: FaultSpan[] = [
    ...crashes.map((crash) =>
      span("crash", crash.process, crash.atMs, restartAfter(restarts, crash)?.atMs)
    ),
    ...stops.map(({ process, fromMs, untilMs }) => span("pause", process, fromMs, untilMs)),
    ...cuts.map((cut) => ({
      ...span("cut", null, cut.fromMs, cut.untilMs),
      links: linksBetween(cut.parts),
    })),
  ];
  // Without a request, the trial may never have come to its faults.
  if (requests.length === 0 && record.trouble !== null) return [];
  return faults.filter(({ at }) => at <= endedAt).sort((one, other) => one.at - other.at);
}
