/**
 * Measures what the fixed scenarios cost, and writes it where `mpcomm simulate` finds it. To be run
 * when a change of a protocol has changed these costs on purpose.
 *
 * ```sh
 * deno run -A scripts/baseline_costs.ts               # all simulators, which takes a while
 * deno run -A scripts/baseline_costs.ts persistent    # one of them
 * ```
 */

import { fileURLToPath } from "node:url";
import process from "node:process";
import { selfCommand } from "../src/os/self_command.ts";
import {
  COST_SCENARIOS,
  type CostScenario,
  scenarioCostName,
} from "../src/simulation/cli/cost_scenarios.ts";
import type { CampaignCosts, CostStats } from "../src/simulation/cli/cost_tally.ts";
import { reason, runCommand } from "./command.ts";
import { runScript, UsageError } from "./command_line.ts";
import { WITH_BASELINE } from "./simulations.ts";

const FILE = fileURLToPath(new URL("../src/simulation/cli/baseline_costs.json", import.meta.url));

/** Far from the seeds with which people begin. */
const SEED = 1_000_000_000;
/** Five times as many as in a campaign that is compared with them, so that these say more. */
const SCENARIO_RUNS = 500;
/** The same, for a swarm that draws its fixed scenarios itself. */
const SWARM_RUNS = 10_000;

/** Measures the simulators `wanted`, or all, and returns the exit code. */
async function measure(wanted: readonly string[]): Promise<number> {
  const names = WITH_BASELINE.map(([protocol]) => protocol!);
  const unknown = wanted.find((name) => !names.includes(name));
  if (unknown !== undefined) throw new UsageError(`There is no simulator ${unknown}`);
  const baseline = JSON.parse(await Deno.readTextFile(FILE));
  for (const words of WITH_BASELINE) {
    if (wanted.length > 0 && !wanted.includes(words[0]!)) continue;
    const name = words.filter((word) => word !== "--order").join(" ");
    process.stdout.write(`${name} ...\n`);
    const scenarios = COST_SCENARIOS[name];
    baseline[name] = scenarios === undefined
      ? await simulate([...words, "--swarm"], SWARM_RUNS)
      : await measureScenarios(words, scenarios);
    await Deno.writeTextFile(FILE, inLines(JSON.stringify(baseline)));
  }
  return 0;
}

async function measureScenarios(
  words: readonly string[],
  scenarios: readonly CostScenario[],
): Promise<CampaignCosts> {
  // Only gossip's knobs don't turn its swarm off.
  const command = words[0] === "gossip" ? [...words, "--plain"] : words;
  const costs: Record<string, CostStats> = {};
  for (const scenario of scenarios) {
    const knobs = Object.entries(scenario.knobs).flat();
    const measured = await simulate([...command, ...knobs], SCENARIO_RUNS);
    for (const [kind, stats] of Object.entries(measured)) {
      costs[scenarioCostName(scenario, kind)] = stats;
    }
  }
  return costs;
}

/** Runs a campaign, and returns its costs. */
async function simulate(words: readonly string[], runs: number): Promise<CampaignCosts> {
  const campaign = ["simulate", ...words, "--seed", String(SEED)];
  const { command, args } = selfCommand([...campaign, "--runs", String(runs), "--json"]);
  const { stdout, stderr } = await runCommand(command, args);
  const events = stdout.split("\n").filter((line) => line !== "").map((line) => JSON.parse(line));
  const totals = events.findLast(({ event }) => event === "simulation");
  if (totals === undefined) throw new Error(reason(stderr));
  // That the costs have changed is why they are measured.
  const broken = events.find(({ promised, property }) => promised && property !== "costs");
  if (broken !== undefined) throw new Error(`${broken.property} was violated: ${broken.replay}`);
  return totals.costs;
}

/** Gives each kind of cost a line, so that changes can be read. */
function inLines(json: string): string {
  return `${json.replaceAll(/"[\w-]+":\{"runs":\d+,"median"/g, "\n$&")}\n`;
}

if (import.meta.main) process.exitCode = await runScript("usual-costs", () => measure(Deno.args));
