/**
 * Inputs that are nearly valid, or not at all: samples with bits flipped, parts left out, repeated or
 * exchanged, and odd things put in; and random bytes.
 *
 * ```ts
 * import { OddInputs, TEXT } from "./odd_inputs.ts";
 *
 * const inputs = new OddInputs([new TextEncoder().encode("ada 127.0.0.1:7001\n")], TEXT);
 * const [one, same] = [inputs.draw([1, 2]).slice(), inputs.draw([1, 2])];
 * console.assert(one.toHex() === same.toHex());
 * ```
 */

import { Random } from "../../src/base/random.ts";

/** No input is longer than this, in bytes: the largest datagram, and far more than a person types. */
const LONGEST_BYTES = 64 * 1024;

/** Some bytes before the input in the same memory, as in a buffer that holds several messages. */
const OFFSET = 3;

/** One input in so many is random throughout, ... */
const RANDOM = 16;
/** ... and one is as long as possible. */
const LONG = 64;

const encoder = new TextEncoder();

/** A part of a sample, from one byte up to another. */
type Span = readonly [from: number, to: number];

/** What odd inputs of a kind are made of. */
export interface InputKind {
  /** Odd things that may stand anywhere. */
  readonly pieces: readonly Uint8Array[];
  /** What stands before and behind something that is in something else. */
  readonly nests: readonly (readonly [before: Uint8Array, behind: Uint8Array])[];
  /** The parts of a sample that can be exchanged without breaking what is around them. */
  readonly partsOf: (sample: Uint8Array) => readonly Span[];
}

/** Bytes, each in hexadecimal digits, with blanks in between. */
function hexadecimal(digits: string): Uint8Array[] {
  return digits.split(" ").map((each) => Uint8Array.fromHex(each));
}

/** Texts, with blanks in between. */
function texts(all: string): Uint8Array[] {
  return all.split(" ").map((each) => encoder.encode(each));
}

/** Bytes, usually msgpack. */
export const BINARY: InputKind = {
  pieces: [
    ...hexadecimal("00 7f 80 90 91 a0 c0 c1 c2 c3 e0 ff"),
    // Lengths that aren't true: of binaries, strings, arrays, maps and extensions.
    ...hexadecimal("c4ff c5ffff c6ffffffff c67fffffff d9ff daffff dbffffffff dcffff dd00000001"),
    ...hexadecimal("ddffffffff dd40000000 deffff dfffffffff df80000000 c7ff01"),
    // Integers: wider than need be, and the highest of each width.
    ...hexadecimal("cc01 ccff cdffff ceffffffff cf0000000000000001 cf001fffffffffffff d080"),
    ...hexadecimal("cf0020000000000000 cfffffffffffffffff d38000000000000000 d3ffffffffffffffff"),
    // Floats: what is no number, or not finite; -0, the highest, and a half.
    ...hexadecimal("cb7ff8000000000000 cb7ff0000000000000 cbfff0000000000000 ca7fc00000"),
    ...hexadecimal("cb8000000000000000 cb7fefffffffffffff cb3fe0000000000000"),
    // Frames of 0 bytes, of 1 and of 4 GiB.
    ...hexadecimal("00000000 00000001 ffffffff"),
    // Strings: not UTF-8, half a surrogate, a line separator, a control character, a prototype.
    ...hexadecimal("a2c080 a3eda080 a1ff a3e280a8 a11b a95f5f70726f746f5f5f"),
  ],
  nests: hexadecimal("91 81a161 dc0001").map((before) => [before, new Uint8Array()]),
  partsOf: valuesIn,
};

