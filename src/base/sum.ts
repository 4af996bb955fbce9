/** Sums. Values are added in iteration order, so floating-point results are reproducible. */

/** Returns the sum of the values, or 0 if there are none. */
export function sum(values: Iterable<number>): number {
  let total = 0;
  for (const value of values) total += value;
  return total;
}

/** Returns the sum of `select(item)` over all items. */
export function sumBy<T>(items: Iterable<T>, select: (item: T) => number): number {
  let total = 0;
  for (const item of items) total += select(item);
  return total;
}
