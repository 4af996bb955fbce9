/**
 * Code shared by local and remote labs: the arguments of the processes, and their start-up order.
 */

import { ORDERS, type ProcessId } from "../../base/process.ts";
import type { Signals } from "../../cli/signals.ts";
import {
  isInBackground,
  LAB_FORWARDS_ENTER,
  LAB_VARIABLE,
  TITLE_VARIABLE,
} from "../../cli/terminal/standard_input.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { liveArgs } from "../../compare/cli/experiment_options.ts";
import { type Experiment, experimentArgs } from "../../compare/cli/format_experiment.ts";
import { type LabProvenance, PROVENANCE_VARIABLE } from "../../compare/cli/lab_messages.ts";
import {
  type FaultOptions,
  firstFaultOption,
  messagesToOutlast,
} from "../../multicast/cli/fault_options.ts";
import { prepareLogFolder } from "../../multicast/cli/protect_logs.ts";
import { checkSequencerOrder } from "../../multicast/cli/sequencer_option.ts";
import { formatLinkOverride, type LinkSpec } from "../../net/emulation/link_spec.ts";
import { commandLine, optionArgs } from "../../os/shell_quote.ts";
import { checkOutputFile } from "../../report/cli/write_report.ts";
import { DEFAULT_MESSAGES, type LabOptions } from "./lab_options.ts";

/** Exit codes from this value up mean that a signal killed the process. */
const MIN_SIGNAL_EXIT_CODE = 128;

/** The options of a lab, with all defaults filled in. */
export type ResolvedLabOptions =
  & LabOptions
  & Pick<Experiment, "peers" | "seed" | "messages" | "order">
  & { readonly faults: FaultOptions };

/** Fills in the defaults, and checks that the output paths are writable. */
export async function resolveLabOptions(
  options: LabOptions,
  peerCount: number,
  terminal: Terminal,
): Promise<ResolvedLabOptions> {
  const { out, report } = options;
  const hasFaultPlan = firstFaultOption(options) !== null;
  const order = options.order ?? (hasFaultPlan ? ["lamport"] : ORDERS);
  checkSequencerOrder(options.sequencer, order);
  const messages = options.messages ?? messagesToOutlast(options) ?? DEFAULT_MESSAGES;
  if (out !== undefined) await prepareLogFolder(out, order, terminal);
  if (report !== undefined) await checkOutputFile(report);
  const seed = options.seed ?? crypto.getRandomValues(new Uint32Array(1))[0]!;
  return { ...options, peers: peerCount, seed, messages, order, faults: options };
}

/**
 * Returns the number of planned crashes of a process over all runs. The lab restarts the process
 * after each crash, and the comparison server readmits the process at the planned time or in the
 * next run.
 */
export function countCrashes({ crashes, order }: ResolvedLabOptions, process: ProcessId): number {
  return order.length * crashes.filter((crash) => crash.process === process).length;
}

/**
 * Formats the link settings that `--link` and `--loss` override, in the syntax of `--link`. Returns
 * null if nothing is overridden.
 */
export function formatLinkOption({ link, loss }: Pick<LabOptions, "link" | "loss">): string | null {
  const override: Partial<LinkSpec> = {
    ...link,
    ...(loss === undefined ? {} : { lossRate: loss }),
  };
  if (Object.keys(override).length === 0) return null;
  return formatLinkOverride(override);
}

/** Returns the arguments of the comparison server, which prints the results itself. */
export function compareArgs(
  options: ResolvedLabOptions,
  managerAddress: string,
  terminal: Terminal,
): string[] {
  const { out, report } = options;
  return [
    "compare",
    "--manager",
    managerAddress,
    ...experimentArgs(options),
    ...optionArgs({ "--out": out, "--report": report }),
    ...liveArgs(options),
    ...(terminal.json ? ["--json"] : []),
    ...(terminal.quiet ? ["--quiet"] : []),
    ...(options.noColor ? ["--no-color"] : []),
  ];
}

/**
 * Returns whether the user can press Enter to start a run that is waiting for the live page to be
 * opened.
 */
export async function acceptsEnter({ live }: LabOptions, terminal: Terminal): Promise<boolean> {
  return live && terminal.isStdinTerminal && !await isInBackground();
}

/**
 * Returns the environment variables that describe the lab to its processes.
 *
 * @param isInteractive Whether the user can press Enter.
 * @param locationPhrase Where the lab runs, for the report.
 * @param inventory The inventory file; null for a local lab.
 */
export function labEnvironment(
  options: ResolvedLabOptions,
  isInteractive: boolean,
  locationPhrase: string,
  inventory: string | null = null,
): Readonly<Record<string, string>> {
  return {
    [LAB_VARIABLE]: isInteractive ? LAB_FORWARDS_ENTER : "1",
    [TITLE_VARIABLE]: "mpcomm lab",
    [PROVENANCE_VARIABLE]: JSON.stringify(buildLabProvenance(options, locationPhrase, inventory)),
  };
}

/** Returns the lab's command line and settings, for the report. */
function buildLabProvenance(
  options: ResolvedLabOptions,
  locationPhrase: string,
  inventory: string | null,
): LabProvenance {
  const { peers, topology, report } = options;
  const link = formatLinkOption(options);
  const args = [
    "mpcomm",
    "lab",
    ...(inventory === null ? [] : ["--inventory", inventory]),
    ...experimentArgs({ ...options, peers: inventory === null ? peers : null }),
    ...optionArgs({ "--topology": topology, "--link": link ?? undefined, "--report": report }),
  ];
  return {
    command: commandLine(args),
    facts: [
      ...(topology === undefined ? [] : [["Topology", topology]] as const),
      ...(link === null ? [] : [["Every link", link]] as const),
      ["Where it ran", locationPhrase],
    ],
  };
}

/**
 * Starts the peers and runs the comparison server. With `--live`, the peers start only when the
 * live page is opened, so that the page shows them registering.
 *
 * @param runCompare Runs the comparison server to completion, and calls its argument when the peers
 * may start.
 * @returns The exit code.
 */
export async function runExperiment(
  isLive: boolean,
  signals: Signals,
  startPeers: () => Promise<void>,
  runCompare: (onStartSignal: () => void) => Promise<number>,
): Promise<number> {
  const { stop } = signals;
  if (!isLive) await startPeers();
  if (stop.aborted) return signals.exitCode(0);
  const startSignal = Promise.withResolvers<boolean>();
  const compareExitCode = runCompare(() => startSignal.resolve(true));
  compareExitCode.catch(() => {}); // Awaited below, unless something else fails first.
  if (isLive) {
    const shouldStart = await Promise.race([
      startSignal.promise,
      compareExitCode.then(() => false),
    ]);
    if (shouldStart && !stop.aborted) await startPeers();
  }
  const code = await compareExitCode;
  // If a signal only stopped the live page after the run had finished, return the run's exit code.
  return isLive && code < MIN_SIGNAL_EXIT_CODE ? code : signals.exitCode(code);
}
