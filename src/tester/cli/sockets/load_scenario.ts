/** Builds a test's scenario from its command, its `--scenario` or its `--assignment`. */

import { inputError, UsageError } from "../../../cli/exit_codes.ts";
import { commandScenario, onOneHost, type Scenario } from "../../protocol/sockets/scenario.ts";
import { comparesLogs, givenOptions, type TestFlags, type TestSpec } from "../test_options.ts";
import {
  checkCommandExists,
  checkTest,
  ORDER_DELAY_MS,
  resolveTestSize,
} from "../test_settings.ts";
import { ASSIGNMENT_SCENARIOS } from "./assignments.ts";
import { type ParsedScenario, parseScenario, readScenario } from "./scenario_file.ts";

/**
 * Returns the scenario, and the test with that scenario's hosts and options.
 *
 * @throws {UsageError} If the program or the scenario is missing or invalid, or doesn't fit the
 * options.
 */
export async function loadScenario<Test extends TestSpec>(
  spec: Test,
): Promise<{ scenario: Scenario; test: Test }> {
  const parsed = await readSource(spec);
  const [address, otherAddress] = parsed.fixedAddresses;
  if (spec.oneHost && otherAddress !== undefined) {
    throw new UsageError("--one-host: a host has one address, but the scenario has several");
  }
  const scenario = spec.oneHost ? onOneHost(parsed, address) : parsed;
  const hasChecks = scenario.script.some(({ kind }) => kind === "check");
  const given = { ...withDefaults(spec, parsed.options), hosts: scenario.hosts, hasChecks };
  const comparesOrders = comparesLogs(given) ||
    scenario.script.some((step) => step.kind === "check" && step.sameOrder.length > 0);
  const test = comparesOrders ? withDefaults(given, { link: { delayMs: ORDER_DELAY_MS } }) : given;
  checkTest(test);
  return { scenario, test };
}

async function readSource(test: TestSpec): Promise<ParsedScenario> {
  const { scenario: path, assignment, roles, command: [program = "", ...args] } = test;
  try {
    if (path !== undefined) return await readScenario(path, roles);
    if (assignment !== undefined) {
      const text = ASSIGNMENT_SCENARIOS[assignment];
      return { ...parseScenario(text, `${assignment}.json5`, roles), folder: Deno.cwd() };
    }
  } catch (error) {
    throw inputError(error, path === undefined ? "--assignment" : "--scenario");
  }
  // A name with a placeholder is looked up when the run starts.
  if (!/^\S*\{/.test(program)) await checkCommandExists(program);
  const scenario = commandScenario([program, ...args], resolveTestSize(test).nodes);
  return { ...scenario, options: {}, fixedAddresses: [] };
}

/** The command line's options win. Its `--link` changes only the properties that it names. */
export function withDefaults<Test extends TestFlags>(
  test: Test,
  defaults: Partial<TestFlags>,
): Test {
  const { delayMs: _, ...withoutDelay } = defaults.link ?? {};
  // A default delay would override the command line's topology, or conflict with its latency.
  const hasOwnDelay = test.topology !== undefined || test.latencyMs !== undefined;
  const link = { ...hasOwnDelay ? withoutDelay : defaults.link, ...test.link };
  const hasLink = Object.keys(link).length > 0;
  return { ...test, ...defaults, ...givenOptions(test), link: hasLink ? link : undefined };
}
