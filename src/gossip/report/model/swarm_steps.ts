/** Lists the steps of a gossip run for the stepper. Doesn't use the DOM. */

import { formatSpan } from "../../../report/model/formats.ts";
import { buildSimulationSteps } from "../../../report/model/steps/fault_steps.ts";
import type { Step } from "../../../report/model/steps/step.ts";
import type { GossipSwarmReport, PeerUpdate, RumorSpread } from "../gossip_swarm_report.ts";
import { swarmViolations } from "./swarm_lanes.ts";

/**
 * Returns the steps in time order.
 *
 * @param selectedIndex The index of the selected rumor, or null for all rumors.
 */
export function swarmSteps(swarm: GossipSwarmReport, selectedIndex: number | null): Step[] {
  const { nodes, rumors, peerUpdates } = swarm;
  const visibleRumors = selectedIndex === null
    ? rumors
    : rumors.slice(selectedIndex, selectedIndex + 1);
  const protocolSteps = [
    ...visibleRumors.flatMap((rumor) => rumorSteps(rumor, nodes)),
    ...(selectedIndex === null ? peerUpdates.map((update) => peerUpdateStep(update, nodes)) : []),
  ];
  return buildSimulationSteps(swarm, protocolSteps, swarmViolations(swarm), nodes);
}

function rumorSteps(rumor: RumorSpread, nodes: readonly string[]): Step[] {
  const { node: origin, seq, text, startedAt, deliveries, halfAt, allAt } = rumor;
  const rumorName = `${nodes[origin]}'s rumor ${seq}`;
  const startStep: Step = {
    at: startedAt,
    processes: [origin],
    kind: "normal",
    text: `${nodes[origin]} started its rumor ${seq}${text === "" ? "" : `: ${text}`}`,
  };
  const milestoneSuffix = (at: number) =>
    at === allAt
      ? "; it has now reached all live nodes"
      : at === halfAt
      ? "; it has now reached half of the live nodes"
      : "";
  // Skip the delivery at the origin, which coincides with the start.
  const remoteDeliveries = deliveries.filter(([node, at]) => node !== origin || at > startedAt);
  return [
    startStep,
    ...remoteDeliveries.map(([node, at, isSupplied]): Step => ({
      at,
      processes: [node, origin],
      kind: "routine",
      text: `${nodes[node]} ${isSupplied ? "got" : "heard"} ${rumorName}${
        isSupplied ? " by anti-entropy" : ""
      } after ${formatSpan(at - startedAt)}${milestoneSuffix(at)}`,
    })),
  ];
}

/**
 * Returns the step for a membership update. A "down" update is shown more prominently than an "up"
 * update, even if the node is wrongly marked down.
 */
function peerUpdateStep([at, node, other, isUp]: PeerUpdate, nodes: readonly string[]): Step {
  return {
    at,
    processes: [node, other],
    kind: isUp ? "routine" : "normal",
    text: `${nodes[node]} marked ${nodes[other]} as ${isUp ? "up" : "down"}`,
  };
}
