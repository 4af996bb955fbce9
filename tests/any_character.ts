/**
 * Characters for random texts. fast-check's own (`unit: "binary"`) takes more than a second to
 * build its tables, in every test file.
 *
 * ```ts
 * import fc from "fast-check";
 * import { ANY_CHARACTER } from "./any_character.ts";
 *
 * fc.assert(fc.property(fc.string({ unit: ANY_CHARACTER }), (text) => text.isWellFormed()));
 * ```
 */

import fc from "fast-check";

const SURROGATES = { first: 0xd800, last: 0xdfff };
const LAST = 0x10_ffff;

/**
 * Any code point but half a surrogate pair: ASCII as often as what takes two or three bytes in UTF-8,
 * and as what takes four.
 */
export const ANY_CHARACTER: fc.Arbitrary<string> = fc.oneof(
  fc.integer({ min: 0, max: 0x7f }),
  fc.integer({ min: 0x80, max: SURROGATES.first - 1 }),
  fc.integer({ min: SURROGATES.last + 1, max: 0xffff }),
  fc.integer({ min: 0x1_0000, max: LAST }),
).map((code) => String.fromCodePoint(code));
