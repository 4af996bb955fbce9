/** The campaign plan of `simulate order`. */

import type { CoveragePoint } from "../../base/coverage.ts";
import { ORDER_TRAITS } from "../../base/order_traits.ts";
import { plural } from "../../base/plural.ts";
import type { Order } from "../../base/process.ts";
import type { Warn } from "../../cli/config_files/config_file.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { readTopologyOption } from "../../cli/topology_file.ts";
import { createTopology, regionOf, type Topology } from "../../net/emulation/topology.ts";
import { REPORTED_PROPERTIES } from "../../report/run_event.ts";
import type {
  CampaignPlan,
  RunCommandLine,
  RunSource,
  SelectedRun,
} from "../../simulation/cli/campaign_plan.ts";
import { listDatagramRows } from "../../simulation/cli/campaign_printer.ts";
import type { FinishedRun } from "../../simulation/cli/finished_run.ts";
import { formatReplayCommand } from "../../simulation/cli/replay_command.ts";
import { findMinimalArgs } from "../../simulation/cli/run_command_line.ts";
import { serveRuns } from "../../simulation/cli/run_worker.ts";
import type { SimulationTally } from "../../simulation/cli/simulation_tally.ts";
import type { SavedTopology } from "../../simulation/host/saved_run_file.ts";
import { countPlannedProcesses } from "../../simulation/simulator/planned_events.ts";
import { promised } from "../checkers/check_run.ts";
import type { Property } from "../checkers/verdict.ts";
import { CARRIER_COVERAGE, requiredCoverage, TURN_COVERAGE } from "../protocol/coverage.ts";
import { ORDER_BUGS, type PlantedBug } from "../simulator/order_bugs.ts";
import { OrderSimulation } from "../simulator/order_simulation.ts";
import {
  type OrderCounts,
  type OrderSimulationOptions,
  type OrderSimulationResult,
  withoutLimits,
  zeroOrderCounts,
} from "../simulator/order_simulation_options.ts";
import { drawOrderRun } from "../simulator/order_swarm.ts";
import { checkSimulation } from "./check_simulation.ts";
import { explainMessageIdOnce } from "./message_notation.ts";
import { ORDER_SHRINK_MINIMUMS, type SimulateOrderOptions } from "./order_knobs.ts";
import {
  checkFaultPlans,
  configureOrderRun,
  defaultOrderRun,
  ORDER_KNOBS,
  withDerivedDefaults,
} from "./order_run.ts";
import { saveSimulation } from "./save_simulation.ts";

export type OrderRun = FinishedRun<OrderSimulationOptions, OrderSimulationResult>;

/** The data from which a worker thread recreates the plan. */
interface PlanData {
  readonly options: SimulateOrderOptions;
  readonly topology: SavedTopology | null;
}

export class OrderPlan implements CampaignPlan<OrderRun> {
  readonly #options: SimulateOrderOptions;
  readonly #topology: Topology | null;
  readonly protocol = "order";
  readonly order: Order;
  readonly subject: string;
  readonly bug: PlantedBug | null;
  readonly isSwarm: boolean;
  readonly isDefaultSwarm: boolean;
  /** The properties whose violation fails a run. */
  readonly requiredProperties: readonly Property[];
  readonly optionalProperties: readonly Property[];
  /** Whether the user chose the required properties with `--check`. */
  readonly hasCheckOption: boolean;
  readonly zeroCounts = zeroOrderCounts();
  readonly coveragePoints: readonly CoveragePoint[];
  readonly suggestedFaultOptions = "--swarm or --loss 10%";
  readonly explain = explainMessageIdOnce;

