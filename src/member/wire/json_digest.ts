/**
 * A 64-bit digest of a JSON value that doesn't depend on how a language writes it: on the order of
 * keys, white space, escapes, or the notation of numbers. Members of different releases compare
 * these digests, so the function must not change. It detects accidents, and isn't cryptographic.
 *
 * An object's hash is the sum of its fields' hashes. Unlike sorting the keys, as RFC 8785 does, that
 * works on a stream, so a large state neither blocks the member nor fills its memory.
 *
 * Two coarser digests tell harmless differences from real ones. `unordered` also ignores the order
 * of lists. `form` covers only the set of field names with their types. A key that has a digit is
 * taken for data, such as an ID, so all those count as one name.
 */

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const MAX_ASCII = 0x7f;

const DIGIT_0 = 0x30;
const DIGIT_9 = 0x39;

/** Bounds the number of distinct fields that the form remembers. */
const FIELD_MASK = 2 ** 22 - 1;

const SEEDS = { string: 1, literal: 2, array: 3, object: 4 } as const;

/** Go writes an empty slice or map as `null` or not, depending on how it became empty. */
const EMPTY_CONTAINER = "null";

const ESCAPES: Readonly<Record<string, string>> = { b: "\b", f: "\f", n: "\n", r: "\r", t: "\t" };
const UNICODE_ESCAPE_LENGTH = "u0000".length;

const NUMBER_PATTERN = /^(-?)(\d+)(?:\.(\d+))?(?:[eE]([+-]?\d+))?$/;

/** By character code: whether it may occur in a number, `true`, `false` or `null`. */
const IS_LITERAL = Array.from(
  { length: MAX_ASCII + 1 },
  (_, code) => /[\w.+-]/.test(String.fromCharCode(code)),
);

/** Two multiply-xorshift hashes of a sequence of 32-bit words. */
class Hash {
  high = 0;
  low = 0;

  constructor(seed: number) {
    this.add(seed);
  }

  add(word: number): void {
    const high = Math.imul(this.high ^ word, 0x85ebca6b) + 1;
    const low = Math.imul(this.low ^ word, 0xc2b2ae35) + high;
    this.high = high ^ (high >>> 15);
    this.low = low ^ (low >>> 13);
  }

  addText(text: string): this {
    for (let i = 0; i < text.length; i++) this.add(text.charCodeAt(i));
    return this;
  }

  addHash({ high, low }: Hash): void {
    this.add(high);
    this.add(low);
  }

  /** Commutative, unlike `addHash`. */
  addUnordered({ high, low }: Hash): void {
    this.high = (this.high + high) | 0;
    this.low = (this.low + low) | 0;
  }

  equals(other: Hash): boolean {
    return this.high === other.high && this.low === other.low;
  }

  toHex(): string {
    return [this.high, this.low].map((half) => (half >>> 0).toString(16).padStart(8, "0")).join("");
  }
}

/** The digests of one value. */
export interface ValueDigests {
  readonly ordered: string;
  readonly unordered: string;
}

interface Container {
  readonly hash: Hash;
  readonly unordered: Hash;
  readonly isObject: boolean;
  isEmpty: boolean;
  /** The key whose value comes next. */
  key: Hash | null;
  keyHasDigit: boolean;
}

/** Reads one valid JSON value, and ignores whatever follows it. */
export class JsonDigest {
  readonly #decoder = new TextDecoder();
  readonly #wantedFields: readonly { readonly name: string; readonly key: Hash }[];
  readonly #containers: Container[] = [];
  /** The unfinished string, what follows its unfinished backslash, and the unfinished literal. */
  #string: Hash | null = null;
  #escape: string | null = null;
  #literal = "";
  #stringHasDigit = false;
  /** The hashes of the field names with their types, and the type of the whole value. */
  readonly #form = new Set<number>();

  /** Null until the value is complete. */
  value: ValueDigests | null = null;
  /** The digests of the wanted fields that the outermost object has. */
  readonly fields = new Map<string, ValueDigests>();

