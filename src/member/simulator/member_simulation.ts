/**
 * Simulates a member group. Faults occur during a first period; then everything heals, and the
 * group must recover.
 */

import type { Random } from "../../base/random.ts";
import type { Costs } from "../../simulation/simulator/costs.ts";
import { randomStream } from "../../simulation/simulator/streams.ts";
import { type WorldResult, WorldSimulation } from "../../simulation/simulator/world_simulation.ts";
import type {
  MemberEvent,
  MemberHistory,
  MessageNumber,
  UntimedEvent,
} from "../history/member_history.ts";
import { Deployment } from "./deployment.ts";
import { FaultInjector } from "./fault_injector.ts";
import { MachineNetwork } from "./machine_network.ts";
import { memberCosts } from "./member_costs.ts";
import {
  type MemberCounts,
  type MemberSimulationOptions,
  noMemberCounts,
} from "./member_options.ts";
import { type DatagramCodecClass, type MemberParts, REAL_PARTS } from "./member_parts.ts";
import type { MemberWorld } from "./member_world.ts";
import { Recovery, type RecoveryResult } from "./recovery.ts";
import { SimulatedManager } from "./simulated_manager.ts";
import type { SimulatedMember } from "./simulated_member.ts";
import { replacePredecessor } from "./simulated_operator.ts";

/** The labels of random streams. */
const NETWORK_STREAM = 1;
const PROCESS_STREAM = 3;

/** The counter for each way in which a process exits. */
const ENDING_COUNTS = {
  "crashed": "crashed",
  "left": "left",
  "leave-failed": "failedLeaves",
  "failed": "failures",
} as const;

export interface MemberSimulationResult extends WorldResult {
  readonly history: MemberHistory;
  readonly faults: MemberCounts;
  /** Why the healed group didn't recover; null if it did. */
  readonly unsettled: string | null;
  readonly costs: Costs;
}

/** One simulated run. */
export class MemberSimulation extends WorldSimulation<MemberSimulationOptions>
  implements MemberWorld<SimulatedMember> {
  readonly parts: MemberParts;
  readonly Codec: DatagramCodecClass;
  readonly processRandom: Random;
  readonly counts = noMemberCounts();
  readonly network: MachineNetwork;
  readonly manager: SimulatedManager | null;
  readonly processes: SimulatedMember[] = [];

  readonly #history: MemberEvent[] = [];
  readonly #deployment: Deployment;
  #messages = 0;
  #recovery: Recovery | null = null;
  #recovered: RecoveryResult = { unsettled: null, recoveredMs: null };

  constructor(options: MemberSimulationOptions, Codec: DatagramCodecClass) {
    super(options);
    this.parts = { ...REAL_PARTS, ...options.parts };
    this.Codec = Codec;
    this.processRandom = randomStream(options, PROCESS_STREAM);
    const random = randomStream(options, NETWORK_STREAM);
    this.network = new MachineNetwork(this.time, options.faults, this.counts, random);
    this.manager = options.discovery === "manager" ? new SimulatedManager(this) : null;
    this.#deployment = new Deployment(this, (process) => {
      if (options.isReplacing) replacePredecessor(this, process);
      process.program.sendWhile(() => this.#recovery?.isLoadRunning ?? true);
    });
    const injector = new FaultInjector(this, this.#deployment, this.random);
    for (const [count, inject] of injector.plan) this.schedule(count, inject);
    this.time.at(options.faultPeriodMs, () => this.#heal());
  }

  record(event: UntimedEvent): void {
    this.#history.push({ ...event, at: this.time.nowMs });
    this.#count(event);
    if (event.event === "delivered") this.time.note(event.message);
    if (event.event === "view" || (event.event === "ended" && event.how !== "failed")) {
      this.#recovery?.recordProgress();
    }
  }

  note(text: string, process?: SimulatedMember): void {
    this.record({ event: "note", process: process?.number ?? null, text });
  }

  nextMessage(): MessageNumber {
    return ++this.#messages;
  }

  /** Returns the result, once `advance` has returned true. */
  result(): MemberSimulationResult {
    const { unsettled, recoveredMs } = this.#recovered;
    const history = this.#history;
    const costs = memberCosts(history, this.options, recoveredMs, this.network.sentCount);
    return { ...this.outcome, history, faults: this.counts, unsettled, costs };
  }

  #heal(): void {
    this.isHealed = true;
    this.record({ event: "healed" });
    this.network.heal();
    this.#deployment.heal();
    for (const process of this.processes) process.resume();
    this.#recovery = new Recovery(this, this.#deployment, (result) => {
      this.#recovered = result;
      this.end();
    });
  }

  #count(event: UntimedEvent): void {
    const { counts } = this;
    switch (event.event) {
      case "view":
        counts.views++;
        if (event.joiners.includes(event.process)) counts.transfers++;
        break;
      case "bootstrap":
        counts.bootstraps++;
        if (counts.delivered > 0) counts.rebootstraps++;
        break;
      case "removed":
        counts.removals++;
        if (event.isWrong) counts.wrongRemovals++;
        break;
      case "ended":
        counts[ENDING_COUNTS[event.how]]++;
        break;
      case "minority":
        counts.minorities++;
        break;
      case "manager-reset":
        counts.managerResets++;
    }
  }
}
