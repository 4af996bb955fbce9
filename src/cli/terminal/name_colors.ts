/**
 * Assigns a color to each name. A name has the same color in every process and session, unless two
 * names collide.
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

/** If two names hash to the same color, the later name gets the next free color. */
export class NameColors {
  readonly #colorIndexByName = new Map<string, number>();

  /** Assigns colors to new names, in the given order. */
  assign(names: readonly string[]): void {
    for (const name of names) {
      if (this.#colorIndexByName.has(name)) continue;
      const usedIndexes = new Set(this.#colorIndexByName.values());
      const preferredIndex = hashName(name) % COLORS.length;
      const freeIndex = COLORS.map((_, i) => (preferredIndex + i) % COLORS.length).find((i) =>
        !usedIndexes.has(i)
      );
      this.#colorIndexByName.set(name, freeIndex ?? preferredIndex);
    }
  }

  /** Returns the text in bold and in the name's color. */
  paint(text: string, name: string): string {
    const color = COLORS[this.#colorIndexByName.get(name) ?? hashName(name) % COLORS.length]!;
    return styleText(["bold", color], text, { validateStream: false });
  }
}

/**
 * FNV-1a over code points, with a final mix so that names differing only in their last letter
 * spread over all colors.
 */
function hashName(name: string): number {
  let mixed = fnv1a(Array.from(name, (character) => character.codePointAt(0)!));
  mixed = Math.imul(mixed ^ (mixed >>> 15), 0x2c1b3c6d);
  return (mixed ^ (mixed >>> 13)) >>> 0;
}