  constructor(wantedFields: readonly string[] = []) {
    this.#wantedFields = wantedFields.map((name) => ({
      name,
      key: new Hash(SEEDS.string).addText(name),
    }));
  }

  get form(): string {
    const sum = new Hash(SEEDS.object);
    for (const field of this.#form) sum.addUnordered(new Hash(field));
    return sum.toHex();
  }

  /** Reads the next part, which may end anywhere. */
  push(bytes: Uint8Array): void {
    const text = this.#decoder.decode(bytes, { stream: true });
    for (let i = 0; i < text.length && this.value === null;) {
      if (this.#escape !== null) this.#readEscape(text[i++]!);
      else if (this.#string !== null) i = this.#readString(this.#string, text, i);
      else if (IS_LITERAL[text.charCodeAt(i)]) this.#literal += text[i++];
      else if (this.#literal !== "") this.#endLiteral();
      else this.#readPunctuation(text[i++]!);
    }
  }

  /** Ends the input, which completes a value that is only a literal. */
  end(): void {
    if (this.#literal !== "") this.#endLiteral();
  }

  /** Reads up to a quote or a backslash, and returns the offset after it. */
  #readString(hash: Hash, text: string, start: number): number {
    for (let i = start; i < text.length; i++) {
      const code = text.charCodeAt(i);
      if (code === BACKSLASH) {
        this.#escape = "";
        return i + 1;
      }
      if (code === QUOTE) {
        this.#string = null;
        this.#complete(SEEDS.string, hash);
        return i + 1;
      }
      this.#stringHasDigit ||= code >= DIGIT_0 && code <= DIGIT_9;
      hash.add(code);
    }
    return text.length;
  }

  #readEscape(character: string): void {
    const escape = this.#escape += character;
    if (!escape.startsWith("u")) this.#string!.addText(ESCAPES[escape] ?? escape);
    else if (escape.length < UNICODE_ESCAPE_LENGTH) return;
    else this.#string!.add(Number.parseInt(escape.slice(1), 16));
    this.#escape = null;
  }

  #readPunctuation(character: string): void {
    switch (character) {
      case '"':
        this.#string = new Hash(SEEDS.string);
        this.#stringHasDigit = false;
        return;
      case "[":
      case "{": {
        const isObject = character === "{";
        const seed = isObject ? SEEDS.object : SEEDS.array;
        this.#containers.push({
          hash: new Hash(seed),
          unordered: new Hash(seed),
          isObject,
          isEmpty: true,
          key: null,
          keyHasDigit: false,
        });
        return;
      }
      case "]":
      case "}": {
        const { hash, unordered, isObject, isEmpty } = this.#containers.pop()!;
        const type = isObject ? SEEDS.object : SEEDS.array;
        if (isEmpty) return this.#complete(type, hashLiteral(EMPTY_CONTAINER));
        unordered.add(type); // A plain sum wouldn't tell [[1, 2], [3]] from [[1], [2, 3]].
        return this.#complete(type, hash, unordered);
      }
      default:
        return; // Commas, colons and white space say nothing new.
    }
  }

  #endLiteral(): void {
    this.#complete(SEEDS.literal, hashLiteral(this.#literal));
    this.#literal = "";
  }

  /** Adds a finished key or value to its container. */
  #complete(type: number, hash: Hash, unordered = hash): void {
    const container = this.#containers.at(-1);
    if (container === undefined) {
      this.#form.add(-type);
      this.value = { ordered: hash.toHex(), unordered: unordered.toHex() };
      return;
    }
    container.isEmpty = false;
    if (!container.isObject) {
      container.hash.addHash(hash);
      container.unordered.addUnordered(unordered);
    } else if (container.key === null) {
      container.key = hash;
      container.keyHasDigit = this.#stringHasDigit;
    } else {
      const { key } = container;
      if (this.#containers.length === 1) this.#recordField(key, hash, unordered);
      this.#form.add(((container.keyHasDigit ? 0 : key.low) + type) & FIELD_MASK);
      const field = new Hash(key.high);
      field.add(key.low);
      field.addHash(unordered);
      container.unordered.addUnordered(field);
      key.addHash(hash);
      container.hash.addUnordered(key);
      container.key = null;
    }
  }

  #recordField(key: Hash, hash: Hash, unordered: Hash): void {
    const field = this.#wantedFields.find((wanted) => wanted.key.equals(key));
    if (field === undefined) return;
    this.fields.set(field.name, { ordered: hash.toHex(), unordered: unordered.toHex() });
  }
}

function hashLiteral(literal: string): Hash {
  return new Hash(SEEDS.literal).addText(normalize(literal));
}

/** Writes a number as its significant digits and an exponent. Converting it would lose digits. */
function normalize(literal: string): string {
  const match = NUMBER_PATTERN.exec(literal);
  if (match === null) return literal;
  const [, sign, whole = "", fraction = "", exponent = "0"] = match;
  const digits = whole + fraction;
  let start = 0;
  let end = digits.length;
  while (digits[start] === "0") start++;
  if (start === end) return "0";
  while (digits[end - 1] === "0") end--;
  return `${sign}${digits.slice(start, end)}e${Number(exponent) + whole.length - end}`;
}
