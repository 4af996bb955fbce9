/**
 * Binary search, for what is sorted or only grows.
 *
 * @module
 */

/** The lowest number from 0 for which something is true, if it is so for all above that one; `limit` if
 * there is none below it. */
export function lowest(limit: number, isTrue: (number: number) => boolean): number {
  let low = 0;
  let high = limit;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (isTrue(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
