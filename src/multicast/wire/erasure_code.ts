/**
 * Reed-Solomon erasure coding: k data blocks can be reconstructed from any k of the data and parity
 * blocks. Parity j is a linear combination of the data blocks over GF(256). The coefficients form a
 * Cauchy matrix, so the equations for any missing blocks are solvable.
 *
 * ```ts
 * import { computeParity, reconstructBlocks } from "./erasure_code.ts";
 *
 * const data = [Uint8Array.of(1, 2), Uint8Array.of(3), Uint8Array.of(4, 5)];
 * const parities = new Map([0, 1].map((j) => [j, computeParity(data, j)]));
 * const [first, third] = reconstructBlocks([null, data[1]!, null], parities);
 * console.assert(first![1] === 2 && third![0] === 4);
 * ```
 *
 * See Blömer et al. 1995, "An XOR-Based Erasure-Resilient Coding Scheme".
 */

/** The maximum number of data blocks. The same limit applies to parity blocks. */
export const MAX_BLOCKS = 32;

/**
 * The polynomial that defines GF(256): x^8 + x^4 + x^3 + x^2 + 1. In that field, x is a generator.
 */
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
function coefficient(i: number, j: number): number {
  return inverse(i ^ (MAX_BLOCKS + j));
}

/** Adds `factor` times `source` to `target`, which must be at least as long. */
function multiplyAdd(target: Uint8Array, factor: number, source: Uint8Array): void {
  if (factor === 0) return;
  const products = new Uint8Array(256);
  for (let a = 1; a < 256; a++) products[a] = powers[logarithms[a]! + logarithms[factor]!]!;
  for (let i = 0; i < source.length; i++) target[i]! ^= products[source[i]!]!;
}

/** Returns parity j of the data blocks. The parity is as long as the longest block. */
export function computeParity(data: readonly Uint8Array[], j: number): Uint8Array {
  const parity = new Uint8Array(Math.max(...data.map(({ length }) => length)));
  data.forEach((block, i) => multiplyAdd(parity, coefficient(i, j), block));
  return parity;
}

/**
 * Reconstructs the missing (null) blocks, and returns them in order, padded with zeros. `parities`
 * must hold one parity per missing block, keyed by its index. No block may be longer than the
 * parities.
 */
export function reconstructBlocks(
  data: readonly (Uint8Array | null)[],
  parities: ReadonlyMap<number, Uint8Array>,
): Uint8Array[] {
  const missingIndexes = data.flatMap((block, i) => block === null ? [i] : []);
  const rows = [...parities].slice(0, missingIndexes.length).map(([j, parity]) => {
    const sum = parity.slice();
    data.forEach((block, i) => block !== null && multiplyAdd(sum, coefficient(i, j), block));
    return { factors: missingIndexes.map((i) => coefficient(i, j)), sum };
  });
  // Gauss-Jordan elimination. No pivot is 0, because all minors of a Cauchy matrix are non-zero.
  rows.forEach((row, r) => {
    scaleRow(row, inverse(row.factors[r]!));
    for (const other of rows) if (other !== row) subtractRow(other, other.factors[r]!, row);
  });
  return rows.map(({ sum }) => sum);
}

/** A linear equation: the missing blocks times these factors add up to `sum`. */
interface Equation {
  factors: number[];
  sum: Uint8Array;
}

function scaleRow(row: Equation, factor: number): void {
  const original = { ...row };
  row.factors = row.factors.map(() => 0);
  row.sum = new Uint8Array(row.sum.length);
  subtractRow(row, factor, original);
}

/** Subtracts `factor` times `other` from `row`. In GF(256), subtraction is addition. */
function subtractRow(row: Equation, factor: number, other: Equation): void {
  const factors = Uint8Array.from(row.factors);
  multiplyAdd(factors, factor, Uint8Array.from(other.factors));
  row.factors = [...factors];
  multiplyAdd(row.sum, factor, other.sum);
}
