/** The scene of the token ring. */

import type { Millis } from "../../base/process.ts";
import { buildSimulationSteps } from "../../report/model/steps/fault_steps.ts";
import { findSimulatorViolations } from "../../simulation/cli/finished_run.ts";
import {
  checkExclusion,
  checkFencing,
  checkOneToken,
} from "../../token_ring/checkers/check_ring.ts";
import {
  configureRingRun,
  defaultRingRun,
  findRingViolations,
  RING_KNOBS,
} from "../../token_ring/cli/ring_run.ts";
import { ringViolations } from "../../token_ring/report/model/ring_steps.ts";
import { lockRequests, type RingReport, ringReport } from "../../token_ring/report/ring_report.ts";
import { RING_BUGS } from "../../token_ring/simulator/ring_bugs.ts";
import {
  RingSimulation,
  type RingSimulationResult,
  type SentRingMessage,
} from "../../token_ring/simulator/ring_simulation.ts";
import { hasHadFault } from "../model/faults.ts";
import type {
  DiagramData,
  FailureHandling,
  RunStep,
  Snapshot,
  Span,
  Transmission,
  Verdict,
} from "../model/run_state.ts";
import { type Scenario, SCENES } from "../model/scenario.ts";
import { listSendSteps } from "./control_steps.ts";
import { listProcessNames, renameNodes } from "./process_names.ts";
import { describeNode, describeTextbookNode } from "./ring_processes.ts";
import { listLockSteps, listTokenSteps } from "./ring_steps.ts";
import { RingTransmissions } from "./ring_transmissions.ts";
import { commonKnobValues, type SceneRun, singleRunCampaign, toVerdicts } from "./scene_run.ts";

/** With three nodes, the lock is in use about half of the time. */
const WORKLOAD = { "--interval": { minMs: 0, maxMs: 5000 }, "--hold-max": 1200 };

/** An idle token moves on after one real second. The lesson's first stop depends on this. */
const IDLE_HOLD_MS: Millis = 150;

/**
 * The token circulates until the simulation ends. Steps stop this long after the healing, or when
 * the requests from before it have been served.
 */
const TAIL_MS: Millis = 2000;

const SHOWN_PROPERTIES = { safety: ["exclusion", "fencing", "one-token"], liveness: ["served"] };

const SAFETY_CHECKS = [checkExclusion, checkFencing, checkOneToken];

export class RingRun implements SceneRun {
  readonly simulation: RingSimulation;
  readonly args: readonly string[];
  readonly bugExplanation: string | null;
  readonly #scenario: Scenario;
  readonly #transmissions: RingTransmissions;
  readonly #promises: Span[] = [];

  constructor(scenario: Scenario) {
    const { seed, hasWorkload } = scenario;
    const bug = RING_BUGS.get(scenario.bug ?? "") ?? null;
    const knobValues = {
      ...commonKnobValues(scenario),
      ...(hasWorkload ? WORKLOAD : { "--users": 0 }),
      "--pace": IDLE_HOLD_MS,
      "--fault-period": SCENES.tokenring.faultPeriodMs,
    };
    const options = configureRingRun(defaultRingRun(seed), knobValues, bug);
    this.#scenario = scenario;
    this.#transmissions = new RingTransmissions(scenario);
    this.simulation = new RingSimulation(options, (sent) => {
      this.#transmissions.record(sent);
      this.#recordPromise(sent);
    });
    this.args = RING_KNOBS.toArgs(knobValues);
    this.bugExplanation = bug?.explanation ?? null;
  }

  get transmissions(): readonly Transmission[] {
    return this.#transmissions.shown;
  }

  snapshot(nowMs: Millis, isOver: boolean): Snapshot {
    const { nodes, options: { leaseMs } } = this.simulation;
    const result = this.simulation.result();
    const requests = lockRequests(result.history);
    const latestEpoch = Math.max(...nodes.map(({ details }) => details?.epoch ?? 0));
    return {
      processes: hasHadFault(this.#scenario, nowMs)
        ? nodes.map((node) => describeNode(node, requests, latestEpoch, leaseMs, nowMs))
        : nodes.map((node) => describeTextbookNode(node, requests)),
      verdicts: listVerdicts(result, isOver),
      measures: [
        ["grants of the lock", String(result.faults.grants)],
        ["tokens created", String(result.faults.epochs)],
        ["hops of the token", String(this.#transmissions.countHops(nowMs))],
      ],
    };
  }

  listSteps(): RunStep[] {
    const { faultPeriodMs } = this.simulation.options;
    const requestEnds = lockRequests(this.simulation.result().history)
      .filter(({ requestedAt }) => requestedAt <= faultPeriodMs)
      .map(({ endedAt }) => endedAt ?? 0);
    const endMs = Math.max(faultPeriodMs + TAIL_MS, ...requestEnds);
    const passes = this.#transmissions.shown.filter(({ sendRule }) => sendRule === "pass-token");
    const report = this.#buildReport();
    return [
      ...buildSimulationSteps(report, [], ringViolations(report), report.nodes),
      ...listTokenSteps(report.visits.items, passes, this.#scenario),
      ...report.requests.items.flatMap(listLockSteps),
      ...listSendSteps(this.#transmissions.shown),
    ].filter(({ at }) => at <= endMs);
  }

  describeFailureHandling(): Partial<FailureHandling> {
    return { timers: this.#promises, transmissions: this.#transmissions.earlyLeaseMessages };
  }

  #recordPromise({ from, message, sentAtMs }: SentRingMessage): void {
    if (message.type !== "support" || !message.isLease) return;
    const { details, clock } = this.simulation.nodes[from]!;
    const untilMs = clock.toVirtualTime(details!.supportsUntil);
    if (untilMs <= sentAtMs) return; // A planted bug may make no promise.
    this.#promises.push({
      process: from,
      fromMs: sentAtMs,
      untilMs,
      text: "promise",
      isHiddenUntilFault: true,
    });
  }

  buildDiagram(): DiagramData {
    return { ring: this.#buildReport() };
  }

  #buildReport(): RingReport {
    const { seed, faultPeriodMs } = this.simulation.options;
    const result = this.simulation.result();
    const violations = renameNodes(findRingViolations(result));
    const report = ringReport({
      history: result.history,
      spans: result.spans,
      healedAt: faultPeriodMs,
      violations,
      campaign: singleRunCampaign(seed, violations),
    });
    return { ...report, nodes: listProcessNames(report.nodes.length) };
  }
}

function listVerdicts(result: RingSimulationResult, isOver: boolean): Verdict[] {
  const violations = isOver ? findRingViolations(result) : [
    ...SAFETY_CHECKS.flatMap((check) => check(result.history) ?? []),
    ...findSimulatorViolations({ defect: result.defect }),
  ];
  return toVerdicts(SHOWN_PROPERTIES, renameNodes(violations), isOver);
}
