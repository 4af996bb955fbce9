/**
 * The datagram encoding: messages as positional arrays, without field names.
 *
 * ```ts
 * import { Tuple } from "./tuples.ts";
 * import { integer, text } from "./validation.ts";
 *
 * const member = new Tuple<{ name: string; age: number }>({ name: text(1, 9), age: integer(0, 99) });
 * console.assert(member.write({ age: 36, name: "Ada" }).join() === "Ada,36");
 * console.assert(member.read(["Ada", 36]).age === 36);
 * ```
 */

import { type Check, integer, invalidField } from "./validation.ts";

/** The first element of every datagram. */
export const DATAGRAM_VERSION = 1;

/**
 * The datagram size that fits every IPv6 path: 1280 bytes (RFC 8200, section 5) minus the IPv6 and
 * UDP headers. Tunnels often carry nothing larger, and firewalls often drop the ICMP message that
 * would report an oversized packet.
 */
export const SAFE_DATAGRAM_BYTES = 1232;

/** The largest payload of a UDP datagram over IPv4. */
export const MAX_DATAGRAM_BYTES = 65_507;

/** Converts a value to and from its wire form. */
export interface Codec<T> {
  write(value: T): unknown;
  /** @throws {TypeError} naming the field and what it must be. */
  read(value: unknown, field: string): T;
}

/**
 * How a field is encoded: a `Check` sends it unchanged, a `Codec` converts it, and a nested `Tuple`
 * is flattened.
 */
export type Field<T> = Check<T> | Codec<T> | (T extends object ? Tuple<T> : never);

/** The fields of T, in wire order. */
export type Fields<T> = { readonly [Key in keyof T]-?: Field<T[Key]> };

/** Encodes an object as consecutive array elements. */
export class Tuple<T extends object> {
  /** The number of elements. */
  readonly length: number;
  readonly #fields: readonly (readonly [key: string, field: Field<object>])[];

  constructor(fields: Fields<T>) {
    this.#fields = Object.entries<Field<object>>(fields as Record<string, Field<object>>);
    this.length = this.#fields.reduce(
      (sum, [, field]) => sum + (field instanceof Tuple ? field.length : 1),
      0,
    );
  }

  /** Appends a value's elements to `elements` and returns that array. */
  write(value: T, elements: unknown[] = []): unknown[] {
    for (const [key, field] of this.#fields) {
      const fieldValue = (value as Record<string, object>)[key]!;
      if (field instanceof Tuple) field.write(fieldValue, elements);
      else elements.push(typeof field === "function" ? fieldValue : field.write(fieldValue));
    }
    return elements;
  }

  /**
   * Reads a value, starting at `startIndex`. The caller must check that there are enough elements.
   *
   * @throws {TypeError} naming the invalid field.
   */
  read(elements: readonly unknown[], startIndex = 0): T {
    const value: Record<string, unknown> = {};
    let index = startIndex;
    for (const [key, field] of this.#fields) {
      if (field instanceof Tuple) {
        value[key] = field.read(elements, index);
        index += field.length;
      } else {
        const element = elements[index++];
        value[key] = typeof field === "function" ? field(element, key) : field.read(element, key);
      }
    }
    return value as T;
  }
}

/** A codec for at most `maxRows` tuples, flattened into one array. */
export function table<T extends object>(row: Tuple<T>, maxRows: number): Codec<readonly T[]> {
  const { length } = row;
  return {
    write(rows) {
      const elements: unknown[] = [];
      for (const item of rows) row.write(item, elements);
      return elements;
    },
    read(value, field) {
      if (!Array.isArray(value) || value.length % length !== 0 || value.length > maxRows * length) {
        throw invalidField(field, `an array of at most ${maxRows} rows of ${length}`);
      }
      return Array.from({ length: value.length / length }, (_, i) => row.read(value, i * length));
    },
  };
}

/** A codec for one of the given strings, encoded as its index. */
export function enumCodec<const Value extends string>(values: readonly Value[]): Codec<Value> {
  const checkIndex = integer(0, values.length - 1);
  return {
    write: (value) => values.indexOf(value),
    read: (value, field) => values[checkIndex(value, field)]!,
  };
}

/** The fields of each message of a union, by its type. */
export type MessageFields<M extends { readonly type: string }> = {
  readonly [Type in M["type"]]: Fields<Omit<Extract<M, { readonly type: Type }>, "type">>;
};

/**
 * Encodes a union of messages that differ in their field `type`. Each type is sent as a number, its
 * kind.
 */
export class MessageTuples<M extends { readonly type: string }> {
  readonly #tupleByType = new Map<string, Tuple<object>>();
  readonly #typeByKind = new Map<unknown, string>();

  constructor(kinds: Readonly<Record<M["type"], number>>, fields: MessageFields<M>) {
    for (const [type, kind] of Object.entries<number>(kinds)) {
      this.#tupleByType.set(type, new Tuple<object>(fields[type as M["type"]]));
      this.#typeByKind.set(kind, type);
    }
  }

  /** Appends a message's elements, without its kind, to `elements` and returns that array. */
  write(message: M, elements: unknown[] = []): unknown[] {
    return this.#tupleByType.get(message.type)!.write(message, elements);
  }

  /** Whether the kind exists and its messages have `elementCount` elements. */
  hasLength(kind: unknown, elementCount: number): boolean {
    return this.#tupleByType.get(this.#typeByKind.get(kind) ?? "")?.length === elementCount;
  }

  /**
   * Reads a message of this kind from the elements that start at `startIndex`.
   *
   * @throws {TypeError} if the kind, the length or a field is invalid.
   */
  read(kind: unknown, elements: readonly unknown[], startIndex: number): M {
    const type = this.#typeByKind.get(kind);
    if (type === undefined) throw invalidField("kind", "a known one");
    const tuple = this.#tupleByType.get(type)!;
    if (elements.length !== startIndex + tuple.length) {
      throw invalidField("message", "of its kind's length");
    }
    return { type, ...tuple.read(elements, startIndex) } as M;
  }
}
