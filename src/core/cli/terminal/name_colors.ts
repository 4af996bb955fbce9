/**
 * A color for each name, the same for everybody and in every session, if there are enough.
 *
 * @module
 */

import { styleText } from "node:util";
import { fnv1a } from "../../protocol/fnv.ts";

/** Colors readable on light and dark backgrounds: all but black, white and gray. */
const COLORS = [
  "red",
  "green",
  "yellow",
  "blue",
  "magenta",
  "cyan",
  "redBright",
  "greenBright",
  "blueBright",
  "magentaBright",
  "cyanBright",
] as const;

/** A group's colors: if two names share one, the later name gets the next free color. */
export class NameColors {
  readonly #byName = new Map<string, number>();

  /** Assigns colors to these names, in this sequence. */
  meet(names: readonly string[]): void {
    for (const name of names) {
      if (this.#byName.has(name)) continue;
      const taken = new Set(this.#byName.values());
      const wanted = hash(name) % COLORS.length;
      const free = COLORS.map((_, i) => (wanted + i) % COLORS.length).find((i) => !taken.has(i));
      this.#byName.set(name, free ?? wanted);
    }
  }

  /** The text in bold and in the color of the name. */
  paint(text: string, name: string): string {
    const color = COLORS[this.#byName.get(name) ?? hash(name) % COLORS.length]!;
    return styleText(["bold", color], text, { validateStream: false });
  }
}

/** FNV-1a over code points, finished so that names that differ in their last letter only spread
 * over all colors. */
function hash(name: string): number {
  let sum = fnv1a(Array.from(name, (character) => character.codePointAt(0)!));
  sum = Math.imul(sum ^ (sum >>> 15), 0x2c1b3c6d);
  return (sum ^ (sum >>> 13)) >>> 0;
}
