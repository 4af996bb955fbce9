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
 * Runs `work` for each host, in parallel.
 *
 * @throws {HostFailures} listing each host that failed.
 */
export async function forEachHost(
  hosts: readonly InventoryHost[],
  work: (host: InventoryHost) => void | Promise<void>,
): Promise<void> {
  const lines = Array.from(
    await collectFailures(hosts, work),
    ([{ host }, reason]) => `${host}: ${reason}`,
  );
  if (lines.length > 0) throw new HostFailures(lines);
}

/** Runs `work` for each host that isn't in `failures`, and adds those that fail. */
export async function forEachRemainingHost(
  hosts: readonly InventoryHost[],
  failures: Map<InventoryHost, string>,
  work: (host: InventoryHost) => Promise<void>,
): Promise<void> {
  const remainingHosts = hosts.filter((host) => !failures.has(host));
  for (const [host, reason] of await collectFailures(remainingHosts, work)) {
    failures.set(host, reason);
  }
}

/** Like {@linkcode forEachHost}, but returns the error messages by host instead of throwing. */
export async function collectFailures(
  hosts: readonly InventoryHost[],
  work: (host: InventoryHost) => void | Promise<void>,
): Promise<Map<InventoryHost, string>> {
  const results = await Promise.allSettled(hosts.map(async (host) => await work(host)));
  const failures = new Map<InventoryHost, string>();
  for (const [index, result] of results.entries()) {
    if (result.status === "rejected") failures.set(hosts[index]!, result.reason.message);
  }
  return failures;
}
