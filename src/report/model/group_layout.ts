/**
 * Lays out a group's views, the stalls before them, and each process's membership. All positions
 * are axis positions.
 */

import type { ReportedView } from "../report_data.ts";
import type { Axis } from "./axis.ts";
import { NONE } from "./event_index.ts";
import { type LinkedInstallation, type LinkedView, STALL_COLUMNS } from "./group_history.ts";
import type { Scene } from "./scene.ts";

export interface AxisSpan {
  readonly from: number;
  readonly to: number;
}

/**
 * The span of a view, from its first installation at any member until the next view's first
 * installation.
 */
export interface ViewBand extends AxisSpan {
  readonly view: ReportedView;
}

/** The installation of a view at a process. The span is the stall that preceded it. */
export interface InstallationSpan extends AxisSpan {
  readonly installation: LinkedInstallation;
  readonly at: number;
}

/** A stretch of a lane during which the process's membership didn't change. */
export interface LaneSegment extends AxisSpan {
  /** Whether the process was in the group. */
  readonly isMember: boolean;
}

export interface LaneExit {
  readonly at: number;
  readonly reason: "crashed" | "left";
}

/** One process's membership over time. */
export interface LaneHistory {
  /** In order. Nothing is known about the process outside these segments. */
  readonly segments: readonly LaneSegment[];
  readonly end: LaneExit | null;
}

export interface GroupLayout {
  readonly bands: readonly ViewBand[];
  /** The installations of all views except the first. */
  readonly installations: readonly InstallationSpan[];
  /** By process. */
  readonly lanes: readonly LaneHistory[];
}

/** Lays out the views. Returns null if the membership never changed. */
export function layOutGroup(scene: Scene, axis: Axis): GroupLayout | null {
  const { group, index } = scene;
  if (group === null) return null;
  const spans = group.views.map((linkedView) =>
    linkedView.installations.map((installation) =>
      layOutInstallation(axis, linkedView, installation)
    )
  );
  const bandStarts = group.views.map(({ view }, i) =>
    i === 0 ? -Infinity : Math.min(
      ...spans[i]!.map(({ at }) => at),
      view.installations.length === 0 ? axis.end : Infinity,
    )
  );
  const bands = group.views.map(({ view }, i) => ({
    view,
    from: bandStarts[i]!,
    to: bandStarts[i + 1] ?? Infinity,
  }));
  return {
    bands,
    installations: spans.slice(1).flat(),
    lanes: Array.from(
      { length: index.processes },
      (_, process) => buildLaneHistory(scene, axis, bands, spans.flat(), process),
    ),
  };
}

function layOutInstallation(
  axis: Axis,
  { stallEvent }: LinkedView,
  installation: LinkedInstallation,
): InstallationSpan {
  if (axis.kind === "time") {
    return {
      installation,
      from: installation.stalledSince,
      to: installation.at,
      at: installation.at,
    };
  }
  const { positions } = axis;
  // The old view's last deliveries lie between the gap in the axis and `at`.
  const to = stallEvent === NONE
    ? axis.positionAt(installation.stalledSince)
    : positions[stallEvent]! - 0.5;
  const minPosition = Math.max(
    to,
    installation.eventBefore === NONE ? -Infinity : positions[installation.eventBefore]!,
  );
  const maxPosition = installation.eventAfter === NONE
    ? Infinity
    : positions[installation.eventAfter]! - 0.5;
  const at = Math.max(minPosition, Math.min(axis.positionAt(installation.at), maxPosition));
  return installation.isJoiner
    ? { installation, from: at, to: at, at }
    : { installation, from: to - STALL_COLUMNS + 1, to, at };
}

function buildLaneHistory(
  scene: Scene,
  axis: Axis,
  bands: readonly ViewBand[],
  installationSpans: readonly InstallationSpan[],
  process: number,
): LaneHistory {
  const spansByView = new Map(
    installationSpans.filter(({ installation }) => installation.process === process)
      .map((span) => [span.installation.view, span]),
  );
  const segments: LaneSegment[] = [];
  for (const { view, from, to } of bands) {
    const last = segments.at(-1);
    const installationSpan = spansByView.get(view);
    // A joiner counts as a member only after its state transfer.
    const isMember = view.members.includes(process) &&
      (installationSpan !== undefined || last?.isMember !== false);
    if (last === undefined && !isMember) continue; // The process hadn't started yet.
    const segmentStart = isMember && from !== -Infinity ? installationSpan?.at ?? from : from;
    if (last !== undefined) segments[segments.length - 1] = { ...last, to: segmentStart };
    if (last?.isMember === isMember && installationSpan?.installation.isJoiner !== true) {
      segments[segments.length - 1] = { ...last, to };
    } else segments.push({ from: segmentStart, to, isMember });
  }
  const exit = findLaneExit(scene, axis, process);
  if (exit === null) return { segments, end: exit };
  return {
    segments: segments.filter(({ from }) => from < exit.at)
      .map((segment) => ({ ...segment, to: Math.min(segment.to, exit.at) })),
    end: exit,
  };
}

/** Returns where the process exited, if it did during the run. */
function findLaneExit(
  { faults, group, index }: Scene,
  axis: Axis,
  process: number,
): LaneExit | null {
  const crash = faults.find(({ fault }) => fault.kind === "crash" && fault.process === process);
  if (crash !== undefined) return { at: axis.positionAt(crash.from), reason: "crashed" };
  const reason = group!.exitReason(process);
  if (reason === null) return null;
  const last = index.lane(process).at(-1);
  return { at: last === undefined ? axis.start : axis.positions[last]!, reason };
}
