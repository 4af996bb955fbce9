/**
 * Checks a run's cost against limits, as the efficiency exercises of Gossip Glomers do: messages per
 * operation, and the median and maximum stable latency.
 */

import type { Millis } from "../../base/process.ts";
import type { Finding, RunRecord } from "../history/run_history.ts";
import type { CheckResult } from "./check_run.ts";
import { createFinding, inconclusiveFinding, type Property } from "./finding.ts";

/** The largest values that pass. */
export interface Limits {
  readonly maxMsgsPerOp: number | undefined;
  readonly maxMedianLatencyMs: Millis | undefined;
  readonly maxLatencyMs: Millis | undefined;
}

/** What a run cost. A value is null if the run had nothing to measure it by. */
export interface Costs {
  readonly msgsPerOp: number | null;
  readonly latencyMs: { readonly p50: Millis; readonly max: Millis } | null;
  /** How much latency a busy machine may have added. */
  readonly latencyErrorMs: Millis;
}

/** A limit and its measurement. The field names are part of the `trial` JSON event. */
export interface LimitReading {
  readonly property: keyof typeof MEASURES;
  readonly limit: number;
  readonly measured: number | null;
}

const MEASURES = {
  "msgs-per-op": { name: "the number of messages per operation", unit: "" },
  "median-latency": { name: "the median latency", unit: " ms" },
  "max-latency": { name: "the maximum latency", unit: " ms" },
} as const;

/** Whether a property is one of the limits. */
export function isLimit(property: string): boolean {
  return Object.hasOwn(MEASURES, property);
}

/** Returns the limits that are set, each with its measurement. */
export function readLimits(limits: Limits, { msgsPerOp, latencyMs }: Costs): LimitReading[] {
  const candidates = [
    ["msgs-per-op", limits.maxMsgsPerOp, msgsPerOp],
    ["median-latency", limits.maxMedianLatencyMs, latencyMs?.p50 ?? null],
    ["max-latency", limits.maxLatencyMs, latencyMs?.max ?? null],
  ] as const;
  return candidates.flatMap(([property, limit, measured]) =>
    limit === undefined ? [] : { property, limit, measured }
  );
}

/** Formats a reading as a clause: "the median latency was 351.2 ms, and the limit is 400 ms". */
export function describeReading({ property, limit, measured }: LimitReading): string {
  const { name, unit } = MEASURES[property];
  if (measured === null) return `${name} couldn't be measured`;
  const conjunction = measured > limit ? "but" : "and";
  return `${name} was ${measured}${unit}, ${conjunction} the limit is ${limit}${unit}`;
}

/** Adds the limits' findings to a result. A wrong answer remains the reason for the verdict. */
export function checkLimits(
  result: CheckResult,
  record: RunRecord,
  limits: Limits,
  costs: Costs,
): CheckResult {
  const added = readLimits(limits, costs).map((reading) => checkLimit(reading, record, costs));
  const findings = [...result.findings, ...added];
  const violated = added.find(({ outcome }) => outcome === "violated");
  if (result.verdict !== "wrong" && violated !== undefined) {
    return { ...result, findings, verdict: "wrong", reason: violated };
  }
  const undecided = added.find(({ outcome }) => outcome === "inconclusive");
  if (result.verdict === "right" && undecided !== undefined) {
    return { ...result, findings, verdict: "inconclusive", reason: undecided };
  }
  return { ...result, findings };
}

function checkLimit(reading: LimitReading, record: RunRecord, costs: Costs): Finding {
  const { limit, measured } = reading;
  const { name, unit } = MEASURES[reading.property];
  const property: Property = {
    property: reading.property,
    description: `At most ${limit}${unit} is allowed for ${name}`,
  };
  const sentence = describeReading(reading);
  if (measured === null) {
    return inconclusiveFinding(property, `${sentence}, because too few requests succeeded`);
  }
  if (measured <= limit) return createFinding(property, null);
  const isLatency = reading.property !== "msgs-per-op";
  if (isLatency && measured <= limit + costs.latencyErrorMs) {
    return inconclusiveFinding(property, `${sentence}; this machine was too busy to be sure`);
  }
  return createFinding(property, {
    sentence,
    advice: isLatency
      ? "Forward values over fewer hops, or wait less before sending a batch"
      : "Send values in batches, or to fewer nodes",
    requests: [],
    at: record.endedAt,
  });
}
