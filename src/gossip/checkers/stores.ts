/** Checks the contents of the rumor stores, and that all nodes eventually get all rumors. */

import type { ProcessId } from "../../base/process.ts";
import { sumBy } from "../../base/sum.ts";
import {
  type GossipHistory,
  type GossipLimits,
  type GossipNodeState,
  type RumorHeard,
  rumorKey,
  type SaidRumor,
} from "../history/gossip_history.ts";
import { HeardRumors } from "../history/heard_rumors.ts";
import { formatRumor, type GossipViolation, rumorLocation } from "./violation.ts";

/** An upper bound on a stored rumor's overhead, besides two bytes per UTF-16 unit of text. */
const MAX_OVERHEAD_BYTES = 1000;

/**
 * Checks that each store holds its process's latest rumors, in order and up to its limits, and that
 * no process tracks more gaps than allowed.
 */
export function checkKept(history: GossipHistory): GossipViolation | null {
  return findStoreError(history) ?? findOldGap(history);
}

/** Finds a rumor that was delivered although its gap should have been skipped. */
function findOldGap({ events, limits: { maxPieces } }: GossipHistory): GossipViolation | null {
  if (maxPieces === Infinity) return null;
  const heard = new Map<number, HeardRumors>();
  for (const event of events) {
    if (event.event !== "heard") continue;
    const { node, run, rumor, at } = event;
    const before = heard.getOrInsertComputed(run, () => new HeardRumors(maxPieces));
    if (before.has(rumorKey(rumor))) {
      const witness =
        `node ${node} heard ${formatRumor(rumor)}, though it should have skipped the gap that ` +
        `contained it: it may track only ${maxPieces} ranges`;
      return { property: "kept", witness, place: rumorLocation(rumor, [node], at) };
    }
    before.add(rumor);
  }
  return null;
}

function findStoreError(history: GossipHistory): GossipViolation | null {
  const heard = heardByRun(history);
  for (const [node, state] of history.finalStates.entries()) {
    if (state === null) continue;
    const error = checkStore(
      node,
      state,
      [...heard.get(state.run)?.values() ?? []],
      history.limits,
    );
    if (error === null) continue;
    const message = error.rumor === null ? null : rumorKey(error.rumor);
    const place = { message, processes: [node], at: history.endAt };
    return { property: "kept", witness: error.witness, place };
  }
  return null;
}

/** An error in a store, and the rumor concerned. */
interface StoreError {
  readonly witness: string;
  readonly rumor: SaidRumor | null;
}

function checkStore(
  node: ProcessId,
  { kept }: GossipNodeState,
  heard: readonly RumorHeard[],
  { keepRumors, keepBytes }: GossipLimits,
): StoreError | null {
  const dropped = heard.length - kept.length;
  const list = `at the end, the list of node ${node}`;
  for (const [index, rumor] of kept.entries()) {
    const expected = heard[dropped + index];
    if (expected !== undefined && rumorKey(expected.rumor) === rumorKey(rumor)) continue;
    const witness = `${list} had ${formatRumor(rumor)} at position ${index + 1}, where ` +
      (expected === undefined ? "nothing" : formatRumor(expected.rumor)) + " should be";
    return { witness, rumor };
  }
  const bytes = sumBy(heard.slice(dropped), ({ text }) => 2 * text.length);
  if (kept.length > keepRumors || bytes > keepBytes) {
    const witness = `${list} had ${kept.length} rumors of ${bytes} bytes, which is too many`;
    return { witness, rumor: null };
  }
  const next = heard[dropped - 1];
  if (next === undefined || kept.length === keepRumors) return null;
  const maxBytes = bytes + 2 * next.text.length + MAX_OVERHEAD_BYTES * (kept.length + 1);
  if (maxBytes > keepBytes) return null;
  const witness = `${list} was missing ${formatRumor(next.rumor)}, though there was room for it`;
  return { witness, rumor: next.rumor };
}

/**
 * Checks that each process that is up at the end has seen every rumor in any of their stores. A
 * process's own rumors are in its store, as `kept` checks, unless the store was too small. Skips a
 * run that ended before the network settled.
 */
export function checkEverywhere(history: GossipHistory): GossipViolation | null {
  if (history.settledAt === Infinity) return null;
  const heard = countedByRun(history);
  const up = [...history.finalStates.entries()].filter(isUp);
  const missing: { readonly rumor: SaidRumor; readonly at: ProcessId[] }[] = [];
  const rumors = storedRumors(up.map(([, state]) => state));
  let misses = 0;
  for (const [key, rumor] of rumors) {
    const at = up.filter(([, { run }]) => !heard.get(run)?.has(key)).map(([node]) => node);
    if (at.length > 0) missing.push({ rumor, at });
    misses += at.length;
  }
  const [first] = missing;
  if (first === undefined) return null;
  // A rumor need not reach its origin.
  const residue = misses / (rumors.size * Math.max(1, up.length - 1));
  const witness = `at the end, ${formatRumor(first.rumor)} was in some node's list, but node ` +
    `${first.at.join(", ")} hadn't heard it; ${missing.length} of ${rumors.size} rumors ` +
    `weren't everywhere, which is a residue of ${(100 * residue).toFixed(2)} %`;
  const place = rumorLocation(first.rumor, first.at, history.endAt);
  return { property: "everywhere", witness, place };
}

function isUp(
  entry: [ProcessId, GossipNodeState | null],
): entry is [ProcessId, GossipNodeState] {
  return entry[1] !== null;
}

/** Returns the rumors in all the stores. */
function storedRumors(up: readonly GossipNodeState[]): Map<string, SaidRumor> {
  return new Map(up.flatMap(({ kept }) => kept.map((rumor) => [rumorKey(rumor), rumor] as const)));
}

/** Returns the rumors that count as seen at each process. */
function countedByRun({ events, limits }: GossipHistory): Map<number, HeardRumors> {
  const heard = new Map<number, HeardRumors>();
  for (const event of events) {
    if (event.event !== "heard") continue;
    heard.getOrInsertComputed(event.run, () => new HeardRumors(limits.maxPieces)).add(event.rumor);
  }
  return heard;
}

/** Returns each process's deliveries by rumor, in order of first delivery. */
function heardByRun({ events }: GossipHistory): Map<number, Map<string, RumorHeard>> {
  const heard = new Map<number, Map<string, RumorHeard>>();
  for (const event of events) {
    if (event.event !== "heard") continue;
    heard.getOrInsertComputed(event.run, () => new Map()).getOrInsert(rumorKey(event.rumor), event);
  }
  return heard;
}
