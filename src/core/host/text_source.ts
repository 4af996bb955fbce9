/**
 * Text as people and their programs save it: UTF-8 or UTF-16, with a byte order mark or without, or
 * packed with gzip.
 *
 * PowerShell 5 writes UTF-16 with `>` and `Out-File`; Notepad and spreadsheets write byte order
 * marks.
 *
 * @module
 */

type Encoding = "utf-8" | "utf-16le" | "utf-16be";

/** How to recognize UTF-16: only by a byte order mark, or also by the zeros that it has beside
 * ASCII characters. Messages need the first way, since they may contain any bytes. */
export type Utf16Clue = "mark" | "mark-or-zeros";

const GZIP_MAGIC = [0x1f, 0x8b];
const UTF_8_MARK = [0xef, 0xbb, 0xbf];

/**
 * Decodes a whole text, without its byte order mark.
 *
 * @throws {TypeError} It is neither UTF-8 nor UTF-16.
 */
export function decodeText(bytes: Uint8Array): string {
  const encoding = encodingOf(bytes, "mark-or-zeros") ?? "utf-8";
  const text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
  // UTF-16 without a byte order mark may be valid UTF-8, with a zero beside each ASCII character.
  if (text.includes("\0")) throw new TypeError("The text has zero bytes");
  return text;
}

/** Turns the bytes of a file into UTF-8 without a byte order mark. What isn't UTF-16 passes
 * unchanged, valid or not. */
export async function* asUtf8(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const transcoder = new Transcoder("mark-or-zeros");
  for await (const bytes of unpacked(source)) yield transcoder.push(bytes);
  yield transcoder.end();
}

/** Turns bytes that arrive in pieces into UTF-8. */
export class Transcoder {
  readonly #clue: Utf16Clue;
  readonly #encoder = new TextEncoder();
  /** The first bytes, until they show the encoding; then null. */
  #beginning: Uint8Array | null = new Uint8Array();
  /** Null for UTF-8. */
  #decoder: TextDecoder | null = null;

  /** A transcoder for one text. */
  constructor(clue: Utf16Clue) {
    this.#clue = clue;
  }

  /** The next bytes in UTF-8; they may be those of `bytes` itself. */
  push(bytes: Uint8Array): Uint8Array {
    if (this.#beginning === null) return this.#convert(bytes);
    const beginning = join([this.#beginning, bytes]);
    const encoding = encodingOf(beginning, this.#clue);
    if (encoding === null) {
      this.#beginning = beginning;
      return new Uint8Array();
    }
    this.#beginning = null;
    if (encoding !== "utf-8") this.#decoder = new TextDecoder(encoding);
    return this.#convert(startsWith(beginning, UTF_8_MARK) ? beginning.subarray(3) : beginning);
  }

  /** What is left at the end. */
  end(): Uint8Array {
    if (this.#beginning !== null) return this.#beginning;
    return this.#encoder.encode(this.#decoder?.decode() ?? "");
  }

  #convert(bytes: Uint8Array): Uint8Array {
    if (this.#decoder === null) return bytes;
    return this.#encoder.encode(this.#decoder.decode(bytes, { stream: true }));
  }
}

/** The encoding of a text that begins like this; null if more of it is needed to tell. */
function encodingOf(beginning: Uint8Array, clue: Utf16Clue): Encoding | null {
  const [a, b, c, d] = beginning;
  if (a === 0xff && b === 0xfe) return "utf-16le";
  if (a === 0xfe && b === 0xff) return "utf-16be";
  if (beginning.length < 2 && (a === undefined || a >= 0xef)) return null;
  if (beginning.length < 3 && a === 0xef && b === 0xbb) return null;
  if (clue === "mark" || (a !== 0 && b !== undefined && b !== 0)) return "utf-8";
  if (d === undefined) return null;
  // Two ASCII characters.
  if (a !== 0 && b === 0 && c !== 0 && d === 0) return "utf-16le";
  if (a === 0 && b !== 0 && c === 0 && d !== 0) return "utf-16be";
  return "utf-8";
}

/** Unpacks what is packed with gzip, however often it was appended to. */
async function* unpacked(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const chunks = source[Symbol.asyncIterator]();
  const first: Uint8Array[] = [];
  let length = 0;
  while (length < GZIP_MAGIC.length) {
    const { done, value } = await chunks.next();
    if (done) break;
    first.push(value);
    length += value.length;
  }
  const beginning = join(first);
  async function* all() {
    yield beginning;
    yield* { [Symbol.asyncIterator]: () => chunks };
  }
  if (!startsWith(beginning, GZIP_MAGIC)) return yield* all();
  // `DecompressionStream` fails where one packed file follows another in the same file.
  const [{ createGunzip }, { pipeline, Readable }] = await Promise.all([
    import("node:zlib"),
    import("node:stream"),
  ]);
  const gunzip = createGunzip();
  pipeline(Readable.from(all()), gunzip, () => {}); // The reader of `gunzip` gets its errors.
  yield* gunzip;
}

function startsWith(bytes: Uint8Array, start: readonly number[]): boolean {
  return start.every((byte, i) => bytes[i] === byte);
}

function join(pieces: readonly Uint8Array[]): Uint8Array {
  const joined = new Uint8Array(pieces.reduce((length, piece) => length + piece.length, 0));
  let at = 0;
  for (const piece of pieces) {
    joined.set(piece, at);
    at += piece.length;
  }
  return joined;
}
