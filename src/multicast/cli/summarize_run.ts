/** Summarizes a checked run, for tables, reports and the JSON output. */

import { findOrderTraits } from "../../base/order_traits.ts";
import { findBottleneck, type RunPath } from "../../base/path_state.ts";
import type { LatencyEndpoint } from "../../history/run.ts";
import {
  PROMISED_PROPERTIES,
  type PromisedProperty,
  REPORTED_PROPERTIES,
  type RunSummary,
} from "../../report/run_event.ts";
import type { DigestCheckResult } from "../checkers/check_digests.ts";
import { type CheckResult, firstViolatedVerdict, promised } from "../checkers/check_run.ts";
import type { Witness } from "../checkers/verdict.ts";
import type { Percentiles } from "../history/latencies.ts";

/** The result of checking a run, from its journals or from digests. */
export type RunResult = CheckResult | DigestCheckResult;

/** The facts about a run other than its check results. */
export interface RunDescription {
  readonly order: string;
  readonly peers: number;
  readonly messagesPerPeer: number;
  /** The number of peers that multicast; absent if all of them do. */
  readonly senders?: number;
  readonly sequencer?: RunSummary["sequencer"];
  /** Whether logs were kept; "full" if absent. */
  readonly log?: "full" | "none";
  readonly latencyOf: LatencyEndpoint;
  readonly traffic?: { readonly datagrams: number; readonly bytes: number } | null;
  /**
   * The required properties, if they differ from those that the order promises. The name matches
   * the field in the JSON output.
   */
  readonly demanded?: readonly PromisedProperty[];
  /** Whether processes multicast as fast as they could, so that the rate is meaningful. */
  readonly measuresRate: boolean;
  /** How far a machine's clock jumped; null or absent if none did. */
  readonly clockJumpMs?: number | null;
  /**
   * The number of datagrams dropped because a process was too busy to read them; null or absent if
   * unknown.
   */
  readonly overflowed?: number | null;
  /** The paths between the processes, if known. */
  readonly paths?: readonly RunPath[];
  /**
   * The share of the run's duration in which each process was busy, indexed by process number;
   * absent if unknown.
   */
  readonly busyRates?: readonly (number | null)[];
  /** The evidence that the machine was overloaded; null or absent if it wasn't, or if unknown. */
  readonly overload?: RunSummary["overload"] | null;
  /** Whether the logs contain nothing that can be checked. */
  readonly isUnknown?: boolean;
}

/** Returns the summary of a run, which is also its JSON event. */
export function buildRunSummary(description: RunDescription, result: RunResult): RunSummary {
  const {
    verdicts,
    measures,
    latencyMs,
    ownLatencyMs,
    deliveredPerSecond,
    latencyMessageCount,
    views,
  } = result;
  const { order, traffic, measuresRate, isUnknown = false, ...details } = description;
  const hasViews = views !== null || details.demanded?.includes("views");
  const expectedProperties = promised(order);
  const bottleneck = findBottleneck(details.paths ?? []);
  // Every property holds trivially for an empty run.
  const hasStarted = !isUnknown && (measures.messages !== 0 || details.messagesPerPeer === 0);
  return {
    event: "run",
    order,
    peers: details.peers,
    messagesPerPeer: details.messagesPerPeer,
    ...(details.senders === undefined ? {} : { senders: details.senders }),
    ...(details.sequencer === undefined ? {} : { sequencer: details.sequencer }),
    ...(details.log === "none" ? { log: details.log } : {}),
    messages: measures.messages,
    rounds: measures.rounds,
    roundsOutOfOrder: measures.roundsOutOfOrder,
    lost: measures.lost,
    // The order `none` neither holds back nor retransmits messages.
    ...(findOrderTraits(order)?.isReliable !== false && measures.pending
      ? { undelivered: measures.pending }
      : {}),
    duplicated: measures.duplicated,
    properties: Object.fromEntries(
      (hasViews ? PROMISED_PROPERTIES : REPORTED_PROPERTIES).map((property) => [
        property,
        hasStarted ? verdicts[property].outcome : "inconclusive",
      ]),
    ) as RunSummary["properties"],
    promised: REPORTED_PROPERTIES.filter((property) => expectedProperties.includes(property)),
    ...(details.demanded === undefined ? {} : { demanded: details.demanded }),
    latencyMs: roundPercentiles(latencyMs, 10),
    latencyOf: details.latencyOf,
    ...(latencyMs === null || latencyMessageCount === measures.messages
      ? {}
      : { latencyMessages: latencyMessageCount }),
    ...(details.clockJumpMs ? { clockJumpMs: Math.round(details.clockJumpMs) } : {}),
    ...(details.overflowed ? { overflowed: details.overflowed } : {}),
    ...(details.paths?.length ? { paths: details.paths } : {}),
    ...(bottleneck === null ? {} : { slowest: bottleneck }),
    ...(details.busyRates?.some((rate) => rate !== null) ? { busyRates: details.busyRates } : {}),
    ...(details.overload ? { overload: details.overload } : {}),
    ownLatencyMs: roundPercentiles(ownLatencyMs, 1000),
    datagrams: traffic?.datagrams ?? null,
    bytes: traffic?.bytes ?? null,
    ...(measuresRate
      ? { deliveredPerSecond: deliveredPerSecond === null ? null : Math.round(deliveredPerSecond) }
      : {}),
    ...(views === null ? {} : { views }),
    witness: firstViolatedVerdict(details.demanded ?? expectedProperties, result)?.witness ??
      findStrongestWitness(result),
  };
}

/**
 * Returns the witness of the strongest violated property. Used for runs that violated no promised
 * property.
 */
function findStrongestWitness({ verdicts }: RunResult): Witness | null {
  for (const property of REPORTED_PROPERTIES.toReversed()) {
    if (verdicts[property].witness !== null) return verdicts[property].witness;
  }
  return null;
}

/** Rounds to multiples of 1/`stepsPerMs` ms. */
function roundPercentiles(latency: Percentiles | null, stepsPerMs: number): Percentiles | null {
  if (latency === null) return null;
  const round = (ms: number) => Math.round(ms * stepsPerMs) / stepsPerMs;
  return { p50: round(latency.p50), p99: round(latency.p99), max: round(latency.max) };
}
