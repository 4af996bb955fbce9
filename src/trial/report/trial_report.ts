/** Builds the report data for a test run. */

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

/** A point of the latency chart. The latency is null if there was no answer. */
export type TimedRequest = readonly [
  type: string,
  requestedAt: number,
  latencyMs: number | null,
  outcome: RequestOutcome,
];

export interface TrialReport extends TrialDiagram {
  readonly findings: readonly Omit<Finding, "witness">[];
  /** The property that decided the verdict; null if the program passed. */
  readonly reason: string | null;
  readonly lastWords: readonly string[];
  readonly summary: TrialSummary;
  /** The statistics, as sentences. */
  readonly numbers: readonly string[];
  /** Whether all messages and all of stderr were kept during the run. */
  readonly isWhole: boolean;
  /** All requests, or an even sample of them. */
  readonly requests: readonly TimedRequest[];
  readonly faults: readonly FaultSpan[];
  readonly endedAt: number;
}

export interface TrialReportParts extends Pick<TrialReport, "lastWords" | "summary" | "numbers"> {
  readonly record: TrialRecord;
  readonly transcript: Transcribed;
  readonly findings: readonly Finding[];
  readonly reason: Finding | null;
}

/** More dots than this would stall a browser. */
const REQUESTS_MAX = 4000;

export function trialReport(input: TrialReportParts): TrialReport {
  const {
    record,
    transcript,
    findings,
    reason,
    lastWords: stderrExcerpt,
    summary,
    numbers: statsText,
  } = input;
  const faults = faultsIn(record);
  const loadRequests = record.requests.filter(({ isFinal }) => !isFinal);
  const stride = Math.ceil(loadRequests.length / REQUESTS_MAX);
  return {
    ...trialDiagram(record, transcript, faults, reason),
    findings: findings.map((each) => each.property === reason?.property ? reason : each)
      .map(({ witness: _, ...finding }) => finding),
    reason: reason?.property ?? null,
    lastWords: stderrExcerpt,
    summary,
    numbers: statsText,
    faults,
    isWhole: transcript.isWhole,
    endedAt: inMicros(record.endedAt),
    requests: loadRequests.filter((_, i) => i % stride === 0).map((request) => {
      const { body, askedAt: requestedAt, answeredAt, answer, outcome } = request;
      return [
        body.type,
        inMicros(requestedAt),
        answer && inMicros(answeredAt - requestedAt),
        outcome,
      ];
    }),
  };
}
