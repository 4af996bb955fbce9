/**
 * Searches for a linearization of the steps on one key: a sequential order that explains all
 * results.
 *
 * The search is Wing and Gong's backtracking. A step may be next if no other remaining step ended
 * before it started. The search takes (linearizes) such a step that fits the current value, and
 * backtracks if none does. As in Lowe's variant, failed states are memoized, so that each is
 * explored only once. Most histories need little backtracking, because these rules avoid choice
 * points:
 *
 * - **A read of the current value** is taken immediately. It changes nothing, so any linearization
 *   of the rest remains valid with the read first.
 * - **Of equivalent steps, the one that ends first** is taken. If a linearization has them the
 *   other way round, they can be swapped without violating the real-time order.
 * - **A closed part** is never undone. This is a sequence of taken steps such that no remaining
 *   step can have observed the values that the part wrote, or the value before the part. The part
 *   can be moved to the front of any linearization that includes it, without changing what the
 *   other steps observe. A step that started after a later write had ended can't have observed the
 *   part, whatever value it expects. (A failed `cas`, which must observe a value other than its
 *   expected one, may need the part if some step can write the expected value. For a counter, all
 *   additions in the part must have ended before the next read starts.)
 * - **An unanswered step** (one without a response) is taken only if the next step depends on it.
 *   If no step observes its write, it can be omitted; and if another addition to a counter follows
 *   before any read, that addition can come first.
 *
 * Two moves are pruned: overwriting a value that remaining steps must observe, if no step writes it
 * again; and continuing once a monotonic counter has passed a value that a remaining step must
 * observe.
 *
 * A checker only for histories with unique writes would be simpler, but it excludes `cas`, `delete`
 * and counters, and is no faster on those histories.
 */

import { findFirstTrue } from "../../base/binary_search.ts";
import type { Operation } from "../history/operation.ts";
import { narrowIntervals } from "./narrow_intervals.ts";
import {
  ADD,
  ANY,
  APPEND,
  computesValues,
  type KeyHistory,
  MISS,
  READ,
  type Step,
  SWAP,
} from "./steps.ts";

/** The remaining work budget, counted in examined steps and in characters of memoized states. */
export interface Budget {
  remaining: number;
}

/** Sorting one step is charged to the budget like examining this many steps. */
const SORT_COST = 8;

/**
 * The operations in an order that explains all results, without those that had no effect and no
 * result. False if there is no such order, and null if the budget ran out first.
 */
export type SearchResult = readonly Operation[] | false | null;

export function findLinearization(history: KeyHistory, budget: Budget): SearchResult {
  budget.remaining -= history.steps.length;
  const steps = narrowIntervals(history);
  return steps !== null && new LinearizationSearch(steps, history, budget).run();
}

/** A choice point to backtrack to. */
interface ChoicePoint {
  readonly value: number;
  /** The number of steps taken before this choice point. */
  readonly takenCount: number;
  /** The highest index among those steps. */
  readonly highestIndex: number;
  /** The number of taken steps at which to check for a closed part again. */
  recheckAt: number;
  /** The steps that may be next, and how many of them have been tried. */
  readonly options: readonly number[];
  triedCount: number;
}

/** A class of equivalent unanswered steps. They are taken in the order of their starts. */
interface UnansweredClass {
  readonly step: Step;
  readonly starts: number[];
  readonly operations: Operation[];
  takenCount: number;
}

