/**
 * Lines at random times: a Poisson process, as in the original program.
 *
 * @module
 */

import { type LinkClock, type LinkTimer, SYSTEM_CLOCK } from "../host/links/link_clock.ts";
import type { Millis } from "../protocol/process.ts";
import type { Random } from "../protocol/random.ts";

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

const WORDS_MIN = 1;
const WORDS_MAX = 5;

/** Lines that are late by more than this, because the machine slept or the process was suspended,
 * are skipped: nobody wants an hour's lines at once. */
const LATE_MS: Millis = 1000;

/** Generates lines until it is stopped. The pauses are exponential, so that lines are independent
 * of each other. */
export class ChatGenerator {
  readonly #random: Random;
  readonly #say: (line: string) => void;
  readonly #clock: LinkClock;
  readonly #draw: (random: Random) => string;
  #meanPauseMs: Millis = Infinity;
  #due: Millis = 0;
  /** Invariant: there is one exactly while the generator runs. */
  #timer: LinkTimer | undefined;

  /** A generator that isn't running yet. Lines and pauses depend only on `random`.
   *
   * @param draw Makes a line; by default a few words. */
  constructor(
    random: Random,
    say: (line: string) => void,
    clock: LinkClock = SYSTEM_CLOCK,
    draw: (random: Random) => string = randomLine,
  ) {
    this.#random = random;
    this.#say = say;
    this.#clock = clock;
    this.#draw = draw;
  }

  /** Whether it runs. */
  get isRunning(): boolean {
    return this.#timer !== undefined;
  }

  /** Starts, with an average of `perSecond` lines per second (above 0); does nothing if it is
   * running. */
  start(perSecond: number): void {
    if (this.isRunning) return;
    this.#meanPauseMs = 1000 / perSecond;
    this.#schedule(this.#clock.now());
  }

  /** Stops generating lines. */
  stop(): void {
    this.#timer?.stop();
    this.#timer = undefined;
  }

  #schedule(from: Millis): void {
    this.#due = from + this.#random.exponential(this.#meanPauseMs);
    const afterMs = Math.max(0, this.#due - this.#clock.now());
    this.#timer = this.#clock.startTimer(() => this.#onTimer(), afterMs);
  }

  #onTimer(): void {
    const now = this.#clock.now();
    // From the time at which it was due, not from now: timers are late, and the rate must hold.
    this.#schedule(now - this.#due > LATE_MS ? now : this.#due);
    this.#say(this.#draw(this.#random));
  }
}

/** A line of 1 to 5 words. */
function randomLine(random: Random): string {
  const count = WORDS_MIN + random.below(WORDS_MAX - WORDS_MIN + 1);
  return Array.from({ length: count }, () => WORDS[random.below(WORDS.length)]).join(" ");
}
