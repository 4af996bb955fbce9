/**
 * Validates decoded values and turns them into typed messages. Errors name the invalid field, and
 * their texts are wire format.
 *
 * ```ts
 * import { integer, messages, text } from "./validation.ts";
 *
 * type Greeting = { type: "hello"; name: string } | { type: "bye"; seconds: number };
 * const decode = messages<Greeting>({
 *   hello: { name: text(1, 64) },
 *   bye: { seconds: integer(0, 60) },
 * });
 * console.assert(decode({ type: "hello", name: "Ada", extra: true }).type === "hello");
 * ```
 *
 * Unknown fields are dropped, so that a later version may add some.
 */

import type { Address } from "../base/address.ts";

/**
 * Checks a value and returns it typed. `field` is its path, for error messages.
 *
 * @throws {TypeError} naming the field and what it must be.
 */
export type Check<T> = (value: unknown, field: string) => T;

/** A check for each field of T. */
export type Shape<T> = { readonly [Key in keyof T]-?: Check<T[Key]> };

/** The shapes of a union of messages that differ in `type`, by that type. */
export type MessageShapes<M extends { readonly type: string }> = {
  readonly [Type in M["type"]]: Shape<Omit<Extract<M, { readonly type: Type }>, "type">>;
};

type Checks = Readonly<Record<string, Check<unknown>>>;

type OptionalKeys<S extends Checks> = {
  [K in keyof S]: undefined extends ReturnType<S[K]> ? K : never;
}[keyof S];

/** The object that passes these checks. A field is optional if its check may return undefined. */
export type Infer<S extends Checks> =
  & { readonly [K in keyof Omit<S, OptionalKeys<S>>]: ReturnType<S[K]> }
  & { readonly [K in keyof Pick<S, OptionalKeys<S>>]?: ReturnType<S[K]> };

/** The messages of a table of shapes: all of them, or those with the given `Type`. */
export type MessageOf<
  Table extends Readonly<Record<string, Checks>>,
  Type extends keyof Table = keyof Table,
> = { [T in Type]: { readonly type: T } & Infer<Table[T]> }[Type];

/**
 * A string of `min` to `max` UTF-16 code units. Control characters and line breaks are rejected,
 * because they could manipulate a terminal.
 */
export function text(min: number, max: number): Check<string> {
  return (value, field) => {
    if (typeof value !== "string" || value.length < min || value.length > max) {
      throw invalidField(field, `a string of ${min} to ${max} characters`);
    }
    if (/[\p{Cc}\p{Zl}\p{Zp}]/u.test(value)) {
      throw invalidField(field, "free of control characters");
    }
    return value;
  };
}

/**
 * Wraps a check so that it also requires valid UTF-8. The decoder replaces invalid bytes with
 * U+FFFD, which could make two names equal.
 */
export function requireUtf8(check: Check<string>): Check<string> {
  return (value, field) => {
    const name = check(value, field);
    if (name.includes("\uFFFD")) throw invalidField(field, "valid UTF-8");
    return name;
  };
}

/** An integer from `min` to `max`. */
export function integer(min: number, max: number): Check<number> {
  return (value, field) => {
    if (!Number.isInteger(value) || (value as number) < min || (value as number) > max) {
      throw invalidField(field, `an integer from ${min} to ${max}`);
    }
    return value as number;
  };
}

/** A number from `min` to `max`, fractions allowed. */
export function number(min: number, max: number): Check<number> {
  return (value, field) => {
    // The negated form also rejects NaN.
    if (!(typeof value === "number" && value >= min && value <= max)) {
      throw invalidField(field, `a number from ${min} to ${max}`);
    }
    return value;
  };
}

export const boolean: Check<boolean> = (value, field) => {
  if (typeof value !== "boolean") throw invalidField(field, "true or false");
  return value;
};

