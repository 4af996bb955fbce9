/**
 * Hints for a file that was given to the wrong command or in the wrong place, and for a config
 * file's values given as arguments. Both are recognized by the parser that accepts them, and only
 * after the command has failed.
 */

import { formatAddress, isUnspecified } from "../../base/address.ts";
import { ConfigError, type ConfigKind } from "../../cli/config_files/load_config.ts";
import { parseMembers } from "../../cli/members_file.ts";
import { formatSeconds } from "../../cli/values/numbers.ts";
import { isOwnHost } from "../../net/own_addresses.ts";
import { isIP } from "../../net/resolve.ts";
import { readTextFile } from "../../os/files.ts";
import { commandLine, optionArgs } from "../../os/shell_quote.ts";
import {
  isSharedConfig,
  parseCoordinatorConfig,
  parseParticipantConfig,
} from "../../persistent/cli/persistent_config.ts";

const MAX_FILE_BYTES = 64 * 1024;

const MACHINES_COMMANDS = ["chat", "tokenring", "gossip"];
const COMMANDS_WITHOUT_FILE_ARGUMENT = [...MACHINES_COMMANDS, "manager", "peer", "compare"];

const EXPECTED_CONTENTS: Readonly<Record<ConfigKind, string>> = {
  coordinator: "A coordinator's file has two lines: the port, and td in seconds",
  participant: "A participant's file has three lines: its ID, its log file, and the " +
    "coordinator's HOST PORT",
  machines: 'A machines file has lines such as "ada 127.0.0.1:7001"',
};

const NUMBER_OR_ADDRESS = /^(?:[\d.]+|localhost|.*:\d+)$/;

/**
 * Returns a hint if a misplaced file, or its values, explain a command's usage error.
 *
 * @param words The command's arguments before the first option.
 */
export async function fileHint(
  error: Error,
  command: string,
  words: readonly string[],
): Promise<string | undefined> {
  if (error.cause instanceof ConfigError) return await describeWrongKind(error.cause, command);
  const [firstWord] = words;
  if (firstWord !== undefined && await Deno.stat(firstWord).catch(() => null) === null) {
    const hint = suggestListen(command, words) ?? await suggestOptions(command, words);
    if (hint !== undefined) return hint;
  }
  if (!COMMANDS_WITHOUT_FILE_ARGUMENT.includes(command)) return undefined;
  for (const path of words) {
    const kind = await identifyFile(path);
    if (kind !== null) return describeUse(kind, path, command);
  }
  return undefined;
}

async function describeWrongKind(
  { expectedKind, path, text }: ConfigError,
  command: string,
): Promise<string | undefined> {
  // An error in one program's settings doesn't make a shared file the other program's.
  if (expectedKind !== "machines" && await isSharedConfig(text, path)) return undefined;
  const kind = await identifyText(text, path);
  if (kind === null || kind === expectedKind) return undefined;
  return `${describeUse(kind, path, command)}. ${EXPECTED_CONTENTS[expectedKind]}`;
}

/** Suggests `--listen` if a server's only argument is a port or an address. */
function suggestListen(command: string, words: readonly string[]): string | undefined {
  if (command !== "manager" && command !== "coordinator") return undefined;
  const [, host = "127.0.0.1", port] = /^(?:(\S+):)?(\d+)$/.exec(words.join(" ")) ?? [];
  if (port === undefined) return undefined;
  return `to listen there, write ${commandLine([addressOption(host), `${host}:${port}`])}`;
}

/** `--listen` would fail for a cloud VM's public address. */
function addressOption(host: string): string {
  const isForeign = isIP(host) !== 0 && !isUnspecified(host) && !isOwnHost(host);
  return isForeign ? "--advertise" : "--listen";
}

/** Returns the command line that passes a config file's values as options, if `words` are such. */
async function suggestOptions(
  command: string,
  words: readonly string[],
): Promise<string | undefined> {
  if (command !== "coordinator" && command !== "participant") return undefined;
  const toOptions = command === "coordinator" ? toCoordinatorOptions : toParticipantOptions;
  const options = await toOptions(words).catch(() => null);
  if (options === null) return undefined;
  return `without a config file, write: ${commandLine(["mpcomm", command, ...options])}`;
}

/** Converts `[HOST] PORT TD`. */
async function toCoordinatorOptions(words: readonly string[]): Promise<string[]> {
  const lines = [words.slice(0, -1).join(" "), words.at(-1)];
  const { listen, tdMs } = await parseCoordinatorConfig(lines.join("\n"), "");
  return [addressOption(listen.host), formatAddress(listen), "--td", formatSeconds(tdMs)];
}

/** Converts `ID LOG HOST PORT`. */
async function toParticipantOptions(words: readonly string[]): Promise<string[]> {
  const lines = [...words.slice(0, 2), words.slice(2).join(" ")];
  const { id, log, coordinator } = await parseParticipantConfig(lines.join("\n"), "");
  const addresses = coordinator.map(formatAddress).join(",");
  return optionArgs({ "--id": id, "--log": log, "--coordinator": addresses });
}

/** Says what a file is, and which command takes it. */
function describeUse(kind: ConfigKind, path: string, command: string): string {
  const file = commandLine([path]);
  if (kind !== "machines") {
    return `${file} looks like a ${kind}'s config file, for 'mpcomm ${kind} ${file}'`;
  }
  const use = MACHINES_COMMANDS.includes(command)
    ? `'mpcomm ${command} NAME --machines ${file}'`
    : `'mpcomm chat NAME --machines ${file}', tokenring or gossip`;
  return `${file} looks like a machines file, for ${use}`;
}

async function identifyFile(path: string): Promise<ConfigKind | null> {
  // Reading a pipe or a terminal could block.
  const info = await Deno.stat(path).catch(() => null);
  const text = info?.isFile ? await readTextFile(path, MAX_FILE_BYTES).catch(() => null) : null;
  return text === null ? null : await identifyText(text, path);
}

async function identifyText(text: string, path: string): Promise<ConfigKind | null> {
  // One name with an address may be an incomplete config file: `coordinator 127.0.0.1:5000`.
  const machines = await parseMembers(text, path).catch(() => []);
  if (machines.length > 1) return "machines";
  // Any three addresses pass for an ID, a log file and a coordinator.
  const participant = await parseParticipantConfig(text, path).catch(() => null);
  if (participant !== null && !NUMBER_OR_ADDRESS.test(participant.log)) return "participant";
  const coordinator = await parseCoordinatorConfig(text, path).catch(() => null);
  return coordinator === null ? null : "coordinator";
}
