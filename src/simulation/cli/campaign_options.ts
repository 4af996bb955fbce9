/** The parts that all `simulate` commands share: campaign options, `--bug list` and `--replay`. */

import { propertyTitle } from "../../base/property_title.ts";
import { formatTable } from "../../text/table.ts";
import type { Command, ShortHelpOption } from "../../cli/command.ts";
import { maybe, type OutputOptions, toggle } from "../../cli/options.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { word } from "../../cli/values/keywords.ts";
import { runCount, wholeNumber } from "../../cli/values/numbers.ts";
import { file } from "../../cli/values/path.ts";
import type { SavedTopology } from "../host/saved_run_file.ts";
import type { BugDescription, CampaignOptions, CampaignPlan } from "./campaign_plan.ts";
import type { FinishedRun } from "./finished_run.ts";
import { seedFromOption, warnIfOtherVersion } from "./replay_command.ts";

/** The value of `--bug` that lists all planted bugs. */
const LIST_BUGS = "list";

/** Returns the parsers for the options of a campaign. */
export function campaignOptions(bugs: ReadonlyMap<string, BugDescription>) {
  return {
    seed: maybe(
      "--seed",
      wholeNumber("SEED", { min: 0, max: 0xffff_ffff }),
      "Seed of the first run (default: a new one, which is printed); each later run uses the " +
        "next seed",
    ),
    seedFrom: seedFromOption,
    runs: maybe(
      "--runs",
      runCount(),
      "Number of runs, or 'forever' to run until interrupted (default: 1; with --bug, until the " +
        "bug is caught, but at most 1000)",
    ),
    jobs: maybe(
      "--jobs",
      wholeNumber("N", { min: 1, max: 1024 }),
      "Number of simulation threads (default: one for each core); doesn't affect the results",
    ),
    swarm: toggle(["--swarm"], "Let each seed determine its own group, load and faults"),
    each: toggle(["--each"], "Print each run, with its hash"),
    bug: maybe(
      "--bug",
      word({ metavar: "NAME", noun: "bug", keywords: [...bugs.keys(), LIST_BUGS] }),
      "Run the protocol with a planted bug; '--bug list' describes the available bugs",
    ),
    shrink: toggle(["--shrink"], "Look for a smaller run that still fails"),
    save: maybe(
      "--save",
      file(),
      "Save the first run that failed (with --shrink, the smaller one), or the last run if none " +
        "did; --replay repeats it, also with later versions",
    ),
    replay: maybe("--replay", file(), "Repeat a saved run, and check it again"),
    report: maybe(
      "--report",
      file(),
      "Write an HTML report of the run that --save keeps",
    ),
  };
}

/** The options of a campaign that the short help shows. */
export const CAMPAIGN_SHORT_HELP: readonly ShortHelpOption[] = [
  ["--runs", "Number of runs, or 'forever' (default: 1)"],
  ["--seed", "Seed of the first run (default: a new one)"],
  ["--bug", "Plant a bug; '--bug list' describes them"],
  "--shrink",
  ["--save", "Save the first run that fails, for --replay"],
  ["--report", "Write an HTML report of the first run that fails, or else of the last run"],
];

/**
 * Returns the closing paragraphs of a campaign's help. `systemName` names the simulated system,
 * such as "ring".
 */
export function campaignHelpParagraphs(systemName: string): string[] {
  return [
    `With --swarm, each seed determines its own ${systemName}, load and faults; any options ` +
    "below that you give override its choices. --swarm is the default if you give none of these " +
    "options. Without it, omitted options have the defaults shown, which inject no faults.",
    "The same seed gives the same run on every machine. Each violation is printed with the " +
    "command that replays its run. Exit code 3: a promised property was violated. Exit code " +
    "1: no run caught the bug planted with --bug.",
  ];
}

/**
 * Lists the planted bugs for `--bug list`, replays a saved run, or runs a campaign. Returns the
 * exit code.
 *
 * @param loadPlan Imports the simulator, which `--help` doesn't need, and plans the campaign. It
 * receives the topology of a saved run.
 * @param legacyDefaults Option values, as `--OPTION=VALUE`, for runs that were saved before those
 * options existed.
 */
export async function runSimulateCommand<
  Options extends CampaignOptions & OutputOptions & {
    readonly bug?: string | undefined;
    readonly replay?: string | undefined;
    readonly seedFrom?: string | undefined;
  },
  Run extends FinishedRun,
>(
  command: Command<Options>,
  bugs: ReadonlyMap<string, BugDescription>,
  options: Options,
  terminal: Terminal,
  loadPlan: (options: Options, topology: SavedTopology | null) => Promise<CampaignPlan<Run>>,
  legacyDefaults: readonly string[] = [],
): Promise<number> {
  if (options.bug === LIST_BUGS) return listBugs([...bugs.values()], terminal);
  warnIfOtherVersion(options.seedFrom, terminal);
  if (options.replay !== undefined) {
    const { replayRun } = await import("./replay_run.ts");
    return await replayRun(options.replay, command, options, terminal, loadPlan, legacyDefaults);
  }
  const { runCampaign } = await import("./campaign.ts");
  return await runCampaign(await loadPlan(options, null), options, terminal);
}

function listBugs(bugs: readonly BugDescription[], terminal: Terminal): number {
  for (const { name, order, caughtBy, explanation } of bugs) {
    terminal.event({ event: "bug", name, order, caughtBy, explanation });
  }
  const hasOrders = bugs.some(({ order }) => order !== undefined);
  const header = ["bug", ...(hasOrders ? ["order"] : []), "caught by"];
  const rows = bugs.map(({ name, order, caughtBy }) => [
    name,
    ...(hasOrders ? [order ?? ""] : []),
    propertyTitle(caughtBy),
  ]);
  terminal.result(formatTable(header, rows, { styleHeader: terminal.bold }));
  for (const { name, explanation } of bugs) {
    terminal.result(`\n${terminal.bold(name)}: ${explanation}.`);
  }
  return 0;
}
