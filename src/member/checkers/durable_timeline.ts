/** Formats the history of a durable group as a readable timeline. */

import { formatSeconds } from "../../base/format_seconds.ts";
import {
  describeStoredView,
  type DurableEvent,
  type DurableHistory,
  listDurableLabels,
} from "../history/durable_history.ts";
import { describeExit, describePipeEvent, type TimelineEntry } from "./timeline.ts";

export function buildDurableTimeline(history: DurableHistory): TimelineEntry[] {
  const labels = listDurableLabels(history);
  const shown = history.filter((event) => event.event !== "leave-polled" || event.hasTimedOut);
  return shown.map((event) => {
    const subject = "process" in event && event.process !== null ? `${labels[event.process]} ` : "";
    return {
      at: event.at,
      time: formatSeconds(event.at),
      text: subject + describeEvent(event, labels),
    };
  });
}

function describeEvent(event: DurableEvent, labels: readonly string[]): string {
  switch (event.event) {
    case "started":
      return "starts";
    case "sent":
      return `sends m${event.message}`;
    case "delivered":
      return `delivers m${event.message} at position ${event.position}`;
    case "expired":
      return `is told that its call ${event.seq} has expired`;
    case "read-requested":
      return `requests read ${event.count}`;
    case "readable":
      return `answers the reads up to ${event.count}`;
    case "restored":
      return `restores the snapshot of position ${event.position}`;
    case "view-stored":
      return `stores view ${event.number} after entry ${event.baseIndex}: ` +
        describeStoredView(event, labels);
    case "voted":
      return `sends ${event.type} with ballot ${event.ballot} to end view ${event.view}`;
    case "cut-refused":
      return "refuses a view that cuts off committed entries";
    case "view":
      return `tells its program of view ${event.number}`;
    case "ready":
      return "is ready";
    case "reading":
      // A durable group goes on while a minority of its programs lag.
      return event.backlog === "member" ? "falls behind with its input" : describePipeEvent(event);
    case "leaving":
      return "is asked to leave";
    case "left-unsaved":
      return `has no snapshot of its last ${event.count} messages`;
    case "outvoted":
      return "finds that a majority has other values";
    case "no-longer-outvoted":
      return "no longer differs from a majority";
    case "leave-polled":
      return "gives up its graceful leave";
    case "ended":
      return describeExit(event);
    case "damage-found":
      return "finds damage on its disk";
    case "recovered":
      return `an operator recovers the group from the ${event.sequence.length} messages of ` +
        event.name;
    case "rolled-back":
      return `the disks of ${event.names.join(", ")} are rolled back`;
    case "settled":
      return "all members have delivered everything";
    case "note":
      return event.text;
  }
}
