/**
 * Assigns a color to each name. Unless names collide, it is the same in every process and session.
 */

import { styleText } from "node:util";
import { fnv1a } from "../../base/fnv.ts";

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

/** If two names hash to one color, the later name gets the next free one. */
export class NameColors {
  readonly #byName = new Map<string, number>();

  /** Assigns colors to new names, in the given order. */
  assign(names: readonly string[]): void {
    for (const name of names) {
      if (this.#byName.has(name)) continue;
      const taken = new Set(this.#byName.values());
      const preferred = hash(name) % COLORS.length;
      const free = COLORS.map((_, i) => (preferred + i) % COLORS.length).find((i) => !taken.has(i));
      this.#byName.set(name, free ?? preferred);
    }
  }

  /** Returns the text in bold and in the name's color. */
  paint(text: string, name: string): string {
    const color = COLORS[this.#byName.get(name) ?? hash(name) % COLORS.length]!;
    return styleText(["bold", color], text, { validateStream: false });
  }
}

/**
 * FNV-1a over code points, with a final mix so that names differing only in their last letter
 * spread over all colors.
 */
function hash(name: string): number {
  let mixed = fnv1a(Array.from(name, (character) => character.codePointAt(0)!));
  mixed = Math.imul(mixed ^ (mixed >>> 15), 0x2c1b3c6d);
  return (mixed ^ (mixed >>> 13)) >>> 0;
}
