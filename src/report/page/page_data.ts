/** Reads and unpacks the data embedded in the page. */

import type { EventColumns } from "../event_columns.ts";
import type { EventIndex } from "../model/event_index.ts";
import { indexEvents } from "../model/scene.ts";
import { unpackLog, unpackMatrix } from "../packed_log.ts";
import type { MulticastRunReport } from "../report_data.ts";
import type { LoadedRun } from "./section.ts";

/** Returns the report as JSON, or null if the page has none. */
export function readReportJson(): string | null {
  return document.getElementById("report")?.textContent ?? null;
}

/** Whether this is a live page, which gets its data from the server. */
export function isLive(): boolean {
  return document.getElementById("live") !== null;
}

export function pageRoot(): HTMLElement {
  const root = document.getElementById("page");
  if (root === null) throw new Error("The document has no #page element");
  return root;
}

/**
 * Unpacks all runs, in order.
 *
 * @throws {Error} If a log is corrupt.
 */
export function loadRuns(reports: readonly MulticastRunReport[]): Promise<LoadedRun[]> {
  return Promise.all(reports.map(loadRun));
}

async function loadRun(report: MulticastRunReport): Promise<LoadedRun> {
  const { log, matrix, processes } = report;
  return {
    report,
    events: log === null ? null : await unpackLog(log),
    rounds: matrix === null ? null : await unpackMatrix(matrix, processes.length),
  };
}

const indexCache = new WeakMap<EventColumns, EventIndex>();

/** Returns the cached index of a run's events; null if the run has no logs. */
export function getEventIndex({ events, report }: LoadedRun): EventIndex | null {
  if (events === null) return null;
  if (!indexCache.has(events)) indexCache.set(events, indexEvents(report, events));
  return indexCache.get(events)!;
}
