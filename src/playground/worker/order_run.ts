/** The scene of ordered multicast. */

import { ORDER_TRAITS } from "../../base/order_traits.ts";
import type { Millis } from "../../base/process.ts";
import { type CheckResult, checkRun, promised } from "../../multicast/checkers/check_run.ts";
import { checkSimulation } from "../../multicast/cli/check_simulation.ts";
import { buildRunReport } from "../../multicast/cli/multicast_report.ts";
import {
  configureOrderRun,
  defaultOrderRun,
  ORDER_KNOBS,
  withDerivedDefaults,
} from "../../multicast/cli/order_run.ts";
import { buildRunSummary } from "../../multicast/cli/summarize_run.ts";
import { NetworkRecorder } from "../../multicast/simulator/network_recorder.ts";
import { ORDER_BUGS } from "../../multicast/simulator/order_bugs.ts";
import { OrderSimulation, simulateOrder } from "../../multicast/simulator/order_simulation.ts";
import type {
  OrderSimulationOptions,
  OrderSimulationResult,
} from "../../multicast/simulator/order_simulation_options.ts";
import { describeLinks } from "../../report/model/lanes/fault_bars.ts";
import { buildFaultSteps } from "../../report/model/steps/fault_steps.ts";
import { findSimulatorViolations } from "../../simulation/cli/finished_run.ts";
import { listOutages } from "../model/faults.ts";
import type {
  DiagramData,
  FailureHandling,
  RunStep,
  Snapshot,
  Transmission,
  Verdict,
} from "../model/run_state.ts";
import { regionOf, type Scenario, SCENES } from "../model/scenario.ts";
import { listArrivalSteps, listSendSteps } from "./control_steps.ts";
import { listStateTransfers } from "./order_failures.ts";
import { MessageLabels } from "./order_labels.ts";
import { describeProcesses } from "./order_processes.ts";
import { listMessageSteps, listViewSteps } from "./order_steps.ts";
import { TransmissionRecorder } from "./order_transmissions.ts";
import { processName, renameProcesses } from "./process_names.ts";
import { commonKnobValues, type SceneRun } from "./scene_run.ts";

/** The workload of the whole group. Its messages overlap often, yet stay few enough to follow. */
const GROUP_MESSAGES = 72;
const GROUP_MAX_INTERVAL_MS: Millis = 160;

/** Other properties are shown only if they are violated. */
const SHOWN_PROPERTIES: readonly string[] = ["agreement", "fifo", "causal", "total"];

/** A message that is missing now may still be delivered, so these are decided at the end. */
const EVENTUAL_PROPERTIES: readonly string[] = ["validity", "agreement"];

export class OrderRun implements SceneRun {
  readonly simulation: OrderSimulation;
  readonly args: readonly string[];
  readonly bugExplanation: string | null;
  readonly #scenario: Scenario;
  readonly #options: OrderSimulationOptions;
  readonly #recorder: TransmissionRecorder;
  readonly #labels: MessageLabels;
  #lastCheck: { readonly key: string; readonly result: CheckResult } | null = null;

