/** Encodes a program's state as JSON, and finds the values that JSON doesn't preserve. */

import { describeChangedKeys, hasPrivateFields } from "./hidden_data.ts";

/** A value in a state that JSON doesn't preserve. */
export interface UnsupportedValue {
  /** The kind of value, such as `an instance of Set` or `NaN`. */
  readonly description: string;
  /** The location of the value, such as `state.jobs[0].workers`. */
  readonly path: string;
}

/** A state as JSON, with the first unsupported value of each kind. */
export interface EncodedState {
  readonly json: string;
  /** A value that can't be recovered from the JSON. */
  lostValue: UnsupportedValue | null;
  /** A `Map`, `Set`, `BigInt` or typed array, whose content no `restore` can bring back. */
  lostContent: UnsupportedValue | null;
  /** A value whose type changes in the JSON. */
  changedValue: UnsupportedValue | null;
  /** An instance with `#private` fields and no `toJSON`. */
  hiddenValue: UnsupportedValue | null;
  /** A property that is `undefined`. It reads the same after JSON has omitted it. */
  omittedValue: UnsupportedValue | null;
  /** Whether the state has a value that `restore` must convert back. */
  needsConversion: boolean;
}

/**
 * Encodes a state, and then checks every value in it. This second pass is cheaper than a replacer
 * function, and can rely on `JSON.stringify` having thrown on any cycle.
 */
export function encodeState(state: unknown): EncodedState {
  const json = stringify(state);
  if (json === undefined) {
    throw new TypeError("snapshot must return a value that JSON can represent");
  }
  const result: EncodedState = {
    json,
    lostValue: null,
    lostContent: null,
    changedValue: null,
    hiddenValue: null,
    omittedValue: null,
    needsConversion: false,
  };
  const pathKeys: (string | number)[] = [];

  function recordUnsupported(
    kind: "lostValue" | "lostContent" | "changedValue" | "hiddenValue" | "omittedValue",
    description: string,
  ): void {
    if (result[kind] !== null) return;
    result[kind] = { description, path: formatPath(pathKeys) };
    if (kind !== "omittedValue") result.needsConversion = true;
  }

  function visitChild(key: string | number, value: unknown): void {
    if (typeof value === "string" || Number.isFinite(value)) return;
    pathKeys.push(key);
    visit(value);
    pathKeys.pop();
  }

  function visit(value: unknown): void {
    const toJSON = (value as { readonly toJSON?: unknown } | null | undefined)?.toJSON;
    if (typeof toJSON !== "function") return visitAfterToJson(value);
    result.needsConversion = true;
    // A program's own `toJSON` is deliberate, but the one on `Date` is easily overlooked.
    if (isBuiltIn(value)) recordUnsupported("changedValue", describeValue(value));
    visitAfterToJson(toJSON.call(value, String(pathKeys.at(-1) ?? "")));
  }

  function visitAfterToJson(value: unknown): void {
    if (value === null || typeof value === "string" || typeof value === "boolean") return;
    if (Number.isFinite(value)) return;
    // An omitted property reads as undefined again, but an array element becomes null.
    if (value === undefined) {
      return recordUnsupported(
        typeof pathKeys.at(-1) === "string" ? "omittedValue" : "lostValue",
        "undefined",
      );
    }
    if (Array.isArray(value)) {
      for (let i = 0; i < value.length; i++) visitChild(i, value[i]);
      return;
    }
    if (
      value instanceof Map || value instanceof Set || ArrayBuffer.isView(value) ||
      typeof value === "bigint"
    ) {
      recordUnsupported("lostContent", describeValue(value));
    }
    if (typeof value !== "object") return recordUnsupported("lostValue", describeValue(value));
    if (!isPlainObject(value)) {
      if (isBuiltIn(value)) return recordUnsupported("lostValue", describeValue(value));
      const isHidden = !("toJSON" in value) && hasPrivateFields(value);
      recordUnsupported(isHidden ? "hiddenValue" : "changedValue", describeValue(value));
    }
    const changedKeys = describeChangedKeys(value);
    if (changedKeys !== null) recordUnsupported("changedValue", changedKeys);
    for (const key of Object.keys(value)) visitChild(key, value[key as keyof typeof value]);
  }

  visit(state);
  return result;
}

/** Like `JSON.stringify`, but leaves a `BigInt` to the caller, which can name its path. */
export function stringify(state: unknown): string | undefined {
  try {
    return JSON.stringify(state);
  } catch {
    return JSON.stringify(state, (_, value) => typeof value === "bigint" ? null : value);
  }
}

export const TYPE_KEY = "\0type";

/** Encodes a state for comparison: a value of a type that JSON lacks is `{ [TYPE_KEY], value }`. */
export function encodeWithTypes(state: unknown): string {
  return JSON.stringify(state, function (this: Record<string, unknown>, key, value) {
    const original = this[key];
    const isOmitted = original === undefined && !Array.isArray(this);
    if (TYPE_KEY in this || isOmitted) return value;
    const type = describeChangedKeys(value) ??
      (hasJsonType(original) ? null : describeValue(original));
    return type === null ? value : { [TYPE_KEY]: type, value };
  });
}

export function formatPath(keys: readonly (string | number)[]): string {
  return `state${keys.map((key) => typeof key === "number" ? `[${key}]` : `.${key}`).join("")}`;
}

function hasJsonType(value: unknown): boolean {
  if (typeof value === "object") {
    return value === null || Array.isArray(value) || isPlainObject(value);
  }
  return typeof value === "string" || typeof value === "boolean" || Number.isFinite(value);
}

function isPlainObject(value: object): boolean {
  const prototype = Object.getPrototypeOf(value);
  return prototype === Object.prototype || prototype === null;
}

/**
 * Returns whether the value keeps its content in internal slots, as `Set`, `Date` and `RegExp` do.
 */
function isBuiltIn(value: unknown): boolean {
  return typeof value === "object" && Object.prototype.toString.call(value) !== "[object Object]";
}

function describeValue(value: unknown): string {
  if (typeof value === "number" || value === undefined) return String(value);
  if (typeof value === "bigint") return "a BigInt";
  if (typeof value !== "object") return `a ${typeof value}`;
  return `an instance of ${value?.constructor?.name || "a class"}`;
}
