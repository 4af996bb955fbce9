/**
 * Looks for an order of the steps on one key that explains all answers: linearizability.
 *
 * **How.** As Wing and Gong do: a step may be next if no other that is left ended before it started. Take
 * one that fits the value, and go on; where none fits, go back and take another. As Lowe does, remember
 * what was left where that failed, so that it is tried only once. Most histories need little of this,
 * because these steps can be taken at once, with nothing to go back to:
 *
 * - **What only finds the present value.** It changes nothing, so any order of the rest remains one if
 *   this comes first.
 * - **Of steps that do the same, the one that ends first.** If an order has them the other way round,
 *   exchange them: what must follow the first to end had to follow both.
 * - **A closed part.** Some steps were taken, and nobody who is left can have found what they wrote, or the
 *   value that was there before them. Then these steps can be moved to the front of any order of all that
 *   was left before: the others still find what they found. So there is no need to go back behind them. Who
 *   started after a later write had ended can't have found anything of theirs, whatever it looks for. (A
 *   `cas` that has to find another value than it looks for may need them, if somebody can write that value.
 *   To a counter, all must have been added before anybody looks again.)
 * - **A step without an answer, only for the sake of the next one.** If nobody finds what it wrote, it can
 *   be left out; and if something is added to a counter before anybody looks, that can come first.
 *
 * And these needn't be tried: to replace a value that others have yet to find, if nobody will write it
 * again; and to go on where a counter that only grows has grown beyond what somebody has yet to find.
 *
 * @module
 */

import { lowest } from "./lowest.ts";
import { narrow } from "./narrow.ts";
import { ADD, ANY, MISS, READ, type Step, type Steps, SWAP } from "./steps.ts";

/** How much may still be done: how many steps to look at, or digits of them to remember. */
export interface Effort {
  left: number;
}

/** To sort a step takes as long as to look at so many. */
const SORTED = 8;

/** Whether there is an order; null if the effort doesn't suffice to tell. */
export function hasOrder(history: Steps, effort: Effort): boolean | null {
  effort.left -= history.steps.length;
  const steps = narrow(history);
  return steps !== null && new Search(steps, history, effort).run();
}

/** A place to go back to. */
interface Choice {
  readonly value: number;
  /** How many steps had been taken. */
  readonly taken: number;
  /** The highest of them. */
  readonly highest: number;
  /** How many must have been taken before it is worth while to look for a closed part again. */
  lookAgain: number;
  /** Steps that may be next, and how many of them have been tried. */
  readonly options: readonly number[];
  tried: number;
}

/** Steps without an answer that do the same: they are taken in the order of their starts. */
interface Open {
  readonly step: Step;
  readonly starts: number[];
  taken: number;
}

class Search {
  readonly #history: Steps;
  readonly #effort: Effort;
  /** The steps that must be taken, ... */
  readonly #steps: readonly Step[];
  readonly #kinds: Uint8Array;
  readonly #as: Int32Array;
  readonly #starts: Float64Array;
  readonly #ends: Float64Array;
  /** ... those that do the same having the same number, ... */
  readonly #likes: Int32Array;
  /** ... with a list of those that are left. Its ends are at 0, so the first step is at 1. */
  readonly #next: Int32Array;
  readonly #previous: Int32Array;
  /** The steps that may be left out, by the same numbers, and those of these numbers that have any. */
  readonly #open: (Open | null)[] = [];
  readonly #openLikes: number[] = [];
  /** For each step, when the first write ended that started no sooner. */
  readonly #writeEnds: Float64Array;
  /** How many that are left write a value, and must find it. */
  readonly #writers: Int32Array;
  readonly #finders: Int32Array;
  /** The last part in which a value was seen. */
  readonly #seenIn: Float64Array;
  #part = 0;
  /** Whether nothing happens to the value but that it is read and added to. */
  readonly #isCounter: boolean;
  /** 1 if a counter only grows, -1 if it only shrinks, otherwise 0. */
  readonly #direction: number;
  #left: number;
  #value: number;
  /** What was taken: the places of steps, and ~number for open ones. */
  readonly #taken: number[] = [];
  #highest = 0;
  readonly #choices: Choice[] = [];
  readonly #failed = new Set<string>();
  /** For each number of `#likes`, the best step to take next, if one was found in the present round; and
   * the numbers that have one. */
  readonly #best: Int32Array;
  readonly #rounds: Float64Array;
  #round = 0;
  readonly #candidates: number[] = [];

