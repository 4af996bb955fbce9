/** Deterministic reports of simulated runs. */

import type { Order } from "../../../src/base/process.ts";
import { checkRun } from "../../../src/multicast/checkers/check_run.ts";
import {
  buildMulticastReport,
  buildRunReport,
} from "../../../src/multicast/cli/multicast_report.ts";
import { buildRunSummary } from "../../../src/multicast/cli/summarize_run.ts";
import { simulateOrder } from "../../../src/multicast/simulator/order_simulation.ts";
import type { MulticastRunReport, ReportData } from "../../../src/report/report_data.ts";
import { NO_FAULTS } from "../../../src/simulation/simulator/faults.ts";

export interface SimulatedReport {
  readonly orders: readonly Order[];
  readonly processes: number;
  /** How many messages each process multicasts. */
  readonly messages: number;
}

/** Runs on a network whose delays vary, so that messages overtake each other. */
export async function simulatedReport(what: SimulatedReport): Promise<ReportData> {
  const orders: MulticastRunReport[] = [];
  for (const order of what.orders) orders.push(await simulatedOrder(order, what));
  return buildMulticastReport(orders, {
    version: "1.2.3",
    command: "mpcomm lab --seed 1",
    facts: [["seed", "1"]],
  });
}

function simulatedOrder(
  order: Order,
  { processes, messages }: SimulatedReport,
): Promise<MulticastRunReport> {
  const { run, datagrams, bytes } = simulateOrder({
    seed: 1,
    order,
    processes,
    messages,
    intervalMinMs: 20,
    intervalMaxMs: 200,
    payloadBytes: 20,
    maxDatagramBytes: 1200,
    links: null,
    faults: { ...NO_FAULTS, delayMinMs: 10, delayMeanMs: 80 },
    faultPeriodMs: 1000,
    livenessMs: 60_000,
  });
  const checkResult = checkRun(run);
  const all = Array.from({ length: processes }, (_, process) => process);
  return buildRunReport({
    run,
    checkResult,
    trace: null,
    summary: buildRunSummary({
      order,
      peers: processes,
      messagesPerPeer: messages,
      latencyOf: "last-delivery",
      measuresRate: false,
      traffic: { datagrams, bytes },
    }, checkResult),
    names: all.map((process) => `p${process}`),
    regions: all.map(() => null),
    delays: all.map((from) => all.map((to) => from === to ? null : 10)),
  });
}
