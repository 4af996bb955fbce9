/** Rejects the options that `sockets` can't honour, before any program is started. */

import { UsageError } from "../../../cli/exit_codes.ts";
import { MAX_HOSTS } from "../../protocol/sockets/addresses.ts";
import { comparesLogs, hasScenario, type TestSpec } from "../test_options.ts";

/** @throws {UsageError} The message names the option. */
export function checkSocketOptions(test: TestSpec): void {
  const problem = describeScenarioProblem(test) ?? describeHostProblem(test) ??
    describeClaimProblem(test);
  if (problem !== null) throw new UsageError(problem);
}

function describeScenarioProblem(test: TestSpec): string | null {
  const { scenario, assignment, roles, command, nodes } = test;
  if (!hasScenario(test)) {
    return roles.length > 0 ? "--role: needs --assignment or --scenario" : null;
  }
  if (scenario !== undefined && assignment !== undefined) {
    return "--assignment: can't be used with --scenario";
  }
  if (command.length > 0) {
    return scenario === undefined
      ? "--assignment: give each role's command with --role NAME=COMMAND, in quotes"
      : "--scenario: the commands come from the file";
  }
  if (nodes !== undefined) {
    return `--peers: can't be used with ${scenario === undefined ? "--assignment" : "--scenario"}` +
      `, whose roles have "copies"`;
  }
  const repeated = roles.find(({ name }, i) => roles.findIndex((role) => role.name === name) < i);
  return repeated === undefined ? null : `--role: ${repeated.name} is given twice`;
}

function describeHostProblem(test: TestSpec): string | null {
  const { nodes, hosts = [], oneHost, cuts, nemesis, faults = [] } = test;
  if (comparesLogs(test) && hosts.filter(({ hasLog }) => hasLog).length === 1) {
    return "--scenario: at least two hosts need a log, or there is nothing to compare";
  }
  const isShared = oneHost || new Set(hosts.map(({ address }) => address)).size < hosts.length;
  const hasCuts = cuts.length > 0 || nemesis !== undefined ||
    faults.some((kind) => !["stop", "crash", "restart"].includes(kind));
  if (isShared && hasCuts) {
    const option = cuts.length > 0 ? "--cut" : nemesis === undefined ? "--faults" : "--nemesis";
    return `${option}: programs that share a host can't be partitioned`;
  }
  return nodes !== undefined && (nodes < 2 || nodes > MAX_HOSTS)
    ? `--peers: sockets needs 2 to ${MAX_HOSTS} hosts, got ${nodes}`
    : null;
}

function describeClaimProblem(test: TestSpec): string | null {
  const { order, pattern, uniform, endless } = test;
  if (!comparesLogs(test) && (order !== undefined || uniform)) {
    return `${uniform ? "--uniform" : "--order"}: a script with checks compares the logs only ` +
      "with --deliveries or --endless";
  }
  if (test.hasChecks && (test.crashes.length > 0 || test.faults?.includes("crash"))) {
    return `${
      test.faults ? "--faults" : "--crash"
    }: a crashed program would fail the script's checks`;
  }
  if (endless && order !== undefined && !order.includes("total")) {
    return "--endless: the logs must be prefixes of one another, so --order must include total";
  }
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
