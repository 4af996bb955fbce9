/**
 * Runs `mpcomm coordinator backup`, `restore` and `migrate`. Each chooses a source and a target,
 * and copies the source into the target.
 */

import { UsageError } from "../../cli/exit_codes.ts";
import { catchSignals } from "../../cli/signals.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { describeRange } from "../../persistent/protocol/messages.ts";
import { type CopyResult, SourceError, withRestore } from "../host/copy/store_copy.ts";
import type {
  CoordinatorBackupOptions,
  CoordinatorMigrateOptions,
  CoordinatorRestoreOptions,
} from "./coordinator_options.ts";
import { type CopySource, openSource, openSourceOfCoordinator } from "./copy_sources.ts";
import { type CopyTarget, openBackupTarget, openTarget } from "./copy_targets.ts";
import { DEFAULT_STORE, parseNatsUrl } from "./store_option.ts";

/** The source and target of one command. */
interface CopyPlan {
  readonly command: "backup" | "restore" | "migrate";
  openSource(signal: AbortSignal): Promise<CopySource>;
  openTarget(source: CopySource, signal: AbortSignal): Promise<CopyTarget>;
  /** Returns the message for a successful copy. */
  formatSummary(from: string, to: string, contents: string): string;
}

/** Writes a backup, and returns the exit code. */
export function runBackup(options: CoordinatorBackupOptions, terminal: Terminal): Promise<number> {
  const { file, store = DEFAULT_STORE, coordinator, fresh } = options;
  requireFile(file);
  return runPlan({
    command: "backup",
    openSource: (signal) =>
      coordinator === undefined
        ? openSource("--store", store, { mayBeInUse: true, signal, terminal })
        : openSourceOfCoordinator(coordinator, options, terminal, signal),
    openTarget: (source) => Promise.resolve(openBackupTarget(file, source, fresh)),
    formatSummary: (from, to, contents) => `Backed up ${from} to ${to} (${contents})`,
  }, terminal);
}

/** Creates a store from a backup, and returns the exit code. */
export function runRestore(
  options: CoordinatorRestoreOptions,
  terminal: Terminal,
): Promise<number> {
  const { file, store, fresh } = options;
  requireFile(file);
  return runPlan({
    command: "restore",
    openSource: (signal) => openSource(undefined, file, { mayBeInUse: false, signal, terminal }),
    openTarget: (source, signal) =>
      openTarget("--store", store, { source, mayReplace: fresh, signal }),
    formatSummary: (from, to, contents) =>
      `Restored ${from} to ${to} (${contents}). Start coordinators with --store ${to}`,
  }, terminal);
}

/** Migrates a store, and returns the exit code. */
export function runMigration(
  { from, to, fresh }: CoordinatorMigrateOptions,
  terminal: Terminal,
): Promise<number> {
  // Two URLs may name the same stream, which --fresh would destroy.
  if (parseNatsUrl("--from", from) !== null && parseNatsUrl("--to", to) !== null) {
    throw new UsageError(
      "one of --from and --to must be a file: migrate to a file first, then from that file",
    );
  }
  return runPlan({
    command: "migrate",
    openSource: (signal) => openSource("--from", from, { mayBeInUse: false, signal, terminal }),
    openTarget: (source, signal) => openTarget("--to", to, { source, mayReplace: fresh, signal }),
    formatSummary: (from, to, contents) =>
      `Copied ${from} to ${to} (${contents}). From now on, start coordinators only with --store ${to}`,
  }, terminal);
}

function requireFile(path: string): void {
  if (parseNatsUrl("FILE", path) === null) return;
  throw new UsageError("a backup is a file: pass the URL with --store");
}

async function runPlan(plan: CopyPlan, terminal: Terminal): Promise<number> {
  let target: CopyTarget | undefined;
  using signals = catchSignals({ terminal, onForcedExit: () => target?.abandon() });
  await using resources = new AsyncDisposableStack();
  try {
    const source = resources.use(await plan.openSource(signals.stop));
    target = resources.use(await plan.openTarget(source, signals.stop));
    const outcome = await copyBetween(source, target, plan, signals.stop, terminal);
    reportCopy(plan, source, target, outcome, terminal);
    return 0;
  } catch (error) {
    if (target?.isIncomplete) {
      terminal.warn(`${target.name} can't be used until you rerun this command`);
    }
    if (!signals.stop.aborted) throw error;
    if (!target?.isIncomplete) terminal.warn("stopped; nothing has changed");
    return signals.exitCode(1);
  }
}

/** A finished copy, and whether it was recorded as a restore. */
interface CopyOutcome extends CopyResult {
  readonly isRestore: boolean;
}

async function copyBetween(
  source: CopySource,
  target: CopyTarget,
  { command }: CopyPlan,
  signal: AbortSignal,
  terminal: Terminal,
): Promise<CopyOutcome> {
  let isRestore = false;
  try {
    const copy = await target.write(async (sink) => {
      const state = await source.read(sink);
      if (command === "backup") return state;
      const upTo = Math.max(target.lostUpTo(state), source.lostUpTo ?? 0);
      // A migration is a restore too if it copies a backup, or replaces a later state of the store.
      isRestore = command === "restore" || source.lostUpTo !== null || upTo > state.lastSeq;
      return isRestore ? withRestore(state, { after: state.lastSeq, upTo }) : state;
    }, {
      signal,
      onProgress: (step, messages) => terminal.progress(`${messages} messages ${step}`),
    });
    return { ...copy, isRestore };
  } catch (error) {
    throw error instanceof SourceError
      ? source.wrapError(error.cause)
      : target.wrapError(error as Error);
  } finally {
    terminal.progress("");
  }
}

function reportCopy(
  plan: CopyPlan,
  source: CopySource,
  target: CopyTarget,
  outcome: CopyOutcome,
  terminal: Terminal,
) {
  const { state: { store, lastSeq, members, history }, messages, answers, isRestore } = outcome;
  const restore = isRestore ? history.restores.at(-1)! : undefined;
  terminal.event({
    event: "ok",
    command: plan.command,
    from: source.name,
    to: target.name,
    messages,
    members: members.length,
    answers,
    ...(plan.command === "migrate" && !isRestore ? {} : { store, lastSeq }),
    ...(restore === undefined ? {} : { lostUpTo: restore.upTo }),
  });
  const contents = `members: ${members.length}, messages: ${messages}`;
  terminal.print(plan.formatSummary(source.name, target.name, contents));
  if (restore === undefined) return;
  terminal.print(
    restore.upTo > lastSeq
      ? `This loses ${describeRange(lastSeq + 1, restore.upTo)}. Members will be notified.`
      : `Any messages after number ${lastSeq} are lost. Members will be notified.`,
  );
}
