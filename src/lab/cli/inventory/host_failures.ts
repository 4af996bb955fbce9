/** Runs work on several hosts in parallel and collects the errors by host. */

import type { Terminal } from "../../../cli/terminal/terminal.ts";
import type { InventoryHost } from "./inventory_file.ts";

/** Errors from hosts, one line each, prefixed with the host's name. */
export class HostFailures extends Error {
  readonly lines: readonly string[];

  constructor(lines: readonly string[]) {
    super(lines.join("; "));
    this.lines = lines;
  }
}

/** Prints the lines of a {@linkcode HostFailures}, and rethrows any other error. */
export function printFailures(error: unknown, terminal: Terminal): void {
  if (!(error instanceof HostFailures)) throw error;
  for (const line of error.lines) terminal.error(line);
}

export function hostFailure({ host }: InventoryHost, reason: string): HostFailures {
  return new HostFailures([`${host}: ${reason}`]);
}

/**
 * Runs `work` for each host, in parallel, and returns the results in the order of the hosts.
 *
 * @throws {HostFailures} listing each host that failed.
 */
export async function forEachHost<Result>(
  hosts: readonly InventoryHost[],
  work: (host: InventoryHost) => Result | Promise<Result>,
): Promise<Result[]> {
  const failures = new Map<InventoryHost, string>();
  const results = await forEachRemainingHost(hosts, failures, work);
  if (failures.size === 0) return results;
  throw new HostFailures(Array.from(failures, ([{ host }, reason]) => `${host}: ${reason}`));
}

/**
 * Runs `work` for each host that isn't in `failures`, and adds those that fail. Returns the others'
 * results.
 */
export async function forEachRemainingHost<Result>(
  hosts: readonly InventoryHost[],
  failures: Map<InventoryHost, string>,
  work: (host: InventoryHost) => Result | Promise<Result>,
): Promise<Result[]> {
  const remainingHosts = hosts.filter((host) => !failures.has(host));
  const outcomes = await Promise.allSettled(remainingHosts.map(async (host) => await work(host)));
  const results: Result[] = [];
  for (const [index, outcome] of outcomes.entries()) {
    if (outcome.status === "fulfilled") results.push(outcome.value);
    else failures.set(remainingHosts[index]!, outcome.reason.message);
  }
  return results;
}
