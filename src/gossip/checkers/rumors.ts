/**
 * Checks that rumors are delivered intact and only once, and that rumor mongering terminates within
 * its traffic limits.
 */

import type { Millis } from "../../base/process.ts";
import { formatTime } from "../../history/violation_location.ts";
import {
  type GossipHistory,
  type RumorCreated,
  type RumorDelivered,
  rumorKey,
  type RumorSendCount,
} from "../history/gossip_history.ts";
import { measurePropagation } from "../history/propagation.ts";
import { formatRumor, type GossipViolation, processKey, rumorLocation } from "./violation.ts";

/** Checks that each process delivers each rumor at most once. */
export function checkAtMostOnce({ events }: GossipHistory): GossipViolation | null {
  const deliveredAt = new Map<string, number>();
  for (const event of events) {
    if (event.event !== "heard") continue;
    const key = `${processKey(event)} ${rumorKey(event.rumor)}`;
    const firstDeliveryAt = deliveredAt.get(key);
    if (firstDeliveryAt !== undefined) {
      const witness = `node ${event.node} heard ${formatRumor(event.rumor)} again at ` +
        `${formatTime(event.at)}, after hearing it at ${formatTime(firstDeliveryAt)}`;
      const place = rumorLocation(event.rumor, [event.node], event.at);
      return { property: "once", witness, place };
    }
    deliveredAt.set(key, event.at);
  }
  return null;
}

/**
 * Checks that each delivered rumor was created earlier with the same text, and that each process
 * delivers the rumors that it creates.
 */
export function checkIntegrity({ events }: GossipHistory): GossipViolation | null {
  const createdRumors = new Map<string, RumorCreated>();
  const undeliveredOwnRumors = new Map<string, RumorCreated>();
  for (const event of events) {
    if (event.event === "said") {
      const key = rumorKey({ origin: event.node, run: event.run, seq: event.seq });
      createdRumors.set(key, event);
      undeliveredOwnRumors.set(key, event);
    } else if (event.event === "heard") {
      const key = rumorKey(event.rumor);
      const witness = checkDelivery(event, createdRumors.get(key));
      if (witness !== null) {
        const place = rumorLocation(event.rumor, [event.node], event.at);
        return { property: "intact", witness, place };
      }
      if (event.by === "self") undeliveredOwnRumors.delete(key);
    }
  }
  for (const { node, run, at, seq } of undeliveredOwnRumors.values()) {
    const witness = `node ${node} didn't deliver its own rumor ${seq}, created at ` +
      formatTime(at);
    const place = rumorLocation({ origin: node, run, seq }, [node], at);
    return { property: "intact", witness, place };
  }
  return null;
}

function checkDelivery(
  { rumor, text, node, at, by }: RumorDelivered,
  creation?: RumorCreated,
): string | null {
  const witnessPrefix = `node ${node} received ${formatRumor(rumor)} at ${formatTime(at)}`;
  if (creation === undefined) return `${witnessPrefix}, which no node had created`;
  if (text !== creation.text) return `${witnessPrefix} with a different text`;
  const isOwn = creation.node === node && by === "self";
  return by === "self" && !isOwn ? `${witnessPrefix} as its own` : null;
}

/**
 * Checks that no process has a hot rumor at the end, and that no rumor was sent after the network
 * became quiescent. Skips a run that ended before the network settled.
 */
export function checkQuiescence(
  { finalStates, sendCounts, settledAt, quiescentAt, endAt }: GossipHistory,
): GossipViolation | null {
  if (settledAt === Infinity) return null;
  for (const [node, state] of finalStates.entries()) {
    if (state === null || state.hotCount === 0) continue;
    const rumorCountText = state.hotCount === 1 ? "1 rumor" : `${state.hotCount} rumors`;
    const witness = `node ${node} was still spreading ${rumorCountText} at the end, at ` +
      formatTime(endAt);
    const place = { message: null, processes: [node], at: endAt };
    return { property: "silent", witness, place };
  }
  const lateSend = sendCounts.find(({ lastAt }) => lastAt > quiescentAt);
  if (lateSend === undefined) return null;
  const witness =
    `node ${lateSend.node} sent ${formatRumor(lateSend.rumor)} at ${
      formatTime(lateSend.lastAt)
    }, though all ` +
    `nodes had every rumor from ${formatTime(quiescentAt)} on`;
  const place = rumorLocation(lateSend.rumor, [lateSend.node], lateSend.lastAt);
  return { property: "silent", witness, place };
}

/**
 * Checks the limits on how many times each process sent each rumor. For a rumor created after the
 * network settled, also checks the total over all processes.
 */
export function checkSendLimits(history: GossipHistory): GossipViolation | null {
  const { sendCounts, limits } = history;
  const excessiveSends = sendCounts.find(({ sendCount }) => sendCount > limits.maxSends);
  if (excessiveSends !== undefined) {
    const witness =
      `node ${excessiveSends.node} sent ${
        formatRumor(excessiveSends.rumor)
      } ${excessiveSends.sendCount} times, but at most ` +
      `${limits.maxSends} are allowed`;
    const place = rumorLocation(excessiveSends.rumor, [excessiveSends.node], excessiveSends.lastAt);
    return { property: "bounded", witness, place };
  }
  for (const { rumor, sendCount } of totalSends(history)) {
    if (sendCount <= limits.maxTotalSends) continue;
    const witness =
      `all nodes together sent ${formatRumor(rumor)} ${sendCount} times, but at most ` +
      `${limits.maxTotalSends} are allowed`;
    return { property: "bounded", witness, place: rumorLocation(rumor, [], null) };
  }
  return null;
}

/**
 * Returns the total sends of each rumor created after the network settled. Excludes rumors that may
 * have been sent to a node whose exit hadn't been detected yet.
 */
function totalSends(history: GossipHistory): Iterable<Pick<RumorSendCount, "rumor" | "sendCount">> {
  const { sendCounts, events, settledAt } = history;
  const totalByRumor = new Map<
    string,
    { readonly rumor: RumorSendCount["rumor"]; sendCount: number }
  >();
  const createdAt = new Map<string, Millis>();
  /**
   * Processes that left gracefully. Their sends aren't counted, since a leaving node resends its
   * unconfirmed rumors until another node replies.
   */
  const departedRuns = new Set<number>();
  for (const event of events) {
    if (event.event === "ended" && event.isGraceful) departedRuns.add(event.run);
    if (event.event !== "said" || event.at < settledAt) continue;
    const rumor = { origin: event.node, run: event.run, seq: event.seq };
    totalByRumor.set(rumorKey(rumor), { rumor, sendCount: 0 });
    createdAt.set(rumorKey(rumor), event.at);
  }
  const departures = measurePropagation(history).filter(({ kind }) => kind === "down");
  for (const { rumor, run, sendCount, lastAt } of sendCounts) {
    const key = rumorKey(rumor);
    const total = totalByRumor.get(key);
    if (total === undefined || departedRuns.has(run)) continue;
    total.sendCount += sendCount;
    if (departures.some(({ at, knownAt }) => lastAt >= at && createdAt.get(key)! <= knownAt)) {
      totalByRumor.delete(key);
    }
  }
  return totalByRumor.values();
}
