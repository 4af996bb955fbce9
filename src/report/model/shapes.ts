/**
 * A shape for each process, so that charts without lanes don't rely on colour alone. Doesn't use
 * the DOM.
 */

/** A point of an outline; the shape is about as large as a circle with radius 1. */
export type OutlinePoint = readonly [x: number, y: number];

/** The shapes in process order. They repeat if there are more processes. */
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

/** Returns the outline of a process's shape. */
export function processShape(process: number): readonly OutlinePoint[] {
  return SHAPES[process % SHAPES.length]!;
}

/**
 * Returns a polygon's corners, clockwise. `rotation` is a fraction of the angle between two
 * corners.
 */
function polygon(
  cornerCount: number,
  radiusAt: (corner: number) => number,
  rotation = 0,
): OutlinePoint[] {
  return Array.from({ length: cornerCount }, (_, corner) => {
    const angle = 2 * Math.PI * (corner + rotation) / cornerCount;
    return [radiusAt(corner) * Math.sin(angle), -radiusAt(corner) * Math.cos(angle)];
  });
}

function cross(angle: number): OutlinePoint[] {
  const armLength = 1.35;
  const armHalfWidth = 0.42;
  const arm: readonly OutlinePoint[] = [[-armHalfWidth, -armLength], [armHalfWidth, -armLength], [
    armHalfWidth,
    -armHalfWidth,
  ]];
  return [0, 1, 2, 3].flatMap((quarter) => {
    const armAngle = angle + quarter * Math.PI / 2;
    const sin = Math.sin(armAngle);
    const cos = Math.cos(armAngle);
    return arm.map(([x, y]): OutlinePoint => [x * cos - y * sin, x * sin + y * cos]);
  });
}