class LinearizationSearch {
  readonly #history: KeyHistory;
  readonly #budget: Budget;
  /** The answered steps, which must all be taken. */
  readonly #steps: readonly Step[];
  readonly #kinds: Uint8Array;
  readonly #expected: Int32Array;
  readonly #starts: Float64Array;
  readonly #ends: Float64Array;
  /** Each step's equivalence class. */
  readonly #classes: Int32Array;
  /**
   * A circular linked list of the remaining steps. Index 0 is the sentinel, so the first step is at
   * 1.
   */
  readonly #next: Int32Array;
  readonly #previous: Int32Array;
  /**
   * The unanswered steps, which may be omitted, by equivalence class; and the classes that contain
   * unanswered steps.
   */
  readonly #unanswered: (UnansweredClass | null)[] = [];
  readonly #unansweredClasses: number[] = [];
  /** For each step, the earliest end among the writes that started no earlier than that step. */
  readonly #writeEnds: Float64Array;
  /** For each value, the number of remaining steps that write it, and that must observe it. */
  readonly #writerCounts: Int32Array;
  readonly #readerCounts: Int32Array;
  /**
   * For each value, the ID of the last part (see `#isClosed`) that wrote the value or started with
   * it.
   */
  readonly #lastSeenInPart: Float64Array;
  #partId = 0;
  /** Whether the steps name all values that they write. */
  readonly #isRegister: boolean;
  /** Whether the value is only read and added to. */
  readonly #isCounter: boolean;
  /** 1 if a counter only grows, -1 if it only shrinks, otherwise 0. */
  readonly #direction: number;
  #remainingCount: number;
  #value: number;
  /** The IDs of the taken steps: an answered step's index, or ~class for an unanswered one. */
  readonly #takenSteps: number[] = [];
  #highestTakenIndex = 0;
  readonly #choices: ChoicePoint[] = [];
  readonly #failedStates = new Set<string>();
  /**
   * For each class, the best step to take next, which is valid only if it was found in the current
   * scan of the remaining steps. `#candidateClasses` lists the classes that have such a step.
   */
  readonly #bestStepByClass: Int32Array;
  readonly #lastScanByClass: Float64Array;
  #scanId = 0;
  readonly #candidateClasses: number[] = [];

