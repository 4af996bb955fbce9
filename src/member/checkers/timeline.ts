/** Formats a history as a readable timeline. */

import type { Millis } from "../../base/process.ts";
import {
  formatTime,
  listProcessLabels,
  type MemberEvent,
  type MemberHistory,
  type ProcessExited,
} from "../history/member_history.ts";

export interface TimelineEntry {
  readonly at: Millis;
  /** `at`, formatted. */
  readonly time: string;
  readonly text: string;
}

const EXIT_DESCRIPTIONS = {
  "crashed": "crashes",
  "left": "has left",
  "leave-failed": "has left with an error",
  "failed": "stops with an error",
} as const;

/** Describes the events of a history, except for the simulator's own inspections. */
export function buildTimeline(history: MemberHistory): TimelineEntry[] {
  const labels = listProcessLabels(history);
  return history.filter(({ event }) => event !== "inspected").map((event) => {
    const subject = "process" in event && event.process !== null ? `${labels[event.process]} ` : "";
    return {
      at: event.at,
      time: formatTime(event.at),
      text: subject + describeEvent(event, labels),
    };
  });
}

export function describeExit({ how, reason }: ProcessExited): string {
  return EXIT_DESCRIPTIONS[how] + (reason === null ? "" : `: ${reason}`);
}

function describeEvent(event: MemberEvent, labels: readonly string[]): string {
  switch (event.event) {
    case "started":
      return `starts at ${event.address}`;
    case "sent":
      return `sends m${event.message}`;
    case "delivered":
      return `delivers m${event.message}`;
    case "restored":
      return `restores a snapshot of ${event.sequence.length} messages`;
    case "view": {
      const members = event.members.map((process) =>
        labels[process] + (event.joiners.includes(process) ? " (joins)" : "")
      );
      return `installs view ${event.number} of group ${event.group}: ${members.join(", ")}`;
    }
    case "bootstrap":
      return "announces a start with empty state";
    case "removed":
      return `accepts the ${event.isWrong ? "wrong " : ""}removal of ${event.name}`;
    case "ended":
      return describeExit(event);
    case "leaving":
      return "is asked to leave";
    case "registered":
      return "registers with the manager";
    case "minority":
      return "warns that it continues without a majority";
    case "manager-reset":
      return "the manager restarts without its stored state";
    case "healed":
      return "the faults end";
    case "inspected":
      return "the group is inspected";
    case "operator-needed":
      return "the group is stuck, and an operator intervenes";
    case "note":
      return event.text;
  }
}
