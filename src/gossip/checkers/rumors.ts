/**
 * Checks that rumors are delivered intact and only once, and that rumor mongering terminates within
 * its traffic limits.
 */

import type { Millis } from "../../base/process.ts";
import { formatTime } from "../../history/violation_location.ts";
import {
  type GossipHistory,
  type RumorHeard,
  rumorKey,
  type RumorSaid,
  type RumorSendCount,
} from "../history/gossip_history.ts";
import { measurePropagation } from "../history/propagation.ts";
import { formatRumor, type GossipViolation, processKey, rumorLocation } from "./violation.ts";

/** Checks that each process delivers each rumor at most once. */
export function checkOnce({ events }: GossipHistory): GossipViolation | null {
  const heardAt = new Map<string, number>();
  for (const event of events) {
    if (event.event !== "heard") continue;
    const key = `${processKey(event)} ${rumorKey(event.rumor)}`;
    const before = heardAt.get(key);
    if (before !== undefined) {
      const witness = `node ${event.node} heard ${formatRumor(event.rumor)} again at ` +
        `${formatTime(event.at)}, after hearing it at ${formatTime(before)}`;
      const place = rumorLocation(event.rumor, [event.node], event.at);
      return { property: "once", witness, place };
    }
    heardAt.set(key, event.at);
  }
  return null;
}

/**
 * Checks that each delivered rumor was created earlier with the same text, and that processes
 * deliver their own rumors.
 */
export function checkIntact({ events }: GossipHistory): GossipViolation | null {
  const said = new Map<string, RumorSaid>();
  const unheard = new Map<string, RumorSaid>();
  for (const event of events) {
    if (event.event === "said") {
      const key = rumorKey({ origin: event.node, run: event.run, seq: event.seq });
      said.set(key, event);
      unheard.set(key, event);
    } else if (event.event === "heard") {
      const key = rumorKey(event.rumor);
      const witness = checkDelivery(event, said.get(key));
      if (witness !== null) {
        const place = rumorLocation(event.rumor, [event.node], event.at);
        return { property: "intact", witness, place };
      }
      if (event.by === "self") unheard.delete(key);
    }
  }
  for (const { node, run, at, seq } of unheard.values()) {
    const witness = `node ${node} didn't hear its own rumor ${seq}, said at ` +
      formatTime(at);
    const place = rumorLocation({ origin: node, run, seq }, [node], at);
    return { property: "intact", witness, place };
  }
  return null;
}

function checkDelivery({ rumor, text, node, at, by }: RumorHeard, said?: RumorSaid): string | null {
  const heard = `node ${node} heard ${formatRumor(rumor)} at ${formatTime(at)}`;
  if (said === undefined) return `${heard}, which no node had said`;
  if (text !== said.text) return `${heard} with a different text`;
  const isOwn = said.node === node && by === "self";
  return by === "self" && !isOwn ? `${heard} as its own` : null;
}

/**
 * Checks that no process has a hot rumor at the end, and that no rumor was sent after the network
 * became quiet. Skips a run that ended before the network settled.
 */
export function checkSilent(
  { finalStates, sendCounts, settledAt, quietAt, endAt }: GossipHistory,
): GossipViolation | null {
  if (settledAt === Infinity) return null;
  for (const [node, state] of finalStates.entries()) {
    if (state === null || state.hot === 0) continue;
    const rumors = state.hot === 1 ? "1 rumor" : `${state.hot} rumors`;
    const witness = `node ${node} was still spreading ${rumors} at the end, at ` +
      formatTime(endAt);
    const place = { message: null, processes: [node], at: endAt };
    return { property: "silent", witness, place };
  }
  const late = sendCounts.find(({ lastAt }) => lastAt > quietAt);
  if (late === undefined) return null;
  const witness =
    `node ${late.node} sent ${formatRumor(late.rumor)} at ${formatTime(late.lastAt)}, though all ` +
    `nodes had every rumor from ${formatTime(quietAt)} on`;
  const place = rumorLocation(late.rumor, [late.node], late.lastAt);
  return { property: "silent", witness, place };
}

/**
 * Checks how often each process sent each rumor, and the total for each rumor created after the
 * network settled.
 */
export function checkBounded(history: GossipHistory): GossipViolation | null {
  const { sendCounts, limits } = history;
  const excess = sendCounts.find(({ times }) => times > limits.maxSends);
  if (excess !== undefined) {
    const witness =
      `node ${excess.node} sent ${formatRumor(excess.rumor)} ${excess.times} times, but at most ` +
      `${limits.maxSends} are allowed`;
    const place = rumorLocation(excess.rumor, [excess.node], excess.lastAt);
    return { property: "bounded", witness, place };
  }
  for (const { rumor, times } of totalSends(history)) {
    if (times <= limits.maxTotalSends) continue;
    const witness = `all nodes together sent ${formatRumor(rumor)} ${times} times, but at most ` +
      `${limits.maxTotalSends} are allowed`;
    return { property: "bounded", witness, place: rumorLocation(rumor, [], null) };
  }
  return null;
}

/**
 * Returns the total sends of each rumor created after the network settled. Excludes rumors that may
 * have been sent to a node whose exit hadn't been detected yet.
 */
function totalSends(history: GossipHistory): Iterable<Pick<RumorSendCount, "rumor" | "times">> {
  const { sendCounts, events, settledAt } = history;
  const byRumor = new Map<string, { readonly rumor: RumorSendCount["rumor"]; times: number }>();
  const saidAt = new Map<string, Millis>();
  /** A leaving node repeats its unconfirmed rumors until another node answers. */
  const left = new Set<number>();
  for (const event of events) {
    if (event.event === "ended" && event.isGraceful) left.add(event.run);
    if (event.event !== "said" || event.at < settledAt) continue;
    const rumor = { origin: event.node, run: event.run, seq: event.seq };
    byRumor.set(rumorKey(rumor), { rumor, times: 0 });
    saidAt.set(rumorKey(rumor), event.at);
  }
  const departures = measurePropagation(history).filter(({ what }) => what === "down");
  for (const { rumor, run, times, lastAt } of sendCounts) {
    const key = rumorKey(rumor);
    const sum = byRumor.get(key);
    if (sum === undefined || left.has(run)) continue;
    sum.times += times;
    if (departures.some(({ at, knownAt }) => lastAt >= at && saidAt.get(key)! <= knownAt)) {
      byRumor.delete(key);
    }
  }
  return byRumor.values();
}