  constructor(scenario: Scenario) {
    const { order, peers, seed, hasWorkload } = scenario;
    const bug = ORDER_BUGS.get(scenario.bug ?? "") ?? null;
    const knobValues = {
      ...commonKnobValues(scenario),
      "--messages": hasWorkload ? Math.round(GROUP_MESSAGES / peers) : 0,
      "--interval": hasWorkload ? { minMs: 20, maxMs: peers * GROUP_MAX_INTERVAL_MS } : undefined,
      "--time": SCENES.order.faultPeriodMs,
      // A crashed machine doesn't refuse connections, so it looks like one behind a cut.
      "--silent-crashes": scenario.crashPlan.length > 0 ? 1 : undefined,
    };
    const configuredRun = configureOrderRun(defaultOrderRun(seed, order), knobValues, bug);
    this.#scenario = scenario;
    this.#options = withDerivedDefaults(configuredRun, knobValues);
    const nodeOf = (process: number) => this.simulation.nodes[process]!;
    this.#labels = new MessageLabels(scenario, (process) => nodeOf(process).process.journal);
    this.#recorder = new TransmissionRecorder(this.#options, nodeOf, this.#labels);
    this.simulation = new OrderSimulation(this.#options, this.#recorder);
    this.args = ["--order", order, ...ORDER_KNOBS.toArgs(knobValues)];
    this.bugExplanation = bug?.explanation ?? null;
  }

  get transmissions(): readonly Transmission[] {
    return this.#recorder.transmissions;
  }

  snapshot(nowMs: Millis, isOver: boolean): Snapshot {
    const { order } = this.#options;
    const result = this.simulation.result();
    const checkResult = this.#check(result);
    const { latencyMs } = checkResult;
    const { decoder, datagramCounts } = this.#recorder;
    const context = { order, decoder, labels: this.#labels };
    const orderMessages = ["order messages", String(datagramCounts.order)] as const;
    return {
      processes: describeProcesses(this.simulation.nodes, context, nowMs),
      verdicts: this.#listVerdicts(result, checkResult, isOver),
      measures: [
        ["median latency", latencyMs === null ? "–" : `${Math.round(latencyMs.p50)} ms`],
        ["messages multicast", String(checkResult.measures.messages)],
        ["copies sent", String(datagramCounts.message)],
        ...(ORDER_TRAITS[order].hasSequencer ? [orderMessages] : []),
        ["acks", String(datagramCounts.ack)],
      ],
    };
  }

  /** Checks the history so far, unless it is the same as in the previous frame. */
  #check({ run, crashed }: OrderSimulationResult): CheckResult {
    const lengths = Array.from(run.journals.values(), ({ length, views }) => length + views.length);
    const key = [...lengths, crashed.size, run.incomplete.size].join();
    if (this.#lastCheck?.key !== key) {
      const { order } = this.#options;
      // Latency is measured to the last delivery among the processes that count as complete.
      const { latencyMs } = checkRun({ ...run, incomplete: crashed }, { order });
      this.#lastCheck = { key, result: { ...checkRun(run, { order }), latencyMs } };
    }
    return this.#lastCheck.result;
  }

  #listVerdicts(
    result: OrderSimulationResult,
    checkResult: CheckResult,
    isOver: boolean,
  ): Verdict[] {
    const { order } = this.#options;
    const verdicts = new Map<string, Verdict>();
    for (const { property, outcome, witness } of Object.values(checkResult.verdicts)) {
      const isPromised = property === "clock" || promised(order).includes(property);
      if (property === "prefix") continue; // `mpcomm simulate` doesn't report it either.
      if (!isOver && EVENTUAL_PROPERTIES.includes(property)) {
        verdicts.set(property, { property, isPromised, outcome: "inconclusive", witness: null });
      } else {
        verdicts.set(property, {
          property,
          isPromised,
          outcome,
          witness: witness?.sentence ?? null,
        });
      }
    }
    const violations = isOver
      ? checkSimulation(order, result).violations
      : findSimulatorViolations(this.simulation);
    for (const { property, witness } of violations) {
      verdicts.set(property, { property, isPromised: true, outcome: "violated", witness });
    }
    return [...verdicts.values()]
      .filter(({ property, outcome }) =>
        SHOWN_PROPERTIES.includes(property) || outcome === "violated"
      )
      .map(({ witness, ...verdict }) => ({
        ...verdict,
        witness: witness && renameProcesses(witness, "process"),
      }));
  }

  listSteps(): RunStep[] {
    const { nodes } = this.simulation;
    const { transmissions } = this.#recorder;
    const context = {
      order: this.#options.order,
      labels: this.#labels,
      recorder: this.#recorder,
      outages: listOutages(this.#scenario),
    };
    const journalSteps = nodes.flatMap((node) => [
      ...listMessageSteps(node, context),
      ...listViewSteps(node),
    ]);
    const nameOf = (machine: number, atMs: Millis) => this.#nameProcessOn(machine, atMs);
    const names = nodes.map(({ number }) => processName(number));
    const { started, ended } = buildFaultSteps(
      this.#recorder.faults,
      ({ process, links }) => process === null ? describeLinks(links, names) : names[process]!,
    );
    return [
      ...ended,
      ...listArrivalSteps(transmissions, this.#scenario, nameOf),
      ...journalSteps,
      ...listSendSteps(transmissions, nameOf),
      ...this.#recorder.failures.suspicionSteps,
      ...started,
    ];
  }

  describeFailureHandling(): FailureHandling {
    const { crashPlan, cutPlan, pausePlan } = this.#scenario;
    const { failures: { heartbeats, timeouts }, votes, transmissions } = this.#recorder;
    const hasFailures = [crashPlan, cutPlan, pausePlan].some((faults) => faults.length > 0);
    return {
      heartbeats: hasFailures ? heartbeats : [],
      timers: timeouts,
      transmissions: [
        ...votes.transmissions,
        ...listStateTransfers(this.simulation.nodes, transmissions),
      ],
    };
  }

  /** Each restart puts a process with a new number on the machine. */
  #nameProcessOn(machine: number, nowMs: Millis): string {
    const restarts = this.#scenario.restartPlan
      .filter(({ process, atMs }) => process === machine && atMs <= nowMs);
    const nodes = this.simulation.nodes.filter(({ slot }) => slot === machine);
    return processName((nodes[restarts.length] ?? nodes.at(-1)!).number);
  }

  async buildDiagram(): Promise<DiagramData> {
    const { order, processes, messages } = this.#options;
    const recorder = new NetworkRecorder(this.#options);
    const { run } = simulateOrder(this.#options, recorder);
    const checkResult = checkRun(run, { order });
    const summary = buildRunSummary({
      order,
      peers: processes,
      messagesPerPeer: messages,
      latencyOf: "last-delivery",
      measuresRate: false,
    }, checkResult);
    const report = await buildRunReport({
      summary,
      checkResult,
      run,
      names: [],
      regions: this.simulation.nodes.map(({ slot }) => regionOf(this.#scenario, slot)),
      delays: null,
      trace: recorder.trace(),
    });
    return { runs: [report] };
  }
}
