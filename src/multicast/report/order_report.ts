/**
 * Builds the report data of one run from its journals and verdicts.
 *
 * A report holds a limited, contiguous excerpt of the events and rounds. The excerpt contains the
 * first delivery that violates a required property or, failing that, any property. If nothing is
 * violated, it starts at the beginning.
 */

import type { Millis } from "../../base/process.ts";
import { displayEntry } from "../../history/entry_text.ts";
import { DELIVER, MULTICAST } from "../../history/journal.ts";
import type { NetworkTrace } from "../../history/network_trace.ts";
import type { Run } from "../../history/run.ts";
import {
  chooseExcerptStart,
  findFirstViolation,
  type FirstViolation,
  hasMembershipChange,
  isLocatedByEvent,
  isPropertyRequired,
} from "../../report/checked_properties.ts";
import type { DeliveredRounds } from "../../report/event_columns.ts";
import { LinearOrder } from "../../report/linear_order.ts";
import { packEvents, packRounds } from "../../report/packed_log.ts";
import type {
  MulticastRunReport,
  PackedLog,
  PackedMatrix,
  ReportedProcess,
  ReportedVerdict,
  ReportedView,
} from "../../report/report_data.ts";
import { reconstructViews } from "../../report/reported_views.ts";
import type { RunSummary } from "../../report/run_event.ts";
import type { LinkDelays } from "../history/run_notes.ts";
import { buildLatencyReport } from "./latency_report.ts";

/** The input of a run's report. */
export interface OrderSource {
  readonly summary: RunSummary;
  readonly verdicts: readonly ReportedVerdict[];
  /** The run, which has no journals if no logs were kept. */
  readonly run: Run;
  /** The processes' problems, as sentences without a full stop. */
  readonly problems?: readonly string[];
  /** Process names, by number. An unnamed process 3 is called p3. */
  readonly names: readonly (string | null)[];
  /** The names that identify the processes in third-party logs, in place of process numbers. */
  readonly logNames?: readonly string[] | null;
  /** The processes whose logs may have gaps, since some lines were unreadable. */
  readonly damagedLogs?: ReadonlySet<number>;
  /** Process regions, by number; null where unknown. */
  readonly regions: readonly (string | null)[];
  /** The one-way link delays; null if unknown. */
  readonly delays: LinkDelays | null;
  /** The network trace; null if none was recorded. */
  readonly trace: NetworkTrace | null;
}

export async function buildOrderReport(source: OrderSource): Promise<MulticastRunReport> {
  const { summary, verdicts, run, trace, problems = [] } = source;
  const processes = reportedProcesses(source);
  const hasLogs = run.journals.size > 0;
  const hasViewChanges = hasMembershipChange({ trace, views: summary.views });
  const violation = findFirstViolation(
    hasViewChanges ? verdicts.filter(isPropertyRequired) : verdicts,
  );
  const { latencyOf } = summary;
  // Opaque entries have no multicasts to draw in a space-time diagram.
  const hasDiagram = hasLogs && run.textOf === undefined;
  const excerpt = hasDiagram ? await packLog(run, latencyOf === "last-delivery", violation) : null;
  return {
    summary,
    verdicts,
    processes,
    ...(problems.length === 0 ? {} : { problems }),
    log: excerpt === null ? null : excerpt.log,
    matrix: hasLogs ? await packMatrix(run, violation) : null,
    latency: buildLatencyReport({
      run,
      latencyOf,
      locations: processes.map(({ name, region }) => region ?? name),
      delays: source.delays,
    }),
    trace: trace === null || excerpt === null
      ? trace
      : traceExcerpt(trace, excerpt.from, excerpt.until),
    ...(excerpt === null || excerpt.views === null ? {} : { views: excerpt.views }),
  };
}

function reportedProcesses(
  { run, names, logNames, regions, damagedLogs }: OrderSource,
): ReportedProcess[] {
  return Array.from({ length: run.processes }, (_, process) => ({
    name: names[process] ?? `p${process}`,
    ...(logNames ? { logName: logNames[process]! } : {}),
    region: regions[process] ?? null,
    isComplete: !run.incomplete.has(process),
    ...(damagedLogs?.has(process) ? { isLogDamaged: true } : {}),
    hasLog: run.journals.has(process),
    ...(run.returns?.has(process) ? { previousIncarnation: run.returns.get(process)! } : {}),
  }));
}

export const MAX_REPORT_EVENTS = 30_000;

/** A packed excerpt of the events, and the times of its first and last event. */
export interface LogExcerpt {
  readonly log: PackedLog;
  /** All views; null if the members never changed. */
  readonly views: readonly ReportedView[] | null;
  readonly from: Millis;
  readonly until: Millis;
}

/**
 * Packs the events around the violation, or else around the first view change, or else from the
 * beginning.
 */
