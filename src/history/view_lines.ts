/**
 * Formats and parses the view events in a process's log. A view's line comes after the events that
 * happened before the view was installed.
 *
 * ```json
 * {"event":"view","process":1,"number":3,"members":[0,1,5],"left":[{"process":2,"why":"ended"}],"since":1732100000123.4,"at":1732100000171}
 * ```
 *
 * `left`, `restored`, `since` and `at` are omitted if they are unknown, empty or 0.
 */

import type { ProcessId } from "../base/process.ts";
import type { Departure, ViewRecord } from "../base/view_record.ts";
import { isIntegerIn, isObject, isTime, type JsonObject } from "./json_values.ts";
import type { ProcessNumbering } from "./process_numbering.ts";

const DEPARTURE_REASONS: readonly unknown[] = ["left", "ended", "silent"] satisfies Departure[];

export function formatView(process: ProcessId, view: ViewRecord): string {
  const { number, members, left, restored, since, at } = view;
  const line = {
    event: "view",
    process,
    number,
    members,
    ...(left.length === 0 ? {} : { left }),
    ...(restored === 0 ? {} : { restored }),
    ...(Number.isFinite(since) ? { since } : {}),
    ...(Number.isFinite(at) ? { at } : {}),
  };
  return `${JSON.stringify(line)}\n`;
}

/**
 * Parses a view, or returns null if the fields aren't a valid one.
 *
 * @param after The number of events before the view.
 * @param numbering Assigns process numbers.
 */
export function readView(
  fields: JsonObject,
  after: number,
  numbering: ProcessNumbering,
): ViewRecord | null {
  const { number, members, left = [], restored = 0, since = NaN, at = NaN } = fields;
  if (!isIntegerIn(number, 1, Number.MAX_SAFE_INTEGER) || !isIntegerIn(restored, 0, after)) {
    return null;
  }
  if (!Array.isArray(members) || !Array.isArray(left)) return null;
  const isDeparture = (value: unknown) => isObject(value) && DEPARTURE_REASONS.includes(value.why);
  if (!left.every(isDeparture)) return null;
  const view = {
    after,
    restored,
    number,
    members: members.map((member) => numbering.add(member)),
    left: left.map(({ process, why }) => ({ process: numbering.add(process), why })),
    since: isTime(since) ? since : NaN,
    at: isTime(at) ? at : NaN,
  };
  const areProcessesValid = view.members.every((p) => p >= 0) &&
    view.left.every(({ process }) => process >= 0);
  return areProcessesValid ? view : null;
}

/** Returns a copy of the view with its processes renumbered. */
export function renumberView(
  view: ViewRecord,
  renumber: (process: ProcessId) => ProcessId,
): ViewRecord {
  return {
    ...view,
    members: view.members.map(renumber),
    left: view.left.map(({ process, why }) => ({ process: renumber(process), why })),
  };
}
