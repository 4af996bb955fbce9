/**
 * What a report says of a trial.
 *
 * @module
 */

import type { FaultSpan } from "../../core/history/network_trace.ts";
import { inMicros } from "../../report/simulated_run.ts";
import {
  faultsIn,
  type Finding,
  type RequestOutcome,
  type Transcribed,
  type TrialRecord,
} from "../history/trial_history.ts";
import { type TrialDiagram, trialDiagram } from "./trial_events.ts";
import type { TrialSummary } from "./trial_summary.ts";

/** A request in the picture of latencies; without an answer, it has none. */
export type TimedRequest = readonly [
  type: string,
  askedAt: number,
  latencyMs: number | null,
  outcome: RequestOutcome,
];

/** The trial's part of a report. */
export interface TrialReport extends TrialDiagram {
  readonly findings: readonly Omit<Finding, "witness">[];
  /** The property that decided; null if the program was right. */
  readonly reason: string | null;
  readonly lastWords: readonly string[];
  readonly summary: TrialSummary;
  /** The numbers in sentences. */
  readonly numbers: readonly string[];
  /** Whether all messages and all of stderr could be kept while it ran. */
  readonly isWhole: boolean;
  /** All of them, or every so many. */
  readonly requests: readonly TimedRequest[];
  readonly faults: readonly FaultSpan[];
  readonly endedAt: number;
}

/** What it is made from. */
export interface TrialReportParts extends Pick<TrialReport, "lastWords" | "summary" | "numbers"> {
  readonly record: TrialRecord;
  readonly transcript: Transcribed;
  readonly findings: readonly Finding[];
  readonly reason: Finding | null;
}

/** More dots than this would stall a browser. */
const REQUESTS_MAX = 4000;

/** Makes it. */
export function trialReport(parts: TrialReportParts): TrialReport {
  const { record, transcript, findings, reason, lastWords, summary, numbers } = parts;
  const faults = faultsIn(record);
  const asked = record.requests.filter(({ isFinal }) => !isFinal);
  const every = Math.ceil(asked.length / REQUESTS_MAX);
  return {
    ...trialDiagram(record, transcript, faults, reason),
    findings: findings.map((each) => each.property === reason?.property ? reason : each)
      .map(({ witness: _, ...finding }) => finding),
    reason: reason?.property ?? null,
    lastWords,
    summary,
    numbers,
    faults,
    isWhole: transcript.isWhole,
    endedAt: inMicros(record.endedAt),
    requests: asked.filter((_, i) => i % every === 0).map((request) => {
      const { body, askedAt, answeredAt, answer, outcome } = request;
      return [body.type, inMicros(askedAt), answer && inMicros(answeredAt - askedAt), outcome];
    }),
  };
}
