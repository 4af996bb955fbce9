/**
 * The msgpack codec, restricted to null, booleans, numbers, strings, binaries, arrays and maps with
 * string keys.
 *
 * The decoder of `msgpackr` supports much more (records, dates, regular expressions, references to
 * earlier values), and an attacker could abuse some of it: with references, a small message can
 * take forever to traverse. So every message is scanned before it is decoded, and all other types
 * are rejected. Scanning outgoing messages catches our own bugs.
 */

// The entry point without eval and without the native addon, which a single executable can't carry.
// @ts-types="msgpackr"
import { Packr, RESET_BUFFER_MODE } from "msgpackr/index-no-eval";
import { concatChunks } from "../base/bytes.ts";

/** How deeply arrays and maps may be nested by default. mpcomm's messages need a depth of 4. */
const MAX_DEPTH = 16;

/** msgpackr (2.1.3) drops one leading byte order mark from a string that is longer than this. */
const MAX_VERBATIM_STRING_BYTES = 64;

const Kind = { Refused: 0, Scalar: 1, String: 2, Array: 3, Map: 4 } as const;

/**
 * The specification's table of formats, indexed by a value's first byte: its kind, and either its
 * size or the width of its size field. The size counts elements for an array or a map, and bytes
 * otherwise.
 */
const KINDS = new Uint8Array(256).fill(Kind.Scalar, 0, 0x80).fill(Kind.Scalar, 0xe0);
const FIXED_SIZES = new Uint8Array(256);
const SIZE_FIELD_BYTES = new Uint8Array(256);
for (
  const [firstFormatByte, kind, table, sizes] of [
    [0x80, Kind.Map, FIXED_SIZES, [...new Array(16).keys()]],
    [0x90, Kind.Array, FIXED_SIZES, [...new Array(16).keys()]],
    [0xa0, Kind.String, FIXED_SIZES, [...new Array(32).keys()]],
    [0xc0, Kind.Scalar, FIXED_SIZES, [0]], // nil
    [0xc2, Kind.Scalar, FIXED_SIZES, [0, 0]], // false, true
    [0xc4, Kind.Scalar, SIZE_FIELD_BYTES, [1, 2, 4]], // binaries
    [0xca, Kind.Scalar, FIXED_SIZES, [4, 8, 1, 2, 4, 8, 1, 2, 4, 8]], // floats, unsigned and signed integers
    [0xd9, Kind.String, SIZE_FIELD_BYTES, [1, 2, 4]],
    [0xdc, Kind.Array, SIZE_FIELD_BYTES, [2, 4]],
    [0xde, Kind.Map, SIZE_FIELD_BYTES, [2, 4]],
  ] as const
) {
  KINDS.fill(kind, firstFormatByte, firstFormatByte + sizes.length);
  table.set(sizes, firstFormatByte);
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
  return encode(value, maxDepth, 0);
}

/**
 * Like {@linkcode encodeValue}, for a caller that copies the result at once. The next value goes to the
 * same place, so a series of large ones leaves no garbage.
 */
export function encodeValueToCopy(value: unknown): Uint8Array {
  return encode(value, MAX_DEPTH, RESET_BUFFER_MODE);
}

function encode(value: unknown, maxDepth: number, bufferMode: number): Uint8Array {
  try {
    const { buffer, byteOffset, byteLength } = packr.encode(value, bufferMode);
    const bytes = new Uint8Array(buffer, byteOffset, byteLength);
    scanValue(bytes, maxDepth);
    return bytes;
  } catch (error) {
    throw new TypeError(`The value can't be encoded: ${(error as Error).message}`);
  }
}

/**
 * Decodes one value that fills `bytes` exactly. Decoded binaries may be views on `bytes`.
 *
 * A map's key `__proto__` is read as `__proto_`, so no message can change a prototype.
 *
 * @throws {SyntaxError} unless the bytes are exactly one value of the supported types.
 */
export function decodeValue(bytes: Uint8Array, maxDepth = MAX_DEPTH): unknown {
  const bomStrings = scanValue(bytes, maxDepth);
  return packr.decode(bomStrings === null ? bytes : doubleBoms(bytes, bomStrings));
}

/** The offset of a string's header, and the size of its content in bytes. */
type StringSpan = readonly [offset: number, size: number];

