/** The hashes by which members compare their lists and settings. They are wire format. */

import { fnv1a } from "../../../base/fnv.ts";

/**
 * Hashes a member list to 24 bits, regardless of order. Addresses are excluded, because each
 * member's file may list different addresses for the same members.
 */
export function hashMemberList(names: readonly string[]): number {
  return (hashNames(names) >>> 8) || 1;
}

/** Returns a nonzero FNV-1a hash of the sorted names. */
export function hashNames(names: readonly string[]): number {
  return fnv1a(new TextEncoder().encode(names.toSorted().join("\0"))) || 1;
}
