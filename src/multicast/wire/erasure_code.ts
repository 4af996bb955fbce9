/**
 * Reed-Solomon erasure coding: k data blocks can be reconstructed from any k of the data and parity
 * blocks. Parity j is a linear combination of the data blocks over GF(256). The coefficients form a
 * Cauchy matrix, so the equations for any missing blocks are solvable.
 *
 * ```ts
 * import { computeParity, restore } from "./erasure_code.ts";
 *
 * const data = [Uint8Array.of(1, 2), Uint8Array.of(3), Uint8Array.of(4, 5)];
 * const parities = new Map([0, 1].map((j) => [j, computeParity(data, j)]));
 * const [first, third] = restore([null, data[1]!, null], parities);
 * console.assert(first![1] === 2 && third![0] === 4);
 * ```
 *
 * See Blömer et al. 1995, "An XOR-Based Erasure-Resilient Coding Scheme".
 */

/** The maximum number of data blocks, and of parity blocks. */
export const MAX_BLOCKS = 32;

/** x^8 + x^4 + x^3 + x^2 + 1, of which x is a generator. */
const POLYNOMIAL = 0x11d;

const powers = new Uint8Array(510);
const logarithms = new Uint8Array(256);
for (let i = 0, power = 1; i < 255; i++) {
  powers[i] = powers[i + 255] = power;
  logarithms[power] = i;
  power <<= 1;
  if (power > 255) power ^= POLYNOMIAL;
}

function inverse(a: number): number {
  return powers[255 - logarithms[a]!]!;
}

/** Returns the coefficient of data block i in parity j. */
function factor(i: number, j: number): number {
  return inverse(i ^ (MAX_BLOCKS + j));
}

/** Adds `factor` times `from` to `to`, which is no shorter. */
function multiplyAdd(to: Uint8Array, factor: number, from: Uint8Array): void {
  if (factor === 0) return;
  const products = new Uint8Array(256);
  for (let a = 1; a < 256; a++) products[a] = powers[logarithms[a]! + logarithms[factor]!]!;
  for (let i = 0; i < from.length; i++) to[i]! ^= products[from[i]!]!;
}

/** Returns parity j of this data, which is as long as the longest block. */
export function computeParity(data: readonly Uint8Array[], j: number): Uint8Array {
  const parity = new Uint8Array(Math.max(...data.map(({ length }) => length)));
  data.forEach((block, i) => multiplyAdd(parity, factor(i, j), block));
  return parity;
}

/**
 * Reconstructs the missing (null) blocks, in order and padded with zeros. It needs one parity per
 * missing block, keyed by index. No block may be longer than the parities.
 */
export function restore(
  data: readonly (Uint8Array | null)[],
  parities: ReadonlyMap<number, Uint8Array>,
): Uint8Array[] {
  const missing = data.flatMap((block, i) => block === null ? [i] : []);
  const rows = [...parities].slice(0, missing.length).map(([j, parity]) => {
    const sum = parity.slice();
    data.forEach((block, i) => block !== null && multiplyAdd(sum, factor(i, j), block));
    return { factors: missing.map((i) => factor(i, j)), sum };
  });
  // Gauss-Jordan elimination. No pivot is 0, because all minors of a Cauchy matrix are non-zero.
  rows.forEach((row, r) => {
    scale(row, inverse(row.factors[r]!));
    for (const other of rows) if (other !== row) subtract(other, other.factors[r]!, row);
  });
  return rows.map(({ sum }) => sum);
}

/** A linear equation: the missing blocks times these factors add up to `sum`. */
interface Row {
  factors: number[];
  sum: Uint8Array;
}

function scale(row: Row, factor: number): void {
  const before = { ...row };
  row.factors = row.factors.map(() => 0);
  row.sum = new Uint8Array(row.sum.length);
  subtract(row, factor, before);
}

/** In GF(256), subtraction is addition. */
function subtract(row: Row, factor: number, other: Row): void {
  const factors = Uint8Array.from(row.factors);
  multiplyAdd(factors, factor, Uint8Array.from(other.factors));
  row.factors = [...factors];
  multiplyAdd(row.sum, factor, other.sum);
}
