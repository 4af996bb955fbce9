/**
 * What all labs share, wherever their processes run: the arguments of the processes, and when to
 * start them.
 *
 * @module
 */

import type { Signals } from "../../core/cli/signals.ts";
import {
  isInBackground,
  LAB_TYPED,
  LAB_VARIABLE,
  TITLE_VARIABLE,
} from "../../core/cli/terminal/standard_input.ts";
import type { Terminal } from "../../core/cli/terminal/terminal.ts";
import { formatLinkOverride, type LinkSpec } from "../../core/host/links/link_spec.ts";
import { commandLine } from "../../core/host/shell_quote.ts";
import { ORDERS, type ProcessId } from "../../core/protocol/process.ts";
import { liveWords } from "../../multicast/cli/experiment_options.ts";
import { type FaultOptions, firstPlanned, messagesFor } from "../../multicast/cli/fault_options.ts";
import { type Experiment, experimentWords } from "../../multicast/cli/experiment_words.ts";
import {
  formatLabProvenance,
  type LabProvenance,
  PROVENANCE_VARIABLE,
} from "../../multicast/cli/lab_messages.ts";
import { prepareFolder } from "../../multicast/cli/protect_logs.ts";
import { refuseUnwritableFile } from "../../report/cli/write_report.ts";
import { type LabOptions, MESSAGES } from "./lab_options.ts";

/** Exit codes from here on mean that a signal ended the process. */
const EXIT_SIGNAL = 128;

/** The options of a lab, with everything decided. */
export type DecidedLab =
  & LabOptions
  & Pick<Experiment, "peers" | "seed" | "messages" | "order">
  & { readonly faults: FaultOptions };

/** Decides what the options leave open, and refuses places where results can't be written. */
export async function decideLab(
  options: LabOptions,
  peers: number,
  terminal: Terminal,
): Promise<DecidedLab> {
  const { out, report } = options;
  const isPlanned = firstPlanned(options) !== null;
  const order = options.order ?? (isPlanned ? ["lamport"] : ORDERS);
  const messages = options.messages ?? messagesFor(options) ?? MESSAGES;
  if (out !== undefined) await prepareFolder(out, order, terminal);
  if (report !== undefined) await refuseUnwritableFile(report);
  const seed = options.seed ?? crypto.getRandomValues(new Uint32Array(1))[0]!;
  return { ...options, peers, seed, messages, order, faults: options };
}

/** How often a process crashes as planned, in all runs. Each time it is started again: the comparison
 * server lets it in when that is planned, or in the next run. */
export function crashesOf({ crashes, order }: DecidedLab, process: ProcessId): number {
  return order.length * crashes.filter((crash) => crash.process === process).length;
}

/** The override for all links, in the syntax of `--link`; null if there is none. */
export function linkOf({ link, loss }: Pick<LabOptions, "link" | "loss">): string | null {
  const override: Partial<LinkSpec> = {
    ...link,
    ...(loss === undefined ? {} : { lossRate: loss }),
  };
  if (Object.keys(override).length === 0) return null;
  return formatLinkOverride(override);
}

/** The arguments of the comparison server, which prints the results itself. */
export function compareWords(options: DecidedLab, manager: string, terminal: Terminal): string[] {
  const { out, report } = options;
  return [
    "compare",
    "--manager",
    manager,
    ...experimentWords(options),
    ...(out === undefined ? [] : ["--out", out]),
    ...(report === undefined ? [] : ["--report", report]),
    ...liveWords(options),
    ...(terminal.json ? ["--json"] : []),
    ...(terminal.quiet ? ["--quiet"] : []),
    ...(options.noColor ? ["--no-color"] : []),
  ];
}

/** Whether the user can end the live page with Enter. */
export async function takesEnter({ live }: LabOptions, terminal: Terminal): Promise<boolean> {
  return live && terminal.typed && !await isInBackground();
}

/**
 * The variables that tell processes about their lab.
 *
 * @param isTyped Whether the user can press Enter.
 * @param where A phrase for the report.
 * @param inventory The file with its hosts; null if everything runs on this machine.
 */
export function labEnvironment(
  options: DecidedLab,
  isTyped: boolean,
  where: string,
  inventory: string | null = null,
): Readonly<Record<string, string>> {
  return {
    [LAB_VARIABLE]: isTyped ? LAB_TYPED : "1",
    [TITLE_VARIABLE]: "mpcomm lab",
    [PROVENANCE_VARIABLE]: formatLabProvenance(provenanceOf(options, where, inventory)),
  };
}

/** What a report says about a lab. */
function provenanceOf(
  options: DecidedLab,
  where: string,
  inventory: string | null,
): LabProvenance {
  const { peers, topology, report } = options;
  const link = linkOf(options);
  const words = [
    "mpcomm",
    "lab",
    ...(inventory === null ? [] : ["--inventory", inventory]),
    ...experimentWords({ ...options, peers: inventory === null ? peers : null }),
    ...(topology === undefined ? [] : ["--topology", topology]),
    ...(link === null ? [] : ["--link", link]),
    ...(report === undefined ? [] : ["--report", report]),
  ];
  return {
    command: commandLine(words),
    facts: [
      ...(topology === undefined ? [] : [["Topology", topology]] as const),
      ...(link === null ? [] : [["Every link", link]] as const),
      ["Where it ran", where],
    ],
  };
}

/** Resolves at Enter; never if it isn't pressed. */
export async function untilEnter(terminal: Terminal, stop: AbortSignal): Promise<void> {
  if (await terminal.nextLine(stop) === null) await new Promise(() => {});
}

/**
 * Starts the processes of the group, and lets the comparison server run them. With `--live`, the
 * processes start when somebody opens the page, so that it shows them register.
 *
 * @param compare Runs the comparison server until it ends, and calls back when the processes may
 *   start.
 * @returns The exit code.
 */
export async function runExperiment(
  live: boolean,
  signals: Signals,
  startPeers: () => Promise<void>,
  compare: (onRing: () => void) => Promise<number>,
): Promise<number> {
  const { stop } = signals;
  if (!live) await startPeers();
  if (stop.aborted) return signals.exitCode(0);
  const rung = Promise.withResolvers<boolean>();
  const comparing = compare(() => rung.resolve(true));
  comparing.catch(() => {}); // It is awaited below, unless something else fails first.
  if (live) {
    const isWanted = await Promise.race([rung.promise, comparing.then(() => false)]);
    if (isWanted && !stop.aborted) await startPeers();
  }
  const code = await comparing;
  // If a signal only closed the page after the run, the exit code is that of the run.
  return live && code < EXIT_SIGNAL ? code : signals.exitCode(code);
}
