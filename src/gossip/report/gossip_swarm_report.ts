/** Builds the report data for a simulated gossip network from its history. */

import type { Millis, ProcessId } from "../../base/process.ts";
import { sumBy } from "../../base/sum.ts";
import {
  buildSimulatedRunReport,
  roundToMicros,
  type SimulatedRunInput,
  type SimulatedRunReport,
  takeExcerpt,
  timeOrNull,
  truncateText,
} from "../../report/simulated_run.ts";
import {
  GOSSIP_PROPERTY_DESCRIPTIONS,
  type GossipEvent,
  type GossipHistory,
  rumorKey,
} from "../history/gossip_history.ts";

/**
 * A run of a gossip network. Here "swarm" means the network of nodes, not a campaign. Times are in
 * milliseconds since the start of the run.
 */
export interface GossipSwarmReport extends SimulatedRunReport {
  readonly nodes: readonly string[];
  /** When all nodes had discovered each other; null if they never did. */
  readonly settledAt: Millis | null;
  /** When all nodes had every rumor and the network went quiet; null if that never happened. */
  readonly quietAt: Millis | null;
  readonly incarnations: readonly NodeIncarnation[];
  /** In order of creation. If there are too many, this is an even sample of the whole run. */
  readonly rumors: readonly RumorSpread[];
  /** The number of rumors that the sample omits. */
  readonly rumorsOmitted: number;
  /** Membership updates in order. If there are too many, only those around a violation are kept. */
  readonly peerUpdates: readonly PeerUpdate[];
}

/** At time `at`, `node` marked `other` as up or down. */
export type PeerUpdate = readonly [at: Millis, node: ProcessId, other: ProcessId, isUp: boolean];

/** One incarnation of a node, from start to exit. */
export interface NodeIncarnation {
  readonly node: ProcessId;
  readonly from: Millis;
  readonly to: Millis;
}

/** How one rumor spread. */
export interface RumorSpread {
  /** The origin node. With `run` and `seq`, it identifies the rumor. */
  readonly node: ProcessId;
  readonly run: number;
  readonly seq: number;
  /** Truncated if long. */
  readonly text: string;
  readonly startedAt: Millis;
  /**
   * One entry per change: the time, the number of running processes that had received the rumor,
   * and the number of all running processes.
   */
  readonly steps: readonly (readonly [at: Millis, heard: number, up: number])[];
  /**
   * When each process (including the origin) received the rumor, and whether it came by
   * anti-entropy.
   */
  readonly deliveries: readonly (readonly [node: ProcessId, at: Millis, isSupplied?: true])[];
  /**
   * When the rumor first reached half of the running processes, and when it reached all of them;
   * null if it never did.
   */
  readonly halfAt: Millis | null;
  readonly allAt: Millis | null;
}

/** The maximum total number of `steps` and `deliveries` entries over all rumors. */
export const MAX_SPREAD_STEPS = 20_000;

export const MAX_PEER_UPDATES = 2000;

export interface GossipReportInput extends SimulatedRunInput {
  readonly history: GossipHistory;
}

export function gossipSwarmReport(input: GossipReportInput): GossipSwarmReport {
  const { history } = input;
  const { nodes, events, endAt } = history;
  const spreads = collectSpreads(events);
  const rumors = sampleToFit(spreads);
  return {
    ...buildSimulatedRunReport(input, endAt, GOSSIP_PROPERTY_DESCRIPTIONS),
    nodes: Array.from({ length: nodes }, (_, node) => `n${node}`),
    settledAt: timeOrNull(history.settledAt),
    quietAt: timeOrNull(history.quiescentAt),
    incarnations: collectIncarnations(history),
    rumors,
    rumorsOmitted: spreads.length - rumors.length,
    peerUpdates: collectPeerUpdates(input),
  };
}

function collectPeerUpdates(
  { history: { events }, violations }: GossipReportInput,
): readonly PeerUpdate[] {
  const updates = events.flatMap((event): PeerUpdate[] =>
    event.event === "peer"
      ? [[roundToMicros(event.at), event.node, event.peerNode, event.isUp]]
      : []
  );
  const violatedAt = violations.find(({ place }) => typeof place?.at === "number")?.place?.at;
  return takeExcerpt(updates, MAX_PEER_UPDATES, ([at]) => at >= (violatedAt ?? Infinity)).items;
}

