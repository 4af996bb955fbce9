/**
 * Detects data that a snapshot loses without showing it. The next snapshot would look the same, so
 * a trial restore would damage the live state unnoticed.
 */

/** Matches `.#name`, unless it is called. */
const PRIVATE_FIELD_ACCESS = /\.#[\p{ID_Continue}$]+(?![\p{ID_Continue}$(])/u;

const privateFieldsByPrototype = new WeakMap<object, boolean>();

const keyTypesByObject = new WeakMap<object, string>();

/** Reflection doesn't show `#private` fields, so this reads the source of the value's classes. */
export function hasPrivateFields(value: object): boolean {
  const prototype = Object.getPrototypeOf(value);
  if (prototype === null) return false;
  let result = privateFieldsByPrototype.get(prototype);
  if (result === undefined) {
    result = PRIVATE_FIELD_ACCESS.test(String(prototype.constructor)) ||
      hasPrivateFields(prototype);
    privateFieldsByPrototype.set(prototype, result);
  }
  return result;
}

/**
 * Runs a function, and records which keys `Object.fromEntries` turns into strings before it returns.
 * Nothing is recorded if `Object` is frozen.
 */
export function observingKeyTypes<Result>(run: () => Result): Result {
  const { fromEntries } = Object;
  Reflect.set(Object, "fromEntries", (iterable: Iterable<readonly [PropertyKey, unknown]>) => {
    const entries = [...iterable];
    const object = fromEntries(entries);
    if (entries.some((entry) => typeof entry[0] !== "string")) {
      const types = new Set(entries.map((entry) => typeof entry[0]));
      keyTypesByObject.set(object, [...types].sort().join(" and "));
    }
    return object;
  });
  try {
    return run();
  } finally {
    Reflect.set(Object, "fromEntries", fromEntries);
  }
}

/** Describes an object whose keys weren't all strings. Returns null for any other value. */
export function describeChangedKeys(value: unknown): string | null {
  const types = keyTypesByObject.get(value as object);
  return types === undefined ? null : `an object made from ${types} keys`;
}