  private constructor(options: SimulateOrderOptions, topology: Topology | null) {
    this.#options = options;
    this.#topology = topology;
    this.bug = ORDER_BUGS.get(options.bug ?? "") ?? null;
    this.order = options.order ?? this.bug?.order ?? "lamport";
    this.subject = this.order;
    this.coveragePoints = [
      ...requiredCoverage(this.order),
      ...(ORDER_TRAITS[this.order].isReliable ? Object.values(CARRIER_COVERAGE) : []),
      ...(ORDER_TRAITS[this.order].hasClock ? Object.values(TURN_COVERAGE) : []),
    ];
    this.isDefaultSwarm = topology === null && !ORDER_KNOBS.isAnySet(options);
    this.isSwarm = options.swarm || this.isDefaultSwarm;
    this.hasCheckOption = options.check !== undefined;
    this.requiredProperties = options.check ?? promised(this.order);
    this.optionalProperties = REPORTED_PROPERTIES.filter((property) =>
      !this.requiredProperties.includes(property)
    );
  }

  /**
   * Creates the plan, and reads the topology if there is one.
   *
   * @param savedTopologyData The topology of a saved run, which is used in place of the topology
   * file.
   * @throws {UsageError} if the topology can't be read.
   */
  static async from(
    options: SimulateOrderOptions,
    savedTopologyData: SavedTopology | null = null,
    warn?: Warn,
  ): Promise<OrderPlan> {
    const { topology } = options;
    return savedTopologyData === null
      ? new OrderPlan(
        options,
        topology === undefined ? null : await readTopologyOption(topology, warn),
      )
      : OrderPlan.fromData({ options, topology: savedTopologyData });
  }

