/** Describes the differences between two ring configurations. */

import { formatAddress } from "../../base/address.ts";
import { formatDuration } from "../../os/parse_quantity.ts";
import type { RingConfig } from "../wire/list_datagrams.ts";
import { canonicalize } from "./ring_machines.ts";

const MAX_LISTED_DIFFERENCES = 3;

/**
 * Describes how a ring differs from ours, as in "its machines file also lists dan at
 * 10.0.0.4:6001", with the remedy if the files differ. Returns null if the rings are the same.
 */
export function describeDifferences(theirs: RingConfig, ours: RingConfig): string | null {
  const theirAddresses = addressesByName(theirs);
  const ourAddresses = addressesByName(ours);
  const differences: string[] = [];
  if (theirs.leaseMs !== ours.leaseMs) {
    const theirLease = formatDuration(theirs.leaseMs);
    const ourLease = formatDuration(ours.leaseMs);
    differences.push(`its --lease is ${theirLease}, not ${ourLease}`);
  }
  for (const [name, address] of theirAddresses) {
    const ourAddress = ourAddresses.get(name);
    if (ourAddress === undefined) {
      differences.push(`its machines file also lists ${name} at ${address}`);
    } else if (ourAddress !== address) {
      differences.push(`its machines file has ${name} at ${address}, not ${ourAddress}`);
    }
  }
  for (const name of ourAddresses.keys()) {
    if (!theirAddresses.has(name)) differences.push(`its machines file doesn't list ${name}`);
  }
  if (theirAddresses.size < theirs.machines.length) {
    differences.push("its machines file lists a machine twice");
  }
  if (differences.length === 0) return null;
  const omittedCount = differences.length - MAX_LISTED_DIFFERENCES;
  const isLeaseOnly = differences.length === 1 && theirs.leaseMs !== ours.leaseMs;
  const remedy = isLeaseOnly ? "" : ". Nodes don't reread the file: stop all that started with a " +
    "wrong one, then start them with the same file as the rest";
  return differences.slice(0, MAX_LISTED_DIFFERENCES).join("; ") +
    (omittedCount > 0 ? `; and ${omittedCount} more` : "") + remedy;
}

function addressesByName({ machines }: RingConfig): Map<string, string> {
  return new Map(canonicalize(machines).map(({ name, address }) => [name, formatAddress(address)]));
}
