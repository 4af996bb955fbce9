/**
 * A gossip network as lanes. No DOM here.
 *
 * @module
 */

import { rumorKey } from "../../../history/gossip_history.ts";
import type { GossipSwarmReport } from "../../gossip_swarm_report.ts";
import {
  breachMarks,
  breachRules,
  type ShownBreach,
  shownBreaches,
} from "../../../../report/model/lanes/breaches.ts";
import { linkFaults, phaseRules, processFaults } from "../../../../report/model/lanes/fault_bars.ts";
import { bar, type LaneItems, type LaneMark } from "../../../../report/model/lanes/lane_items.ts";
import { formatAt, processColor } from "../../../../report/model/formats.ts";

/** The most nodes drawn. */
export const LANES_MAX = 60;

/** All drawn items.
 *
 * @param chosen The selected rumor; null for none. */
export function swarmLanes(swarm: GossipSwarmReport, chosen: number | null): LaneItems {
  const { nodes, faults, durationMs, lives, healedAt, settledAt } = swarm;
  const links = linkFaults(faults, nodes, durationMs);
  const laneOf = (node: number) => node + links.lanes.length;
  const isSeen = (node: number | null) => node === null || node < LANES_MAX;
  const breaches = swarmBreaches(swarm);
  const seen = faults.filter(({ process }) => isSeen(process));
  return {
    lanes: [...links.lanes, ...nodes.slice(0, LANES_MAX)],
    bars: [
      ...processFaults(seen, nodes, laneOf, durationMs),
      ...links.bars,
      ...lives.filter(({ node }) => isSeen(node)).map(({ node, from, to }) =>
        bar({
          kind: "up",
          lane: laneOf(node),
          from,
          to,
          top: 0.28,
          bottom: 0.72,
          fill: processColor(node),
          opacity: 0.5,
          tip: `${nodes[node]} was up\n${formatAt(from)} to ${formatAt(to)}`,
        })
      ),
    ],
    marks: [...marksOf(swarm, chosen), ...breachMarks(breaches, (node) => node)]
      .filter(({ lane }) => isSeen(lane))
      .map((mark) => ({ ...mark, lane: laneOf(mark.lane) })),
    lines: [],
    rules: [
      ...phaseRules(healedAt, settledAt),
      ...breachRules(breaches),
    ],
  };
}

/** The breaches that have a place. */
export function swarmBreaches({ run, rumors }: GossipSwarmReport): ShownBreach[] {
  return shownBreaches(
    run,
    rumors.map((rumor) => ({
      key: rumorKey({ ...rumor, origin: rumor.node }),
      sentAt: rumor.saidAt,
      arrivals: rumor.hearings,
    })),
  );
}

/** Who says rumors, and who hears the selected one. Lanes are nodes here. */
function marksOf({ nodes, rumors }: GossipSwarmReport, chosen: number | null): LaneMark[] {
  const rumor = chosen === null ? undefined : rumors[chosen];
  const said = rumors.filter((one) => rumor === undefined || one === rumor).map(
    ({ node, seq, saidAt }): LaneMark => ({
      lane: node,
      at: saidAt,
      place: 0.5,
      symbol: "tick",
      isFilled: true,
      color: "var(--fg)",
      tip: `${nodes[node]} said its rumor ${seq}\n${formatAt(saidAt)}`,
    }),
  );
  const heard = (rumor?.hearings ?? []).map(([node, at]): LaneMark => ({
    lane: node,
    at,
    place: 0.5,
    symbol: "circle",
    isFilled: true,
    color: "var(--fg)",
    tip: `${nodes[node]} heard it\n${formatAt(at)}`,
  }));
  return [...said, ...heard];
}
