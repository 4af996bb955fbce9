/** Runs `mpcomm member recover`. */

import { EXIT_SUCCESS, UsageError } from "../../cli/exit_codes.ts";
import type { OutputOptions } from "../../cli/options.ts";
import { escapeControls, nameList } from "../../cli/quote.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import {
  inspectDirectory,
  type Inspection,
  recoverDirectory,
  type StoredMember,
} from "../host/storage/offline_directory.ts";
import { directoryError } from "./run_member_inspect.ts";

export type MemberRecoverOptions = OutputOptions & {
  readonly directory: string | undefined;
  readonly yes: boolean;
};

const IN_USE_ADVICE = "stop all members first";

/** Makes a new group from a directory, and returns the exit code. */
export async function runMemberRecover(
  options: MemberRecoverOptions,
  terminal: Terminal,
): Promise<number> {
  const path = options.directory!;
  const member = readRecoverable(path);
  const others = member.roster.map(({ name }) => name).filter((name) => name !== member.name);
  const risk = describeRisk(member, others);
  terminal.event({ event: "warning", reason: risk });
  terminal.warn(risk);
  if (!options.yes) await confirmRecovery(path, terminal);
  const group = await recoverDirectory(path, member).catch((error) => {
    throw directoryError(error, IN_USE_ADVICE);
  });
  if (group === null) throw new Error(`Nothing was changed: ${path} has been used in the meantime`);
  terminal.event({
    event: "recovered",
    name: member.name,
    group: group.groupId,
    position: member.position,
    nextPosition: group.nextPosition,
    nonVoters: others,
    learners: others, // The released name of `nonVoters`.
  });
  const lines = [
    `Recovered ${path} as the new group ${group.groupId}, with the messages up to position ` +
    `${member.position}. The next one gets position ${group.nextPosition}.`,
    ...describeNextSteps(member.name, others),
  ];
  terminal.result(lines.map(escapeControls).join("\n"));
  return EXIT_SUCCESS;
}

/** @throws {Error} unless the directory is intact, and has a group's history. */
function readRecoverable(path: string): StoredMember {
  let inspection: Inspection;
  try {
    inspection = inspectDirectory(path);
  } catch (error) {
    throw directoryError(error, IN_USE_ADVICE);
  }
  const advice = "recover another member's directory, or restore a backup";
  if (inspection.condition === "damaged") {
    throw new UsageError(`${path} is damaged: ${inspection.damage}; ${advice}`);
  }
  if (inspection.condition === "empty") {
    throw new UsageError(`${path} holds no member's data; ${advice}`);
  }
  if (inspection.member.view === null) {
    throw new UsageError(`${path} is from a member that never finished joining a group; ${advice}`);
  }
  if (inspection.member.roster.length === 0) {
    throw new UsageError(`${path} has just been restored, and needs no recovery: start a member`);
  }
  return inspection.member;
}

function describeRisk({ name, view, position }: StoredMember, others: readonly string[]): string {
  const loss = `${name} has view ${view} and the messages up to position ${position}; any that ` +
    "the group delivered after those will be lost";
  const oldMembers = others.length === 0
    ? "other members"
    : `the old directories of ${nameList(others, Infinity)}`;
  return escapeControls(
    `${loss}. If ${oldMembers} still run, two groups may deliver different messages`,
  );
}

/** @throws {Error} unless the user confirms. */
async function confirmRecovery(path: string, terminal: Terminal): Promise<void> {
  if (!terminal.isStdinTerminal) throw new UsageError("Nothing was changed: confirm with --yes");
  const reply = await terminal.ask(`Make a new group from ${escapeControls(path)}? [y/N] `);
  if (!/^y(es)?$/i.test(reply?.trim() ?? "")) throw new Error("Nothing was changed");
}

function describeNextSteps(name: string, others: readonly string[]): string[] {
  const start = `Start ${name} as usual, without moving its directory. It serves at once, alone.`;
  if (others.length === 0) return [start];
  return [
    start,
    `Then move the old data of ${nameList(others, Infinity)} aside, and start each with an empty ` +
    "directory and --replace. Run mpcomm member remove NAME for a member that won't return.",
  ];
}