/** Text, usually with values between separators. */
export const TEXT: InputKind = {
  pieces: [
    ...texts('{ } [ ] ( ) " \' "" """ “ „ ‘ \\ , ; : :: = | # // /* */ - -- / .. % @'),
    ...texts("0 -1 -0 1.5 1e3 1e308 1e999 5e-324 NaN Infinity 0x10 65536 4294967296"),
    ...texts('9007199254740993 99999999999999999999 null true [] {} [[ {"a": name= host: port=0'),
    ...texts('"__proto__": "constructor":1, "toString": "\\u0000" "\\u202e" "\\ud800" \\u001b'),
    ...["\n", "\r", "\r\n", "\n\n", "\t", " ", "  ", " #", "- ", "\0", "\x1b[2J", "\x7f", "\u0085"]
      .concat("\u2028", "\ufeff", "\u200b", "\u202e", "\ufffd", "é", "e\u0301", "漢", "🎉")
      .map((text) => encoder.encode(text)),
    // Not UTF-8, and the beginnings of UTF-16 and of gzip.
    ...hexadecimal("ff c080 eda080 f4908080 c3 fffe feff 1f8b 1f8b08 6100"),
  ],
  nests: [["[", "]"], ['{"a":', "}"]].map(([before, behind]) => [
    encoder.encode(before),
    encoder.encode(behind),
  ]),
  partsOf(sample) {
    const text = new TextDecoder("latin1").decode(sample); // A unit is a byte.
    const values = text.matchAll(/"[^"\n]*"|[^\s,;:={}[\]"|]+/g);
    return values.map(({ 0: value, index }): Span => [index, index + value.length]).toArray();
  },
};

/** All values of a message in msgpack, those in others too; none if it is anything else. */
function valuesIn(sample: Uint8Array): readonly Span[] {
  const view = new DataView(sample.buffer, sample.byteOffset, sample.length);
  const spans: Span[] = [];
  /** Returns where the value ends. */
  const walk = (at: number): number => {
    const { end, inner } = headAt(view, at);
    let next = end;
    for (let i = 0; i < inner; i++) next = walk(next);
    spans.push([at, next]);
    return next;
  };
  try {
    return walk(0) === sample.length ? spans : [];
  } catch {
    return []; // It ends too early.
  }
}

/** Where a value of msgpack ends, less the values in it; and how many these are. */
function headAt(view: DataView, at: number): { readonly end: number; readonly inner: number } {
  const type = view.getUint8(at);
  const next = at + 1;
  if (type >= 0x80 && type < 0x90) return { end: next, inner: 2 * (type & 15) };
  if (type >= 0x90 && type < 0xa0) return { end: next, inner: type & 15 };
  if (type >= 0xa0 && type < 0xc0) return { end: next + (type & 31), inner: 0 };
  if (type === 0xc4 || type === 0xd9) return { end: next + 1 + view.getUint8(next), inner: 0 };
  if (type === 0xc5 || type === 0xda) return { end: next + 2 + view.getUint16(next), inner: 0 };
  if (type === 0xdc) return { end: next + 2, inner: view.getUint16(next) };
  if (type === 0xde) return { end: next + 2, inner: 2 * view.getUint16(next) };
  if (type === 0xca || type === 0xcb) return { end: next + (type === 0xca ? 4 : 8), inner: 0 };
  if (type >= 0xcc && type <= 0xd3) return { end: next + (1 << (type & 3)), inner: 0 };
  return { end: next, inner: 0 };
}

/** Draws inputs for one parser. */
export class OddInputs {
  readonly #samples: readonly Uint8Array[];
  /** The parts of each sample. */
  readonly #parts: readonly (readonly Span[])[];
  readonly #kind: InputKind;
  readonly #memory = new Uint8Array(OFFSET + LONGEST_BYTES).fill(0xa5);
  readonly #bytes = this.#memory.subarray(OFFSET);
  #length = 0;

  /** @param samples Valid inputs, at least one. */
  constructor(samples: readonly Uint8Array[], kind: InputKind) {
    this.#samples = samples;
    this.#parts = samples.map(kind.partsOf);
    this.#kind = kind;
  }

  /** The input that belongs to these words. It is valid until the next call. */
  draw(words: readonly number[]): Uint8Array {
    const random = new Random(words);
    this.#length = 0;
    if (random.below(RANDOM) === 0) this.#drawBytes(random);
    else if (random.below(LONG) === 0) this.#drawRun(random);
    else {
      this.#drawSample(random);
      while (random.below(2) === 0) this.#change(random);
    }
    return this.#bytes.subarray(0, this.#length);
  }

  /** A sample, usually with something else in place of one of its parts. */
  #drawSample(random: Random): void {
    const i = random.below(this.#samples.length);
    this.#replace(0, 0, this.#samples[i]!);
    const parts = this.#parts[i]!;
    if (parts.length === 0 || random.below(4) === 0) return this.#change(random);
    const [from, to] = oneOf(parts, random);
    this.#replace(from, to - from, this.#part(random));
  }

