/** Describes the differences between two ring configurations. */

import { formatAddress } from "../../base/address.ts";
import { formatDuration } from "../../os/parse_quantity.ts";
import type { RingConfig } from "../wire/list_datagrams.ts";
import { canonicalize } from "./ring_machines.ts";

const MAX_LISTED_DIFFERENCES = 3;

/**
 * Describes how a ring differs from ours, as in "its machines file also lists dan at
 * 10.0.0.4:6001". Returns null if they are the same.
 */
export function describeDifferences(theirs: RingConfig, ours: RingConfig): string | null {
  const its = addressesByName(theirs);
  const own = addressesByName(ours);
  const differences: string[] = [];
  if (theirs.leaseMs !== ours.leaseMs) {
    const its = formatDuration(theirs.leaseMs);
    const own = formatDuration(ours.leaseMs);
    differences.push(`its --lease is ${its}, not ${own}`);
  }
  for (const [name, address] of its) {
    const ownAddress = own.get(name);
    if (ownAddress === undefined) {
      differences.push(`its machines file also lists ${name} at ${address}`);
    } else if (ownAddress !== address) {
      differences.push(`its machines file has ${name} at ${address}, not ${ownAddress}`);
    }
  }
  for (const name of own.keys()) {
    if (!its.has(name)) differences.push(`its machines file doesn't list ${name}`);
  }
  if (its.size < theirs.machines.length) {
    differences.push("its machines file lists a machine twice");
  }
  if (differences.length === 0) return null;
  const omittedCount = differences.length - MAX_LISTED_DIFFERENCES;
  return differences.slice(0, MAX_LISTED_DIFFERENCES).join("; ") +
    (omittedCount > 0 ? `; and ${omittedCount} more` : "");
}

function addressesByName({ machines }: RingConfig): Map<string, string> {
  return new Map(canonicalize(machines).map(({ name, address }) => [name, formatAddress(address)]));
}
