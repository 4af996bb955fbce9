/**
 * Turns the options that only Maelstrom has into mpcomm's, and applies Maelstrom's defaults and
 * rules if the command line has its form. The defaults are from `maelstrom.core` and `jepsen.cli`.
 */

import { plural } from "../../base/plural.ts";
import type { Warn } from "../../cli/config_files/config_file.ts";
import { inputError, UsageError } from "../../cli/exit_codes.ts";
import { nameList, quote } from "../../cli/quote.ts";
import {
  ELLE_MODELS,
  implies,
  type IsolationLevel,
} from "../../judge/checkers/isolation/levels.ts";
import { BUILT_IN_TOPOLOGIES } from "../../net/emulation/topologies.ts";
import { findCommand } from "../../os/find_command.ts";
import { MAX_NODES, NEIGHBOURHOODS, nodeName } from "../protocol/messages.ts";
import { IGNORED_OPTIONS } from "./maelstrom_options.ts";
import { optionName, type TestOptions } from "./test_options.ts";
import { inapplicableFlags } from "./test_settings.ts";

const MAELSTROM_DEFAULTS = {
  nodes: 5,
  concurrency: { count: 1, isPerNode: true },
  rate: 5,
  timeMs: 60_000,
} as const;

/** The options that Maelstrom accepts with every workload, although only some use them. */
const WORKLOAD_OPTIONS = {
  neighbours: "--topology",
  isolation: "--consistency-models",
  keyCount: "--key-count",
  maxTransactionSteps: "--max-txn-length",
  writesPerKey: "--max-writes-per-key",
} as const;

const LOG_OPTIONS = {
  logStderr: "--log-stderr",
  logNetSend: "--log-net-send",
  logNetRecv: "--log-net-recv",
} as const;

/**
 * Returns the options with Maelstrom's replaced, and warns about each one that has no effect.
 *
 * @throws {UsageError} If two options conflict.
 */
export async function applyMaelstromOptions(
  options: TestOptions,
  warn: Warn,
): Promise<TestOptions> {
  const { bin, testCount, models, ignored, workloadOption } = options;
  for (const [name, reason] of Object.entries(IGNORED_OPTIONS)) {
    if (ignored[name]) warn(`${name} has no effect: ${reason}`);
  }
  for (const [field, name] of Object.entries(LOG_OPTIONS)) {
    if (options.grade === undefined || !options[field as keyof typeof LOG_OPTIONS]) continue;
    warn(`${name} has no effect with --grade: use --out or --report`);
  }
  if (testCount !== undefined && options.runs !== undefined) {
    throw new UsageError("--test-count: can't be used with --runs");
  }
  if (models !== undefined && options.isolation !== undefined) {
    throw new UsageError("--consistency-models: can't be used with --isolation");
  }
  const isolation = models && chooseIsolation(models);
  const translated: TestOptions = {
    ...options,
    command: bin === undefined ? options.command : [await findBin(bin, warn), ...options.command],
    nodes: await countNodes(options, warn),
    runs: testCount ?? options.runs,
    noShrink: options.noShrink || testCount !== undefined,
    isolation: isolation ?? options.isolation,
  };
  const isMaelstromForm = bin !== undefined || workloadOption !== undefined;
  if (isMaelstromForm && options.topology !== undefined) await checkTopology(options.topology);
  const result = isMaelstromForm ? withDefaults(withoutUnused(translated, warn)) : translated;
  const weakened = models?.filter((model) => !ELLE_MODELS.get(model)!.isExact) ?? [];
  if (weakened.length > 0 && result.isolation !== undefined) {
    warn(`--consistency-models: ${isolation} is checked in place of ${nameList(weakened)}`);
  }
  return result;
}

function withDefaults(options: TestOptions): TestOptions {
  const { nodes, clients, concurrency, rate, timeMs, rules } = options;
  return {
    ...options,
    nodes: nodes ?? MAELSTROM_DEFAULTS.nodes,
    concurrency: clients === undefined
      ? concurrency ?? MAELSTROM_DEFAULTS.concurrency
      : concurrency,
    rate: rate ?? MAELSTROM_DEFAULTS.rate,
    timeMs: timeMs ?? MAELSTROM_DEFAULTS.timeMs,
    rules: rules ?? "maelstrom",
  };
}

/** Removes Maelstrom's options that the workload doesn't use. mpcomm's own remain errors. */
function withoutUnused(options: TestOptions, warn: Warn): TestOptions {
  const { workload, models } = options;
  const unusedFields = inapplicableFlags(options, workload!)
    .filter((field): field is keyof typeof WORKLOAD_OPTIONS => field in WORKLOAD_OPTIONS);
  for (const field of unusedFields) {
    const isOwnName = field === "isolation" && models === undefined;
    warn(`${isOwnName ? optionName(field) : WORKLOAD_OPTIONS[field]} has no effect in ${workload}`);
  }
  return { ...options, ...Object.fromEntries(unusedFields.map((field) => [field, undefined])) };
}

/** A `--topology` that isn't one of Maelstrom's names regions, unless it is a typo. */
async function checkTopology(topology: string): Promise<void> {
  if (BUILT_IN_TOPOLOGIES.has(topology) || await exists(topology)) return;
  throw new UsageError(
    `--topology: expected ${NEIGHBOURHOODS.join(", ")}, or regions, got ${quote(topology)}`,
  );
}

function exists(path: string): Promise<boolean> {
  return Deno.lstat(path).then(() => true, () => false);
}

/** Maelstrom takes `--bin` for a path, even without a slash. The search path is a fallback. */
async function findBin(bin: string, warn: Warn): Promise<string> {
  if (bin.includes("/")) return bin;
  if (await exists(bin)) return `./${bin}`;
  const path = await findCommand(bin).catch(() => null);
  if (path !== null) warn(`--bin: there is no file ${quote(bin)} here, so ${path} is used`);
  return bin;
}

/** Returns the number of nodes. `--node`, `--nodes` and `--nodes-file` add up, as in Jepsen. */
async function countNodes(
  { nodes, nodeNames, nodesFile }: TestOptions,
  warn: Warn,
): Promise<number | undefined> {
  if (nodeNames.length === 0 && nodesFile === undefined) return nodes;
  if (nodes !== undefined) {
    warn("--node, --nodes and --nodes-file have no effect with --node-count");
    return nodes;
  }
  const names = [...nodeNames, ...nodesFile === undefined ? [] : await readNames(nodesFile, warn)];
  const count = names.length;
  if (count > MAX_NODES) throw new UsageError(`--nodes: at most ${MAX_NODES} nodes, got ${count}`);
  if (new Set(names).size < count) throw new UsageError("--nodes: a node is named twice");
  if (names.some((name, node) => name !== nodeName(node))) {
    const range = count === 1 ? "n0" : `n0 to ${nodeName(count - 1)}`;
    warn(`--nodes: the names have no effect: running ${plural(count, "node")}, named ${range}`);
  }
  return count;
}

async function readNames(file: string, warn: Warn): Promise<string[]> {
  const { loadNodeNames } = await import("./nodes_file.ts");
  return await loadNodeNames(file, warn)
    .catch((error) => Promise.reject(inputError(error, "--nodes-file")));
}

/** Returns the isolation level of the strongest model. */
function chooseIsolation(models: readonly string[]): IsolationLevel {
  const levels = models.map((model) => ELLE_MODELS.get(model)!.level);
  const strongest = levels.find((level) => levels.every((other) => implies(level, other)));
  if (strongest !== undefined) return strongest;
  throw new UsageError(
    `--consistency-models: none of ${nameList(models)} implies the rest: test them one at a time`,
  );
}
