/** The statistics of a test run: requests, their latencies, and their cost in messages. */

import { sum, sumBy } from "../../base/sum.ts";
import { percentiles } from "../../multicast/history/latencies.ts";
import { formatAverage, formatCount, formatMs } from "../../report/model/formats.ts";
import type { Request, RunRecord } from "../history/run_history.ts";

/** Percentiles in milliseconds. */
export interface Percentiles {
  readonly p50: number;
  readonly p99: number;
  readonly max: number;
}

/**
 * Statistics of the requests of one type, excluding the final reads. `asked` is the number of
 * requests that were sent.
 */
export interface RequestSummary {
  readonly type: string;
  readonly asked: number;
  readonly ok: number;
  readonly failed: number;
  readonly unknown: number;
  /** The latency of successful requests; null if there were none. */
  readonly latencyMs: Percentiles | null;
}

/**
 * The statistics of a run. The field names, including `asked`, are part of the `trial` JSON event.
 */
export interface TestRunStats {
  readonly requests: readonly RequestSummary[];
  /** Requests that weren't sent because all clients of their node were busy. */
  readonly skipped: number;
  /** Messages between nodes and services, excluding those of clients. */
  readonly messages: number;
  /** Null if there were no requests. */
  readonly messagesPerRequest: number | null;
  readonly messageTypes: Readonly<Record<string, number>>;
  readonly lost: number;
  readonly cut: number;
  readonly duplicated: number;
  /** For sets: how long after an element was acknowledged or first read another read still missed it. */
  readonly staleMs: Percentiles | null;
  /** For multicast: how long it took until all nodes had delivered a message. */
  readonly deliveredMs: Percentiles | null;
  /**
   * How late mpcomm passed messages to their receivers, beyond the link's delay; null if there were
   * no messages.
   */
  readonly lateMs: Percentiles | null;
}

export function summarize(
  record: RunRecord,
  times: { readonly stale?: readonly number[]; readonly delivered?: readonly number[] } = {},
): TestRunStats {
  const { skipped, traffic: { messages, types, lost, cut, duplicated, lateness } } = record;
  const requests = record.requests.filter(({ isFinal }) => !isFinal);
  return {
    requests: [...Map.groupBy(requests, ({ body }) => body.type)]
      .map(([type, typeRequests]) => summarizeRequests(type, typeRequests)).sort((a, b) =>
        a.type < b.type ? -1 : 1
      ),
    skipped,
    messages,
    messagesPerRequest: requests.length === 0
      ? null
      : roundToThousandths(messages / requests.length),
    messageTypes: Object.fromEntries([...types].sort(([, a], [, b]) => b - a)),
    lost,
    cut,
    duplicated,
    staleMs: roundedPercentiles(times.stale ?? []),
    deliveredMs: roundedPercentiles(times.delivered ?? []),
    lateMs: latenessPercentiles(lateness),
  };
}

function summarizeRequests(type: string, requests: readonly Request[]): RequestSummary {
  const { ok = [], failed = [], unknown = [] } = Object.groupBy(requests, ({ outcome }) => outcome);
  return {
    type,
    asked: requests.length,
    ok: ok.length,
    failed: failed.length,
    unknown: unknown.length,
    latencyMs: roundedPercentiles(
      ok.map(({ requestedAt, answeredAt }) => answeredAt - requestedAt),
    ),
  };
}

function roundedPercentiles(values: readonly number[]): Percentiles | null {
  const stats = percentiles(Float64Array.from(values));
  return stats &&
    {
      p50: roundToThousandths(stats.p50),
      p99: roundToThousandths(stats.p99),
      max: roundToThousandths(stats.max),
    };
}

/** Computes percentiles from a histogram in tenths of a millisecond, rounding up. */
function latenessPercentiles(counts: Uint32Array): Percentiles | null {
  const total = sum(counts);
  const quantile = (fraction: number) => {
    let cumulative = 0;
    return (1 + counts.findIndex((count) => (cumulative += count) >= fraction * total)) / 10;
  };
  return total === 0 ? null : { p50: quantile(0.5), p99: quantile(0.99), max: quantile(1) };
}

function roundToThousandths(value: number): number {
  return Math.round(1000 * value) / 1000;
}

/** Returns the header and the rows of the request table. */
export function requestTable({ requests }: TestRunStats): [string[], string[][]] {
  return [
    ["request", "asked", "ok", "failed", "unknown", "p50", "p99", "max"],
    requests.map(({ type, asked, ok, failed, unknown, latencyMs }) => [
      type,
      ...[asked, ok, failed, unknown].map(formatCount),
      ...[latencyMs?.p50, latencyMs?.p99, latencyMs?.max].map(formatMs),
    ]),
  ];
}

/** If messages are at least this late, latencies reflect the machine more than the program. */
export const LATENESS_WARNING_MS = 20;

/** Describes the statistics that aren't in the request table, as sentences. */
export function describeSummary(summary: TestRunStats, hitReplyLimit: boolean): string[] {
  const { requests, skipped, messages, staleMs, deliveredMs } = summary;
  const requestCount = sumBy(requests, ({ asked: requestCount }) => requestCount);
  const perRequest = requestCount === 0 || messages === 0
    ? ""
    : `, ${formatAverage(messages, requestCount)} per request`;
  return [
    `Messages between nodes: ${formatCount(messages)}${perRequest}${describeFaultCounts(summary)}.`,
    staleMs !== null &&
    `Stable latency, until no read missed a value: ${formatPercentiles(staleMs)}.`,
    deliveredMs !== null &&
    `Time until all nodes had delivered: ${formatPercentiles(deliveredMs)}.`,
    skipped > 0 && `Requests skipped because clients were still waiting: ${formatCount(skipped)}.`,
    hitReplyLimit && "Clients stopped early: their answers had reached 256 MiB.",
    ...describeLateness(summary),
  ].filter((sentence) => sentence !== false);
}

/** Returns a suffix such as "; 3 lost, 1 duplicated", which is empty if there were no faults. */
export function describeFaultCounts({ lost, cut, duplicated }: TestRunStats): string {
  const counts = Object.entries({ "lost": lost, "cut off": cut, "duplicated": duplicated })
    .flatMap(([label, count]) => count === 0 ? [] : `${formatCount(count)} ${label}`);
  return counts.length === 0 ? "" : `; ${counts.join(", ")}`;
}

/** Returns a sentence if the machine was too busy, and otherwise none. */
export function describeLateness({ lateMs }: TestRunStats): string[] {
  if (lateMs === null || lateMs.p99 < LATENESS_WARNING_MS) return [];
  const lateness = formatPercentiles(lateMs);
  return [`This machine was too busy to pass messages on in time; they were late by ${lateness}.`];
}

function formatPercentiles({ p50, p99, max }: Percentiles): string {
  return `p50 ${formatMs(p50)}, p99 ${formatMs(p99)}, max ${formatMs(max)}`;
}

/** Returns the words that a failed check of a script is about, which its sentence quotes. */
export function listQuotedWords(sentence: string): string[] {
  return Array.from(sentence.matchAll(/“(.+?)”|"(.+?)"/g), ([, curly, plain]) => curly ?? plain!);
}