/** A binary value of at most `max` bytes. The result shares its memory with the message. */
export function bytes(max: number): Check<Uint8Array> {
  return (value, field) => {
    if (!(value instanceof Uint8Array) || value.length > max) {
      throw invalidField(field, `binary data of at most ${max} bytes`);
    }
    return value;
  };
}

/** One of the given strings. */
export function oneOf<const T extends string>(values: readonly T[]): Check<T> {
  return (value, field) => {
    if (!values.includes(value as T)) throw invalidField(field, `one of ${values.join(", ")}`);
    return value as T;
  };
}

/** Accepts null too. A missing field becomes null. */
export function nullable<T>(check: Check<T>): Check<T | null> {
  return (value, field) => value === undefined || value === null ? null : check(value, field);
}

/** Also accepts a null or missing field, and omits that field from the result. */
export function optional<T>(check: Check<T>): Check<T | undefined> {
  return (value, field) => value === undefined || value === null ? undefined : check(value, field);
}

/** An array of at most `max` elements that all pass `check`. */
export function array<T>(check: Check<T>, max: number): Check<readonly T[]> {
  return (value, field) => {
    if (!Array.isArray(value) || value.length > max) {
      throw invalidField(field, `an array of at most ${max} elements`);
    }
    return value.map((element, i) => check(element, `${field}[${i}]`));
  };
}

/** A map with the fields of `shape`; other fields are dropped. */
export function record<T extends object>(shape: Shape<T>): Check<T> {
  return (value, field) => {
    if (!isMap(value)) throw invalidField(field, "a map");
    return checkFields(value, shape, `${field}.`, {});
  };
}

/**
 * Creates a decoder for a union of messages that differ in their field `type`. The decoder throws a
 * TypeError that names the message and the invalid field.
 */
export function messages<M extends { readonly type: string }>(
  shapes: MessageShapes<M>,
): (value: unknown) => M {
  const shapeByType = new Map<unknown, Shape<object>>(Object.entries(shapes));
  const types = [...shapeByType.keys()].join(", ");
  return (value) => {
    if (!isMap(value)) throw new TypeError("A message must be a map");
    const type = getOwnField(value, "type");
    const shape = shapeByType.get(type);
    // Wire format: servers send this text, and released clients identify a server by it, including
    // the order of the types (see `probeServer`). Add new message types at the end.
    if (shape === undefined) throw new TypeError(`Field type must be one of ${types}`);
    try {
      return checkFields<object>(value, shape, "", { type }) as unknown as M;
    } catch (error) {
      throw new TypeError(`In message ${type}: ${(error as Error).message}`);
    }
  };
}

/**
 * A UDP or TCP destination, or an unspecified host with a port. The host is a name or IP literal in
 * ASCII (an international name in its encoded form).
 */
export const address: Check<Address> = record<Address>({
  host: (value, field) => {
    if (typeof value !== "string" || !/^[A-Za-z0-9._:%-]{1,253}$/.test(value)) {
      throw invalidField(field, "a host name or IP address of 1 to 253 characters");
    }
    return value;
  },
  port: integer(1, 65535),
});

/** Returns the error for a failed check. */
export function invalidField(field: string, expected: string): TypeError {
  return new TypeError(`Field ${field} must be ${expected}`);
}

function isMap(value: unknown): value is object {
  return typeof value === "object" && value !== null && !Array.isArray(value) &&
    !(value instanceof Uint8Array);
}

/** Reads an own property of the message, ignoring those inherited from `Object.prototype`. */
function getOwnField(value: object, key: string): unknown {
  return Object.hasOwn(value, key) ? (value as Record<string, unknown>)[key] : undefined;
}

/** Checks the fields of `shape` in `value`, and copies them to `result`. */
function checkFields<T extends object>(
  value: object,
  shape: Shape<T>,
  prefix: string,
  result: Record<string, unknown>,
): T {
  for (const key in shape) {
    const checkedValue = shape[key](getOwnField(value, key), prefix + key);
    if (checkedValue !== undefined) result[key] = checkedValue;
  }
  return result as T;
}
