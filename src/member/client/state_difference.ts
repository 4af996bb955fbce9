/** Finds where a restored state differs from the saved one. */

import { formatPath } from "./state_encoding.ts";

/**
 * Compares two parsed states, and describes the first difference. As between replicas, the order of
 * keys doesn't count, and `null`, `[]` and `{}` are equal. A new field that is empty is a default.
 */
export function findDifference(
  saved: unknown,
  restored: unknown,
  path: (string | number)[] = [],
): string | null {
  if (saved === restored) return null;
  const isNewField = saved === undefined && typeof path.at(-1) === "string";
  if (isEmpty(restored) && (isNewField || isEmpty(saved))) return null;
  if (saved === undefined) return `${formatPath(path)} is there although it wasn't saved`;
  if (restored === undefined) return `${formatPath(path)} is missing`;
  if (!isContainer(saved) || !isContainer(restored)) return `${formatPath(path)} has changed`;
  for (const key of new Set([...Object.keys(saved), ...Object.keys(restored)])) {
    path.push(Array.isArray(saved) && Array.isArray(restored) ? Number(key) : key);
    const difference = findDifference(childOf(saved, key), childOf(restored, key), path);
    if (difference !== null) return difference;
    path.pop();
  }
  return null;
}

function isContainer(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}

function isEmpty(value: unknown): boolean {
  return value === null || (isContainer(value) && Object.keys(value).length === 0);
}

function childOf(parent: object, key: string): unknown {
  return Object.hasOwn(parent, key) ? parent[key as keyof typeof parent] : undefined;
}