/** Returns a copy in which these strings have an extra byte order mark, for msgpackr to drop. */
function doubleBoms(bytes: Uint8Array, strings: readonly StringSpan[]): Uint8Array {
  const chunks: Uint8Array[] = [];
  let start = 0;
  for (const [offset, size] of strings) {
    const head = Uint8Array.of(0xdb, 0, 0, 0, 0, 0xef, 0xbb, 0xbf); // str 32, its size, the mark
    new DataView(head.buffer).setUint32(1, size + 3);
    chunks.push(bytes.subarray(start, offset), head);
    start = offset + 1 + SIZE_FIELD_BYTES[bytes[offset]!]!;
  }
  return concatChunks([...chunks, bytes.subarray(start)]);
}

/** Rejects unsupported values. Returns the strings that would lose a byte order mark, if any. */
function scanValue(bytes: Uint8Array, maxDepth: number): StringSpan[] | null {
  let bomStrings: StringSpan[] | null = null;
  const { length } = bytes;
  // The number of values left in the innermost array or map. In a map, keys count too, so the next
  // value is a key when `remaining` is even.
  let remaining = 1;
  let isMap = false;
  const outerContainers: number[] = [];
  let offset = 0;
  while (remaining > 0) {
    if (offset >= length) throw truncatedError(length);
    const formatByte = bytes[offset]!;
    const kind = KINDS[formatByte]!;
    if (kind === Kind.Refused) {
      const reason = formatByte === 0xc1 ? "0xc1 is never used" : "extension types are refused";
      throw new SyntaxError(`Byte ${offset}: ${reason}`);
    }
    let end = offset + 1 + SIZE_FIELD_BYTES[formatByte]!;
    let size = FIXED_SIZES[formatByte]!;
    for (let at = offset + 1; at < end; at++) size = 256 * size + (bytes[at] ?? 0);
    const isContainer = kind === Kind.Array || kind === Kind.Map;
    if (!isContainer) end += size;
    if (end > length) throw truncatedError(length);
    if (formatByte === 0xcf || formatByte === 0xd3) assertSafeInteger(bytes, offset);
    if (isMap && remaining % 2 === 0 && kind !== Kind.String) {
      throw new SyntaxError(`Byte ${offset}: a map's key must be a string`);
    }
    if (size > MAX_VERBATIM_STRING_BYTES && kind === Kind.String && hasBom(bytes, end - size)) {
      (bomStrings ??= []).push([offset, size]);
    }
    remaining--;
    if (isContainer) {
      const valueCount = kind === Kind.Map ? 2 * size : size;
      // Each value takes at least one byte, so reject larger counts before they cost memory.
      if (valueCount > length - end) throw truncatedError(length);
      if (outerContainers.length === 2 * maxDepth) {
        throw new SyntaxError(`Byte ${offset}: nested more than ${maxDepth} deep`);
      }
      outerContainers.push(remaining, Number(isMap));
      remaining = valueCount;
      isMap = kind === Kind.Map;
    }
    while (remaining === 0 && outerContainers.length > 0) {
      isMap = outerContainers.pop() === 1;
      remaining = outerContainers.pop()!;
    }
    offset = end;
  }
  if (offset < length) {
    throw new SyntaxError(`Byte ${offset}: unexpected trailing bytes (${length} bytes in total)`);
  }
  return bomStrings;
}

function hasBom(bytes: Uint8Array, at: number): boolean {
  return bytes[at] === 0xef && bytes[at + 1] === 0xbb && bytes[at + 2] === 0xbf;
}

function truncatedError(length: number): SyntaxError {
  return new SyntaxError(`The value is cut off after byte ${length - 1}`);
}

function assertSafeInteger(bytes: Uint8Array, offset: number): void {
  const view = new DataView(bytes.buffer, bytes.byteOffset + offset + 1, 8);
  const value = bytes[offset] === 0xcf ? view.getBigUint64(0) : view.getBigInt64(0);
  if (value < BigInt(Number.MIN_SAFE_INTEGER) || value > BigInt(Number.MAX_SAFE_INTEGER)) {
    throw new SyntaxError(`Byte ${offset}: the integer ${value} is beyond 2^53 - 1`);
  }
}
