/**
 * What must hold of a parser, whatever it is given: it reads the input, or refuses it as its callers
 * expect.
 */

import assert from "node:assert/strict";

/** A parser of bytes that anybody may have sent or saved. */
export interface Parser {
  /** What it reads: "a ring's datagram". */
  readonly what: string;
  /** Valid inputs. */
  readonly samples: readonly Uint8Array[];
  /** Returns what it reads, perhaps later; null if it is nothing that the parser knows. */
  readonly read: (input: Uint8Array) => unknown;
  /**
   * The classes of errors with which it may refuse an input: what its callers catch. None if it never
   * throws.
   */
  readonly refusals?: readonly (new (message?: string) => Error)[];
  /** Writes what was read, where there is an encoder. */
  readonly write?: (value: never) => Uint8Array;
  /** Whether it reads text. */
  readonly isText?: boolean;
}

/** How errors of the engine begin, or end. Ours may be of the same classes. */
const ENGINE = new RegExp(
  "^(?:Cannot |Maximum call stack|Invalid (?:array|string|typed array|count|time) |Reduce of empty" +
    "|Array buffer allocation|Offset is outside|offset is out of|Start offset|Class constructor" +
    "|Private field|Object prototype|Spread syntax|Invalid value used|Failed to execute)" +
    "|is not (?:a function|iterable|a constructor|defined|extensible)\\b" +
    "|is (?:undefined|read-only)$|object null is not",
);

/**
 * Gives a parser an input. Returns whether it was accepted.
 *
 * @throws {Error} if something doesn't hold.
 */
export async function tryInput(
  { read, refusals = [], write }: Parser,
  input: Uint8Array,
): Promise<boolean> {
  let value: unknown;
  try {
    value = read(input);
    if (value instanceof Promise) value = await value;
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    const isExpected = refusals.some((one) => error.constructor === one) &&
      !ENGINE.test(error.message);
    if (!isExpected) throw error;
    return false;
  }
  if (value === null) return false;
  if (write !== undefined) {
    const written = write(value as never);
    const again = write(await read(written) as never);
    assert.equal(again.toHex(), written.toHex(), "what was read must be the same when read again");
  }
  return true;
}
