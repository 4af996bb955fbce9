/**
 * A shape for each process, so that pictures without lanes tell processes apart by more than their
 * colours. No DOM here.
 *
 * @module
 */

/** A point of an outline; the shape is about as large as a circle with radius 1. */
export type OutlinePoint = readonly [x: number, y: number];

/** The shapes, in the order of the processes; then they start again. */
const SHAPES: readonly (readonly OutlinePoint[])[] = [
  polygon(24, () => 1),
  polygon(4, () => 1.25, 0.5),
  polygon(3, () => 1.4),
  polygon(4, () => 1.35),
  polygon(3, () => 1.4, 0.5),
  cross(0),
  polygon(10, (corner) => corner % 2 === 0 ? 1.5 : 0.62),
  cross(Math.PI / 4),
];

/** The outline of a process's shape. */
export function shapeOf(process: number): readonly OutlinePoint[] {
  return SHAPES[process % SHAPES.length]!;
}

/** Corners on circles around the middle, clockwise; `turn` is a share of the angle between two. */
function polygon(
  corners: number,
  radiusOf: (corner: number) => number,
  turn = 0,
): OutlinePoint[] {
  return Array.from({ length: corners }, (_, corner) => {
    const angle = 2 * Math.PI * (corner + turn) / corners;
    return [radiusOf(corner) * Math.sin(angle), -radiusOf(corner) * Math.cos(angle)];
  });
}

function cross(angle: number): OutlinePoint[] {
const long = 1.35;
const short = 0.42;
  const arm: readonly OutlinePoint[] = [[-short, -long], [short, -long], [short, -short]];
  return [0, 1, 2, 3].flatMap((quarter) => {
    const turn = angle + quarter * Math.PI / 2;
const sin = Math.sin(turn);
const cos = Math.cos(turn);
    return arm.map(([x, y]): OutlinePoint => [x * cos - y * sin, x * sin + y * cos]);
  });
}
