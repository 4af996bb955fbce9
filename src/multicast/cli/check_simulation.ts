/**
 * Checks a simulated run for violated properties, liveness failures, and internal errors that the
 * history doesn't show.
 */

import { REPORTED_PROPERTIES } from "../../report/run_event.ts";
import type { FoundViolation } from "../../report/simulated_run.ts";
import type { SimulationVerdict } from "../../simulation/cli/finished_run.ts";
import { checkLatencyBounds } from "../checkers/bounded_latency.ts";
import { checkRun, promised } from "../checkers/check_run.ts";
import { findPaxosViolation } from "../checkers/paxos.ts";
import type { Property } from "../checkers/verdict.ts";
import type {
  OrderSimulationResult,
  UnfinishedProcess,
} from "../simulator/order_simulation_options.ts";

/**
 * Checks a run against the required properties. Liveness, the Paxos invariants, the absence of
 * internal errors and Lamport's clock condition are always checked. Every protocol with a Lamport
 * clock promises the clock condition.
 */
export function checkSimulation(
  order: string,
  result: OrderSimulationResult,
  requiredProperties: readonly Property[] = promised(order),
): SimulationVerdict {
  const { verdicts } = checkRun(result.run, { order });
  const violations: FoundViolation[] = [];
  const optionalViolations: FoundViolation[] = [];
  for (const property of [...REPORTED_PROPERTIES, "views", "clock"] as const) {
    const { outcome, witness } = verdicts[property];
    if (outcome !== "violated") continue;
    const isRequired = property === "clock" || requiredProperties.includes(property);
    (isRequired ? violations : optionalViolations).push({ property, witness: witness!.sentence });
  }
  const paxosViolation = findPaxosViolation(result.ballots);
  if (paxosViolation !== null) violations.push({ property: "paxos", witness: paxosViolation });
  const [firstUnfinished, ...otherUnfinished] = result.stuck;
  if (firstUnfinished !== undefined) {
    const witness = describeUnfinished(firstUnfinished) + describeOtherUnfinished(otherUnfinished);
    violations.push({ property: "liveness", witness });
  }
  const latencyViolation = checkLatencyBounds(
    result.run,
    result.latencyBounds,
    requiredProperties.includes("agreement"),
  );
  if (latencyViolation !== null) {
    violations.push({ property: "pace", witness: latencyViolation.sentence });
  }
  if (result.defects.length > 0) {
    violations.push({ property: "defect", witness: result.defects.join("; ") });
  }
  return { violations, optionalViolations };
}

function describeUnfinished({ process, state, waitingFor }: UnfinishedProcess): string {
  const waitPhrase = waitingFor.length === 0
    ? "isn't waiting for anybody"
    : `is waiting for ${listProcesses(waitingFor)}`;
  return `process ${process} didn't finish in time after the network had healed: its state is ` +
    `"${state}", and it ${waitPhrase}`;
}

function describeOtherUnfinished(otherUnfinished: readonly UnfinishedProcess[]): string {
  if (otherUnfinished.length === 0) return "";
  return `; ${listProcesses(otherUnfinished.map(({ process }) => process))} didn't finish either`;
}

function listProcesses(processes: readonly number[]): string {
  return `${processes.length === 1 ? "process" : "processes"} ${processes.join(", ")}`;
}
