/**
 * Lays out a group's views, the stalls before them, and each process's membership. All positions
 * are axis positions.
 */

import type { ReportedView } from "../report_data.ts";
import type { Axis } from "./axis.ts";
import { NONE } from "./event_index.ts";
import { type LinkedStart, type LinkedView, STALL_COLUMNS } from "./group_history.ts";
import type { Scene } from "./scene.ts";

export interface AxisSpan {
  readonly from: number;
  readonly to: number;
}

/** A view, from its first installation at any member until that of the next view. */
export interface ViewBand extends AxisSpan {
  readonly view: ReportedView;
}

/** The installation of a view at a process. The span is the stall that preceded it. */
export interface ShownStart extends AxisSpan {
  readonly start: LinkedStart;
  readonly at: number;
}

/** A segment of a lane. */
export interface LaneSegment extends AxisSpan {
  /** Whether the process was in the group. */
  readonly isMember: boolean;
}

export interface LaneEnd {
  readonly at: number;
  readonly why: "crashed" | "left";
}

/** One process's membership over time. */
export interface LaneHistory {
  /** In order. Nothing is known about the process outside these segments. */
  readonly segments: readonly LaneSegment[];
  readonly end: LaneEnd | null;
}

export interface GroupLayout {
  readonly bands: readonly ViewBand[];
  /** The installations of all views except the first. */
  readonly starts: readonly ShownStart[];
  /** By process. */
  readonly lanes: readonly LaneHistory[];
}

/** Lays out the views. Returns null if the membership never changed. */
export function layOutGroup(scene: Scene, axis: Axis): GroupLayout | null {
  const { group, index } = scene;
  if (group === null) return null;
  const spans = group.views.map((linked) =>
    linked.starts.map((start) => layOutInstallation(axis, linked, start))
  );
  const bandStarts = group.views.map(({ view }, i) =>
    i === 0
      ? -Infinity
      : Math.min(...spans[i]!.map(({ at }) => at), view.starts.length === 0 ? axis.end : Infinity)
  );
  const bands = group.views.map(({ view }, i) => ({
    view,
    from: bandStarts[i]!,
    to: bandStarts[i + 1] ?? Infinity,
  }));
  return {
    bands,
    starts: spans.slice(1).flat(),
    lanes: Array.from(
      { length: index.processes },
      (_, process) => buildLaneHistory(scene, axis, bands, spans.flat(), process),
    ),
  };
}

function layOutInstallation(axis: Axis, { pause }: LinkedView, start: LinkedStart): ShownStart {
  if (axis.kind === "time") {
    return { start, from: start.since, to: start.at, at: start.at };
  }
  const { positions } = axis;
  // The old view's last deliveries lie between the gap in the axis and `at`.
  const to = pause === NONE ? axis.positionAt(start.since) : positions[pause]! - 0.5;
  const min = Math.max(to, start.before === NONE ? -Infinity : positions[start.before]!);
  const max = start.after === NONE ? Infinity : positions[start.after]! - 0.5;
  const at = Math.max(min, Math.min(axis.positionAt(start.at), max));
  return start.isJoiner
    ? { start, from: at, to: at, at }
    : { start, from: to - STALL_COLUMNS + 1, to, at };
}

function buildLaneHistory(
  scene: Scene,
  axis: Axis,
  bands: readonly ViewBand[],
  starts: readonly ShownStart[],
  process: number,
): LaneHistory {
  const spansByView = new Map(
    starts.filter(({ start }) => start.process === process)
      .map((spans) => [spans.start.view, spans]),
  );
  const segments: LaneSegment[] = [];
  for (const { view, from, to } of bands) {
    const last = segments.at(-1);
    const start = spansByView.get(view);
    // A joiner counts as a member only after its state transfer.
    const isMember = view.members.includes(process) &&
      (start !== undefined || last?.isMember !== false);
    if (last === undefined && !isMember) continue; // The process hadn't started yet.
    const segmentStart = isMember && from !== -Infinity ? start?.at ?? from : from;
    if (last !== undefined) segments[segments.length - 1] = { ...last, to: segmentStart };
    if (last?.isMember === isMember && start?.start.isJoiner !== true) {
      segments[segments.length - 1] = { ...last, to };
    } else segments.push({ from: segmentStart, to, isMember });
  }
  const end = findLaneExit(scene, axis, process);
  if (end === null) return { segments, end };
  return {
    segments: segments.filter(({ from }) => from < end.at)
      .map((segment) => ({ ...segment, to: Math.min(segment.to, end.at) })),
    end,
  };
}

/** Returns where the process exited, if it did during the run. */
function findLaneExit(
  { faults, group, index }: Scene,
  axis: Axis,
  process: number,
): LaneEnd | null {
  const crash = faults.find(({ fault }) => fault.kind === "crash" && fault.process === process);
  if (crash !== undefined) return { at: axis.positionAt(crash.from), why: "crashed" };
  const why = group!.exitReason(process);
  if (why === null) return null;
  const last = index.lane(process).at(-1);
  return { at: last === undefined ? axis.start : axis.positions[last]!, why };
}
