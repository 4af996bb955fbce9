/** Runs `mpcomm member inspect`. */

import { formatAddress } from "../../base/address.ts";
import { plural } from "../../base/plural.ts";
import { EXIT_SUCCESS, EXIT_USAGE, inputError } from "../../cli/exit_codes.ts";
import type { OutputOptions } from "../../cli/options.ts";
import { escapeControls, nameList } from "../../cli/quote.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { DirectoryInUseError } from "../host/storage/directory_contents.ts";
import {
  inspectDirectory,
  type Inspection,
  type StoredMember,
} from "../host/storage/offline_directory.ts";
import { readStoredMessage, type StoredMessage } from "../host/storage/stored_message.ts";
import { UNFINISHED_RESTORE_DAMAGE } from "../protocol/durable/disaster_recovery.ts";

export type MemberInspectOptions = OutputOptions & {
  readonly directory: string | undefined;
  readonly position: number | undefined;
};

const LABEL_WIDTH = 10;

/** Prints what a directory holds, and returns the exit code. */
export function runMemberInspect(options: MemberInspectOptions, terminal: Terminal): number {
  const path = options.directory!;
  if (options.position !== undefined) return printMessage(path, options.position, terminal);
  let inspection: Inspection;
  try {
    inspection = inspectDirectory(path);
  } catch (error) {
    throw directoryError(error, "stop its member first, or ask it with mpcomm member status");
  }
  const { condition, sizeBytes } = inspection;
  terminal.event({
    event: "directory",
    path,
    condition,
    damage: condition === "damaged" ? inspection.damage : null,
    sizeBytes,
    ...condition === "intact" ? toEventFields(inspection.member) : {},
  });
  terminal.result(describeInspection(path, inspection).map(escapeControls).join("\n"));
  return condition === "damaged" ? EXIT_USAGE : EXIT_SUCCESS;
}

/** Gives a directory's failure its exit code, and adds the advice if the directory is in use. */
export function directoryError(error: unknown, advice: string): Error {
  const { message, cause } = error as Error;
  const isInUse = cause instanceof DirectoryInUseError;
  return inputError(error, undefined, isInUse ? `${message}; ${advice}` : message);
}

function printMessage(path: string, position: number, terminal: Terminal): number {
  let message: StoredMessage;
  try {
    message = readStoredMessage(path, position);
  } catch (error) {
    throw directoryError(error, "stop its member first");
  }
  const { sender, seq, callId, content } = message;
  const [key, value] = typeof content === "string"
    ? ["text", content]
    : ["base64", content.toBase64()];
  terminal.event({ event: "message", position, sender, seq, id: callId, [key]: value });
  const fields: [label: string, value: string][] = [
    ["position", String(position)],
    ["sender", sender],
    ["seq", String(seq)],
    ["call ID", callId ?? "none"],
    [key, value],
  ];
  terminal.result(fields.map(formatField).map(escapeControls).join("\n"), { isVerbatim: true });
  return EXIT_SUCCESS;
}

function formatField([label, value]: [label: string, value: string]): string {
  return label.padEnd(LABEL_WIDTH) + value;
}

function toEventFields(member: StoredMember): Record<string, unknown> {
  return {
    name: member.name,
    disk: member.diskId,
    group: member.groupId,
    view: member.view,
    position: member.position,
    members: member.members,
    roster: member.roster.map((entry) => ({
      name: entry.name,
      address: formatAddress(entry),
      disk: entry.diskId,
    })),
    recoveries: member.recoveryCount,
    log: member.log,
    snapshot: member.snapshot,
  };
}

function describeInspection(path: string, inspection: Inspection): string[] {
  switch (inspection.condition) {
    case "empty":
      return [`${path} holds no member's data`];
    case "damaged":
      if (inspection.damage === UNFINISHED_RESTORE_DAMAGE) return [`${path}: ${inspection.damage}`];
      return [
        `${path} is damaged: ${inspection.damage}`,
        "Move it aside, and start its member with an empty directory and --replace. If the intact " +
        "directories are no majority, run mpcomm member recover on the most advanced of them.",
      ];
    case "intact":
      return [
        `${path} is intact, and has ${plural(inspection.sizeBytes, "byte")}`,
        ...describeMember(inspection.member).map(formatField),
      ];
  }
}

function describeMember(member: StoredMember): [label: string, value: string][] {
  const { groupId, recoveryCount, members, log, snapshot } = member;
  const recoveries = recoveryCount === 0
    ? ""
    : `, after ${plural(recoveryCount, "recovery", "recoveries")}`;
  const roster = member.roster.map((entry, i): [string, string] => [
    i === 0 ? "roster" : "",
    `${entry.name} at ${formatAddress(entry)}, ` +
    (entry.diskId === null ? "non-voter" : `voter with disk ${entry.diskId}`),
  ]);
  return [
    ["name", member.name],
    ["disk", member.diskId],
    ["group", groupId === null ? "none" : groupId + recoveries],
    ["view", String(member.view ?? "none")],
    ["position", String(member.position)],
    ["members", members.length === 0 ? "none" : nameList(members, Infinity)],
    ...roster,
    [
      "log",
      log.firstPosition === null
        ? "empty"
        : `${plural(log.messageCount, "message")} from position ${log.firstPosition}, ` +
          plural(log.sizeBytes, "byte"),
    ],
    [
      "snapshot",
      snapshot === null
        ? "none"
        : `at position ${snapshot.position}, ${plural(snapshot.sizeBytes, "byte")}`,
    ],
  ];
}
