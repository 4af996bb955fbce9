/** The input for painting one animation frame. The paint functions read no other state. */

import type { Axis } from "../../model/axis.ts";
import { type CausalCones, CONCURRENT } from "../../model/causal_cones.ts";
import type { GroupLayout } from "../../model/group_layout.ts";
import type { HoldBackLane } from "../../model/hold_backs.ts";
import type { LaneLayout } from "../../model/lane_layout.ts";
import type { Scene } from "../../model/scene.ts";
import type { OrderStep } from "../../model/steps/order_steps.ts";
import type { Viewport } from "../../model/viewport.ts";
import type { Palette } from "./palette.ts";

/** The layout of the bars below each lane. */
export interface BarLayout {
  /** The number of rows that fit. */
  readonly rows: number;
  /** Only every `stride`-th row has bars. */
  readonly stride: number;
}

export interface RenderFrame {
  readonly scene: Scene;
  readonly axis: Axis;
  readonly viewport: Viewport;
  readonly layout: LaneLayout;
  readonly palette: Palette;
  /** The plot's width in CSS pixels. */
  readonly width: number;
  /** By message: 1 if it passes the filter. */
  readonly isShown: Uint8Array;
  /** The views of the group; null if its membership never changed. */
  readonly group: GroupLayout | null;
  /** By process: its held-back messages that pass the filter. */
  readonly holdBackLanes: readonly HoldBackLane[];
  /** The layout of the bars of held-back messages. */
  readonly bars: BarLayout;
  /** The causal past and future of the selected event; null if no event is selected. */
  readonly cones: CausalCones | null;
  /** Whether all but the proof of the initial violation is dimmed. False during a selection. */
  readonly showsProof: boolean;
  /** The events of that proof, or those that the selected event's violation mentions. */
  readonly relatedEvents: ReadonlySet<number>;
  /** The stepper's current step; null if there is no stepper. */
  readonly currentStep: OrderStep | null;
  /** Whether the window is moving, in which case frames must be cheap to paint. */
  readonly isMoving: boolean;
  /** The event under the pointer; -1 if there is none. */
  readonly hoveredEvent: number;
}

/** Returns a function that converts axis positions to pixels from the plot's left edge. */
export function xScale(
  { viewport: { start, end }, width }: RenderFrame,
): (position: number) => number {
  const pxPerUnit = width / (end - start);
  return (position) => (position - start) * pxPerUnit;
}

/**
 * Whether an event is shown, which requires that its message and its lane are shown. Deliveries
 * received by state transfer are always hidden.
 */
export function isEventShown(
  { scene, isShown, layout }: Pick<RenderFrame, "scene" | "isShown" | "layout">,
  event: number,
): boolean {
  const { index } = scene;
  return isShown[index.messageOf[event]!] === 1 && (scene.group?.isRestored[event] ?? 0) === 0 &&
    !Number.isNaN(layout.yByProcess[index.columns.process[event]!]!);
}

/** Whether an event is dimmed because it is unrelated to the selected one or to the proof. */
export function isDimmed(frame: RenderFrame, event: number): boolean {
  const { cones, relatedEvents, showsProof } = frame;
  return (showsProof || cones?.relations[event] === CONCURRENT) && !relatedEvents.has(event);
}

/** The opacity of dimmed items. */
export const DIM_OPACITY = 0.16;
/** Marks are painted up to this far beyond the window's edges. */
export const MARGIN_PX = 12;
export const FONT_SIZE_PX = 12;
