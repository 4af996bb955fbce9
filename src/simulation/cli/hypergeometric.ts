/**
 * Fisher's exact test, one-sided. Unlike a normal approximation, it is also accurate for rare
 * events and small counts.
 *
 * ```ts
 * import { hypergeometricTail } from "./hypergeometric.ts";
 *
 * // Three of ten runs are slow, and all three are among the five new runs.
 * const chance = hypergeometricTail({ found: 3, sample: 5, marked: 3, all: 10 });
 * console.assert(Math.abs(chance - 1 / 12) < 1e-9);
 * ```
 */

/** For `n` at or above this value, Stirling's series is accurate to ten digits. */
const STIRLING_THRESHOLD = 16;

/** Summation stops when a term is below this fraction of the sum. */
const RELATIVE_TOLERANCE = 1e-12;

/**
 * Returns the upper tail of the hypergeometric distribution. A population has `all` items, of which
 * `marked` are marked. The result is the probability that a random sample of `sample` items
 * contains at least `found` marked items. Returns 1 if `found` is not above the mean.
 */
export function hypergeometricTail(
  { found, sample, marked, all }: { found: number; sample: number; marked: number; all: number },
): number {
  if (found <= sample * marked / all) return 1;
  let term = Math.exp(
    lnBinomial(marked, found) + lnBinomial(all - marked, sample - found) - lnBinomial(all, sample),
  );
  let sum = 0;
  for (let count = found; term > sum * RELATIVE_TOLERANCE; count++) {
    sum += term;
    const markedInSample = count + 1;
    const unmarkedOutsideSample = all - marked - sample + count + 1;
    term *= (marked - count) * (sample - count) / (markedInSample * unmarkedOutsideSample);
  }
  return Math.min(1, sum);
}

/** Returns the logarithm of the binomial coefficient. */
function lnBinomial(n: number, k: number): number {
  return lnFactorial(n) - lnFactorial(k) - lnFactorial(n - k);
}

function lnFactorial(n: number): number {
  if (n < STIRLING_THRESHOLD) {
    let product = 1;
    for (let factor = 2; factor <= n; factor++) product *= factor;
    return Math.log(product);
  }
  return n * Math.log(n) - n + Math.log(2 * Math.PI * n) / 2 + 1 / (12 * n) - 1 / (360 * n ** 3);
}
