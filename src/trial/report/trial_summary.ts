/**
 * A trial in numbers: requests, their latencies, and what they cost in messages.
 *
 * @module
 */

import { percentiles } from "../../multicast/history/latencies.ts";
import { formatCount, formatEach, formatMs } from "../../report/model/formats.ts";
import type { Request, TrialRecord } from "../history/trial_history.ts";

/** In milliseconds. */
export interface Spread {
  readonly p50: number;
  readonly p99: number;
  readonly max: number;
}

/** The requests of one type, without those that were asked in the end. */
export interface RequestSummary {
  readonly type: string;
  readonly asked: number;
  readonly ok: number;
  readonly failed: number;
  readonly unknown: number;
  /** Of those that succeeded; null if none did. */
  readonly latencyMs: Spread | null;
}

/** The numbers. They are fields of a JSON event, too. */
export interface TrialSummary {
  readonly requests: readonly RequestSummary[];
  /** Requests that weren't asked, since all clients of their nodes were waiting. */
  readonly skipped: number;
  /** Between nodes and services. Those of clients don't count. */
  readonly messages: number;
  /** Null without a request. */
  readonly messagesPerRequest: number | null;
  readonly messageTypes: Readonly<Record<string, number>>;
  readonly lost: number;
  readonly cut: number;
  readonly duplicated: number;
  /** Of a set: for how long after its acknowledgement a read still lacked an element. */
  readonly staleMs: Spread | null;
  /** Of a multicast: how long it took until all had delivered it. */
  readonly deliveredMs: Spread | null;
  /** How much later than its link says mpcomm handed a message over; null without messages. */
  readonly lateMs: Spread | null;
}

/** Sums a trial up. */
export function summarize(
  record: TrialRecord,
  times: { readonly stale?: readonly number[]; readonly delivered?: readonly number[] } = {},
): TrialSummary {
  const { skipped, traffic: { messages, types, lost, cut, duplicated, lateness } } = record;
  const requests = record.requests.filter(({ isFinal }) => !isFinal);
  return {
    requests: [...Map.groupBy(requests, ({ body }) => body.type)]
      .map(([type, own]) => summarizeRequests(type, own)).sort((a, b) => a.type < b.type ? -1 : 1),
    skipped,
    messages,
    messagesPerRequest: requests.length === 0 ? null : rounded(messages / requests.length),
    messageTypes: Object.fromEntries([...types].sort(([, a], [, b]) => b - a)),
    lost,
    cut,
    duplicated,
    staleMs: spreadOf(times.stale ?? []),
    deliveredMs: spreadOf(times.delivered ?? []),
    lateMs: latenessOf(lateness),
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
    latencyMs: spreadOf(ok.map(({ askedAt, answeredAt }) => answeredAt - askedAt)),
  };
}

function spreadOf(values: readonly number[]): Spread | null {
  const spread = percentiles(Float64Array.from(values));
  return spread && { p50: rounded(spread.p50), p99: rounded(spread.p99), max: rounded(spread.max) };
}

/** From counts by tenths of a millisecond, rounded up. */
function latenessOf(counts: Uint32Array): Spread | null {
  const total = counts.reduce((sum, count) => sum + count, 0);
  const atRank = (share: number) => {
    let sum = 0;
    return (1 + counts.findIndex((count) => (sum += count) >= share * total)) / 10;
  };
  return total === 0 ? null : { p50: atRank(0.5), p99: atRank(0.99), max: atRank(1) };
}

function rounded(value: number): number {
  return Math.round(1000 * value) / 1000;
}

/** The header and the rows of a table of the requests. */
export function requestTable({ requests }: TrialSummary): [string[], string[][]] {
  return [
    ["request", "asked", "ok", "failed", "unknown", "p50", "p99", "max"],
    requests.map(({ type, asked, ok, failed, unknown, latencyMs }) => [
      type,
      ...[asked, ok, failed, unknown].map(formatCount),
      ...[latencyMs?.p50, latencyMs?.p99, latencyMs?.max].map(formatMs),
    ]),
  ];
}

/** From this lateness on, in milliseconds, latencies say more about the machine than the program. */
const LATE_MS = 20;

/** The other numbers, in sentences. */
export function tellSummary(summary: TrialSummary, isFull: boolean): string[] {
  const { requests, skipped, messages, lost, cut, duplicated, staleMs, deliveredMs, lateMs } =
    summary;
  const asked = requests.reduce((sum, { asked }) => sum + asked, 0);
  const each = asked === 0 || messages === 0 ? "" : `, ${formatEach(messages, asked)} per request`;
  const fates = Object.entries({ "lost": lost, "cut off": cut, "doubled": duplicated })
    .flatMap(([fate, count]) => count === 0 ? [] : `${formatCount(count)} ${fate}`);
  const told = (spread: Spread) =>
    `p50 ${formatMs(spread.p50)}, p99 ${formatMs(spread.p99)}, max ${formatMs(spread.max)}`;
  return [
    `Messages between nodes: ${formatCount(messages)}${each}${
      fates.length === 0 ? "" : `; ${fates.join(", ")}`
    }.`,
    staleMs !== null && `Reads still lacked what was acknowledged after: ${told(staleMs)}.`,
    deliveredMs !== null && `All had delivered a message after: ${told(deliveredMs)}.`,
    skipped > 0 && `Requests left out, since clients were still waiting: ${formatCount(skipped)}.`,
    isFull && "Clients stopped early: their answers had reached 256 MiB.",
    lateMs !== null && lateMs.p99 >= LATE_MS &&
    `This machine was too busy to hand messages over in time; they were late by ${told(lateMs)}.`,
  ].filter((sentence) => sentence !== false);
}