function collectIncarnations({ events, endAt }: GossipHistory): NodeIncarnation[] {
  const incarnations = new Map<number, { node: ProcessId; from: Millis; to: Millis }>();
  for (const { event, node, run, at } of events) {
    if (event === "began") {
      incarnations.set(run, { node, from: roundToMicros(at), to: roundToMicros(endAt) });
    }
    if (event === "ended") incarnations.get(run)!.to = roundToMicros(at);
  }
  return [...incarnations.values()];
}

/** A `RumorSpread` under construction. */
type MutableSpread =
  & { -readonly [Key in keyof RumorSpread]: RumorSpread[Key] }
  & {
    readonly steps: [Millis, number, number][];
    readonly deliveries: [ProcessId, Millis, true?][];
    readonly receivedBy: Set<number>;
  };

function collectSpreads(events: readonly GossipEvent[]): RumorSpread[] {
  const runningProcesses = new Set<number>();
  const rumors = new Map<string, MutableSpread>();
  const recordStepAt = (rumor: MutableSpread, at: Millis) =>
    recordStep(rumor, roundToMicros(at), runningProcesses.size);
  for (const event of events) {
    const { node, run, at } = event;
    switch (event.event) {
      case "began":
        runningProcesses.add(run);
        for (const rumor of rumors.values()) recordStepAt(rumor, at);
        break;
      case "ended":
        runningProcesses.delete(run);
        for (const rumor of rumors.values()) {
          rumor.receivedBy.delete(run);
          recordStepAt(rumor, at);
        }
        break;
      case "said":
        rumors.set(rumorKey({ origin: node, run, seq: event.seq }), {
          node,
          run,
          seq: event.seq,
          text: truncateText(event.text),
          startedAt: roundToMicros(at),
          steps: [],
          deliveries: [],
          halfAt: null,
          allAt: null,
          receivedBy: new Set(),
        });
        break;
      case "heard": {
        const rumor = rumors.get(rumorKey(event.rumor));
        if (rumor === undefined) break; // An unknown rumor, which the checker reports.
        rumor.deliveries.push(
          event.by === "supply" ? [node, roundToMicros(at), true] : [node, roundToMicros(at)],
        );
        if (runningProcesses.has(run)) rumor.receivedBy.add(run);
        recordStepAt(rumor, at);
        break;
      }
      case "peer":
        break; // A node's membership update about a peer doesn't change which nodes are running.
    }
  }
  return [...rumors.values()].map(({ receivedBy: _, ...spread }) => spread);
}

function recordStep(rumor: MutableSpread, at: Millis, runningCount: number): void {
  const receiverCount = rumor.receivedBy.size;
  const lastStep = rumor.steps.at(-1);
  if (lastStep?.[1] === receiverCount && lastStep[2] === runningCount) return;
  // Only the final state at each time is visible.
  if (lastStep?.[0] === at) rumor.steps.pop();
  rumor.steps.push([at, receiverCount, runningCount]);
  if (receiverCount > 0 && 2 * receiverCount >= runningCount) rumor.halfAt ??= at;
  if (receiverCount > 0 && receiverCount === runningCount) rumor.allAt ??= at;
}

/** Keeps every `stride`-th rumor, with the smallest stride that `MAX_SPREAD_STEPS` allows. */
function sampleToFit(rumors: readonly RumorSpread[]): RumorSpread[] {
  const countEntries = (sample: readonly RumorSpread[]) =>
    sumBy(sample, ({ steps, deliveries }) => steps.length + deliveries.length);
  for (let stride = Math.max(1, Math.ceil(countEntries(rumors) / MAX_SPREAD_STEPS));; stride++) {
    const sample = rumors.filter((_, i) => i % stride === 0);
    if (countEntries(sample) <= MAX_SPREAD_STEPS) return sample;
    if (stride >= rumors.length) return [];
  }
}
