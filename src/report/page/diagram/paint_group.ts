/**
 * Paints the views of the group: bands behind the lanes, and on each lane the process's membership,
 * stalls, state transfers and exit.
 */

import { countFaultRows } from "../../model/fault_bands.ts";
import type { InstallationSpan, LaneExit, ViewBand } from "../../model/group_layout.ts";
import { FAULT_ROW_PX } from "../../model/lane_layout.ts";
import { describeInstallation, describeView, memberNames } from "../../model/view_change_text.ts";
import { strokeLines } from "../canvas.ts";
import { FONT_SIZE_PX, MARGIN_PX, type RenderFrame, xScale } from "./frame.ts";

/** The top of the view bands, below the axis labels. */
const TOP_PX = 20;
/** The minimum width of a stall, in pixels. */
const MIN_STALL_PX = 5;
/** The distance between the hatching lines of a stall. */
const HATCH_SPACING_PX = 4;
const TRANSFER_ICON_HALF_WIDTH_PX = 5;
/** The lane of a process in a group whose membership never changed. */
const WHOLE_LANE = { from: -Infinity, to: Infinity, isMember: true };

/** Paints a band for each view, labelled above the lanes with the view's number and members. */
export function paintViews(context: CanvasRenderingContext2D, frame: RenderFrame): void {
  const { group, layout, palette, width } = frame;
  if (group === null) return;
  const top = bandsTop(frame);
  context.font = `${FONT_SIZE_PX}px ${palette.fontFamily}`;
  context.textAlign = "left";
  context.textBaseline = "middle";
  group.bands.forEach((band, i) => {
    const [left, right] = toPixels(frame, band);
    if (right < 0 || left > width) return;
    context.fillStyle = palette.muted;
    context.globalAlpha = i % 2 === 0 ? 0.05 : 0.14;
    context.fillRect(left, top, right - left, layout.height - top);
    context.globalAlpha = 0.9;
    if (i > 0) context.fillRect(left - 0.75, top, 1.5, layout.height - top);
    context.globalAlpha = 1;
    context.fillStyle = palette.fg;
    const labelStart = Math.max(left, 0) + 5;
    const availablePx = Math.min(right, width) - labelStart - 3;
    const label = viewLabels(band, frame).find((text) =>
      context.measureText(text).width <= availablePx
    );
    if (label !== undefined) context.fillText(label, labelStart, top + FAULT_ROW_PX / 2);
  });
}

/** Returns the candidate labels, longest first. */
function viewLabels({ view }: ViewBand, { scene: { names } }: RenderFrame): string[] {
  const { number, members } = view;
  return [
    `view ${number}: ${memberNames(view, names)}`,
    `view ${number}: ${members.length} members`,
    `view ${number}`,
    `${number}`,
  ];
}

/**
 * Paints each lane's line: dashed while the process was excluded, and omitted before the process
 * started and after it exited.
 */
export function paintLanes(context: CanvasRenderingContext2D, frame: RenderFrame): void {
  const { group, layout: { shownProcesses, yByProcess }, palette } = frame;
  const memberOpacity = group === null ? 0.7 : 0.9;
  context.strokeStyle = palette.muted;
  context.lineWidth = 1;
  for (const process of shownProcesses) {
    const y = Math.round(yByProcess[process]!) + 0.5;
    for (const segment of group?.lanes[process]?.segments ?? [WHOLE_LANE]) {
      const [left, right] = toPixels(frame, segment);
      if (right <= left) continue;
      context.globalAlpha = segment.isMember ? memberOpacity : 0.45;
      context.setLineDash(segment.isMember ? [] : [2, 5]);
      strokeLines(context, [{ x1: left, y1: y, x2: right, y2: y }]);
    }
    context.setLineDash([]);
  }
  context.globalAlpha = 1;
}

function paintExit(
  context: CanvasRenderingContext2D,
  frame: RenderFrame,
  { at, reason }: LaneExit,
  y: number,
): void {
  const { palette, width } = frame;
  // Shift the symbol to the right of the process's last event.
  const x = xScale(frame)(at) + 10;
  if (x > width + MARGIN_PX) return;
  const isCrash = reason === "crashed";
  const halfHeightPx = isCrash ? stallHalfHeight(frame) : 6;
  if (isCrash) {
    const left = Math.max(0, x);
    context.globalAlpha = 0.1;
    context.fillStyle = palette.bad;
    context.fillRect(left, y - halfHeightPx, width - left, 2 * halfHeightPx);
  }
  if (x < -MARGIN_PX) return;
  context.globalAlpha = 1;
  context.strokeStyle = isCrash ? palette.bad : palette.muted;
  context.lineWidth = 3;
  strokeLines(context, [{ x1: x, y1: y - halfHeightPx, x2: x, y2: y + halfHeightPx }]);
  context.font = `${FONT_SIZE_PX}px ${palette.fontFamily}`;
  context.textAlign = "left";
  context.textBaseline = "middle";
  context.lineJoin = "round";
  context.strokeStyle = palette.bg;
  context.fillStyle = palette.fg;
  // The lines of messages to a crashed process end on its lane, so the label goes below.
  const labelY = isCrash && frame.layout.gap >= 50 ? y + halfHeightPx + 8 : y;
  context.strokeText(reason, x + 8, labelY);
  context.fillText(reason, x + 8, labelY);
}

