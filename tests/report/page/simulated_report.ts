/** Deterministic reports of simulated runs. */

import type { Order } from "../../../src/base/process.ts";
import { checkRun } from "../../../src/multicast/checkers/check_run.ts";
import { multicastReport, reportRun } from "../../../src/multicast/cli/multicast_report.ts";
import { runEvent } from "../../../src/multicast/cli/run_verdicts.ts";
import { simulateOrder } from "../../../src/multicast/simulator/order_simulation.ts";
import type { OrderReport, ReportData } from "../../../src/report/report_data.ts";
import { NO_FAULTS } from "../../../src/simulation/simulator/faults.ts";

export interface SimulatedReport {
  readonly orders: readonly Order[];
  readonly processes: number;
  /** How many messages each process multicasts. */
  readonly messages: number;
}

/** Runs on a network whose delays vary, so that messages overtake each other. */
export async function simulatedReport(what: SimulatedReport): Promise<ReportData> {
  const orders: OrderReport[] = [];
  for (const order of what.orders) orders.push(await simulatedOrder(order, what));
  return multicastReport(orders, {
    version: "1.2.3",
    command: "mpcomm lab --seed 1",
    facts: [["seed", "1"]],
  });
}

function simulatedOrder(
  order: Order,
  { processes, messages }: SimulatedReport,
): Promise<OrderReport> {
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
  const judgement = checkRun(run);
  const all = Array.from({ length: processes }, (_, process) => process);
  return reportRun({
    run,
    judgement,
    trace: null,
    event: runEvent({
      order,
      peers: processes,
      messagesPerPeer: messages,
      latencyOf: "last-delivery",
      measuresRate: false,
      traffic: { datagrams, bytes },
    }, judgement),
    names: all.map((process) => `p${process}`),
    regions: all.map(() => null),
    delays: all.map((from) => all.map((to) => from === to ? null : 10)),
  });
}
