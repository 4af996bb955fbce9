/** The 32-bit FNV-1a hash (Fowler, Noll and Vo). It is not cryptographic. */

const OFFSET_BASIS = 0x811c9dc5;
const PRIME = 0x01000193;

/** Returns the unsigned hash of a sequence of bytes or character codes. */
export function fnv1a(codes: Iterable<number>): number {
  let hash = OFFSET_BASIS;
  for (const code of codes) hash = Math.imul(hash ^ code, PRIME);
  return hash >>> 0;
}