/**
 * Paints view installations and exits: a hatched box for a stall, and a document icon for a state
 * transfer.
 */
export function paintViewInstallations(
  context: CanvasRenderingContext2D,
  frame: RenderFrame,
): void {
  const { group, layout, palette, width } = frame;
  if (group === null) return;
  for (const process of layout.shownProcesses) {
    const { end } = group.lanes[process]!;
    if (end !== null) paintExit(context, frame, end, layout.yByProcess[process]!);
  }
  const halfHeightPx = stallHalfHeight(frame);
  for (const span of group.installations) {
    const y = layout.yByProcess[span.installation.process]!;
    const [left, right] = stallBox(frame, span);
    if (Number.isNaN(y) || right < -MARGIN_PX || left > width + MARGIN_PX) continue;
    if (span.installation.isJoiner) {
      if (span.installation.restored > 0) paintStateTransfer(context, frame, right, y);
      continue;
    }
    context.globalAlpha = 0.85;
    context.fillStyle = palette.bg;
    context.fillRect(left, y - halfHeightPx, right - left, 2 * halfHeightPx);
    context.globalAlpha = 1;
    context.strokeStyle = palette.fg;
    context.lineWidth = 1;
    context.save();
    context.beginPath();
    context.rect(left, y - halfHeightPx, right - left, 2 * halfHeightPx);
    context.clip();
    context.stroke();
    context.beginPath();
    for (let x = left - 2 * halfHeightPx; x < right; x += HATCH_SPACING_PX) {
      context.moveTo(x, y + halfHeightPx);
      context.lineTo(x + 2 * halfHeightPx, y - halfHeightPx);
    }
    context.globalAlpha = 0.6;
    context.stroke();
    context.restore();
  }
  context.globalAlpha = 1;
}

function paintStateTransfer(
  context: CanvasRenderingContext2D,
  { palette }: RenderFrame,
  x: number,
  y: number,
): void {
  context.globalAlpha = 1;
  context.fillStyle = palette.bg;
  context.strokeStyle = palette.fg;
  context.lineWidth = 1.5;
  context.beginPath();
  context.rect(
    x - TRANSFER_ICON_HALF_WIDTH_PX,
    y - TRANSFER_ICON_HALF_WIDTH_PX - 2,
    2 * TRANSFER_ICON_HALF_WIDTH_PX,
    2 * TRANSFER_ICON_HALF_WIDTH_PX + 4,
  );
  context.fill();
  for (const offsetY of [-3, 0, 3]) {
    context.moveTo(x - 2.5, y + offsetY);
    context.lineTo(x + 2.5, y + offsetY);
  }
  context.stroke();
}

/** Describes the view or view installation at a point. Returns null if there is none. */
export function describeGroupAt(frame: RenderFrame, x: number, y: number): string | null {
  const { group, layout, scene: { names, report: { views = [] } } } = frame;
  if (group === null) return null;
  const halfHeightPx = stallHalfHeight(frame);
  for (const span of group.installations) {
    const { installation } = span;
    const [left, right] = stallBox(frame, span);
    const tolerancePx = installation.isJoiner ? TRANSFER_ICON_HALF_WIDTH_PX + 2 : 2;
    const isHit = x >= left - tolerancePx && x <= right + tolerancePx &&
      Math.abs(y - layout.yByProcess[installation.process]!) <= halfHeightPx;
    if (isHit) return describeInstallation(installation, installation.view, views, names);
  }
  const top = bandsTop(frame);
  if (y < top || y > top + FAULT_ROW_PX) return null;
  const band = group.bands.find((viewBand) => {
    const [left, right] = toPixels(frame, viewBand);
    return x >= left && x < right;
  });
  return band === undefined ? null : describeView(band.view, views, names);
}

/** Returns the top of the view bands, below the link faults. */
function bandsTop({ scene: { faults } }: RenderFrame): number {
  return TOP_PX + countFaultRows(faults) * FAULT_ROW_PX;
}

function stallHalfHeight({ layout }: RenderFrame): number {
  return Math.min(14, layout.gap * 0.3);
}

function stallBox(frame: RenderFrame, span: InstallationSpan): [left: number, right: number] {
  const [left, right] = toPixels(frame, span);
  return [span.installation.isJoiner ? right : Math.min(left, right - MIN_STALL_PX), right];
}

/** Converts a span to pixels, clamped to just beyond the window's edges. */
function toPixels(
  frame: RenderFrame,
  { from, to }: { readonly from: number; readonly to: number },
): [left: number, right: number] {
  const x = xScale(frame);
  const clamp = (position: number) => Math.min(Math.max(x(position), -50), frame.width + 50);
  return [clamp(from), clamp(to)];
}
