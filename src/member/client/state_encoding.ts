/** Encodes a program's state as JSON, and finds the values that JSON doesn't preserve. */

/** A value in a state that JSON doesn't preserve. */
export interface UnsupportedValue {
  /**
   * - `type`: JSON has the content in another type, as for a `Date` or a class instance.
   * - `value`: JSON has a placeholder or nothing, as for `NaN` or a function.
   * - `content`: no `restore` can bring back a `Map`, `Set`, `BigInt` or typed array.
   */
  readonly loss: "type" | "value" | "content";
  /** The kind of value, such as `an instance of Set` or `NaN`. */
  readonly description: string;
  /** The location of the value, such as `state.jobs[0].workers`. */
  readonly path: string;
}

/** A state as JSON, with the first unsupported value of each description. */
export interface EncodedState {
  readonly json: string;
  readonly unsupported: readonly UnsupportedValue[];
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
  const found = new Map<string, UnsupportedValue>();
  const pathKeys: (string | number)[] = [];

  function recordUnsupported(loss: UnsupportedValue["loss"], value: unknown): void {
    const description = describeValue(value);
    if (found.has(description)) return;
    found.set(description, { loss, description, path: formatPath(pathKeys) });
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
    // A program's own `toJSON` is deliberate, but the one on `Date` is easily overlooked.
    if (isBuiltIn(value)) recordUnsupported("type", value);
    visitAfterToJson(toJSON.call(value, String(pathKeys.at(-1) ?? "")));
  }

  function visitAfterToJson(value: unknown): void {
    if (value === null || typeof value === "string" || typeof value === "boolean") return;
    if (Number.isFinite(value)) return;
    // An omitted property reads as undefined again, but an array element becomes null.
    if (value === undefined && typeof pathKeys.at(-1) === "string") return;
    if (Array.isArray(value)) {
      for (let i = 0; i < value.length; i++) visitChild(i, value[i]);
      return;
    }
    if (
      value instanceof Map || value instanceof Set || ArrayBuffer.isView(value) ||
      typeof value === "bigint"
    ) {
      return recordUnsupported("content", value);
    }
    if (typeof value !== "object") return recordUnsupported("value", value);
    if (!isPlainObject(value)) {
      if (isBuiltIn(value)) return recordUnsupported("value", value);
      recordUnsupported("type", value);
    }
    for (const key of Object.keys(value)) visitChild(key, value[key as keyof typeof value]);
  }

  try {
    visit(state);
  } catch {
    // The JSON is valid even if the state is too deep for this pass, or a getter throws in it.
  }
  return { json, unsupported: [...found.values()] };
}

/** Like `JSON.stringify`, but leaves a `BigInt` to the caller, which can name its path. */
function stringify(state: unknown): string | undefined {
  try {
    return JSON.stringify(state);
  } catch {
    return JSON.stringify(state, (_, value) => typeof value === "bigint" ? null : value);
  }
}

export function formatPath(keys: readonly (string | number)[]): string {
  return `state${keys.map((key) => typeof key === "number" ? `[${key}]` : `.${key}`).join("")}`;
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
