/** Checks the contents of the rumor stores, and that all nodes eventually get all rumors. */

import type { ProcessId } from "../../base/process.ts";
import { sumBy } from "../../base/sum.ts";
import {
  type GossipHistory,
  type GossipLimits,
  type GossipNodeState,
  type HistoryRumorId,
  type RumorDelivered,
  rumorKey,
} from "../history/gossip_history.ts";
import { SeenRumorsModel } from "../history/seen_rumors_model.ts";
import { formatRumor, type GossipViolation, rumorLocation } from "./violation.ts";

/** An upper bound on a stored rumor's overhead, besides two bytes per UTF-16 unit of text. */
const MAX_OVERHEAD_BYTES = 1000;

/**
 * Checks that each store holds the rumors that its process delivered most recently, in order and
 * within the store's limits, and that no process tracks more gaps than allowed.
 */
export function checkStoreContents(history: GossipHistory): GossipViolation | null {
  return findStoreMismatch(history) ?? findDeliveryInSkippedGap(history);
}

/** Finds a rumor that was delivered although its gap should have been skipped. */
function findDeliveryInSkippedGap(
  { events, limits: { maxRanges } }: GossipHistory,
): GossipViolation | null {
  if (maxRanges === Infinity) return null;
  const seenByRun = new Map<number, SeenRumorsModel>();
  for (const event of events) {
    if (event.event !== "heard") continue;
    const { node, run, rumor, at } = event;
    const seenRumors = seenByRun.getOrInsertComputed(run, () => new SeenRumorsModel(maxRanges));
    if (seenRumors.has(rumorKey(rumor))) {
      const witness =
        `node ${node} received ${formatRumor(rumor)}, though it should have skipped the gap that ` +
        `contained it: it may track only ${maxRanges} ranges`;
      return { property: "kept", witness, place: rumorLocation(rumor, [node], at) };
    }
    seenRumors.add(rumor);
  }
  return null;
}

function findStoreMismatch(history: GossipHistory): GossipViolation | null {
  const deliveries = deliveriesByRun(history);
  for (const [node, state] of history.finalStates.entries()) {
    if (state === null) continue;
    const mismatch = checkStore(
      node,
      state,
      [...deliveries.get(state.run)?.values() ?? []],
      history.limits,
    );
    if (mismatch === null) continue;
    const message = mismatch.rumor === null ? null : rumorKey(mismatch.rumor);
    const place = { message, processes: [node], at: history.endAt };
    return { property: "kept", witness: mismatch.witness, place };
  }
  return null;
}

/** A mismatch between a store's actual and expected contents, and the rumor concerned. */
interface StoreMismatch {
  readonly witness: string;
  readonly rumor: HistoryRumorId | null;
}

function checkStore(
  node: ProcessId,
  { storedRumors }: GossipNodeState,
  deliveries: readonly RumorDelivered[],
  { keepRumors, keepBytes }: GossipLimits,
): StoreMismatch | null {
  const evictedCount = deliveries.length - storedRumors.length;
  const witnessPrefix = `at the end, the list of node ${node}`;
  for (const [index, rumor] of storedRumors.entries()) {
    const expected = deliveries[evictedCount + index];
    if (expected !== undefined && rumorKey(expected.rumor) === rumorKey(rumor)) continue;
    const witness = `${witnessPrefix} had ${formatRumor(rumor)} at position ${index + 1}, where ` +
      (expected === undefined ? "nothing" : formatRumor(expected.rumor)) + " should be";
    return { witness, rumor };
  }
  const bytes = sumBy(deliveries.slice(evictedCount), ({ text }) => 2 * text.length);
  if (storedRumors.length > keepRumors || bytes > keepBytes) {
    const witness =
      `${witnessPrefix} had ${storedRumors.length} rumors of ${bytes} bytes, which is too many`;
    return { witness, rumor: null };
  }
  const lastEvicted = deliveries[evictedCount - 1];
  if (lastEvicted === undefined || storedRumors.length === keepRumors) return null;
  const maxBytes = bytes + 2 * lastEvicted.text.length +
    MAX_OVERHEAD_BYTES * (storedRumors.length + 1);
  if (maxBytes > keepBytes) return null;
  const witness = `${witnessPrefix} was missing ${
    formatRumor(lastEvicted.rumor)
  }, though there was room for it`;
  return { witness, rumor: lastEvicted.rumor };
}

/**
 * Checks that each process that is up at the end has seen every rumor that any such process stores.
 * That includes the rumors that each process created, unless its store was too small. Skips a run
 * that ended before the network settled.
 */
export function checkEventualDelivery(history: GossipHistory): GossipViolation | null {
  if (history.settledAt === Infinity) return null;
  const seenByRun = seenRumorsByRun(history);
  const upNodes = [...history.finalStates.entries()].filter(isUp);
  const missedRumors: { readonly rumor: HistoryRumorId; readonly nodes: ProcessId[] }[] = [];
  const rumors = collectStoredRumors(upNodes.map(([, state]) => state));
  let missCount = 0;
  for (const [key, rumor] of rumors) {
    const nodes = upNodes.filter(([, { run }]) => !seenByRun.get(run)?.has(key)).map(([node]) =>
      node
    );
    if (nodes.length > 0) missedRumors.push({ rumor, nodes });
    missCount += nodes.length;
  }
  const [firstMissing] = missedRumors;
  if (firstMissing === undefined) return null;
  // The origin is excluded, since it has the rumor from the start.
  const residue = missCount / (rumors.size * Math.max(1, upNodes.length - 1));
  const witness =
    `at the end, ${formatRumor(firstMissing.rumor)} was in some node's list, but node ` +
    `${firstMissing.nodes.join(", ")} hadn't received it; ${missedRumors.length} of ` +
    `${rumors.size} rumors hadn't reached all nodes, a residue of ${(100 * residue).toFixed(2)} %`;
  const place = rumorLocation(firstMissing.rumor, firstMissing.nodes, history.endAt);
  return { property: "everywhere", witness, place };
}

function isUp(
  entry: [ProcessId, GossipNodeState | null],
): entry is [ProcessId, GossipNodeState] {
  return entry[1] !== null;
}

/** Returns the rumors in all the stores. */
function collectStoredRumors(states: readonly GossipNodeState[]): Map<string, HistoryRumorId> {
  return new Map(
    states.flatMap(({ storedRumors }) =>
      storedRumors.map((rumor) => [rumorKey(rumor), rumor] as const)
    ),
  );
}

/** Returns the rumors that count as seen at each process. */
function seenRumorsByRun({ events, limits }: GossipHistory): Map<number, SeenRumorsModel> {
  const seenByRun = new Map<number, SeenRumorsModel>();
  for (const event of events) {
    if (event.event !== "heard") continue;
    seenByRun.getOrInsertComputed(event.run, () => new SeenRumorsModel(limits.maxRanges)).add(
      event.rumor,
    );
  }
  return seenByRun;
}

/** Returns each process's deliveries by rumor, in order of first delivery. */
function deliveriesByRun({ events }: GossipHistory): Map<number, Map<string, RumorDelivered>> {
  const deliveries = new Map<number, Map<string, RumorDelivered>>();
  for (const event of events) {
    if (event.event !== "heard") continue;
    deliveries.getOrInsertComputed(event.run, () => new Map()).getOrInsert(
      rumorKey(event.rumor),
      event,
    );
  }
  return deliveries;
}
