/** Binary search over a monotonic predicate. */

/**
 * Returns the lowest index below `limit` for which the predicate holds, or `limit` if there is
 * none. The predicate must also hold for all higher indexes.
 */
export function findFirstTrue(limit: number, isTrue: (index: number) => boolean): number {
  let low = 0;
  let high = limit;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (isTrue(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
