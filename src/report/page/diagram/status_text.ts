/** Describes what the diagram shows and what it omits. */

import { formatInteger } from "../../../base/plural.ts";
import { EXTENT_SUFFIX } from "../../model/event_text.ts";
import type { MessageFilter } from "../../model/message_filter.ts";
import type { RenderFrame } from "./frame.ts";
import type { PaintedLines } from "./message_lines.ts";
import { isDense, type VisibleEvents } from "./paint_marks.ts";

/** The content of a frame. */
export interface FrameContents {
  readonly visible: VisibleEvents;
  readonly paintedLines: PaintedLines;
  readonly filter: MessageFilter;
  /** Whether the excerpt note already says which processes and messages are shown. */
  readonly isExcerpt: boolean;
}

/** Describes a frame, in sentences. */
export function formatStatus(
  frame: RenderFrame,
  { visible, paintedLines, filter, isExcerpt }: FrameContents,
): string {
  return [
    describeClocks(frame),
    describeEvents(frame, visible, isExcerpt),
    describeLog(frame),
    isExcerpt ? "" : describeFilter(frame, visible, filter),
    isDense(frame, visible)
      ? "The height of the bars shows how many events there are; zoom in to see each one."
      : "",
    paintedLines.stride > 1
      ? `Only one in ${paintedLines.stride} messages has its lines drawn; zoom in to see all.`
      : "",
    describeQueues(frame),
    describeTrace(frame),
  ].filter((sentence) => sentence !== "").join(" ");
}

function describeClocks({ axis, scene: { sharesClock } }: RenderFrame): string {
  if (axis.kind === "order" || sharesClock) return "";
  return "⚠ The processes' clocks may disagree: on this axis, a message may seem to arrive before it was " +
    "multicast. Compare only times of the same process.";
}

function describeEvents(
  { scene: { index, report } }: RenderFrame,
  visible: VisibleEvents,
  isExcerpt: boolean,
): string {
  const total = report.log?.total ?? index.length;
  const firstIndex = report.log?.first ?? 0;
  const { countInWindow, first: firstVisible, last: lastVisible } = visible;
  if (isExcerpt) {
    return `${formatInteger(visible.events.length)} of ${formatInteger(total)} events shown.`;
  }
  if (countInWindow === 0) return `None of the ${formatInteger(total)} events is in this window.`;
  if (countInWindow !== lastVisible - firstVisible + 1) {
    return `${formatInteger(countInWindow)} of ${formatInteger(total)} events shown.`;
  }
  return `Events ${formatInteger(firstIndex + firstVisible + 1)} to ${
    formatInteger(firstIndex + lastVisible + 1)
  } of ` +
    `${formatInteger(total)} shown.`;
}

function describeLog({ scene: { index, report: { log } } }: RenderFrame): string {
  if (log === null || index.length >= log.total) return "";
  return `The report contains events ${formatInteger(log.first + 1)} to ` +
    `${formatInteger(log.first + index.length)}; the others are only in the logs.`;
}

function describeFilter(
  { layout, scene: { index } }: RenderFrame,
  { events, countInWindow }: VisibleEvents,
  filter: MessageFilter,
): string {
  const laneCount = layout.shownProcesses.length;
  const restrictions = [
    ...(laneCount === index.processes ? [] : [`only ${laneCount} of ${index.processes} processes`]),
    ...(filter.matchesAll ? [] : [`only the messages ${filter.text}`]),
  ];
  if (restrictions.length === 0) return "";
  return `The filter shows ${restrictions.join(" and ")}, and hides ` +
    `${formatInteger(countInWindow - events.length)} of these events.`;
}

function describeQueues(frame: RenderFrame): string {
  const { layout, holdBackLanes, scene: { extent } } = frame;
  const maxRows = layout.shownProcesses.reduce(
    (rows, process) => Math.max(rows, holdBackLanes[process]!.rows),
    0,
  );
  const { stride } = frame.bars;
  if (maxRows === 0 || stride === 1) return "";
  return `Only one in ${stride} held-back messages has a bar. The shading shows the queue length: up ` +
    `to ${formatInteger(maxRows)}${EXTENT_SUFFIX[extent]}. Filter by message to see all bars.`;
}

function describeTrace({ scene: { report: { trace } } }: RenderFrame): string {
  if (trace === null || trace.left === 0) return "";
  return `${formatInteger(trace.left)} network transmissions are not shown.`;
}