  constructor(steps: readonly Step[], history: KeyHistory, budget: Budget) {
    this.#history = history;
    this.#budget = budget;
    this.#value = history.initial;
    const answered = steps.filter(({ end }) => end < Infinity);
    this.#steps = answered;
    this.#remainingCount = answered.length;
    const size = answered.length + 1;
    this.#kinds = new Uint8Array(size);
    this.#expected = new Int32Array(size);
    this.#starts = new Float64Array(size);
    this.#ends = new Float64Array(size);
    this.#classes = new Int32Array(size);
    this.#next = new Int32Array(size);
    this.#previous = new Int32Array(size);
    this.#isRegister = !computesValues(history);
    const valueCount = this.#isRegister ? history.values.size + 1 : 0;
    this.#writerCounts = new Int32Array(valueCount);
    this.#readerCounts = new Int32Array(valueCount);
    this.#lastSeenInPart = new Float64Array(valueCount);
    const classes = new Map<string, number>();
    const classify = ({ kind, expectedValue, newValue, amount, operation }: Step) => {
      const change = kind === APPEND ? operation.value : amount;
      const key = `${kind} ${expectedValue} ${newValue} ${change}`;
      const stepClass = classes.getOrInsert(key, classes.size);
      if (stepClass === this.#unanswered.length) this.#unanswered.push(null);
      return stepClass;
    };
    answered.forEach((step, i) => {
      const index = i + 1;
      this.#kinds[index] = step.kind;
      this.#expected[index] = step.expectedValue;
      this.#starts[index] = step.start;
      this.#ends[index] = step.end;
      this.#classes[index] = isReadOnly(step.kind) ? 0 : classify(step);
      this.#next[index] = (index + 1) % size;
      this.#previous[index] = i;
      this.#updateCounts(step, 1);
    });
    this.#writeEnds = new Float64Array(size + 1).fill(Infinity);
    for (let index = size - 1; index > 0; index--) {
      const end = isReadOnly(this.#kinds[index]!) ? Infinity : this.#ends[index]!;
      this.#writeEnds[index] = Math.min(end, this.#writeEnds[index + 1]!);
    }
    this.#next[0] = size === 1 ? 0 : 1;
    this.#previous[0] = size - 1;
    for (const step of steps) {
      if (step.end < Infinity) continue;
      const stepClass = classify(step);
      if (this.#unanswered[stepClass] === null) {
        this.#unanswered[stepClass] = { step, starts: [], operations: [], takenCount: 0 };
        this.#unansweredClasses.push(stepClass);
      }
      this.#unanswered[stepClass]!.starts.push(step.start);
      this.#unanswered[stepClass]!.operations.push(step.operation);
      this.#updateCounts(step, 1);
    }
    this.#bestStepByClass = new Int32Array(this.#unanswered.length);
    this.#lastScanByClass = new Float64Array(this.#unanswered.length);
    this.#isCounter = history.hasAdds && steps.every(({ kind }) => kind === READ || kind === ADD);
    this.#direction = this.#isCounter ? counterDirection(steps) : 0;
  }

  run(): SearchResult {
    for (;;) {
      const isStuck = !this.#takeReads();
      if (this.#remainingCount === 0) return this.#takenOperations();
      if (!isStuck && this.#lastUnansweredStep() === 0) this.#dropClosedChoices();
      if (this.#budget.remaining < 0) return null;
      const options = isStuck ? [] : this.#listOptions();
      if (options.length > 1 && !this.#hasFailedBefore()) this.#pushChoicePoint(options);
      else if (options.length === 1) this.#take(options[0]!);
      else if (!this.#backtrack()) return false;
    }
  }

  #takenOperations(): Operation[] {
    const takenByClass = new Int32Array(this.#unanswered.length);
    return this.#takenSteps.map((stepId) =>
      stepId > 0
        ? this.#stepAt(stepId).operation
        : this.#unanswered[~stepId]!.operations[takenByClass[~stepId]!++]!
    );
  }

  /**
   * Takes all reads of the current value, and collects the steps that may be next. Returns false if
   * the remaining steps obviously can't be linearized.
   */
  #takeReads(): boolean {
    const value = this.#value;
    const next = this.#next;
    const starts = this.#starts;
    const ends = this.#ends;
    this.#candidateClasses.length = 0;
    this.#scanId++;
    /** The earliest end of a remaining step. Steps that start after it can't be next. */
    let firstEnd = Infinity;
    let examinedCount = 0;
    for (let index = next[0]!; index !== 0 && starts[index]! <= firstEnd; index = next[index]!) {
      examinedCount++;
      const kind = this.#kinds[index]!;
      const expectedValue = this.#expected[index]!;
      if (kind === READ ? expectedValue === value : kind === MISS && expectedValue !== value) {
        this.#remove(index);
        continue;
      }
      firstEnd = Math.min(firstEnd, ends[index]!);
      if (kind === READ) {
        if (this.#direction !== 0 && this.#hasCounterPassed(expectedValue)) return false;
      } else if (kind !== MISS) this.#addCandidate(index);
    }
    for (const stepClass of this.#unansweredClasses) {
      const { starts, takenCount } = this.#unanswered[stepClass]!;
      // If all steps of the class are taken, `starts[takenCount]` is undefined, and the comparison
      // is false.
      if (
        starts[takenCount]! <= firstEnd && this.#lastScanByClass[stepClass] !== this.#scanId
      ) {
        this.#setBest(stepClass, ~stepClass);
      }
    }
    this.#budget.remaining -= examinedCount + this.#unansweredClasses.length;
    return true;
  }

  #hasCounterPassed(expected: number): boolean {
    const { values } = this.#history;
    return (values.numericValue(this.#value) - values.numericValue(expected)) * this.#direction > 0;
  }

  /** Adds a candidate, unless an equivalent one ends sooner. */
  #addCandidate(index: number): void {
    const stepClass = this.#classes[index]!;
    if (this.#lastScanByClass[stepClass] !== this.#scanId) this.#setBest(stepClass, index);
    else if (this.#ends[index]! < this.#ends[this.#bestStepByClass[stepClass]!]!) {
      this.#bestStepByClass[stepClass] = index;
    }
  }

  #setBest(stepClass: number, stepId: number): void {
    this.#lastScanByClass[stepClass] = this.#scanId;
    this.#bestStepByClass[stepClass] = stepId;
    this.#candidateClasses.push(stepClass);
  }

  /** Returns the candidates that fit the current value, in the order in which to try them. */
  #listOptions(): number[] {
    const options: number[] = [];
    for (const stepClass of this.#candidateClasses) {
      const stepId = this.#bestStepByClass[stepClass]!;
      const nextValue = this.#valueAfter(this.#stepAt(stepId));
      // An unanswered step that changes nothing is never worth taking.
      if (nextValue === ANY || (nextValue === this.#value && stepId < 0)) continue;
      if (this.#mayFollowUnansweredStep(stepId)) options.push(stepId);
    }
    if (options.length < 2) return options;
    this.#budget.remaining -= SORT_COST * options.length;
    return options.sort((one, other) => {
      const end = this.#sortKey(one);
      const otherEnd = this.#sortKey(other);
      return end === otherEnd ? 0 : end - otherEnd; // Infinity minus Infinity is NaN.
    });
  }

  /**
   * Whether a step may come next. This is restricted only if the last taken step was unanswered.
   */
  #mayFollowUnansweredStep(stepId: number): boolean {
    const last = this.#lastUnansweredStep();
    if (last === 0) return true;
    const { kind, newValue } = this.#stepAt(stepId);
    if (this.#isRegister) return kind === SWAP;
    return !this.#isCounter || (stepId < 0 ? stepId <= last : newValue !== ANY);
  }

  /** Returns the (negative) ID of the last taken step if that step was unanswered; otherwise 0. */
  #lastUnansweredStep(): number {
    return Math.min(0, this.#takenSteps.at(-1) ?? 0);
  }

  /** A swap sorts first, since it needs exactly the current value. This is only a heuristic. */
  #sortKey(stepId: number): number {
    if (stepId < 0) return Infinity;
    return this.#kinds[stepId] === SWAP ? -Infinity : this.#ends[stepId]!;
  }

  #stepAt(stepId: number): Step {
    return stepId < 0 ? this.#unanswered[~stepId]!.step : this.#steps[stepId - 1]!;
  }

  /** Returns the value after a step, or ANY if the step can't be next. */
  #valueAfter(step: Step): number {
    const { kind, expectedValue, newValue, amount } = step;
    const value = this.#value;
    if (kind === APPEND) return this.#history.valueAfterAppend!(value, step);
    if (kind === ADD) {
      const { values } = this.#history;
      const sum = values.numericValue(value) + amount;
      if (Number.isNaN(sum)) return ANY;
      const sumId = values.intern(sum);
      return newValue === ANY || newValue === sumId ? sumId : ANY;
    }
    if (kind === SWAP && expectedValue !== value) return ANY;
    if (!this.#isRegister || newValue === value) return newValue;
    const readerCount = this.#readerCounts[value]! - (kind === SWAP && step.end < Infinity ? 1 : 0);
    return readerCount > 0 && this.#writerCounts[value] === 0 ? ANY : newValue;
  }

  #take(stepId: number): void {
    const step = this.#stepAt(stepId);
    this.#value = this.#valueAfter(step);
    if (stepId > 0) this.#remove(stepId);
    else {
      this.#unanswered[~stepId]!.takenCount++;
      this.#updateCounts(step, -1);
      this.#takenSteps.push(stepId);
    }
  }

  #remove(index: number): void {
    const next = this.#next[index]!;
    const previous = this.#previous[index]!;
    this.#next[previous] = next;
    this.#previous[next] = previous;
    this.#remainingCount--;
    this.#highestTakenIndex = Math.max(this.#highestTakenIndex, index);
    this.#updateCounts(this.#steps[index - 1]!, -1);
    this.#takenSteps.push(index);
  }

  #undoLastStep(): void {
    const stepId = this.#takenSteps.pop()!;
    this.#updateCounts(this.#stepAt(stepId), 1);
    if (stepId < 0) {
      this.#unanswered[~stepId]!.takenCount--;
      return;
    }
    this.#next[this.#previous[stepId]!] = stepId;
    this.#previous[this.#next[stepId]!] = stepId;
    this.#remainingCount++;
  }

  #updateCounts({ kind, expectedValue, newValue, end }: Step, change: 1 | -1): void {
    if (!this.#isRegister) return;
    if (newValue !== ANY) this.#writerCounts[newValue]! += change;
    if (expectedValue !== ANY && kind !== MISS && end < Infinity) {
      this.#readerCounts[expectedValue]! += change;
    }
  }

  /** Drops the choice points that never need to be revisited. */
  #dropClosedChoices(): void {
    for (let choice = this.#choices.at(-1); choice !== undefined; choice = this.#choices.at(-1)) {
      const takenCount = this.#takenSteps.length;
      if (takenCount < choice.recheckAt) return;
      choice.recheckAt = takenCount + Math.ceil((takenCount - choice.takenCount) / 4);
      // If the steps since this choice aren't closed, neither are those since an earlier one.
      if (!this.#isRegister) {
        if (!this.#isCounter || !this.#isCounterClosed(choice)) return;
      } else if (!this.#isClosed(choice)) return;
      this.#choices.pop();
    }
  }

  /** Whether the steps taken since a choice are a closed part. */
  #isClosed(choice: ChoicePoint): boolean {
    const lastSeenInPart = this.#lastSeenInPart;
    const partId = ++this.#partId;
    lastSeenInPart[choice.value] = partId;
    let lastEnd = -Infinity;
    for (let i = choice.takenCount; i < this.#takenSteps.length; i++) {
      const { newValue, end } = this.#stepAt(this.#takenSteps[i]!);
      if (newValue === ANY) continue;
      lastSeenInPart[newValue] = partId;
      lastEnd = Math.max(lastEnd, end);
    }
    for (const stepClass of this.#unansweredClasses) {
      const { step: { expectedValue }, starts, takenCount } = this.#unanswered[stepClass]!;
      if (
        expectedValue !== ANY && lastSeenInPart[expectedValue] === partId &&
        takenCount < starts.length
      ) return false;
    }
    const nextEnd = this.#writeEnds[this.#firstAfter(lastEnd)]!;
    for (
      let index = this.#next[0]!;
      index !== 0 && this.#starts[index]! <= nextEnd;
      index = this.#next[index]!
    ) {
      this.#budget.remaining--;
      const expectedValue = this.#expected[index]!;
      if (expectedValue === ANY) continue;
      if (
        this.#kinds[index] !== MISS
          ? lastSeenInPart[expectedValue] === partId
          : this.#mayObserve(expectedValue, this.#ends[index]!)
      ) {
        return false;
      }
    }
    return true;
  }

  /** Whether a value is the current one, or can be written again by the time `end`. */
  #mayObserve(value: number, end: number): boolean {
    if (value === this.#value) return true;
    if (this.#writerCounts[value] === 0) return false;
    for (const stepClass of this.#unansweredClasses) {
      if (this.#unanswered[stepClass]!.step.newValue === value) return true;
    }
    for (
      let index = this.#next[0]!;
      index !== 0 && this.#starts[index]! <= end;
      index = this.#next[index]!
    ) {
      this.#budget.remaining--;
      if (this.#steps[index - 1]!.newValue === value) return true;
    }
    return false;
  }

  /** Like `#isClosed`, for a counter. */
  #isCounterClosed(choice: ChoicePoint): boolean {
    let lastEnd = -Infinity;
    for (let i = choice.takenCount; i < this.#takenSteps.length; i++) {
      const { kind, end } = this.#stepAt(this.#takenSteps[i]!);
      if (kind === ADD) lastEnd = Math.max(lastEnd, end);
    }
    for (
      let index = this.#next[0]!;
      index !== 0 && this.#starts[index]! <= lastEnd;
      index = this.#next[index]!
    ) {
      this.#budget.remaining--;
      if (this.#kinds[index] === READ || this.#steps[index - 1]!.newValue !== ANY) return false;
    }
    return true;
  }

  /**
   * Returns the index of the first step that started after this time, or one past the last index.
   */
  #firstAfter(time: number): number {
    return 1 + findFirstTrue(this.#steps.length, (i) => this.#starts[i + 1]! > time);
  }

  #pushChoicePoint(options: readonly number[]): void {
    this.#choices.push({
      value: this.#value,
      takenCount: this.#takenSteps.length,
      highestIndex: this.#highestTakenIndex,
      recheckAt: 0,
      options,
      triedCount: 1,
    });
    this.#take(options[0]!);
  }

  /** Backtracks to the last choice with an untried option, and takes that option. */
  #backtrack(): boolean {
    for (let choice = this.#choices.at(-1); choice !== undefined; choice = this.#choices.at(-1)) {
      while (this.#takenSteps.length > choice.takenCount) this.#undoLastStep();
      this.#value = choice.value;
      this.#highestTakenIndex = choice.highestIndex;
      choice.recheckAt = 0;
      if (choice.triedCount < choice.options.length) {
        this.#take(choice.options[choice.triedCount++]!);
        return true;
      }
      this.#choices.pop();
      const state = this.#stateKey();
      this.#budget.remaining -= state.length; // Memory is charged too: each character counts as a step.
      this.#failedStates.add(state);
    }
    return false;
  }

  /** Whether the current state has failed before. */
  #hasFailedBefore(): boolean {
    return this.#failedStates.size > 0 && this.#failedStates.has(this.#stateKey());
  }

  /**
   * Returns a key that identifies the current value and the remaining steps. All steps above the
   * highest taken index remain, so only the remaining steps below it are listed.
   */
  #stateKey(): string {
    const keyParts = [this.#value, this.#highestTakenIndex, this.#lastUnansweredStep()];
    for (
      let index = this.#next[0]!;
      index !== 0 && index < this.#highestTakenIndex;
      index = this.#next[index]!
    ) {
      keyParts.push(index);
    }
    keyParts.push(0);
    for (const stepClass of this.#unansweredClasses) {
      keyParts.push(this.#unanswered[stepClass]!.takenCount);
    }
    return keyParts.join();
  }
}

function isReadOnly(kind: number): boolean {
  return kind === READ || kind === MISS;
}

function counterDirection(steps: readonly Step[]): number {
  if (steps.every(({ amount }) => amount >= 0)) return 1;
  return steps.every(({ amount }) => amount <= 0) ? -1 : 0;
}
