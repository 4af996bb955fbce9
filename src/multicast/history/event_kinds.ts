/**
 * Unknown kinds of events in the logs of other programs. Most don't matter, but some may be
 * deliveries under another name.
 *
 * @module
 */

import { EVENT_KINDS } from "../../core/history/journal.ts";

/** What a delivery looks like. */
export const EXAMPLE = '{"event":"deliver","process":1,"sender":0,"seq":1}';

/** How to write events, for messages about logs without any. */
export const EXPECTED = `each line has to be an event such as ${EXAMPLE}, or a row of a table ` +
  "that begins with process,sender,seq";

/** Which events are read, for messages about logs with others. */
export const UNDERSTOOD = `only ${EVENT_KINDS.map((kind) => JSON.stringify(kind)).join(", ")} ` +
  `are read, as in ${EXAMPLE}`;

const KINDS_SHOWN = 5;
const KIND_LENGTH_MAX = 30;

/** How many events of each kind there are. */
export type KindCounts = ReadonlyMap<string, number>;

/** What a log's known events are. */
export interface KnownEvents {
  readonly multicasts: boolean;
  readonly deliveries: boolean;
}

/** Whether events of other kinds may be multicasts or deliveries that the log lacks.
 *
 * @param isNoted Whether the other logs note multicasts. */
export function hidesMessages(others: KindCounts, own: KnownEvents, isNoted: boolean): boolean {
  const kinds = [...others.keys()];
  if (kinds.length > 0 && !own.deliveries) return true;
  return kinds.some((kind) =>
    /deliver/i.test(kind) || (isNoted && !own.multicasts && /cast|^sen[dt]/i.test(kind))
  );
}

/** Adds up the events of other kinds in several logs. */
export function countOthers(logs: readonly { readonly others: KindCounts }[]): KindCounts {
  const counts = new Map<string, number>();
  for (const { others } of logs) {
    for (const [kind, count] of others) counts.set(kind, (counts.get(kind) ?? 0) + count);
  }
  return counts;
}

/** Lists kinds with their numbers of events. */
export function listKinds(others: KindCounts): string {
  const found = [...others].slice(0, KINDS_SHOWN).map(([kind, count]) =>
    `${JSON.stringify(kind.slice(0, KIND_LENGTH_MAX))} (${count})`
  );
  return `${found.join(", ")}${others.size > KINDS_SHOWN ? " and others" : ""}`;
}
