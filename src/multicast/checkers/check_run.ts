/**
 * Runs all checkers and measures on a run, and lists the properties that each order requires.
 *
 * ```ts
 * import { Journal } from "../../history/journal.ts";
 * import { checkRun, firstViolatedVerdict, promised } from "./check_run.ts";
 *
 * const journal = new Journal(0);
 * journal.multicast(1, 1, NaN, 100);
 * journal.deliver(0, 1, 1, NaN);
 * const run = { processes: 1, journals: new Map([[0, journal]]), incomplete: new Set<number>() };
 * const result = checkRun(run);
 * console.assert(result.verdicts.total.outcome === "holds");
 * console.assert(firstViolatedVerdict(promised("lamport"), result) === null);
 * ```
 */

import { UNKNOWN_ORDER } from "../../base/order_texts.ts";
import { isOrder } from "../../base/order_traits.ts";
import { type Order, ORDERS, type ProcessId } from "../../base/process.ts";
import type { LatencyEndpoint, Run } from "../../history/run.ts";
import type { ViewChanges } from "../../history/view_changes.ts";
import {
  deliveredPerSecond,
  measureLatencies,
  type Percentiles,
  percentiles,
} from "../history/latencies.ts";
import { MessageIndex } from "../history/message_index.ts";
import { checkAgreement } from "./agreement.ts";
import { checkCausal } from "./causal.ts";
import { checkClock } from "./clock.ts";
import { checkFifo } from "./fifo.ts";
import { checkIntegrity, checkNoDuplication } from "./integrity.ts";
import { type DisorderMeasures, measureDisorder } from "./measures.ts";
import { checkPrefix } from "./prefix.ts";
import { checkTotal } from "./total.ts";
import { checkValidity } from "./validity.ts";
import { downgradeIfUnobserved, inconclusive, type Property, type Verdict } from "./verdict.ts";
import { checkViews } from "./views.ts";

/** The verdicts and measures of a run. */
export interface CheckResult {
  readonly verdicts: Readonly<Record<Property, Verdict>>;
  readonly measures: DisorderMeasures;
  /** Latency in milliseconds; null if no message has both a multicast time and a delivery time. */
  readonly latencyMs: Percentiles | null;
  /**
   * The number of messages in the latency statistics. A message is included if its times are known,
   * and it was delivered by every process that finished the run (or by its sender, if latency is
   * measured to that delivery).
   */
  readonly latencyMessageCount: number;
  /** The latency from a multicast to its delivery at the sender, which involves only one clock. */
  readonly ownLatencyMs: Percentiles | null;
  /** The delivery rate of the slowest process; null if it can't be measured. */
  readonly deliveredPerSecond: number | null;
  /** The view changes; null if there were none, or if they are unknown. */
  readonly views: ViewChanges | null;
}

/** Facts about a run besides its journals. */
export interface CheckOptions {
  /**
   * The group's delivery order. It matters after a crash or a partition: in `fifo` and `causal`
   * order, the affected process may have delivered messages that the other processes never deliver.
   */
  order?: string;
  /** The delivery that latency is measured to; `last-delivery` by default. */
  latencyOf?: LatencyEndpoint;
  /** The processes whose journals may have gaps, since some lines were unreadable. */
  damaged?: ReadonlySet<ProcessId>;
  /** The processes that are known to have exited during the run. */
  exited?: ReadonlySet<ProcessId>;
  /**
   * Describes any other part of the run that the journals don't show, in a sentence without a full
   * stop.
   */
  unobservedReason?: string | null;
  /** Whether the program logs only its deliveries. Integrity then covers only duplicates. */
  hasOnlyDeliveries?: boolean;
}

const CHECKS: Readonly<Record<Property, (index: MessageIndex) => Verdict>> = {
  integrity: checkIntegrity,
  validity: checkValidity,
  agreement: checkAgreement,
  fifo: checkFifo,
  causal: checkCausal,
  total: checkTotal,
  prefix: checkPrefix,
  clock: checkClock,
  views: checkViews,
};

/** Checks a run using only its journals. Takes about a second for a million deliveries. */
export function checkRun(run: Run, options: CheckOptions = {}): CheckResult {
  const isUniform = !isOrder(options.order) || PROMISES[options.order].isUniform;
  const index = new MessageIndex(run, options.damaged, isUniform);
  const verdicts = Object.fromEntries(
    Object.entries(CHECKS).map(([property, check]) => [property, check(index)]),
  ) as Record<Property, Verdict>;
  if (options.hasOnlyDeliveries) verdicts.integrity = checkNoDuplication(index);
  if (options.hasOnlyDeliveries && run.processes === 1) {
    verdicts.agreement = inconclusive("agreement", "there is only one log");
    verdicts.total = inconclusive("total", "there is only one log");
  }
  const { latencyOf = "last-delivery", unobservedReason = null, exited = new Set() } = options;
  const ownLatencies = measureLatencies(index, "own-delivery");
  const reportedLatencies = latencyOf === "own-delivery"
    ? ownLatencies
    : measureLatencies(index, latencyOf);
  return {
    verdicts: downgradeIfUnobserved(verdicts, index.findUnobservedReason() ?? unobservedReason),
    measures: measureDisorder(index),
    latencyMs: percentiles(reportedLatencies),
    latencyMessageCount: reportedLatencies.length,
    ownLatencyMs: percentiles(ownLatencies),
    deliveredPerSecond: deliveredPerSecond(index),
    views: index.views?.summarizeChanges(exited) ?? null,
  };
}

const FIFO_PROPERTIES = ["integrity", "validity", "agreement", "fifo"] as const;
export const TOTAL_ORDER_PROPERTIES = [...FIFO_PROPERTIES, "causal", "total", "views"] as const;

interface Promises {
  readonly properties: readonly Property[];
  /** Whether what a failed process delivered is compared with the others' deliveries too. */
  readonly isUniform: boolean;
}

/** This doesn't follow from the protocols' traits, so that one bug can't change both. */
const PROMISES: Readonly<Record<Order, Promises>> = {
  // Best effort, but duplicates are dropped and a process delivers its own messages.
  none: { properties: ["integrity", "validity"], isUniform: true },
  fifo: { properties: [...FIFO_PROPERTIES, "views"], isUniform: false },
  causal: { properties: [...FIFO_PROPERTIES, "causal", "views"], isUniform: false },
  lamport: { properties: TOTAL_ORDER_PROPERTIES, isUniform: true },
  sequencer: { properties: TOTAL_ORDER_PROPERTIES, isUniform: true },
};

/**
 * Returns the properties that an order must satisfy, in reporting order.
 *
 * @throws {RangeError} There is no such order.
 */
export function promised(order: string): readonly Property[] {
  if (order === UNKNOWN_ORDER) return [];
  if (isOrder(order)) return PROMISES[order].properties;
  throw new RangeError(
    `There is no order ${JSON.stringify(order)}; there are ${ORDERS.join(", ")}`,
  );
}

/** Returns the verdict of the first violated property among `properties`, or null. */
export function firstViolatedVerdict(
  properties: readonly Property[],
  result: Pick<CheckResult, "verdicts">,
): Verdict | null {
  const violatedProperty = properties.find((property) =>
    result.verdicts[property].outcome === "violated"
  );
  return violatedProperty === undefined ? null : result.verdicts[violatedProperty];
}
