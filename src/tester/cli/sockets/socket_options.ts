/** Rejects the options that `sockets` can't honour, before any program is started. */

import { UsageError } from "../../../cli/exit_codes.ts";
import { MAX_HOSTS } from "../../host/sockets/socket_run_host.ts";
import type { TestSpec } from "../test_options.ts";

/** @throws {UsageError} The message names the option. */
export function checkSocketOptions(test: TestSpec): void {
  const problem = describeHostProblem(test) ?? describeClaimProblem(test);
  if (problem !== null) throw new UsageError(problem);
}

function describeHostProblem({ scenario, command, nodes, hosts }: TestSpec): string | null {
  if (scenario !== undefined && command.length > 0) {
    return "--scenario: the commands come from the file";
  }
  if (hosts !== undefined && hosts.filter(({ hasLog }) => hasLog).length < 2) {
    return "--scenario: at least two hosts need a log, or there is nothing to compare";
  }
  if (nodes === undefined) return null;
  if (scenario !== undefined) {
    return `--peers: can't be used with --scenario, whose roles have "copies"`;
  }
  return nodes < 2 || nodes > MAX_HOSTS
    ? `--peers: sockets needs 2 to ${MAX_HOSTS} hosts, got ${nodes}`
    : null;
}

function describeClaimProblem({ order, pattern }: TestSpec): string | null {
  if (order?.includes("causal")) {
    return "--order: causal can't be checked in sockets, because the logs don't show when a " +
      "message was multicast";
  }
  if (order?.includes("fifo") && !pattern?.hasMessageIds) {
    return "--order: in sockets, fifo needs a --pattern with (?<sender>...) and (?<seq>...)";
  }
  return pattern?.fields.has("process")
    ? '--pattern: each host has its own log, so remove the group "process"'
    : null;
}
