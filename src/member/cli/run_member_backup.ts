/** Runs `mpcomm member backup` and `member restore`. */

import type { Millis } from "../../base/process.ts";
import { EXIT_FAILURE, EXIT_SUCCESS, inputError, UsageError } from "../../cli/exit_codes.ts";
import type { OutputOptions } from "../../cli/options.ts";
import { escapeControls } from "../../cli/quote.ts";
import type { SecretOptions } from "../../cli/secret_option.ts";
import { catchSignals } from "../../cli/signals.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { pause } from "../../os/pause.ts";
import {
  downloadBackup,
  type DownloadOptions,
  findReadQuorum,
} from "../host/backup/backup_client.ts";
import {
  BackupFileError,
  type BackupSummary,
  BackupWriter,
  type CopyOptions,
} from "../host/backup/backup_file.ts";
import { restoreBackup } from "../host/backup/restore.ts";
import type { GroupSurvey } from "../host/group_survey.ts";
import { GroupAdminClient } from "./group_admin_client.ts";
import type { GroupFileOptions } from "./operator_options.ts";
import { mergeReplicas } from "./replica_status.ts";
import { directoryError } from "./run_member_inspect.ts";
import { describeHealth } from "./run_member_status.ts";

export type MemberBackupOptions = GroupFileOptions & SecretOptions & OutputOptions & {
  readonly file: string;
  readonly fresh: boolean;
  readonly timeoutMs: Millis;
};

export interface MemberRestoreOptions extends OutputOptions {
  readonly file: string;
  readonly data: string;
  readonly fresh: boolean;
}

/** A backup waits for a view change for this multiple of `--timeout`. */
const VIEW_TIMEOUT_FACTOR = 3;
const POLL_INTERVAL_MS: Millis = 50;

/** Writes a backup, and returns the exit code. */
export async function runMemberBackup(
  options: MemberBackupOptions,
  terminal: Terminal,
): Promise<number> {
  const { file, fresh, timeoutMs } = options;
  const client = await GroupAdminClient.open(options, terminal);
  using resources = new DisposableStack();
  using signals = catchSignals({ terminal, onForcedExit: () => resources.dispose() });
  try {
    const writer = resources.use(new BackupWriter(file, fresh));
    const { from, ...summary } = await downloadFromGroup(client, writer, terminal, {
      authenticator: client.authenticator,
      timeoutMs,
      signal: signals.stop,
      onProgress: progressPrinter(terminal),
    }).finally(() => terminal.progress(""));
    await writer.finish();
    terminal.event({ event: "ok", command: "backup", from, to: file, ...summary });
    terminal.print(
      escapeControls(`Backed up member ${from} to ${file} (${describeContents(summary)})`),
    );
    return EXIT_SUCCESS;
  } catch (error) {
    if (!signals.stop.aborted) throw error instanceof BackupFileError ? inputError(error) : error;
    terminal.warn("stopped; nothing has changed");
    return signals.exitCode(EXIT_FAILURE);
  }
}

/** Creates a data directory from a backup, and returns the exit code. */
export async function runMemberRestore(
  { file, data, fresh }: MemberRestoreOptions,
  terminal: Terminal,
): Promise<number> {
  using signals = catchSignals({ terminal });
  let isIncomplete = false;
  try {
    const result = await restoreBackup(file, data, {
      mayReplace: fresh,
      signal: signals.stop,
      onProgress: progressPrinter(terminal),
      onIncomplete: () => isIncomplete = true,
    }).finally(() => terminal.progress(""));
    terminal.event({ event: "ok", command: "restore", from: file, to: data, ...result });
    const lines = [
      `Restored ${file} to ${data} (${describeContents(result)})`,
      `This is a new group. Start one member with --data ${data}, and everybody else in its ` +
      "machines file with an empty directory and --replace: don't restore for them.",
    ];
    terminal.print(lines.map(escapeControls).join("\n"));
    return EXIT_SUCCESS;
  } catch (error) {
    if (isIncomplete) terminal.warn(`${data} can't be used until you rerun this command`);
    if (!signals.stop.aborted) throw directoryError(error, "stop its member first");
    if (!isIncomplete) terminal.warn("stopped; nothing has changed");
    return signals.exitCode(EXIT_FAILURE);
  }
}

