/** Checks the mark on rumors from before a process started. */

import type { Millis } from "../../base/process.ts";
import { formatTime } from "../../history/violation_location.ts";
import { type GossipHistory, rumorKey } from "../history/gossip_history.ts";
import { formatRumor, type GossipViolation, rumorLocation } from "./violation.ts";

/** The simulator rounds times to microseconds. */
const ROUNDING_TOLERANCE_MS: Millis = 0.01;

/**
 * Checks that no rumor from after a process's start is marked as earlier, and that older ones are.
 *
 * A rumor's age excludes its time in transit, which faults make arbitrarily long. So the mark is
 * required only in the settled network, and only for a rumor that had come to rest before the
 * start.
 */
export function checkEarlierMarks(
  { events, settledAt, limits }: GossipHistory,
): GossipViolation | null {
  const startedAtByRun = new Map<number, Millis>();
  const deliveryTimes = new Map<string, Millis[]>();
  for (const event of events) {
    if (event.event === "began") startedAtByRun.set(event.run, event.at);
    if (event.event !== "heard") continue;
    const { node, run, rumor, at, isEarlier } = event;
    const times = deliveryTimes.getOrInsert(rumorKey(rumor), []);
    times.push(at);
    const createdAt = times[0]!;
    const startedAt = startedAtByRun.get(run) ?? 0;
    const restedMs = startedAt - (times.findLast((time) => time < startedAt) ?? startedAt);
    const driftMs = limits.driftRate * (at - Math.min(createdAt, startedAt)) +
      ROUNDING_TOLERANCE_MS;
    const isWrong = isEarlier
      ? createdAt > startedAt + driftMs
      : startedAt >= settledAt && restedMs > limits.maxTransitMs + driftMs;
    if (!isWrong) continue;
    const witness = `node ${node} started at ${formatTime(startedAt)}, and delivered ` +
      `${formatRumor(rumor)} from ${formatTime(createdAt)} as ${isEarlier ? "earlier" : "new"}`;
    return { property: "earlier", witness, place: rumorLocation(rumor, [node], at) };
  }
  return null;
}
