/** The visible part of an axis. */

/** The tolerance for rounding errors, as a fraction of the window. */
const TOLERANCE = 1e-9;

/** A range of positions on an axis. */
export interface Viewport {
  readonly start: number;
  readonly end: number;
}

/**
 * Moves and resizes a window so that it lies within `fullRange` and is at least `minSpan` wide. A
 * window that reaches an end of `fullRange` is aligned exactly with that end.
 */
export function clampViewport(
  fullRange: Viewport,
  { start, end }: Viewport,
  minSpan: number,
): Viewport {
  const span = Math.max(minSpan, end - start);
  if (span >= fullRange.end - fullRange.start) {
    return { start: fullRange.start, end: fullRange.end };
  }
  const newStart = (start + end - span) / 2;
  const tolerance = span * TOLERANCE;
  if (newStart <= fullRange.start + tolerance) {
    return { start: fullRange.start, end: fullRange.start + span };
  }
  if (newStart + span >= fullRange.end - tolerance) {
    return { start: fullRange.end - span, end: fullRange.end };
  }
  return { start: newStart, end: newStart + span };
}

/** Returns a window `factor` times as wide, in which `anchor` keeps its screen position. */
export function zoomViewport({ start, end }: Viewport, factor: number, anchor: number): Viewport {
  return { start: anchor - (anchor - start) * factor, end: anchor + (end - anchor) * factor };
}

/** Returns a window moved by a fraction of its width, to the left if negative. */
export function panViewport({ start, end }: Viewport, fraction: number): Viewport {
  const distance = (end - start) * fraction;
  return { start: start + distance, end: end + distance };
}

/**
 * Centres the window on a position, unless the position is already in the middle 80 % of the
 * window.
 */
export function revealPosition(viewport: Viewport, position: number): Viewport {
  const { start, end } = viewport;
  const margin = (end - start) * 0.1;
  if (position >= start + margin && position <= end - margin) return viewport;
  return panViewport(viewport, (position - (start + end) / 2) / (end - start));
}
