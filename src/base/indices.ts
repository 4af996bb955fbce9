/** Finds positions in arrays, such as the processes whose state meets a condition. */

/**
 * Returns the indices of the items that meet a condition, in ascending order. `flatMap` would take
 * several times as long.
 */
export function indicesWhere<T>(
  items: readonly T[],
  condition: (item: T, index: number) => boolean,
): number[] {
  const indices: number[] = [];
  for (let i = 0; i < items.length; i++) {
    if (condition(items[i]!, i)) indices.push(i);
  }
  return indices;
}
