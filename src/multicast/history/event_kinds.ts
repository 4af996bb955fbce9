/**
 * Handles unknown kinds of events in other programs' logs. Most unknown events don't matter, but
 * some may be deliveries under another name.
 */

import { EVENT_KINDS } from "../../history/journal.ts";

export const EXAMPLE_EVENT = '{"event":"deliver","process":1,"sender":0,"seq":1}';

/** Describes the expected format, for errors about logs without events. */
export const EXPECTED_FORMAT_HINT =
  `each line has to be an event such as ${EXAMPLE_EVENT}, or a row of a table ` +
  "that begins with process,sender,seq; other text needs a file for each process, or --pattern";

/** Lists the supported kinds, for errors about logs with other kinds. */
export const SUPPORTED_KINDS_HINT =
  `only ${EVENT_KINDS.map((kind) => JSON.stringify(kind)).join(", ")} ` +
  `are read, as in ${EXAMPLE_EVENT}`;

const MAX_KINDS_SHOWN = 5;
const MAX_KIND_LENGTH = 30;

export type KindCounts = ReadonlyMap<string, number>;

/** Which of the known kinds of events occur in a log. */
export interface KnownEvents {
  readonly hasMulticasts: boolean;
  readonly hasDeliveries: boolean;
}

/**
 * Returns whether a log's unknown events may be multicasts or deliveries under another name.
 *
 * @param othersHaveMulticasts Whether the run's other logs record multicasts.
 */
export function mayHideMessages(
  unknownKinds: KindCounts,
  knownEvents: KnownEvents,
  othersHaveMulticasts: boolean,
): boolean {
  const kinds = [...unknownKinds.keys()];
  if (kinds.length > 0 && !knownEvents.hasDeliveries) return true;
  return kinds.some((kind) =>
    /deliver/i.test(kind) ||
    (othersHaveMulticasts && !knownEvents.hasMulticasts && /cast|^sen[dt]/i.test(kind))
  );
}

/** Sums the counts of unknown events over several logs. */
export function countUnknownEvents(
  logs: readonly { readonly ignoredKindCounts: KindCounts }[],
): KindCounts {
  const counts = new Map<string, number>();
  for (const { ignoredKindCounts } of logs) {
    for (const [kind, count] of ignoredKindCounts) {
      counts.set(kind, (counts.get(kind) ?? 0) + count);
    }
  }
  return counts;
}

/** Formats the kinds with their counts. */
export function formatKindCounts(unknownKinds: KindCounts): string {
  const entries = [...unknownKinds].slice(0, MAX_KINDS_SHOWN).map(([kind, count]) =>
    `${JSON.stringify(kind.slice(0, MAX_KIND_LENGTH))} (${count})`
  );
  return `${entries.join(", ")}${unknownKinds.size > MAX_KINDS_SHOWN ? " and others" : ""}`;
}
