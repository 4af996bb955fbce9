/** The steps of a run, and a cursor over them. Doesn't use the DOM. */

/**
 * The kinds of step, by increasing importance: routine protocol traffic, events that users see,
 * faults, and violations of promised properties.
 */
export const STEP_KINDS = ["routine", "normal", "fault", "violation"] as const;

export type StepKind = typeof STEP_KINDS[number];

/** One entry in the stepper's list. */
export interface Step {
  /** In milliseconds since the start of the run. */
  readonly at: number;
  /** The processes involved, with the subject first; empty if the step concerns all processes. */
  readonly processes: readonly number[];
  readonly kind: StepKind;
  /** One sentence without a full stop. */
  readonly text: string;
}

/** Sorts steps by time. The sort is stable. */
export function sortByTime<S extends Step>(steps: readonly S[]): S[] {
  return steps.toSorted((a, b) => a.at - b.at);
}

/** The cursor starts this many steps before its target, such as a violation. */
const LEAD_IN_STEPS = 6;

export interface StepFilter {
  /** Keeps only steps that involve this process or all processes; null keeps every step. */
  readonly process: number | null;
  /** The least important kind to keep. */
  readonly minKind: StepKind;
}

export const NO_FILTER: StepFilter = { process: null, minKind: "routine" };

/** A cursor over the steps that pass a filter. */
export class StepCursor<S extends Step> {
  readonly #allSteps: readonly S[];
  #filteredSteps: readonly S[];
  #index = 0;

  /**
   * @param steps In time order.
   * @param isTarget The cursor starts shortly before the first step that matches.
   */
  constructor(
    steps: readonly S[],
    filter: StepFilter = NO_FILTER,
    isTarget: (step: S) => boolean = isViolation,
  ) {
    this.#allSteps = steps;
    this.#filteredSteps = filterSteps(steps, filter);
    this.seek(this.#filteredSteps.findIndex(isTarget) - LEAD_IN_STEPS);
  }

  get length(): number {
    return this.#filteredSteps.length;
  }

  /** The index of the current step. */
  get index(): number {
    return this.#index;
  }

  /** The current step; null if there are no steps. */
  get current(): S | null {
    return this.#filteredSteps[this.#index] ?? null;
  }

  get hasViolation(): boolean {
    return this.#filteredSteps.some(isViolation);
  }

  /** Moves to an index, clamped to the valid range. */
  seek(index: number): void {
    this.#index = Math.max(0, Math.min(index, this.length - 1));
  }

  /** Moves to the next violation, wrapping around. */
  goToViolation(): void {
    const next = this.#filteredSteps.findIndex((step, index) =>
      index > this.#index && isViolation(step)
    );
    const index = next >= 0 ? next : this.#filteredSteps.findIndex(isViolation);
    if (index >= 0) this.#index = index;
  }

  /** Moves to the last step at or before a time, or else to the first step. */
  goToTime(at: number): void {
    this.seek(this.#filteredSteps.findLastIndex((step) => step.at <= at));
  }

  /** Moves to the first matching step, if there is one. */
  goTo(matches: (step: S) => boolean): void {
    const index = this.#filteredSteps.findIndex(matches);
    if (index >= 0) this.#index = index;
  }

  /**
   * Changes the filter. The cursor stays on its step or, if that step is filtered out, near the
   * step's time.
   */
  setFilter(filter: StepFilter): void {
    const { current } = this;
    this.#filteredSteps = filterSteps(this.#allSteps, filter);
    if (current === null) return this.seek(0);
    const newIndex = this.#filteredSteps.indexOf(current);
    if (newIndex >= 0) this.#index = newIndex;
    else this.goToTime(current.at);
  }

  /** Returns the steps in a range of indexes, clamped to the valid range. */
  slice(from: number, to: number): readonly S[] {
    return this.#filteredSteps.slice(Math.max(0, from), Math.max(0, to));
  }
}

function filterSteps<S extends Step>(
  steps: readonly S[],
  { process, minKind }: StepFilter,
): readonly S[] {
  const minRank = STEP_KINDS.indexOf(minKind);
  if (process === null && minRank === 0) return steps;
  return steps.filter(({ processes, kind }) =>
    STEP_KINDS.indexOf(kind) >= minRank &&
    (process === null || processes.length === 0 || processes.includes(process))
  );
}

function isViolation({ kind }: Step): boolean {
  return kind === "violation";
}
