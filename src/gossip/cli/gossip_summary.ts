/** The measures for comparing gossip settings, from one node's point of view. */

import { plural } from "../../base/plural.ts";
import { sum } from "../../base/sum.ts";
import type { GossipNodeReport } from "../host/gossip_host.ts";

export interface MeanAndMax {
  readonly mean: number;
  readonly max: number;
}

/**
 * A node's measures. A measure without data is null. The field names are part of the JSON output.
 */
export interface GossipSummary {
  /** Rumors seen, including the node's own. */
  readonly rumors: number;
  /** Rumors sent, including those that the receiver already had. */
  readonly sent: number;
  /** Rumors received that the node already had. */
  readonly duplicates: number;
  /** Rumors first received by anti-entropy. */
  readonly supplied: number;
  /** Rumors sent per rumor seen, which estimates the network's traffic per node. */
  readonly traffic: number | null;
  /** Messages of all kinds sent per rumor seen. */
  readonly messagesPerRumor: number | null;
  /** The hop counts of the rumors received from other nodes. */
  readonly hops: MeanAndMax | null;
  /**
   * How many of the node's most recently created rumors are tracked. The fields below describe
   * those rumors.
   */
  readonly followed: number;
  /**
   * The share of the other live nodes that rumor mongering missed. Those nodes either got the rumor
   * by anti-entropy or don't have it yet.
   */
  readonly residue: number | null;
  /** The share of the other live nodes that haven't confirmed the rumor yet. */
  readonly missing: number | null;
  /** How long a rumor took to reach its last node, including the receipt's latency. */
  readonly lastMs: MeanAndMax | null;
  /** The highest hop count with which a rumor reached any node. */
  readonly lastHops: MeanAndMax | null;
}

export function summarize(report: GossipNodeReport): GossipSummary {
  const {
    seenCount,
    rumorsSent,
    duplicates,
    supplied,
    messagesSent,
    meanHops,
    maxHops,
    spreadStats,
  } = report;
  const trackedStats = spreadStats.filter(({ peerCount }) => peerCount > 0);
  const totalPeerCount = sum(trackedStats.map(({ peerCount }) => peerCount));
  const delaysMs = trackedStats.flatMap(({ lastMs }) => lastMs === null ? [] : [lastMs]);
  const lastHopCounts = trackedStats.flatMap(({ reached, lastHops }) =>
    reached === 0 ? [] : [lastHops]
  );
  return {
    rumors: seenCount,
    sent: rumorsSent,
    duplicates,
    supplied,
    traffic: ratio(rumorsSent, seenCount),
    messagesPerRumor: ratio(messagesSent, seenCount),
    hops: maxHops === 0 ? null : { mean: roundToFourDigits(meanHops), max: maxHops },
    followed: trackedStats.length,
    residue: ratio(sum(trackedStats.map(({ missed }) => missed)), totalPeerCount),
    missing: ratio(
      sum(trackedStats.map(({ peerCount, reached }) => peerCount - reached)),
      totalPeerCount,
    ),
    lastMs: meanAndMax(delaysMs),
    lastHops: meanAndMax(lastHopCounts),
  };
}

/** Formats the measures as lines of text. */
export function describeSummary(summary: GossipSummary): string[] {
  const { rumors, sent, duplicates, supplied, traffic, messagesPerRumor, hops } = summary;
  const { followed, residue, missing, lastMs, lastHops } = summary;
  if (rumors === 0) return ["No rumors"];
  const lines = [
    `Rumors: ${rumors}, sent ${plural(sent, "time")} (${traffic} per rumor); ` +
    `${plural(duplicates, "duplicate")} received, ${supplied} arrived by anti-entropy; ` +
    `${messagesPerRumor} messages per rumor in total`,
  ];
  if (hops !== null) lines.push(`Hops to this node: ${hops.mean} on average, ${hops.max} at most`);
  if (residue === null || missing === null) return lines;
  const subject = followed === 1 ? "Your last rumor" : `Your last ${followed} rumors`;
  const reach = residue === 0 ? "all nodes" : `${formatPercent(1 - residue)} of the other nodes`;
  const missingNote = missing === 0 ? "" : `; ${formatPercent(missing)} haven't confirmed receipt`;
  lines.push(`${subject} reached ${reach} without anti-entropy${missingNote}`);
  if (lastMs === null || lastHops === null) return lines;
  const worstCase = `${lastMs.max} ms and ${plural(lastHops.max, "hop")}`;
  lines.push(
    followed === 1
      ? `Reaching the last node took ${worstCase}`
      : `Reaching the last node took ${lastMs.mean} ms and ${lastHops.mean} ` +
        `${lastHops.mean === 1 ? "hop" : "hops"} on average, ${worstCase} at most`,
  );
  return lines;
}

function formatPercent(fraction: number): string {
  return `${roundToFourDigits(100 * fraction)} %`;
}

function ratio(part: number, whole: number): number | null {
  return whole === 0 ? null : roundToFourDigits(part / whole);
}

function meanAndMax(numbers: readonly number[]): MeanAndMax | null {
  if (numbers.length === 0) return null;
  const mean = sum(numbers) / numbers.length;
  return { mean: roundToFourDigits(mean), max: roundToFourDigits(Math.max(...numbers)) };
}

function roundToFourDigits(number: number): number {
  return Number(number.toPrecision(4));
}
