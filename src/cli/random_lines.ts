/** Generates random chat lines as a Poisson process. */

import type { Millis } from "../base/process.ts";
import type { Random } from "../base/random.ts";
import { type LinkClock, type LinkTimer, SYSTEM_CLOCK } from "../net/emulation/link_clock.ts";

// deno-fmt-ignore
const WORDS = [
  "amber", "anchor", "apple", "barrel", "basket", "beacon", "birch", "bridge", "candle",
  "canyon", "cedar", "clock", "cloud", "copper", "coral", "desert", "drum", "ember",
  "falcon", "feather", "fern", "forest", "garden", "glacier", "harbor", "hazel", "island",
  "ivory", "jacket", "kettle", "lantern", "lemon", "marble", "meadow", "mirror", "moss",
  "nickel", "north", "oak", "orchard", "paper", "pebble", "pepper", "quartz", "rain",
  "raven", "river", "saddle", "salt", "silver", "stone", "thunder", "tiger", "timber",
  "umber", "valley", "velvet", "violet", "walnut", "water", "willow", "window", "winter",
] as const;

const MIN_WORDS = 1;
const MAX_WORDS = 5;

/**
 * If a line is overdue by more than this, as after a suspend, the schedule restarts from the
 * current time instead of catching up in a burst.
 */
const MAX_LATENESS_MS: Millis = 1000;

/** Generates lines at exponentially distributed intervals until it is stopped. */
export class ChatGenerator {
  readonly #random: Random;
  readonly #emit: (line: string) => void;
  readonly #clock: LinkClock;
  readonly #generate: (random: Random) => string;
  #meanIntervalMs: Millis = Infinity;
  #dueAt: Millis = 0;
  /** Invariant: defined if and only if the generator is running. */
  #timer: LinkTimer | undefined;

  /**
   * Lines and intervals depend only on `random`.
   *
   * @param generate Creates a line; by default a few random words.
   */
  constructor(
    random: Random,
    emit: (line: string) => void,
    clock: LinkClock = SYSTEM_CLOCK,
    generate: (random: Random) => string = randomLine,
  ) {
    this.#random = random;
    this.#emit = emit;
    this.#clock = clock;
    this.#generate = generate;
  }

  get isRunning(): boolean {
    return this.#timer !== undefined;
  }

  /**
   * Starts generating an average of `perSecond` lines per second, which must be positive. Does
   * nothing if already running.
   */
  start(perSecond: number): void {
    if (this.isRunning) return;
    this.#meanIntervalMs = 1000 / perSecond;
    this.#schedule(this.#clock.now());
  }

  stop(): void {
    this.#timer?.stop();
    this.#timer = undefined;
  }

  #schedule(from: Millis): void {
    this.#dueAt = from + this.#random.exponential(this.#meanIntervalMs);
    const delayMs = Math.max(0, this.#dueAt - this.#clock.now());
    this.#timer = this.#clock.startTimer(() => this.#onTimer(), delayMs);
  }

  #onTimer(): void {
    const now = this.#clock.now();
    // Schedule from the due time rather than from now, so that late timers don't lower the rate.
    this.#schedule(now - this.#dueAt > MAX_LATENESS_MS ? now : this.#dueAt);
    this.#emit(this.#generate(this.#random));
  }
}

function randomLine(random: Random): string {
  const wordCount = MIN_WORDS + random.below(MAX_WORDS - MIN_WORDS + 1);
  return Array.from({ length: wordCount }, () => WORDS[random.below(WORDS.length)]).join(" ");
}
