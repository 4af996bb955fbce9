/** The scene of the token ring. */

import type { Millis } from "../../base/process.ts";
import type { Step } from "../../report/model/steps/step.ts";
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
import { isPreVote, type RingMessage, type Token } from "../../token_ring/protocol/messages.ts";
import { ringSteps } from "../../token_ring/report/model/ring_steps.ts";
import { lockRequests, type RingReport, ringReport } from "../../token_ring/report/ring_report.ts";
import { RING_BUGS } from "../../token_ring/simulator/ring_bugs.ts";
import {
  RingSimulation,
  type RingSimulationResult,
  type SentRingMessage,
} from "../../token_ring/simulator/ring_simulation.ts";
import type { DiagramData, Snapshot, Transmission, Verdict } from "../model/run_state.ts";
import { type Scenario, SCENES } from "../model/scenario.ts";
import { describeNode } from "./ring_processes.ts";
import { commonKnobValues, type SceneRun, singleRunCampaign, toVerdicts } from "./scene_run.ts";

type Label = Pick<Transmission, "description" | "chip">;

/** With three nodes, the lock is in use about half of the time. */
const WORKLOAD = { "--interval": { minMs: 0, maxMs: 5000 }, "--hold-max": 1200 };

/** An idle token moves on after two real seconds. */
const IDLE_HOLD_MS: Millis = 300;

/**
 * The token circulates until the simulation ends. Steps stop this long after the healing, or when
 * the requests from before it have been served.
 */
const TAIL_MS: Millis = 2000;

const SHOWN_PROPERTIES = { safety: ["exclusion", "fencing", "one-token"], liveness: ["served"] };

const SAFETY_CHECKS = [checkExclusion, checkFencing, checkOneToken];

const MESSAGE_DESCRIPTIONS: Readonly<Record<RingMessage["type"], string>> = {
  token: "retransmitted token",
  ack: "acknowledgement of the token",
  hello: "join request",
  want: "token request",
  leave: "leave message",
  renew: "heartbeat",
  support: "reply to a heartbeat",
  propose: "probe or pre-vote request",
  promise: "vote",
  refuse: "reply to a probe, or refusal",
  query: "machine list query",
  report: "machine list report",
};

export class RingRun implements SceneRun {
  readonly simulation: RingSimulation;
  readonly args: readonly string[];
  readonly bugExplanation: string | null;
  readonly transmissions: Transmission[] = [];
  /** The tokens of which one copy arrives. Further copies would look like further tokens. */
  readonly #arrivingTokens = new Set<Token>();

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
    this.simulation = new RingSimulation(options, (sent) => this.#recordTransmission(sent));
    this.args = RING_KNOBS.toArgs(knobValues);
    this.bugExplanation = bug?.explanation ?? null;
  }

  snapshot(nowMs: Millis, isOver: boolean): Snapshot {
    const { nodes, options: { leaseMs } } = this.simulation;
    const result = this.simulation.result();
    const requests = lockRequests(result.history);
    return {
      processes: nodes.map((node) => describeNode(node, requests, leaseMs, nowMs)),
      verdicts: listVerdicts(result, isOver),
      measures: [
        ["grants of the lock", String(result.faults.grants)],
        ["epochs with a token", String(result.faults.epochs)],
        ["datagrams sent", String(this.transmissions.length)],
      ],
    };
  }

  listSteps(): Step[] {
    const { faultPeriodMs } = this.simulation.options;
    const requestEnds = lockRequests(this.simulation.result().history)
      .filter(({ requestedAt }) => requestedAt <= faultPeriodMs)
      .map(({ endedAt }) => endedAt ?? 0);
    const endMs = Math.max(faultPeriodMs + TAIL_MS, ...requestEnds);
    return ringSteps(this.#buildReport()).filter(({ at }) => at <= endMs);
  }

  buildDiagram(): DiagramData {
    return { ring: this.#buildReport() };
  }

  #buildReport(): RingReport {
    const { seed, faultPeriodMs } = this.simulation.options;
    const result = this.simulation.result();
    const violations = findRingViolations(result);
    return ringReport({
      history: result.history,
      spans: result.spans,
      healedAt: faultPeriodMs,
      violations,
      campaign: singleRunCampaign(seed, violations),
    });
  }

  #recordTransmission(sent: SentRingMessage): void {
    const { from, to, message, sentAtMs, arrivesAtMs } = sent;
    const { description, chip } = this.#label(sent);
    this.transmissions.push({ from, to, sentAtMs, arrivesAtMs, description, chip });
    if (message.type === "token" && arrivesAtMs !== null) this.#arrivingTokens.add(message.token);
  }

  /** Only the token has a colour, so that it stands out. */
  #label({ from, message }: SentRingMessage): Label {
    const neutral = (description: string, text: string) => ({
      description,
      chip: { text, process: null },
    });
    if (message.type === "token" && !this.#arrivingTokens.has(message.token)) {
      return {
        description: "token",
        chip: { text: `token e${message.token.epoch}`, process: from },
      };
    }
    if (message.type === "renew" && message.isLease) return neutral("lease request", "lease?");
    if (message.type === "support" && message.isLease) return neutral("promise", "promise");
    if (message.type === "propose" && !isPreVote(message)) return neutral("vote request", "vote?");
    if (message.type === "promise") return neutral("vote", "vote");
    return { description: MESSAGE_DESCRIPTIONS[message.type], chip: null };
  }
}

function listVerdicts(result: RingSimulationResult, isOver: boolean): Verdict[] {
  const violations = isOver ? findRingViolations(result) : [
    ...SAFETY_CHECKS.flatMap((check) => check(result.history) ?? []),
    ...findSimulatorViolations({ defect: result.defect }),
  ];
  return toVerdicts(SHOWN_PROPERTIES, violations, isOver);
}