  readonly commandLine: RunCommandLine<OrderRun> = {
    knobs: ORDER_KNOBS,
    shrinkMinimums: ORDER_SHRINK_MINIMUMS,
    check: checkFaultPlans,
    otherOptions: (run) => {
      const topology = this.getTopology(run);
      const { check } = this.#options;
      return {
        order: run.order,
        ...(check === undefined ? {} : { check }),
        ...(topology === null ? {} : { topology: topology.name }),
      };
    },
    describe: ({ processes, messages }) =>
      `${plural(processes, "process", "processes")}, ${plural(messages, "message")} each`,
    topology: () => serializeTopology(this.#topology),
    plan: (overrides) => {
      const clearedOptions = { ...ORDER_KNOBS.unsetAll(), topology: undefined, swarm: false };
      const topology = overrides.topology === undefined ? null : this.#topology;
      return new OrderPlan({ ...this.#options, ...clearedOptions, ...overrides }, topology);
    },
  };

  /** Recreates a plan from its data. */
  static fromData({ options, topology }: PlanData): OrderPlan {
    return new OrderPlan(
      options,
      topology === null ? null : createTopology(topology.name, topology.links),
    );
  }

  get source(): RunSource {
    const data: PlanData = { options: this.#options, topology: serializeTopology(this.#topology) };
    return { module: import.meta.url, data };
  }

  getRunOptions(seed: number): OrderSimulationOptions {
    const base = this.isSwarm ? this.#drawSwarmRun(seed) : this.#defaultRun(seed);
    const run = configureOrderRun({ ...base, links: this.#buildLinks() }, this.#options, this.bug);
    return this.isSwarm ? run : withDerivedDefaults(run, this.#options);
  }

  get settings(): string[] {
    return [
      ...this.#checkArgs,
      ...(this.isSwarm ? ["--swarm"] : []),
      ...ORDER_KNOBS.toArgs(this.#options),
      ...(this.#topology === null ? [] : ["--topology", this.#topology.name]),
    ];
  }

  /** Returns a command line that reproduces the run with explicit options instead of `--swarm`. */
  explicitCommand(run: OrderSimulationOptions): string {
    const args = findMinimalArgs(this.commandLine, run);
    return formatReplayCommand(this, run.seed, [...this.#checkArgs, ...args]);
  }

  /** Returns the topology of a run; null if it has none, or if shrinking removed it. */
  getTopology({ links }: Pick<OrderSimulationOptions, "links">): Topology | null {
    return links === null ? null : this.#topology;
  }

  simulate(run: OrderSimulationOptions): OrderSimulation {
    return new OrderSimulation(run);
  }

  check({ order }: OrderSimulationOptions, result: OrderSimulationResult) {
    return checkSimulation(order, result, this.requiredProperties);
  }

  async writeArtifacts(selectedRun: SelectedRun<OrderRun>, terminal: Terminal): Promise<void> {
    const { run, plan, campaign: { tally }, isShrunk } = selectedRun;
    const { seed, draws } = run.options;
    // A saved run has recorded random numbers, which only `--replay` can reproduce.
    const command = draws === undefined
      ? this.explicitCommand(run.options)
      : formatReplayCommand(plan, seed);
    const runToSave = { run, plan: this, tally, isShrunk, command };
    await saveSimulation(runToSave, this.#options, terminal);
  }

  listCountRows(faults: OrderCounts): [string, number][] {
    return [
      ...listDatagramRows(faults),
      ["processes crashed", faults.crashed],
      ["processes paused", faults.paused],
      ["processes started late or restarted", faults.started],
      ["restarts at a new address", faults.moved],
      ["live processes excluded", faults.excluded],
      ["partitions", faults.partitions],
      ["one-way faults that never healed", faults.oneWay],
      ["connections refused by firewalls", faults.refused],
      ["view changes", faults.views],
      ["view change phases interrupted", faults.interrupted],
      ["messages from earlier ballots", faults.stale],
    ];
  }

  extraJsonFields({ optionalViolationCounts }: SimulationTally<OrderRun>) {
    return {
      demanded: this.requiredProperties,
      notPromised: Object.fromEntries(optionalViolationCounts),
    };
  }

  hadNoFaults(faults: OrderCounts): boolean {
    return Object.values(faults).every((count) => count === 0);
  }

  get hintIfFailed(): string {
    const { shrink, history, report } = this.#options;
    if (!shrink) return "Repeat it with --shrink to look for a smaller run that still fails.";
    if (history !== undefined) return `Check its logs with: mpcomm compare --logs ${history}`;
    return report === undefined
      ? "Repeat it with --report FILE.html for a report, or --out DIR to keep its logs."
      : "Repeat it with --out DIR to keep its logs.";
  }

  get #checkArgs(): string[] {
    const { check } = this.#options;
    return check === undefined ? [] : ["--check", check.join(",")];
  }

  /**
   * Generates a random run for `--swarm`. The run's limits are tuned to its generated load, so they
   * are dropped if options change the load, or the plan needs a larger group.
   */
  #drawSwarmRun(seed: number): OrderSimulationOptions {
    const { "--payload": payload, "--datagram": datagram, "--peers": peers } = this.#options;
    const hasLinks = this.#topology !== null ||
      (["--mtu", "--bandwidth", "--regions"] as const).some((flag) =>
        this.#options[flag] !== undefined
      );
    const swarmRun = drawOrderRun(seed, this.order, !hasLinks);
    const processes = countPlannedProcesses(ORDER_KNOBS.apply(swarmRun, this.#options));
    if (processes > swarmRun.processes) return { ...withoutLimits(swarmRun), processes };
    if (payload === undefined && datagram === undefined && peers === undefined) return swarmRun;
    return withoutLimits(swarmRun);
  }

  /** Returns the run with default knobs. With a topology, links have only the topology's delays. */
  #defaultRun(seed: number): OrderSimulationOptions {
    const run = defaultOrderRun(seed, this.order);
    if (this.#topology === null) return run;
    return { ...run, faults: { ...run.faults, delayMinMs: 0, delayMeanMs: 0 } };
  }

  #buildLinks(): OrderSimulationOptions["links"] {
    const topology = this.#topology;
    if (topology === null) return null;
    return (from, to) => topology.link(regionOf(topology, from), regionOf(topology, to));
  }
}

function serializeTopology(topology: Topology | null): SavedTopology | null {
  if (topology === null) return null;
  const { name, regions } = topology;
  const links = regions.flatMap((from) =>
    regions.map((to) => ({ from, to, spec: topology.link(from, to) }))
  );
  return { name, links };
}

serveRuns((data: PlanData) => OrderPlan.fromData(data));
