/**
 * Records a run's random numbers as the initial generator state of each stream, so that the run can
 * be replayed without its seed. That state determines the whole stream, so replay works even if a
 * changed protocol draws more numbers.
 *
 * The generator is xoshiro128** 1.1, as in `xoshiro128.ts`.
 */

import { Random, seededGenerator } from "../../base/random.ts";
import { Xoshiro128 } from "../../base/xoshiro128.ts";
import type { StreamSource } from "./streams.ts";

/**
 * The generator states as 32 hexadecimal digits each, keyed by their streams' comma-separated
 * labels.
 */
export type StreamStates = Readonly<Record<string, string>>;

const WORD_DIGITS = 8;

/** Replays the saved streams, and records every stream that is used. */
export class RecordingStreamSource implements StreamSource {
  readonly #seed: number;
  readonly #savedStates: StreamStates;
  readonly #recordedStates = new Map<string, string>();

  /** @param seed The seed for streams that aren't in `savedStates`. */
  constructor(seed: number, savedStates: StreamStates = {}) {
    this.#seed = seed;
    this.#savedStates = savedStates;
  }

  /** The initial states of the streams that the run has used so far. */
  get recordedStates(): StreamStates {
    return Object.fromEntries(this.#recordedStates);
  }

  stream(labels: readonly number[]): Random {
    return new Random([this.#seed, ...labels], (words) => {
      const name = words.slice(1).join();
      const savedState = this.#savedStates[name];
      const generator = savedState === undefined ? seededGenerator(words) : parseState(savedState);
      this.#recordedStates.set(name, formatState(generator));
      return generator;
    });
  }
}

function parseState(text: string): Xoshiro128 {
  const word = (i: number) => parseInt(text.slice(i * WORD_DIGITS, (i + 1) * WORD_DIGITS), 16);
  return new Xoshiro128(word(0), word(1), word(2), word(3));
}

function formatState({ state }: Xoshiro128): string {
  return state.map((word) => (word >>> 0).toString(16).padStart(WORD_DIGITS, "0")).join("");
}
