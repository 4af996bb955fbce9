/**
 * The rows of a trial's diagram: which events pass a filter, and what each row says. No DOM here.
 *
 * @module
 */

import type { EventKind, TrialDiagram, TrialEvent } from "./trial_events.ts";

/** What can be switched off. */
export const EVENT_GROUPS = {
  "requests and answers": ["request", "answer", "delivery"],
  "messages between nodes": ["send", "arrival"],
  "stderr": ["stderr"],
} as const satisfies Record<string, readonly EventKind[]>;

/** What is shown. Faults and the violation always are. */
export interface RowFilter {
  readonly hidden: ReadonlySet<EventKind>;
  /** Only what happens there, or comes from there, or goes there; null for all lanes. */
  readonly lane: number | null;
  /** Only what has this in it. A number is only found as a whole. */
  readonly search: string;
}

const FATES = {
  arrived: "",
  lost: " (lost)",
  cut: " (cut off)",
  unheard: " (it was dead)",
  underway: " (still on its way in the end)",
} as const;

/** The places of the events that pass. Both ends of a message do, or neither. */
export function rowsOf({ events }: TrialDiagram, { hidden, lane, search }: RowFilter): number[] {
  const wanted = search.trim().replace(/[.*+?^${}()|[\]\\]/g, "\\$&");
  const pattern = new RegExp(
    `${/^\d/.test(wanted) ? "(?<!\\d)" : ""}${wanted}${/\d$/.test(wanted) ? "(?!\\d)" : ""}`,
    "i",
  );
  return [...events.keys()].filter((place) => {
    const event = events[place]!;
    if (event.lane < 0) return true;
    const isNear = lane === null || event.lane === lane || event.other === lane;
    return isNear && !hidden.has(event.kind) && pattern.test(textOf(events, event));
  });
}

/** A message's body, a line of stderr, or a sentence. */
export function textOf(events: readonly TrialEvent[], { text, twin }: TrialEvent): string {
  return text ?? events[twin!]!.text!;
}

/** What stands before that: "n0 sends to n1 (lost)". */
export function headOf(lanes: readonly string[], event: TrialEvent): string {
  const { kind, lane, other, fate = "arrived", isDuplicate } = event;
const here = lanes[lane];
const there = typeof other === "number" ? lanes[other] : other;
  switch (kind) {
    case "request":
      return `${there} asks ${here}`;
    case "answer":
      return `${here} answers ${there}`;
    case "delivery":
      return `${here} delivers`;
    case "send":
      return `${here} sends to ${there}${isDuplicate ? " (the network's copy)" : ""}${FATES[fate]}`;
    case "arrival":
      return `${here} gets from ${there}${isDuplicate ? " again" : ""}`;
    case "stderr":
      return `${here}:`;
    default:
      return kind === "violation" ? "✗" : "";
  }
}
