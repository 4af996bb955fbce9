/** Binary search over a monotonic predicate. */

/**
 * Returns the lowest number from 0 for which the predicate holds, or `limit` if there is none below
 * it. The predicate must also hold for all higher numbers.
 */
export function findFirstTrue(limit: number, isTrue: (number: number) => boolean): number {
  let low = 0;
  let high = limit;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (isTrue(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
