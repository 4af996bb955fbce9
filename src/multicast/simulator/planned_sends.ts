/** Determines what became of the planned sends of an ordered multicast run. */

import type { PointFault } from "../../base/fault_plan.ts";
import type { ProcessId } from "../../base/process.ts";
import { DELIVER } from "../../history/journal.ts";
import type { PlanOutcomes } from "../../simulation/simulator/plan_outcomes.ts";
import { describeExit, type SimulatedNode } from "./simulated_node.ts";

/** Confirms each send whose message some process has delivered, and explains the others. */
export function recordSendOutcomes(
  sends: readonly PointFault[],
  nodes: readonly SimulatedNode[],
  outcomes: PlanOutcomes,
): void {
  for (const send of sends) {
    const sender = nodes.findLast(({ process }) => process.plannedSends.includes(send))!;
    const seq = sender.process.plannedSeqs.get(send);
    if (seq === undefined) {
      outcomes.explain(send, `${describeObstacle(sender)}, and the message was never sent`);
    } else if (nodes.some((node) => hasDelivered(node, sender.number, seq))) {
      outcomes.confirm(send);
    } else {
      outcomes.explain(send, `${describeObstacle(sender)}, and no process delivered the message`);
    }
  }
}

function hasDelivered({ process }: SimulatedNode, sender: ProcessId, seq: number): boolean {
  const columns = process.journal.columns();
  return columns.kind.some((kind, i) =>
    kind === DELIVER && columns.sender[i] === sender && columns.seq[i] === seq
  );
}

function describeObstacle(node: SimulatedNode): string {
  const { group, isLeaving } = node.process;
  if (node.hasExited) return describeExit(node);
  if (group.isNonMember) return "the process wasn't admitted to the group";
  if (group.hasNoQuorum) return "the process had no majority";
  if (isLeaving) return "the process was leaving";
  return "the process was still waiting for others when the run ended";
}
