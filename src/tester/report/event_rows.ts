/**
 * The rows of a test run's diagram: which events pass a filter, and the text of each row. Doesn't
 * use the DOM.
 */

import type { DiagramEvent, EventKind, RunDiagram } from "./diagram_events.ts";

/** The groups of events that can be hidden. */
export const EVENT_GROUPS = {
  "requests and answers": ["request", "answer", "delivery"],
  "messages between nodes": ["send", "arrival"],
  "stderr": ["stderr"],
} as const satisfies Record<string, readonly EventKind[]>;

/** The same, for socket programs. */
export const PACKET_EVENT_GROUPS = {
  "deliveries": ["delivery"],
  "packets": ["send", "arrival"],
  "stderr": ["stderr"],
} as const satisfies Record<string, readonly EventKind[]>;

/** Selects the rows to show. Faults and the violation are always shown. */
export interface RowFilter {
  readonly hiddenKinds: ReadonlySet<EventKind>;
  /** Keeps only events on this lane, or messages from or to it; null for all lanes. */
  readonly lane: number | null;
  /** Keeps only events that contain this text. A number doesn't match part of a longer number. */
  readonly search: string;
}

const OUTCOME_SUFFIXES = {
  arrived: "",
  lost: " (lost)",
  cut: " (cut off)",
  unheard: " (receiver had crashed)",
  underway: " (still in flight at the end)",
} as const;

/**
 * Returns the indices of the events that pass the filter. The two ends of a message are kept or
 * dropped together.
 */
export function filterRows(
  { events }: RunDiagram,
  { hiddenKinds, lane, search }: RowFilter,
): number[] {
  const escapedSearch = search.trim().replace(/[.*+?^${}()|[\]\\]/g, "\\$&");
  const pattern = new RegExp(
    `${/^\d/.test(escapedSearch) ? "(?<!\\d)" : ""}${escapedSearch}${
      /\d$/.test(escapedSearch) ? "(?!\\d)" : ""
    }`,
    "i",
  );
  return [...events.keys()].filter((index) => {
    const event = events[index]!;
    if (event.lane < 0) return true;
    const isOnLane = lane === null || event.lane === lane || event.peer === lane;
    return isOnLane && !hiddenKinds.has(event.kind) && pattern.test(eventText(events, event));
  });
}

/** Returns a message's body, a line of stderr, or a description of the event. */
export function eventText(
  events: readonly DiagramEvent[],
  { text, pairedEvent }: DiagramEvent,
): string {
  return text ?? events[pairedEvent!]!.text!;
}

/** Returns a row's heading, such as "n0 sends to n1 (lost)". */
export function formatEventHeading(lanes: readonly string[], event: DiagramEvent): string {
  const { kind, lane, peer, outcome = "arrived", isDuplicate } = event;
  const name = lanes[lane];
  const peerName = typeof peer === "number" ? lanes[peer] : peer;
  switch (kind) {
    case "request":
      return `${peerName} asks ${name}`;
    case "answer":
      return `${name} answers ${peerName}`;
    case "delivery":
      return `${name} delivers`;
    case "send":
      return `${name} sends to ${peerName}${isDuplicate ? " (duplicate)" : ""}${
        OUTCOME_SUFFIXES[outcome]
      }`;
    case "arrival":
      return `${name} receives from ${peerName}${isDuplicate ? " again" : ""}`;
    case "stderr":
      return `${name}:`;
    default:
      return kind === "violation" ? "✗" : "";
  }
}
