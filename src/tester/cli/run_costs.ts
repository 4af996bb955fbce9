/** Measures a run: its statistics, and the costs that limits apply to. */

import type { Costs } from "../checkers/limits.ts";
import { lastDeliveryLatencies } from "../checkers/multicast.ts";
import { computeStaleTimes, SET_SCHEMAS } from "../checkers/sets.ts";
import type { RunRecord } from "../protocol/run_record.ts";
import { LATENESS_WARNING_MS, summarize, type TestRunStats } from "../report/run_summary.ts";
import type { TestSpec } from "./test_options.ts";
import { resolveTestSize } from "./test_settings.ts";

/** On a busy machine, a value is assumed to have been held up on at most this many hops. */
const MAX_LATE_HOPS = 10;

/** Computes the statistics of a run. */
export function summarizeRun(
  { test: { workload }, record }: { readonly test: TestSpec; readonly record: RunRecord },
): TestRunStats {
  if (workload === "multicast") {
    return summarize(record, { delivered: lastDeliveryLatencies(record) });
  }
  if (workload !== "broadcast" && workload !== "g-set") return summarize(record);
  return summarize(record, { stale: computeStaleTimes(record, SET_SCHEMAS[workload]) });
}

/**
 * Measures as Maelstrom's `net/checker.clj` does: the operations include one final read for each
 * client, however often the nodes were read here.
 */
export function measureCosts(test: TestSpec, record: RunRecord, stats: TestRunStats): Costs {
  const loadRequests = record.requests.filter(({ isFinal }) => !isFinal);
  const hasFinalReads = loadRequests.length < record.requests.length;
  const operations = loadRequests.length + (hasFinalReads ? resolveTestSize(test).clients : 0);
  // Without reads, no value is ever seen to be missing.
  const hasReads = loadRequests.some(({ body, outcome }) =>
    body.type === "read" && outcome === "ok"
  );
  const lateMs = stats.lateMs?.p99 ?? 0;
  return {
    msgsPerOp: loadRequests.length === 0 ? null : Number((stats.messages / operations).toFixed(3)),
    latencyMs: hasReads ? stats.staleMs : stats.deliveredMs,
    latencyErrorMs: lateMs < LATENESS_WARNING_MS ? 0 : MAX_LATE_HOPS * lateMs,
  };
}
