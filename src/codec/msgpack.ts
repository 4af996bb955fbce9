/**
 * The msgpack codec, restricted to null, booleans, numbers, strings, binaries, arrays and maps with
 * string keys.
 *
 * The decoder of `msgpackr` supports much more (records, dates, regular expressions, references to
 * earlier values), and an attacker could abuse some of it: with references, a small message can
 * take forever to traverse. So every message is scanned before it is decoded, and anything but
 * plain values is rejected. Scanning outgoing messages catches our own bugs.
 */

// The entry point without eval and without the native addon, which a single executable can't carry.
// @ts-types="msgpackr"
import { Packr } from "msgpackr/index-no-eval";

/** How deeply arrays and maps may be nested by default. Our own messages need 4. */
const MAX_DEPTH = 16;

const Kind = { Refused: 0, Scalar: 1, String: 2, Array: 3, Map: 4 } as const;

/**
 * The specification's table of formats, indexed by a value's first byte: its kind, and either its
 * size or the width of its size field. The size counts elements for an array or a map, and bytes
 * otherwise.
 */
const KINDS = new Uint8Array(256).fill(Kind.Scalar, 0, 0x80).fill(Kind.Scalar, 0xe0);
const SIZES = new Uint8Array(256);
const SIZE_BYTES = new Uint8Array(256);
for (
  const [first, kind, table, values] of [
    [0x80, Kind.Map, SIZES, [...new Array(16).keys()]],
    [0x90, Kind.Array, SIZES, [...new Array(16).keys()]],
    [0xa0, Kind.String, SIZES, [...new Array(32).keys()]],
    [0xc0, Kind.Scalar, SIZES, [0]], // nil
    [0xc2, Kind.Scalar, SIZES, [0, 0]], // false, true
    [0xc4, Kind.Scalar, SIZE_BYTES, [1, 2, 4]], // binaries
    [0xca, Kind.Scalar, SIZES, [4, 8, 1, 2, 4, 8, 1, 2, 4, 8]], // floats, unsigned and signed integers
    [0xd9, Kind.String, SIZE_BYTES, [1, 2, 4]],
    [0xdc, Kind.Array, SIZE_BYTES, [2, 4]],
    [0xde, Kind.Map, SIZE_BYTES, [2, 4]],
  ] as const
) {
  KINDS.fill(kind, first, first + values.length);
  table.set(values, first);
}

const packr = new Packr({
  useRecords: false,
  variableMapSize: true,
  encodeUndefinedAsNil: true,
  int64AsType: "number",
});

/**
 * Encodes a value; undefined is written as null. The result is a view of a reused buffer, valid
 * until the next call.
 *
 * @throws {TypeError} if {@linkcode decodeValue} would reject the result, as with a date, a symbol
 * or an integer beyond 2^53 - 1.
 */
export function encodeValue(value: unknown, maxDepth = MAX_DEPTH): Uint8Array {
  try {
    const { buffer, byteOffset, byteLength } = packr.encode(value);
    const bytes = new Uint8Array(buffer, byteOffset, byteLength);
    assertPlain(bytes, maxDepth);
    return bytes;
  } catch (error) {
    throw new TypeError(`The value can't be encoded: ${(error as Error).message}`);
  }
}

/**
 * Decodes one value that fills `bytes` exactly. Binaries in it are views on `bytes`.
 *
 * A map's key `__proto__` is read as `__proto_`, so no message can change a prototype.
 *
 * @throws {SyntaxError} if it is not one plain value; nothing is decoded then.
 */
export function decodeValue(bytes: Uint8Array, maxDepth = MAX_DEPTH): unknown {
  assertPlain(bytes, maxDepth);
  return packr.decode(bytes);
}

function assertPlain(bytes: Uint8Array, maxDepth: number): void {
  const { length } = bytes;
  // The number of values left in the innermost array or map. Keys count too, so a key is next when
  // it is even. The enclosing containers are on the `outer` stack.
  let remaining = 1;
  let isMap = false;
  const outer: number[] = [];
  let offset = 0;
  while (remaining > 0) {
    if (offset >= length) throw truncatedError(length);
    const token = bytes[offset]!;
    const kind = KINDS[token]!;
    if (kind === Kind.Refused) {
      const reason = token === 0xc1 ? "0xc1 is never used" : "extension types are refused";
      throw new SyntaxError(`Byte ${offset}: ${reason}`);
    }
    let end = offset + 1 + SIZE_BYTES[token]!;
    let size = SIZES[token]!;
    for (let at = offset + 1; at < end; at++) size = 256 * size + (bytes[at] ?? 0);
    const isContainer = kind === Kind.Array || kind === Kind.Map;
    if (!isContainer) end += size;
    if (end > length) throw truncatedError(length);
    if (token === 0xcf || token === 0xd3) assertSafe(bytes, offset);
    if (isMap && remaining % 2 === 0 && kind !== Kind.String) {
      throw new SyntaxError(`Byte ${offset}: a map's key must be a string`);
    }
    remaining--;
    if (isContainer) {
      const values = kind === Kind.Map ? 2 * size : size;
      // Each value takes at least one byte, so reject larger counts before they cost memory.
      if (values > length - end) throw truncatedError(length);
      if (outer.length === 2 * maxDepth) {
        throw new SyntaxError(`Byte ${offset}: nested more than ${maxDepth} deep`);
      }
      outer.push(remaining, Number(isMap));
      remaining = values;
      isMap = kind === Kind.Map;
    }
    while (remaining === 0 && outer.length > 0) {
      isMap = outer.pop() === 1;
      remaining = outer.pop()!;
    }
    offset = end;
  }
  if (offset < length) {
    throw new SyntaxError(`Byte ${offset}: the value ends here, but ${length} bytes came`);
  }
}

function truncatedError(length: number): SyntaxError {
  return new SyntaxError(`The value is cut off after byte ${length - 1}`);
}

/** Checks that a 64-bit integer is a safe JavaScript integer. */
function assertSafe(bytes: Uint8Array, offset: number): void {
  const view = new DataView(bytes.buffer, bytes.byteOffset + offset + 1, 8);
  const value = bytes[offset] === 0xcf ? view.getBigUint64(0) : view.getBigInt64(0);
  if (value < BigInt(Number.MIN_SAFE_INTEGER) || value > BigInt(Number.MAX_SAFE_INTEGER)) {
    throw new SyntaxError(`Byte ${offset}: the integer ${value} is beyond 2^53 - 1`);
  }
}
