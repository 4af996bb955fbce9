/** Turns a real message into a wrong one that is likely to be well-formed. */

import type { Random } from "../../src/base/random.ts";

/** The probability that a field changes. A message has about twenty. */
const MUTATION_RATE = 0.06;

/**
 * Returns a copy of a decoded msgpack value in which a few fields have other values of their types.
 *
 * @param texts The replacements for strings; by default, strings don't change.
 */
export function mutate(value: unknown, random: Random, texts: readonly string[] = []): unknown {
  const oneOf = <T>(choices: readonly T[]) => choices[random.below(choices.length)];
  const isChanged = random.chance(MUTATION_RATE);
  if (Array.isArray(value)) {
    const elements = value.map((element) => mutate(element, random, texts));
    if (!isChanged) return elements;
    const pair = [1 + random.below(6), random.below(40)];
    return oneOf([elements.slice(1), elements.toReversed(), [...elements, pair[0]], pair]);
  }
  if (!isChanged) return value;
  if (typeof value === "boolean") return !value;
  if (typeof value === "string") return oneOf([value, ...texts]);
  if (typeof value === "number") {
    return oneOf([0, Math.abs(value - 1), value + 1, value + random.below(300), 2 ** 32 - 1]);
  }
  if (value instanceof Uint8Array) {
    return value.map((byte) => random.chance(0.1) ? random.below(4) : byte);
  }
  return value;
}
