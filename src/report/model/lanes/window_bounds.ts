/** The time window of a timeline. Doesn't use the DOM. */

/** A range of times, in milliseconds. */
export interface TimeSpan {
  readonly from: number;
  readonly to: number;
}

const MIN_SPAN_MS = 1;

/** The fraction of the window's width by which one step moves it. */
const STEP_FRACTION = 0.5;

/** How many steps before a violation the initial window shows. */
const STEPS_BEFORE_VIOLATION = 40;

/**
 * Returns a window with the steps that led to the violation at `at`, and a third as much time after
 * it. Returns null if no earlier step gives a scale.
 *
 * @param steps In time order.
 */
export function windowBefore(
  at: number,
  steps: readonly { readonly at: number }[],
): TimeSpan | null {
  const first = steps.filter((step) => step.at < at).slice(-STEPS_BEFORE_VIOLATION)[0];
  if (first === undefined) return null;
  const leadMs = 1.05 * (at - first.at);
  return { from: at - leadMs, to: at + leadMs / 3 };
}

/** Moves and zooms a window within a run. */
export class WindowBounds {
  readonly durationMs: number;

  constructor(durationMs: number) {
    this.durationMs = Math.max(durationMs, MIN_SPAN_MS);
  }

  get fullRange(): TimeSpan {
    return { from: 0, to: this.durationMs };
  }

  /** Whether a window shows the whole run. */
  isFullRange({ from, to }: TimeSpan): boolean {
    return from <= 0 && to >= this.durationMs;
  }

  /** Moves the window by a fraction of its duration. */
  move({ from, to }: TimeSpan, fraction: number): TimeSpan {
    const offset = fraction * (to - from);
    return this.clamp({ from: from + offset, to: to + offset });
  }

  /** Moves the window one step earlier (-1) or later (1); half of it stays visible. */
  step(window: TimeSpan, direction: -1 | 1): TimeSpan {
    return this.move(window, direction * STEP_FRACTION);
  }

  /** Multiplies the window's duration by `factor`, keeping the time `at` in place. */
  scale({ from, to }: TimeSpan, factor: number, at = (from + to) / 2): TimeSpan {
    return this.clamp({ from: at - (at - from) * factor, to: at + (to - at) * factor });
  }

  /** Returns a window of `spanMs` in which `at` is one third of the way from the start. */
  around(at: number, spanMs: number): TimeSpan {
    return this.clamp({ from: at - spanMs / 3, to: at + 2 * spanMs / 3 });
  }

  /**
   * Returns the nearest window of the same duration within the run, or the whole run if that is
   * shorter.
   */
  clamp({ from, to }: TimeSpan): TimeSpan {
    const span = Math.min(Math.max(to - from, MIN_SPAN_MS), this.durationMs);
    const start = Math.min(Math.max(from, 0), this.durationMs - span);
    return { from: start, to: start + span };
  }
}
