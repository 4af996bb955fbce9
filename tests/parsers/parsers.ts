/**
 * All parsers of bytes that anybody may have sent or saved, and the odd inputs that each is tried with.
 */

import { FILE_PARSERS } from "./file_parsers.ts";
import { BINARY, OddInputs, TEXT } from "./odd_inputs.ts";
import { type Parser, tryInput } from "./parser.ts";
import { PROGRAM_PARSERS } from "./program_parsers.ts";
import { SEALED_PARSERS } from "./sealed_parsers.ts";
import { WIRE_PARSERS } from "./wire_parsers.ts";

/** All of them. Their places are part of what a seed draws. */
export const PARSERS: readonly Parser[] = [
  ...WIRE_PARSERS,
  ...FILE_PARSERS,
  ...SEALED_PARSERS,
  ...PROGRAM_PARSERS,
];

/** How much of an input a fault shows. */
const SHOWN_BYTES = 200;

/** Tries a parser with what a seed draws for it. */
export class ParserTrial {
  readonly parser: Parser;
  readonly #words: readonly [seed: number, place: number];
  readonly #inputs: OddInputs;

  constructor(parser: Parser, seed: number) {
    this.parser = parser;
    this.#words = [seed, PARSERS.indexOf(parser)];
    this.#inputs = new OddInputs(parser.samples, parser.isText ? TEXT : BINARY);
  }

  /**
   * Tries the input with this number. Returns whether it was accepted.
   *
   * @throws {Error} which shows the input, if something doesn't hold.
   */
  async run(number: number): Promise<boolean> {
    const input = this.#inputs.draw([...this.#words, number]);
    try {
      return await tryInput(this.parser, input);
    } catch (error) {
      throw new Error(this.describe(number), { cause: error });
    }
  }

  /** Which input this is, and how it begins. */
  describe(number: number): string {
    const input = this.#inputs.draw([...this.#words, number]);
    const beginning = input.subarray(0, SHOWN_BYTES);
    const shown = this.parser.isText
      ? JSON.stringify(new TextDecoder().decode(beginning))
      : beginning.toHex();
    const place = `seed ${this.#words[0]}, input ${number}, ${input.length} bytes`;
    return `In place of ${this.parser.what} (${place}): ${shown}`;
  }
}
