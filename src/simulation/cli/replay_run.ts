/**
 * Repeats a saved run, judges it again, and says whether it went as it did when it was saved.
 *
 * @module
 */

import type { Command } from "../../core/cli/command.ts";
import { inputError, UsageError } from "../../core/cli/exit_codes.ts";
import type { OutputOptions } from "../../core/cli/options.ts";
import { parseOptions } from "../../core/cli/parse_options.ts";
import { nameList } from "../../core/cli/quote.ts";
import type { Terminal } from "../../core/cli/terminal/terminal.ts";
import { BUILD } from "../../core/cli/version.ts";
import { readRun, type SavedRun, type SavedTopology } from "../host/trace_file.ts";
import { TraceDraws } from "../simulator/trace_draws.ts";
import { withOverrides } from "../simulator/with_overrides.ts";
import { type Campaign, type CampaignOptions, runCampaign } from "./campaign.ts";
import type { CampaignPlan } from "./campaign_plan.ts";
import type { FinishedRun } from "./finished_run.ts";
import { Turns } from "./turns.ts";
import { sameUntil } from "./run_marks.ts";

/** Options that don't say what is run. */
const FREE: ReadonlySet<string> = new Set([
  ...["replay", "each", "compare", "shrink", "save", "history", "report", "seconds", "jobs"],
  ...["seedFrom", "json", "quiet", "noColor", "help"],
]);

/** Repeats the run in a file; returns the exit code.
 *
 * @param unsaved What runs were like before there were options to say so, as `--OPTION=VALUE`.
 * @throws {UsageError} in one line, if the file or another option prevents that. */
export async function replayRun<
  Options extends CampaignOptions & OutputOptions,
  Run extends FinishedRun,
>(
  file: string,
  command: Command<Options>,
  options: Options,
  terminal: Terminal,
  load: (options: Options, topology: SavedTopology | null) => Promise<CampaignPlan<Run>>,
  unsaved: readonly string[] = [],
): Promise<number> {
  const saved = await readRun(file).catch((error) => {
    throw inputError(error, "--replay");
  });
  const own = readOptions(saved, file, command, unsaved);
  refuseOthers(options, own);
  const free = Object.entries(options).filter(([name]) => FREE.has(name));
  const all: Options = { ...own, ...Object.fromEntries(free) };
  const plan = replayPlan(await load(all, saved.topology), saved, file);
  return await runCampaign(plan, all, terminal, (campaign) => compare(campaign, saved, terminal));
}

/** The options with which the run was saved. The file may come from anywhere, so they may only
 * describe a run. */
function readOptions<Options extends OutputOptions>(
  { protocol, seed, version, options, topology }: SavedRun,
  file: string,
  command: Command<Options>,
  unsaved: readonly string[],
): Options {
  if (!command.usage[0]!.startsWith(`simulate ${protocol} `)) {
    throw new UsageError(`--replay: ${file}: a run of mpcomm simulate ${protocol}`);
  }
  try {
    // The file may use a knob's former name, so look for the knob in the parsed options.
    const stated = givenOf(parseOptions(command, options));
    const implied = unsaved.filter((arg) => !stated.has(flagIn(arg)));
    const own = parseOptions(command, [...options, ...implied]);
    for (const name of givenOf(own).keys()) {
      const isMissing = name === "topology" && topology === null;
      if (FREE.has(name) || isMissing) {
        throw new UsageError(`${flagOf(name)} can't be in such a file`);
      }
    }
    return { ...own, seed, runs: 1 };
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    const origin = version === BUILD
      ? "damaged"
      : `damaged, or saved by another mpcomm, ${version}`;
    throw inputError(error, `--replay: ${file}: ${origin}`);
  }
}

/** Refuses options that would make it another run. */
function refuseOthers(options: object, own: object): void {
  const saved = givenOf(own);
  for (const [name, value] of givenOf(options)) {
    if (FREE.has(name) || JSON.stringify(value) === JSON.stringify(saved.get(name))) continue;
    throw new UsageError(
      `${flagOf(name)}: can't be combined with --replay, which repeats a run as it was`,
    );
  }
}

/** The options that are on a command line, with their values. */
function givenOf(options: object): ReadonlyMap<string, unknown> {
  const all = Object.entries(options);
  return new Map(all.filter(([, value]) => value !== undefined && value !== false));
}

/** The option in `--OPTION=VALUE`. */
function flagIn(word: string): string {
  return word.split("=", 1)[0]!;
}

function flagOf(name: string): string {
  return name.startsWith("--") ? name : `--${name}`;
}

/** The plan with the random numbers of the saved run. */
function replayPlan<Run extends FinishedRun>(
  plan: CampaignPlan<Run>,
  { seed, streams }: SavedRun,
  file: string,
): CampaignPlan<Run> {
  return withOverrides(plan, {
    run: () => ({ ...plan.run(seed), draws: new TraceDraws(seed, streams) }),
    file,
  });
}

/** Says how the repeated run compares with the saved one. */
async function compare<Run extends FinishedRun>(
  { plan, last, stop }: Campaign<Run>,
  saved: SavedRun,
  terminal: Terminal,
): Promise<void> {
  if (last === null) return;
  const { version } = saved;
  const isSame = last.result.traceHash === saved.traceHash;
  const sameMs = isSame
    ? last.result.virtualMs
    : await sameUntil(plan.simulate(plan.run(saved.seed)), saved.marks, new Turns(stop, () => {}));
  const sameSeconds = Math.round(sameMs) / 1000;
  const violated = saved.violations.map(({ property }) => property);
  terminal.event({ event: "replayed", same: isSame, sameSeconds, version, violated });
  const before = violated.length === 0 ? "violated nothing" : `violated ${nameList(violated)}`;
  terminal.result(
    isSame
      ? `This is exactly the run that was saved by mpcomm ${version}.`
      : `After ${sameSeconds} s, this is no longer the run that was saved by mpcomm ${version}, ` +
        `which ${before}: the protocol has changed since then.`,
  );
}