  constructor(steps: readonly Step[], history: Steps, effort: Effort) {
    this.#history = history;
    this.#effort = effort;
    this.#value = history.initial;
    const must = steps.filter(({ end }) => end < Infinity);
    this.#steps = must;
    this.#left = must.length;
    const size = must.length + 1;
    this.#kinds = new Uint8Array(size);
    this.#as = new Int32Array(size);
    this.#starts = new Float64Array(size);
    this.#ends = new Float64Array(size);
    this.#likes = new Int32Array(size);
    this.#next = new Int32Array(size);
    this.#previous = new Int32Array(size);
    const values = history.hasAdds ? 0 : history.values.size + 1;
    this.#writers = new Int32Array(values);
    this.#finders = new Int32Array(values);
    this.#seenIn = new Float64Array(values);
    const likes = new Map<string, number>();
    const likeOf = ({ kind, a, b, amount }: Step) => {
      const key = `${kind} ${a} ${b} ${amount}`;
      let like = likes.get(key);
      if (like === undefined) {
        likes.set(key, like = likes.size);
        this.#open.push(null);
      }
      return like;
    };
    must.forEach((step, i) => {
      const at = i + 1;
      this.#kinds[at] = step.kind;
      this.#as[at] = step.a;
      this.#starts[at] = step.start;
      this.#ends[at] = step.end;
      this.#likes[at] = isQuiet(step.kind) ? 0 : likeOf(step);
      this.#next[at] = (at + 1) % size;
      this.#previous[at] = i;
      this.#count(step, 1);
    });
    this.#writeEnds = new Float64Array(size + 1).fill(Infinity);
    for (let at = size - 1; at > 0; at--) {
      const end = isQuiet(this.#kinds[at]!) ? Infinity : this.#ends[at]!;
      this.#writeEnds[at] = Math.min(end, this.#writeEnds[at + 1]!);
    }
    this.#next[0] = size === 1 ? 0 : 1;
    this.#previous[0] = size - 1;
    for (const step of steps) {
      if (step.end < Infinity) continue;
      const like = likeOf(step);
      if (this.#open[like] === null) {
        this.#open[like] = { step, starts: [], taken: 0 };
        this.#openLikes.push(like);
      }
      this.#open[like]!.starts.push(step.start);
      this.#count(step, 1);
    }
    this.#best = new Int32Array(this.#open.length);
    this.#rounds = new Float64Array(this.#open.length);
    this.#isCounter = steps.every(({ kind }) => kind === READ || kind === ADD);
    this.#direction = this.#isCounter ? directionOf(steps) : 0;
  }

  run(): boolean | null {
    for (;;) {
      const isStuck = !this.#settle();
      if (this.#left === 0) return true;
      if (!isStuck && this.#reason() === 0) this.#close();
      if (this.#effort.left < 0) return null;
      const options = isStuck ? [] : this.#options();
      if (options.length > 1 && !this.#remembers()) this.#choose(options);
      else if (options.length === 1) this.#take(options[0]!);
      else if (!this.#goBack()) return false;
    }
  }

  /** Takes all steps that only find the present value, and collects those that may be next. Returns
   * whether the rest can still be put in order, as far as that is easily seen. */
  #settle(): boolean {
    const value = this.#value;
    const next = this.#next;
    const starts = this.#starts;
    const ends = this.#ends;
    this.#candidates.length = 0;
    this.#round++;
    /** When the first of those that are left ended. Later ones start after it, so they end after it. */
    let firstEnd = Infinity;
    let looked = 0;
    for (let at = next[0]!; at !== 0 && starts[at]! <= firstEnd; at = next[at]!) {
      looked++;
      const kind = this.#kinds[at]!;
      const a = this.#as[at]!;
      if (kind === READ ? a === value : kind === MISS && a !== value) {
        this.#remove(at);
        continue;
      }
      firstEnd = Math.min(firstEnd, ends[at]!);
      if (kind === READ) {
        if (this.#direction !== 0 && this.#isBeyond(a)) return false;
      } else if (kind !== MISS) this.#propose(at);
    }
    for (const like of this.#openLikes) {
      const { starts, taken } = this.#open[like]!;
      // Past the last one there is no start, and nothing is true of that.
      if (starts[taken]! <= firstEnd && this.#rounds[like] !== this.#round) this.#put(like, ~like);
    }
    this.#effort.left -= looked + this.#openLikes.length;
    return true;
  }

  #isBeyond(sought: number): boolean {
    const { values } = this.#history;
    return (values.amountOf(this.#value) - values.amountOf(sought)) * this.#direction > 0;
  }

  /** Notes a step that may be next, unless another one does the same and ends sooner. */
  #propose(at: number): void {
    const like = this.#likes[at]!;
    if (this.#rounds[like] !== this.#round) this.#put(like, at);
    else if (this.#ends[at]! < this.#ends[this.#best[like]!]!) this.#best[like] = at;
  }

  #put(like: number, taken: number): void {
    this.#rounds[like] = this.#round;
    this.#best[like] = taken;
    this.#candidates.push(like);
  }

  /** The steps that may be next and fit the value, in the order in which to try them. */
  #options(): number[] {
    const options: number[] = [];
    for (const like of this.#candidates) {
      const taken = this.#best[like]!;
      const next = this.#after(this.#stepAt(taken));
      // What changes nothing is only worth taking if it must be.
      if (next === ANY || (next === this.#value && taken < 0)) continue;
      if (this.#isReasonable(taken)) options.push(taken);
    }
    if (options.length < 2) return options;
    this.#effort.left -= SORTED * options.length;
    return options.sort((one, other) => {
      const end = this.#endOf(one);
      const otherEnd = this.#endOf(other);
      return end === otherEnd ? 0 : end - otherEnd; // Infinity less itself is no number.
    });
  }

  /** Whether a step may follow the last one, if that was an open one. */
  #isReasonable(taken: number): boolean {
    const last = this.#reason();
    if (last === 0) return true;
    const { kind, b } = this.#stepAt(taken);
    if (!this.#history.hasAdds) return kind === SWAP;
    return !this.#isCounter || (taken < 0 ? taken <= last : b !== ANY);
  }

  /** The last step, if that was an open one; otherwise 0. */
  #reason(): number {
    return Math.min(0, this.#taken.at(-1) ?? 0);
  }

  /** A swap comes first, since it needs the very value that is there now. This only saves time. */
  #endOf(taken: number): number {
    if (taken < 0) return Infinity;
    return this.#kinds[taken] === SWAP ? -Infinity : this.#ends[taken]!;
  }

  #stepAt(taken: number): Step {
    return taken < 0 ? this.#open[~taken]!.step : this.#steps[taken - 1]!;
  }

  /** The value after a step; ANY if the step can't be next. */
  #after(step: Step): number {
    const { kind, a, b, amount } = step;
    const value = this.#value;
    if (kind === ADD) {
      const { values } = this.#history;
      const sum = values.amountOf(value) + amount;
      if (Number.isNaN(sum)) return ANY;
      const after = values.numberOf(sum);
      return b === ANY || b === after ? after : ANY;
    }
    if (kind === SWAP && a !== value) return ANY;
    if (this.#history.hasAdds || b === value) return b;
    const finders = this.#finders[value]! - (kind === SWAP && step.end < Infinity ? 1 : 0);
    return finders > 0 && this.#writers[value] === 0 ? ANY : b;
  }

  #take(taken: number): void {
    const step = this.#stepAt(taken);
    this.#value = this.#after(step);
    if (taken > 0) this.#remove(taken);
    else {
      this.#open[~taken]!.taken++;
      this.#count(step, -1);
      this.#taken.push(taken);
    }
  }

  #remove(at: number): void {
    const next = this.#next[at]!;
    const previous = this.#previous[at]!;
    this.#next[previous] = next;
    this.#previous[next] = previous;
    this.#left--;
    this.#highest = Math.max(this.#highest, at);
    this.#count(this.#steps[at - 1]!, -1);
    this.#taken.push(at);
  }

  /** Takes back the last step. */
  #restore(): void {
    const taken = this.#taken.pop()!;
    this.#count(this.#stepAt(taken), 1);
    if (taken < 0) {
      this.#open[~taken]!.taken--;
      return;
    }
    this.#next[this.#previous[taken]!] = taken;
    this.#previous[this.#next[taken]!] = taken;
    this.#left++;
  }

  #count({ kind, a, b, end }: Step, change: 1 | -1): void {
    if (this.#history.hasAdds) return;
    if (b !== ANY) this.#writers[b]! += change;
    if (a !== ANY && kind !== MISS && end < Infinity) this.#finders[a]! += change;
  }

  /** Forgets the choices behind which there is no need to go back. */
  #close(): void {
    for (let choice = this.#choices.at(-1); choice !== undefined; choice = this.#choices.at(-1)) {
      const taken = this.#taken.length;
      if (taken < choice.lookAgain) return;
      choice.lookAgain = taken + Math.ceil((taken - choice.taken) / 4);
      // What isn't closed since one choice isn't closed since an earlier one.
      if (this.#history.hasAdds) {
        if (!this.#isCounter || !this.#isCounted(choice)) return;
      } else if (!this.#isClosed(choice)) return;
      this.#choices.pop();
    }
  }

  /** Whether what was taken since a choice is a closed part. */
  #isClosed(choice: Choice): boolean {
    const seenIn = this.#seenIn;
    const part = ++this.#part;
    seenIn[choice.value] = part;
    let lastEnd = -Infinity;
    for (let i = choice.taken; i < this.#taken.length; i++) {
      const { b, end } = this.#stepAt(this.#taken[i]!);
      if (b === ANY) continue;
      seenIn[b] = part;
      lastEnd = Math.max(lastEnd, end);
    }
    for (const like of this.#openLikes) {
      const { step: { a }, starts, taken } = this.#open[like]!;
      if (a !== ANY && seenIn[a] === part && taken < starts.length) return false;
    }
    const nextEnd = this.#writeEnds[this.#firstAfter(lastEnd)]!;
    for (let at = this.#next[0]!; at !== 0 && this.#starts[at]! <= nextEnd; at = this.#next[at]!) {
      this.#effort.left--;
      const a = this.#as[at]!;
      if (a === ANY) continue;
      if (this.#kinds[at] !== MISS ? seenIn[a] === part : this.#mayFind(a, this.#ends[at]!)) {
        return false;
      }
    }
    return true;
  }

  /** Whether a value is there, or can be written again up to this time. */
  #mayFind(value: number, end: number): boolean {
    if (value === this.#value) return true;
    if (this.#writers[value] === 0) return false;
    for (const like of this.#openLikes) if (this.#open[like]!.step.b === value) return true;
    for (let at = this.#next[0]!; at !== 0 && this.#starts[at]! <= end; at = this.#next[at]!) {
      this.#effort.left--;
      if (this.#steps[at - 1]!.b === value) return true;
    }
    return false;
  }

  /** The same for a counter. */
  #isCounted(choice: Choice): boolean {
    let lastEnd = -Infinity;
    for (let i = choice.taken; i < this.#taken.length; i++) {
      const { kind, end } = this.#stepAt(this.#taken[i]!);
      if (kind === ADD) lastEnd = Math.max(lastEnd, end);
    }
    for (let at = this.#next[0]!; at !== 0 && this.#starts[at]! <= lastEnd; at = this.#next[at]!) {
      this.#effort.left--;
      if (this.#kinds[at] === READ || this.#steps[at - 1]!.b !== ANY) return false;
    }
    return true;
  }

  /** The first step that started after this time; one past the last if there is none. */
  #firstAfter(time: number): number {
    return 1 + lowest(this.#steps.length, (i) => this.#starts[i + 1]! > time);
  }

  #choose(options: readonly number[]): void {
    this.#choices.push({
      value: this.#value,
      taken: this.#taken.length,
      highest: this.#highest,
      lookAgain: 0,
      options,
      tried: 1,
    });
    this.#take(options[0]!);
  }

  /** Goes back to the last choice that leaves something to try, and tries it. */
  #goBack(): boolean {
    for (let choice = this.#choices.at(-1); choice !== undefined; choice = this.#choices.at(-1)) {
      while (this.#taken.length > choice.taken) this.#restore();
      this.#value = choice.value;
      this.#highest = choice.highest;
      choice.lookAgain = 0;
      if (choice.tried < choice.options.length) {
        this.#take(choice.options[choice.tried++]!);
        return true;
      }
      this.#choices.pop();
      const state = this.#state();
      this.#effort.left -= state.length; // It takes memory: each digit counts like a step.
      this.#failed.add(state);
    }
    return false;
  }

  /** Whether what is left now, with this value, has failed before. */
  #remembers(): boolean {
    return this.#failed.size > 0 && this.#failed.has(this.#state());
  }

  /** Tells what is left from all else that may be left, and the value: all steps behind the highest that
   * was taken, and these before it. */
  #state(): string {
    const units = [this.#value, this.#highest, this.#reason()];
    for (let at = this.#next[0]!; at !== 0 && at < this.#highest; at = this.#next[at]!) {
      units.push(at);
    }
    units.push(0);
    for (const like of this.#openLikes) units.push(this.#open[like]!.taken);
    return units.join();
  }
}

/** Whether it only finds something. */
function isQuiet(kind: number): boolean {
  return kind === READ || kind === MISS;
}

function directionOf(steps: readonly Step[]): number {
  if (steps.every(({ amount }) => amount >= 0)) return 1;
  return steps.every(({ amount }) => amount <= 0) ? -1 : 0;
}
