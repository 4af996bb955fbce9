/** The history of a test run, and the queries that checkers and reports share. */

import { blockedLinks, restartAfter } from "../../base/fault_plan.ts";
import type { Millis } from "../../base/process.ts";
import type { FaultSpan } from "../../history/network_trace.ts";
import type { Flight, Request, RunRecord } from "../protocol/run_record.ts";

export type { Rules, WorkloadName } from "../protocol/messages.ts";
export type { InterimVerdict } from "../protocol/convergence.ts";
export type { PacketBody } from "../protocol/sockets/ip_packet.ts";
export type * from "../protocol/run_record.ts";

/** A line that a node wrote to stderr. */
export interface StderrLine {
  readonly node: number;
  /** When the line was read. */
  readonly at: Millis;
  readonly text: string;
}

/** A delivery that a socket program printed. */
export interface LogLine extends StderrLine {
  /** Whether it is evidence for the violation. */
  readonly isWitness: boolean;
}

/**
 * The messages and stderr lines that were kept for the report. Times have the same origin as in the
 * `RunRecord`.
 */
export interface TranscriptData {
  /** In the order in which they arrived or were dropped. */
  readonly flights: readonly Flight[];
  readonly stderrLines: readonly StderrLine[];
  /** Present if and only if the nodes are socket programs. */
  readonly logLines?: readonly LogLine[];
  /** Whether all messages and stderr lines were kept, because no size limit was reached. */
  readonly isComplete: boolean;
}

/** The verdict on one property. */
export interface Finding {
  readonly property: string;
  /** What the property requires. This text, `sentence` and `advice` have no final full stop. */
  readonly description: string;
  /** Whether a violation fails the test. */
  readonly isPromised: boolean;
  readonly outcome: "holds" | "violated" | "inconclusive";
  /**
   * How the property was violated, or why the result is inconclusive. If the property holds: what
   * the check had to leave out, or null. The field name is part of the JSON output.
   */
  readonly sentence: string | null;
  /** The likely cause, or what to do. */
  readonly advice: string | null;
  /** For a failed check of a script, the lines that show what was typed, expected and logged. */
  readonly details?: readonly string[];
  /** Whether the violation would disappear once the nodes catch up. */
  readonly mayResolve: boolean;
  /** Non-null if and only if the property is violated. */
  readonly witness: Witness | null;
}

/** The evidence for a violation. */
export interface Witness {
  readonly nodes: readonly number[];
  readonly at: Millis;
  readonly requests: readonly Request[];
  /** Indices into the record's deliveries. */
  readonly deliveries: readonly number[];
}

export function allNodes({ nodes }: Pick<RunRecord, "nodes">): number[] {
  return Array.from({ length: nodes }, (_, node) => node);
}

/** Returns the nodes that crashed and weren't restarted. */
export function crashedNodes(
  { plan: { crashes, restarts }, endedAt }: RunRecord,
): ReadonlySet<number> {
  return new Set(
    crashes.filter((crash) => crash.atMs <= endedAt && !restartAfter(restarts, crash))
      .map(({ process }) => process),
  );
}

/** Returns the faults that started before the run ended, in time order. */
export function injectedFaults(record: RunRecord): FaultSpan[] {
  const { plan: { crashes, restarts, stops, cuts }, requests, endedAt } = record;
  const createSpan = (
    kind: FaultSpan["kind"],
    process: number | null,
    at: Millis,
    end = Infinity,
  ) => (
    { kind, process, links: [], at, end: end <= endedAt ? end : null }
  );
  const faults: FaultSpan[] = [
    ...crashes.map((crash) =>
      createSpan("crash", crash.process, crash.atMs, restartAfter(restarts, crash)?.atMs)
    ),
    ...stops.map(({ process, fromMs, untilMs }) => createSpan("pause", process, fromMs, untilMs)),
    ...cuts.map((cut) => ({
      ...createSpan("cut", null, cut.fromMs, cut.untilMs),
      links: blockedLinks(cut),
    })),
  ];
  // A run that failed before its first request may never have injected its faults.
  if (requests.length === 0 && record.nodeError !== null && !record.isPlanInjected) return [];
  return faults.filter(({ at }) => at <= endedAt).sort((a, b) => a.at - b.at);
}

/** Whether no fault is planned, and no message has been lost. */
export function isFaultFree({ plan: { crashes, stops, cuts }, traffic }: RunRecord): boolean {
  return crashes.length + stops.length + cuts.length + traffic.lost === 0;
}
