/**
 * Measures how far a sequence is from sorted: the elements that were moved, and the pairs that are
 * inverted.
 *
 * ```ts
 * import { countInversions, countMoved } from "./displacement.ts";
 *
 * const late = Int32Array.of(1, 2, 3, 0);
 * console.assert(countMoved(late) === 1); // taking one element away sorts the rest
 * console.assert(countInversions(late) === 3); // 0 was overtaken three times
 * ```
 */

/**
 * Returns the sequence's length minus the length of its longest increasing subsequence. Takes O(n
 * log n) time.
 */
export function countMoved(sequence: Int32Array): number {
  // tails[k] is the smallest element that ends an increasing subsequence of length k + 1.
  const tails = new Int32Array(sequence.length);
  let longestLength = 0;
  for (const element of sequence) {
    let low = 0;
    let high = longestLength;
    if (longestLength > 0 && tails[longestLength - 1]! < element) low = longestLength; // The common case: in order.
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (tails[middle]! < element) low = middle + 1;
      else high = middle;
    }
    tails[low] = element;
    if (low === longestLength) longestLength++;
  }
  return sequence.length - longestLength;
}

/** Counts the pairs whose larger element comes first (bottom-up merge sort, O(n log n)). */
export function countInversions(sequence: Int32Array): number {
  let source = sequence.slice();
  let target = new Int32Array(sequence.length);
  let inversions = 0;
  for (let width = 1; width < sequence.length; width *= 2) {
    for (let start = 0; start < sequence.length; start += 2 * width) {
      inversions += merge(source, target, start, width);
    }
    [source, target] = [target, source];
  }
  return inversions;
}

/**
 * Merges two adjacent sorted ranges of the given width, and returns the number of inversions
 * between them.
 */
function merge(source: Int32Array, target: Int32Array, start: number, width: number): number {
  const middle = Math.min(start + width, source.length);
  const end = Math.min(middle + width, source.length);
  let left = start;
  let right = middle;
  let inversions = 0;
  for (let i = start; i < end; i++) {
    if (left < middle && (right === end || source[left]! <= source[right]!)) {
      target[i] = source[left++]!;
    } else {
      target[i] = source[right++]!;
      inversions += middle - left; // This element is inverted with all remaining ones on the left.
    }
  }
  return inversions;
}