/**
 * Tries the members of a quorum in the order of the members file, until one has served a backup.
 * One whose program gives no snapshot comes after the others, and one that has diverged comes last.
 */
async function downloadFromGroup(
  client: GroupAdminClient,
  writer: BackupWriter,
  terminal: Terminal,
  options: DownloadOptions,
): Promise<BackupSummary & { readonly from: string }> {
  const viewTimeoutMs = VIEW_TIMEOUT_FACTOR * options.timeoutMs;
  const failedNames = new Set<string>();
  const namesWithoutSnapshot = new Set<string>();
  let deadline = performance.now() + viewTimeoutMs;
  // Every survey gives a valid bound. Keeping the lowest lets a busy group's commits reach it.
  let minPosition = Infinity;
  for (;; await pause(POLL_INTERVAL_MS)) {
    const isLastAttempt = performance.now() >= deadline;
    const survey = await client.survey();
    options.signal.throwIfAborted();
    requireDurableGroup(survey);
    const quorum = findReadQuorum(survey);
    if (quorum === null) {
      if (isLastAttempt) throw noQuorumError(survey);
      continue;
    }
    minPosition = Math.min(minPosition, quorum.position);
    const candidates = quorum.members.filter(({ name }) => !failedNames.has(name));
    const rank = (name: string) =>
      2 * Number(hasDiverged(name, survey)) + Number(namesWithoutSnapshot.has(name));
    const [member] = candidates.sort((a, b) => rank(a.name) - rank(b.name));
    if (member === undefined) throw new Error("No member could serve the backup");
    try {
      const mayReplay = namesWithoutSnapshot.has(member.name);
      const result = await downloadBackup(member, minPosition, mayReplay, writer, options);
      if (result === "no-snapshot") {
        namesWithoutSnapshot.add(member.name);
        deadline = performance.now() + viewTimeoutMs;
        continue;
      }
      if (result !== null) {
        const { isReplayed, ...summary } = result;
        if (isReplayed) {
          terminal.warn(
            "no member stored a snapshot, because its program doesn't answer snapshot-wanted or " +
              "its mpcomm is too old; restore this backup with the same version of the program",
          );
        }
        if (hasDiverged(member.name, survey)) {
          terminal.warn(
            "the backup is of a replica whose snapshot differs; see mpcomm member status",
          );
        }
        return { ...summary, from: member.name };
      }
      if (isLastAttempt) throw new Error(`it hasn't committed position ${minPosition}`);
    } catch (error) {
      if (error instanceof BackupFileError || options.signal.aborted) throw error;
      terminal.warn(escapeControls(`no backup from ${member.name}: ${(error as Error).message}`));
      failedNames.add(member.name);
      deadline = performance.now() + viewTimeoutMs;
    }
  }
}

function hasDiverged(name: string, survey: GroupSurvey): boolean {
  return mergeReplicas(survey).some((each) => each.name === name && each.state === "diverged");
}

/** @throws {Error} if waiting for a view wouldn't help. */
function requireDurableGroup(survey: GroupSurvey): void {
  if (survey.responders.length === 0) throw noQuorumError(survey);
  if (!survey.isDurable) throw new UsageError("Only a group with --data can be backed up");
  if (survey.health === "split") throw new Error(describeHealth(survey));
}

function noQuorumError({ probeResults }: GroupSurvey): Error {
  const states = probeResults.map((result) =>
    `${result.name}: ${result.kind === "answered" ? result.status.state : result.detail}`
  );
  return new Error(escapeControls(`A backup needs a running majority (${states.join("; ")})`));
}

function progressPrinter(terminal: Terminal): CopyOptions["onProgress"] {
  return (step, sizeBytes) => terminal.progress(`${Math.floor(sizeBytes / 1e6)} MB ${step}`);
}

function describeContents({ position, snapshotBytes, messages }: BackupSummary): string {
  return `position: ${position}, snapshot: ${snapshotBytes} bytes, messages: ${messages}`;
}