export async function packLog(
  run: Run,
  sharesClock: boolean,
  violation: FirstViolation | null,
): Promise<LogExcerpt> {
  const order = new LinearOrder(run, sharesClock);
  const views = reconstructViews(run, order);
  const focusIndex = violation === null
    ? views?.[1]?.installations[0]?.position ?? 0
    : Math.max(0, findViolationIndex(run, order, violation));
  const first = chooseExcerptStart(focusIndex, order.length, MAX_REPORT_EVENTS);
  const events = order.columns(first, MAX_REPORT_EVENTS);
  const startAt = order.startAt ?? 0;
  const log = {
    total: order.length,
    first,
    count: events.kind.length,
    startAt: order.startAt,
    deliveredBefore: countDeliveries(run, order.countBefore(first)),
    base64: await packEvents(events),
  };
  return {
    log,
    views,
    from: first === 0 ? -Infinity : startAt + events.at.reduce((a, b) => Math.min(a, b), Infinity),
    until: log.count === log.total - first
      ? Infinity
      : startAt + events.at.reduce((a, b) => Math.max(a, b), -Infinity),
  };
}

/** Returns the index of the violating event in the linear order, or -1. */
function findViolationIndex(
  run: Run,
  order: LinearOrder,
  { property, delivery }: FirstViolation,
): number {
  const { process, position, message } = delivery;
  if (position < 0) {
    const [sender, seq] = message.split(":").map(Number);
    return order.positionOf(
      sender!,
      findEvent(run, sender!, MULTICAST, (eventSeq) => eventSeq === seq),
    );
  }
  if (isLocatedByEvent(property)) return order.positionOf(process, position);
  let deliveryIndex = 0;
  return order.positionOf(
    process,
    findEvent(run, process, DELIVER, () => deliveryIndex++ === position),
  );
}

/**
 * Returns the index of a process's first event of this kind whose sequence number matches, or -1.
 */
function findEvent(
  run: Run,
  process: number,
  eventKind: number,
  matches: (seq: number) => boolean,
): number {
  const columns = run.journals.get(process)?.columns();
  if (columns === undefined) return -1;
  const { kind, seq } = columns;
  return seq.findIndex((value, i) => kind[i] === eventKind && matches(value));
}

/** Counts the deliveries among each process's first `eventCounts[process]` events. */
function countDeliveries(run: Run, eventCounts: Uint32Array): number[] {
  return Array.from(eventCounts, (count, process) => {
    const kind = run.journals.get(process)?.columns().kind ?? new Uint8Array();
    let deliveryCount = 0;
    for (let i = 0; i < count; i++) {
      if (kind[i] === DELIVER) deliveryCount++;
    }
    return deliveryCount;
  });
}

export const MAX_REPORT_ROUNDS = 5000;
const MAX_REPORT_DELIVERIES = 500_000;

/** Packs the rounds around the violation, or else from the beginning. */
export async function packMatrix(
  run: Run,
  violation: FirstViolation | null,
): Promise<PackedMatrix> {
  const deliveries = Array.from(
    { length: run.processes },
    (_, process) => listDeliveries(run, process),
  );
  const total = Math.max(0, ...deliveries.map(({ seq }) => seq.length));
  const maxRounds = Math.max(
    1,
    Math.min(MAX_REPORT_ROUNDS, Math.floor(MAX_REPORT_DELIVERIES / run.processes)),
  );
  const focusIndex = violation === null || isLocatedByEvent(violation.property)
    ? 0
    : Math.max(0, violation.delivery.position);
  const first = chooseExcerptStart(focusIndex, total, maxRounds);
  const slice = (column: Uint32Array) => column.subarray(first, first + maxRounds);
  const excerpt = deliveries.map(({ sender, seq }) => ({ sender: slice(sender), seq: slice(seq) }));
  const extent = { total, first, count: Math.min(maxRounds, total - first) };
  if (run.textOf === undefined) return { ...extent, base64: await packRounds(excerpt) };
  const { rounds, texts } = indexTexts(excerpt, run.textOf);
  return { ...extent, base64: await packRounds(rounds), texts };
}

/** Lists the distinct texts of opaque entries, and replaces each sender with its text's index. */
function indexTexts(
  excerpt: readonly DeliveredRounds[],
  textOf: NonNullable<Run["textOf"]>,
): { rounds: DeliveredRounds[]; texts: string[] } {
  const indices = new Map<string, number>();
  const indexOf = (text: string): number => {
    if (!indices.has(text)) indices.set(text, indices.size);
    return indices.get(text)!;
  };
  const rounds = excerpt.map(({ sender, seq }) => ({
    sender: sender.map((id, i) => indexOf(textOf(id, seq[i]!))),
    seq: new Uint32Array(seq.length),
  }));
  return { rounds, texts: Array.from(indices.keys(), displayEntry) };
}

/** Returns a process's deliveries, in order. */
function listDeliveries(run: Run, process: number): DeliveredRounds {
  const columns = run.journals.get(process)?.columns();
  if (columns === undefined) return { sender: new Uint32Array(), seq: new Uint32Array() };
  const isDelivery = (_: number, i: number) => columns.kind[i] === DELIVER;
  return { sender: columns.sender.filter(isDelivery), seq: columns.seq.filter(isDelivery) };
}

/**
 * Keeps the flights that were in progress at any time between `from` and `until`, on the trace's
 * clock, and counts the omitted ones. All faults are kept, as there are few.
 */
export function traceExcerpt(trace: NetworkTrace, from: Millis, until: Millis): NetworkTrace {
  const flights = trace.flights.filter(({ sentAt, arrivedAt }) =>
    sentAt <= until && (arrivedAt ?? sentAt) >= from
  );
  return { ...trace, flights, left: trace.left + trace.flights.length - flights.length };
}
