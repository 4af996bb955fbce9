/** Finds where a restored state differs from the saved one. The order of keys doesn't count. */

import { formatPath, TYPE_KEY } from "./state_encoding.ts";

const MAX_SHOWN_CHARS = 40;

export interface Difference {
  /** From the mildest: a list is reordered, something extra is present, something saved isn't. */
  readonly kind: "order" | "leftover" | "loss";
  /** Such as `state.jobs[0]`. */
  readonly path: string;
  /** Such as `state.jobs[0] is missing`. */
  readonly description: string;
}

type Path = readonly (string | number)[];
type Fields = Readonly<Record<string | number, unknown>>;

/** Returns the first of the most severe differences. */
export function worstOf(differences: readonly Difference[]): Difference | undefined {
  return differences.find(isLoss) ?? differences.find(({ kind }) => kind === "leftover") ??
    differences[0];
}

export function isLoss({ kind }: Difference): boolean {
  return kind === "loss";
}

/** Whether two differences concern the same field, or one's field contains the other's. */
export function overlap({ path: a }: Difference, { path: b }: Difference): boolean {
  const [outer, inner] = a.length < b.length ? [a, b] : [b, a];
  return inner.startsWith(outer) && ["", ".", "["].includes(inner.charAt(outer.length));
}

/** Compares two parsed states. */
export function findDifferences(saved: unknown, restored: unknown, path: Path = []): Difference[] {
  if (saved === restored) return [];
  if (saved === undefined) return differenceAt(path, "leftover", "is left over");
  if (restored === undefined) return differenceAt(path, "loss", "is missing");
  if (Array.isArray(saved) && Array.isArray(restored)) return compareLists(saved, restored, path);
  if (isObject(saved) && isObject(restored) && saved[TYPE_KEY] === restored[TYPE_KEY]) {
    if (TYPE_KEY in saved) return findDifferences(saved.value, restored.value, path);
    const keys = new Set([...Object.keys(saved), ...Object.keys(restored)]);
    return compareChildren(saved, restored, keys, path);
  }
  return differenceAt(path, "loss", `was ${show(saved)} and is now ${show(restored)}`);
}

/** Whether a key or an element of one parsed state may be gone in a later one. */
export function mayHaveRemoved(earlier: unknown, later: unknown): boolean {
  if (Array.isArray(earlier)) {
    return !Array.isArray(later) ||
      JSON.stringify(earlier) !== JSON.stringify(later.slice(0, earlier.length));
  }
  if (!isObject(earlier)) return later === undefined;
  return !isObject(later) ||
    Object.keys(earlier).some((key) => mayHaveRemoved(earlier[key], childOf(later, key)));
}

/** A scalar or an empty collection of the initial state, which a restore should have changed. */
export interface UnrestoredField {
  readonly keys: Path;
  readonly initial: unknown;
  readonly saved: unknown;
}

/** Compares three parsed states. A field that one of them lacks has been migrated. */
export function findUnrestored(
  initial: unknown,
  saved: unknown,
  restored: unknown,
  keys: Path = [],
): UnrestoredField[] {
  if (saved === undefined || restored === undefined) return [];
  const children = Array.isArray(initial)
    ? [...initial.keys()]
    : Object.keys(isObject(initial) ? initial : {});
  if (children.length === 0) {
    return hasSameJson(initial, restored) && !hasSameJson(initial, saved)
      ? [{ keys, initial, saved }]
      : [];
  }
  return children.flatMap((key) =>
    findUnrestored(childOf(initial, key), childOf(saved, key), childOf(restored, key), [
      ...keys,
      key,
    ])
  );
}

/**
 * Whether a field has changed in a later state, other than away from its saved value. A counter that
 * never goes back does that if it starts beyond the saved value.
 */
export function mayBeForgotten({ keys, initial, saved }: UnrestoredField, later: unknown): boolean {
  const value = valueAt(later, keys);
  if (value === undefined || hasSameJson(initial, value)) return false;
  const isOrdered = typeof initial === "number" || typeof initial === "string";
  return !isOrdered || (saved! < initial) !== (initial < value!);
}

export function valueAt(state: unknown, keys: Path): unknown {
  return keys.reduce(childOf, state);
}

export function hasSameJson(a: unknown, b: unknown): boolean {
  return JSON.stringify(a) === JSON.stringify(b);
}

function compareChildren(
  saved: object,
  restored: object,
  keys: Iterable<string | number>,
  path: Path,
): Difference[] {
  return [...keys].flatMap((key) =>
    findDifferences(childOf(saved, key), childOf(restored, key), [...path, key])
  );
}

/** A list may stand for a set or a map, so its elements are also compared as a multiset. */
function compareLists(saved: unknown[], restored: unknown[], path: Path): Difference[] {
  const longer = saved.length > restored.length ? saved : restored;
  const byIndex = compareChildren(saved, restored, longer.keys(), path);
  if (!byIndex.some(isLoss)) return byIndex;
  const counts = new Map<string, number>();
  for (const text of restored.map(unorderedText)) counts.set(text, (counts.get(text) ?? 0) + 1);
  for (const text of saved.map(unorderedText)) {
    const count = counts.get(text);
    if (!count) return byIndex;
    counts.set(text, count - 1);
  }
  return saved.length === restored.length
    ? differenceAt(path, "order", "is in another order")
    : differenceAt(path, "leftover", "has elements left over");
}

function unorderedText(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(unorderedText).sort()}]`;
  if (!isObject(value)) return JSON.stringify(value);
  const fields = Object.keys(value).map((key) => JSON.stringify(key) + unorderedText(value[key]));
  return `{${fields.sort()}}`;
}

function childOf(parent: unknown, key: string | number): unknown {
  if (typeof parent !== "object" || parent === null) return undefined;
  return Object.hasOwn(parent, key) ? (parent as Fields)[key] : undefined;
}

function isObject(value: unknown): value is Fields {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function differenceAt(keys: Path, kind: Difference["kind"], predicate: string): Difference[] {
  const path = formatPath(keys);
  return [{ kind, path, description: `${path} ${predicate}` }];
}

function show(value: unknown): string {
  if (Array.isArray(value)) return "an array";
  if (isObject(value)) return String(value[TYPE_KEY] ?? "a plain object");
  const text = JSON.stringify(value);
  return text.length > MAX_SHOWN_CHARS ? `${text.slice(0, MAX_SHOWN_CHARS)}...` : text;
}