  /** An odd thing, or a part of a sample. */
  #part(random: Random): Uint8Array {
    const i = random.below(this.#samples.length);
    const parts = this.#parts[i]!;
    if (parts.length === 0 || random.below(2) === 0) return oneOf(this.#kind.pieces, random);
    return this.#samples[i]!.subarray(...oneOf(parts, random));
  }

  /** Random bytes, perhaps behind the beginning of a sample. */
  #drawBytes(random: Random): void {
    const sample = oneOf(this.#samples, random);
    this.#replace(0, 0, sample.subarray(0, random.below(2) * random.below(sample.length + 1)));
    for (let left = random.below(1 << random.below(9)); left > 0; left--) {
      this.#bytes[this.#length++] = random.uint32();
    }
  }

  /**
   * A sample with something repeated in it as often as there is room, and something odd behind that:
   * for parsers that would look at the same part again and again.
   */
  #drawRun(random: Random): void {
    const sample = oneOf(this.#samples, random);
    const at = random.below(sample.length + 1);
    const repeated = random.below(3) === 0 ? BLANK : this.#part(random);
    const odd = oneOf(this.#kind.pieces, random);
    this.#replace(0, 0, sample);
    this.#replace(at, 0, odd);
    if (repeated.length === 0) return;
    this.#repeat(at, repeated, Math.floor((LONGEST_BYTES - this.#length) / repeated.length));
  }

  #change(random: Random): void {
    const [at, length] = this.#span(random);
    switch (random.below(9)) {
      case 0:
        if (at < this.#length) this.#bytes[at]! ^= 1 << random.below(8);
        break;
      case 1:
        if (at < this.#length) this.#bytes[at] = random.uint32();
        break;
      case 2:
        this.#replace(at, length, new Uint8Array());
        break;
      case 3:
        this.#length = at;
        if (random.below(2) === 0) this.#replace(at, 0, oneOf(this.#kind.pieces, random));
        break;
      case 4:
        this.#repeat(at, this.#bytes.slice(at, at + length), 1 << random.below(6));
        break;
      case 5: {
        const other = oneOf(this.#samples, random);
        const from = random.below(other.length + 1);
        const end = from + random.below(other.length - from + 1);
        this.#replace(at, length, other.subarray(from, end));
        break;
      }
      case 6:
        this.#replace(at, length, oneOf(this.#kind.pieces, random));
        break;
      case 7:
        this.#replace(at, 0, oneOf(this.#kind.pieces, random));
        break;
      case 8: {
        const [before, behind] = oneOf(this.#kind.nests, random);
        const depth = 1 << random.below(13);
        this.#repeat(at + length, behind, depth);
        this.#repeat(at, before, depth);
        break;
      }
    }
  }

  /** A part of the input: usually a few bytes; sometimes a line, or what is between other breaks. */
  #span(random: Random): [at: number, length: number] {
    const at = random.below(this.#length + 1);
    if (random.below(4) > 0) {
      return [at, Math.min(random.below(1 << random.below(7)), this.#length - at)];
    }
    const input = this.#bytes.subarray(0, this.#length);
    const mark = oneOf(BREAKS, random);
    const from = at === 0 ? 0 : input.lastIndexOf(mark, at - 1) + 1;
    const end = input.indexOf(mark, at);
    return [from, (end < 0 ? this.#length : end + 1) - from];
  }

  /** Inserts something so many times, if there is room. */
  #repeat(at: number, part: Uint8Array, times: number): void {
    const bytes = new Uint8Array(times * part.length);
    bytes.set(part.subarray(0, bytes.length));
    for (let end = part.length; end < bytes.length; end *= 2) bytes.copyWithin(end, 0, end);
    this.#replace(at, 0, bytes);
  }

  /** Replaces a part of the input, as far as there is room. */
  #replace(at: number, length: number, part: Uint8Array): void {
    const growth = part.length - length;
    if (this.#length + growth > LONGEST_BYTES) return;
    this.#bytes.copyWithin(at + part.length, at + length, this.#length);
    this.#bytes.set(part, at);
    this.#length += growth;
  }
}

const BLANK = encoder.encode(" ");

/** What stands between the parts of a text. */
const BREAKS = ["\n", " ", ",", '"'].map((mark) => mark.charCodeAt(0));

function oneOf<T>(all: readonly T[], random: Random): T {
  return all[random.below(all.length)]!;
}
