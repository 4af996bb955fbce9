/** Where things are on the map. */

import type { Box, Point, Size } from "../model/label_placement.ts";
import { type Scenario, SCENES } from "../model/scenario.ts";

/** The room that a machine needs around its centre. */
const MARGIN_REM: Point = { x: 3.7, y: 2.4 };

/** However crowded a link is, a message moves along at least this share of it. */
const MIN_TRAVEL_SHARE = 0.1;

const NO_SIZE: Size = { width: 0, height: 0 };

/** Places the peers clockwise on a polygon, around any coordinator or hub, or else as a tree. */
function arrangeMachines({ scene, peers, shape }: Scenario): Point[] {
  const centre = { x: 0, y: 0 };
  if (SCENES[scene].hasCoordinator) return [...polygon(peers), centre];
  if (shape === "star" && peers > 3) return [centre, ...polygon(peers - 1)];
  return shape === "tree" ? binaryTree(peers) : polygon(peers);
}

function polygon(size: number): Point[] {
  const firstAngle = size % 4 === 0 ? -Math.PI / size : size === 2 ? -Math.PI / 4 : 0;
  return Array.from({ length: size }, (_, i) => {
    const angle = firstAngle + 2 * Math.PI * i / size;
    return { x: Math.sin(angle), y: -Math.cos(angle) };
  });
}

function binaryTree(size: number): Point[] {
  return Array.from({ length: size }, (_, i) => {
    const depth = 31 - Math.clz32(i + 1);
    const indexInLevel = i + 1 - 2 ** depth;
    return { x: (indexInLevel + 0.5) / 2 ** depth, y: depth };
  });
}

/** Scales the arrangement so that it fills the map. */
export function placeMachines(scenario: Scenario, { width, height }: Size): Point[] {
  const points = arrangeMachines(scenario);
  const remPx = parseFloat(getComputedStyle(document.documentElement).fontSize);
  const scale = (point: Point, axis: keyof Point, size: number) => {
    const values = points.map((each) => each[axis]);
    const share = (point[axis] - Math.min(...values)) / (Math.max(...values) - Math.min(...values));
    const marginPx = MARGIN_REM[axis] * remPx;
    return marginPx + share * (size - 2 * marginPx);
  };
  return points.map((point) => ({ x: scale(point, "x", width), y: scale(point, "y", height) }));
}

/**
 * Returns a point between the edges of two machines, `offsetPx` to the right of their link.
 *
 * @param size What is centred on the point. It touches the machines at a progress of 0 and 1.
 */
export function pointOnLink(
  from: Box,
  to: Box,
  progress: number,
  offsetPx = 0,
  size: Size = NO_SIZE,
): Point {
  const length = Math.hypot(to.x - from.x, to.y - from.y) || 1;
  const direction = { x: (to.x - from.x) / length, y: (to.y - from.y) / length };
  const insetAt = ({ width, height }: Size) =>
    Math.min(
      (width + size.width) / Math.abs(direction.x),
      (height + size.height) / Math.abs(direction.y),
      length * (1 - MIN_TRAVEL_SHARE),
    ) / 2;
  const distance = insetAt(from) + progress * (length - insetAt(from) - insetAt(to));
  return {
    x: from.x + distance * direction.x - offsetPx * direction.y,
    y: from.y + distance * direction.y + offsetPx * direction.x,
  };
}

export function moveTo(element: HTMLElement, { x, y }: Point): void {
  element.style.transform = `translate(${x}px, ${y}px) translate(-50%, -50%)`;
}
