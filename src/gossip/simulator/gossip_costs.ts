/**
 * What a gossip network cost while all was well, in proportion to what its settings explain.
 *
 * @module
 */

import type { Costs } from "../../simulation/simulator/costs.ts";
import type { GossipHistory } from "../history/gossip_history.ts";
import { type Tidings, tidingsOf } from "../history/gossip_pace.ts";
import { mayDrop } from "./gossip_bounds.ts";
import type { GossipSimulationOptions } from "./gossip_simulation_options.ts";

/** The costs of a run, in words. */
export const GOSSIP_COSTS = {
  spread: "median time until a rumor was everywhere, in rounds",
  repair: "mean time until anti-entropy brought what mongering had missed, in its intervals",
  told: "how often a node told a rumor",
  messages: "messages of a node per probe",
  bytes: "bytes of a node per probe",
  recovery: "time from the end of the faults until all nodes knew one another, in probes",
  down: "time until all knew that a process had crashed, in probes",
  silentDown: "the same, with its whole machine",
  goodbye: "time until all knew that a process had left, in probes",
  up: "time until all knew that a node had returned, in probes",
  falseAlarms: "nodes wrongly taken for down, per node",
} as const;

/** What a run's counters say. */
export interface GossipTraffic {
  /** Messages and their bytes since the nodes had found one another. */
  readonly messages: number;
  readonly bytes: number;
  readonly falseAlarms: number;
  /** When the nodes had found one another for the first time after the faults. */
  readonly recoveredAt: number;
}

/** The costs of a run. */
export function gossipCostsOf(
  run: GossipSimulationOptions,
  history: GossipHistory,
  { messages, bytes, falseAlarms, recoveredAt }: GossipTraffic,
): Costs {
  const { events, settledAt, endAt, knowledge } = history;
  const { intervalMs, probeIntervalMs, faultPeriodMs, suspicionMs, nodes } = run;
  if (settledAt === Infinity) return { falseAlarms: falseAlarms / nodes };
  const tidings = tidingsOf(history);
  const up = knowledge.filter((known) => known !== null).length;
  const probes = (up * (endAt - settledAt)) / probeIntervalMs;
  const { silentRate } = run.faults;
  const isGoodbye = events.findLast((event) => event.event === "ended")?.isGoodbye === true;
  const downMs = lastOf(tidings, "down");
  const recoveryMs = recoveredAt - faultPeriodMs - suspicionMs;
  return withoutGaps({
    spread: mayDrop(run) ? null : over(medianSpreadOf(tidings), intervalMs),
    repair: repairOf(run, history),
    told: toldOf(history, up),
    messages: messages / probes,
    bytes: bytes / probes,
    recovery: recoveryMs / probeIntervalMs,
    // Who says goodbye is known to go at once.
    down: silentRate === 0 && downMs !== 0 && !isGoodbye ? over(downMs, probeIntervalMs) : null,
    silentDown: silentRate === 1 && downMs !== 0 && !isGoodbye
      ? over(downMs, probeIntervalMs)
      : null,
    goodbye: isGoodbye ? over(downMs, probeIntervalMs) : null,
    up: over(lastOf(tidings, "up"), probeIntervalMs),
    falseAlarms: falseAlarms / nodes,
  });
}

function medianSpreadOf(tidings: readonly Tidings[]): number | null {
  const took = tidings.filter(({ what }) => what === "rumor").map(({ at, knownAt }) =>
    knownAt - at
  );
  return took.sort((a, b) => a - b)[Math.floor(took.length / 2)] ?? null;
}

function lastOf(tidings: readonly Tidings[], what: Tidings["what"]): number | null {
  const last = tidings.findLast((each) => each.what === what);
  return last === undefined ? null : last.knownAt - last.at;
}

/** The mean time of those rumors said after the faults that anti-entropy brought. */
function repairOf(
  { antiEntropyMs }: GossipSimulationOptions,
  { events, settledAt }: GossipHistory,
): number | null {
  const saidAt = new Map<string, number>();
  let sum = 0;
  let count = 0;
  for (const event of events) {
    if (event.at < settledAt) continue;
    if (event.event === "said") saidAt.set(`${event.run}.${event.seq}`, event.at);
    if (event.event !== "heard" || event.by !== "supply") continue;
    const at = saidAt.get(`${event.rumor.run}.${event.rumor.seq}`);
    if (at === undefined) continue;
    sum += event.at - at;
    count++;
  }
  return count === 0 || antiEntropyMs === null ? null : sum / count / antiEntropyMs;
}

function toldOf({ events, settledAt, tellings }: GossipHistory, up: number): number | null {
  const said = new Set<string>();
  for (const event of events) {
    if (event.event === "said" && event.at >= settledAt) said.add(`${event.run}.${event.seq}`);
  }
  let times = 0;
  for (const telling of tellings) {
    if (said.has(`${telling.rumor.run}.${telling.rumor.seq}`)) times += telling.times;
  }
  return said.size === 0 ? null : times / said.size / up;
}

function over(value: number | null, unit: number): number | null {
  return value === null ? null : value / unit;
}

function withoutGaps(costs: Readonly<Record<keyof typeof GOSSIP_COSTS, number | null>>): Costs {
  const known = Object.entries(costs).filter(([, cost]) => cost !== null && cost < Infinity);
  return Object.fromEntries(known) as Costs;
}
