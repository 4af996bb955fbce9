/** Formats a history as a readable timeline. */

import { formatSeconds } from "../../base/format_seconds.ts";
import type { Millis } from "../../base/process.ts";
import {
  listProcessLabels,
  type MemberEvent,
  type MemberHistory,
  type PipeEvent,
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

const BACKLOG_DESCRIPTIONS = {
  none: "keeps up with its input",
  joiner: "falls behind while it catches up",
  member: "falls behind",
} as const;

/** Describes the events of a history, except for checks that changed nothing. */
export function buildTimeline(history: MemberHistory): TimelineEntry[] {
  const labels = listProcessLabels(history);
  return history.filter((event) => !isRoutine(event)).map((event) => {
    const subject = "process" in event && event.process !== null ? `${labels[event.process]} ` : "";
    return {
      at: event.at,
      time: formatSeconds(event.at),
      text: subject + describeEvent(event, labels),
    };
  });
}

export function describeExit({ how, reason }: ProcessExited): string {
  return EXIT_DESCRIPTIONS[how] + (reason === null ? "" : `: ${reason}`);
}

function isRoutine(event: MemberEvent): boolean {
  return event.event === "inspected" || event.event === "leave-polled" && !event.hasTimedOut ||
    event.event === "bootstrap-decided" && !event.isRefused;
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
    case "bootstrap-decided":
      return "refuses to start with empty state";
    case "earlier-run":
      return `learns from the ${event.source} that the group has run before`;
    case "ready":
    case "reading":
      return describePipeEvent(event);
    case "leave-polled":
      return "gives up its graceful leave";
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

export function describePipeEvent(event: PipeEvent): string {
  if (event.event === "ready") return `is ready (${event.origin})`;
  if (event.isBlocking === null) return "has a full log";
  return BACKLOG_DESCRIPTIONS[event.backlog] + (event.isBlocking ? ", and blocks the group" : "");
}
