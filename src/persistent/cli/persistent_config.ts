/**
 * The config files of coordinators and participants. A file has either one value per line or named
 * settings.
 *
 * ```text
 * 5000
 * 60
 * ```
 *
 * ```text
 * id = alice
 * log = alice.log
 * coordinator = 127.0.0.1:5000
 * ```
 *
 * A name may have its program's prefix, as in `participant.log`, so that both programs can share
 * one file. See cli/config_files/config_file.ts for the other accepted syntaxes.
 */

import type { ValueParser } from "@optique/core/valueparser";
import { type Address, isLoopback, isUnspecified, type ListenAddress } from "../../base/address.ts";
import type { Millis } from "../../base/process.ts";
import { readSettings, type Warn } from "../../cli/config_files/config_file.ts";
import { type Entry, FileSchema, withPrefixes } from "../../cli/config_files/file_schema.ts";
import { loadConfig } from "../../cli/config_files/load_config.ts";
import { checkValidUtf8, quote } from "../../cli/quote.ts";
import {
  parseAddress,
  parseLenientAddress,
  parseLenientAddresses,
} from "../../cli/values/address.ts";
import { parseSeconds } from "../../cli/values/numbers.ts";
import { parsePath } from "../../cli/values/path.ts";
import { valueParser } from "../../cli/values/value_parser.ts";
import { withErrorLocation } from "../../os/files.ts";
import { isMemberId, MAX_ID_LENGTH } from "../protocol/messages.ts";

const MAX_FILE_BYTES = 64 * 1024;

/** The prefixes of each program's settings, as in `coordinator.port` or `CLIENT_ID`. */
const COORDINATOR_PREFIXES = ["coordinator", "server"];
const PARTICIPANT_PREFIXES = ["participant", "client", "member"];
const PROGRAM_SECTIONS = [COORDINATOR_PREFIXES, PARTICIPANT_PREFIXES];

const HOST_NAMES = ["host", "host name", "address", "ip", "ip address"];
const BIND_NAMES = ["listen", "listen address", "bind", "bind address"];
const PORT_NAMES = ["port", "port number", "listen port", "tcp port"];
const TD_NAMES = [
  "td",
  "persistence threshold",
  "persistence time threshold",
  "persistence time",
  "persistence",
  "threshold",
  "time threshold",
  "persistence td",
  "td seconds",
  "td in seconds",
];
const ID_NAMES = ["id", "process id", "pid", "uid", "name"];
const LOG_NAMES = [
  "log",
  "log file",
  "log file name",
  "log name",
  "log path",
  "message log",
  "message log file",
  "file",
  "file name",
  "messages",
];

/** The names of the coordinator's address and port that mean the same in both programs' files. */
const COORDINATOR_HOST_NAMES = [
  ...COORDINATOR_PREFIXES,
  ...withPrefixes(COORDINATOR_PREFIXES, HOST_NAMES),
];
const COORDINATOR_PORT_NAMES = withPrefixes(COORDINATOR_PREFIXES, PORT_NAMES);
const COORDINATOR_LIST_NAMES = [...COORDINATOR_HOST_NAMES, "coordinators", "coordinator host port"];

/** Returns the names both without a prefix and with each of these. */
function withOptionalPrefixes(prefixes: readonly string[], names: readonly string[]): string[] {
  return [...names, ...withPrefixes(prefixes, names)];
}

/**
 * Without a prefix, `host` and `port` are the coordinator's. With the participant's prefix, they are
 * the participant's own.
 */
const OWN_ADDRESS_NAMES = withPrefixes(PARTICIPANT_PREFIXES, [...HOST_NAMES, ...PORT_NAMES]);

const COORDINATOR_SCHEMA = new FileSchema({
  fields: {
    port: [...PORT_NAMES, ...COORDINATOR_PORT_NAMES],
    td: withOptionalPrefixes(COORDINATOR_PREFIXES, TD_NAMES),
    listen: withOptionalPrefixes(COORDINATOR_PREFIXES, BIND_NAMES),
    host: [...HOST_NAMES, ...COORDINATOR_HOST_NAMES],
  },
  unusedSettings: [{
    names: [
      ...OWN_ADDRESS_NAMES,
      ...withPrefixes(PARTICIPANT_PREFIXES, [
        ...ID_NAMES,
        ...LOG_NAMES,
        ...COORDINATOR_LIST_NAMES,
        ...COORDINATOR_PORT_NAMES,
      ]),
    ],
  }],
  programSections: PROGRAM_SECTIONS,
  columns: ["port", "td"],
  expected: "the port and td",
});

const PARTICIPANT_SCHEMA = new FileSchema({
  fields: {
    id: [...withOptionalPrefixes(PARTICIPANT_PREFIXES, ID_NAMES), "participant", "member"],
    log: withOptionalPrefixes(PARTICIPANT_PREFIXES, LOG_NAMES),
    coordinator: [
      ...HOST_NAMES,
      ...withOptionalPrefixes(PARTICIPANT_PREFIXES, COORDINATOR_LIST_NAMES),
    ],
    port: withOptionalPrefixes(PARTICIPANT_PREFIXES, COORDINATOR_PORT_NAMES),
  },
  unusedSettings: [
    { names: withPrefixes(COORDINATOR_PREFIXES, [...TD_NAMES, ...BIND_NAMES]) },
    {
      names: OWN_ADDRESS_NAMES,
      warning: 'is ignored: a participant gets its own port from the command "register PORT"',
    },
  ],
  programSections: PROGRAM_SECTIONS,
  columns: ["id", "log", "coordinator", "port"],
  freeTextFields: ["id", "log"],
  expected: "ID, log and coordinator",
});

export interface CoordinatorConfig {
  readonly listen: ListenAddress;
  /** The persistence threshold. */
  readonly tdMs: Millis;
}

export interface ParticipantConfig {
  readonly id: string;
  /** The log file's path as written, relative to the working directory. */
  readonly log: string;
  readonly coordinator: readonly Address[];
}

/**
 * Reads a coordinator's config file.
 *
 * @throws {Error} with a one-line message that names the file and line.
 */
export async function loadCoordinatorConfig(path: string): Promise<CoordinatorConfig> {
  const parse = (text: string) => parseCoordinatorConfig(text, path);
  return await loadConfig("coordinator", path, MAX_FILE_BYTES, parse);
}

/**
 * Parses a coordinator's config file.
 *
 * @throws {SyntaxError} with a one-line message that names the file and line.
 */
export async function parseCoordinatorConfig(
  text: string,
  path: string,
): Promise<CoordinatorConfig> {
  const config = await readSettings(text, path, COORDINATOR_SCHEMA);
  const hostField = config.find("listen") === undefined ? "host" : "listen";
  const host = config.find(hostField);
  const address = readSetting(
    config,
    path,
    host === undefined ? "port" : hostField,
    "the port",
    (text) => {
      if (host === undefined && /^\d+$/.test(text)) return parseAddress(`0.0.0.0:${text}`);
      return parseLenientAddress(withPort(text, host && config.find("port")), 0);
    },
  );
  // Participants' files have the same host, so like one in a machines file it may be public.
  const mayWiden = hostField === "host" && !isUnspecified(address.host) &&
    !isLoopback(address.host);
  const listen = mayWiden ? { ...address, mayWiden } : address;
  return { listen, tdMs: readSetting(config, path, "td", "td in seconds", parseSeconds) };
}

/**
 * Reads a participant's config file.
 *
 * @throws {Error} with a one-line message that names the file and line.
 */
export async function loadParticipantConfig(path: string, warn?: Warn): Promise<ParticipantConfig> {
  const parse = (text: string) => parseParticipantConfig(text, path, warn);
  return await loadConfig("participant", path, MAX_FILE_BYTES, parse);
}

/**
 * Parses a participant's config file.
 *
 * @throws {SyntaxError} with a one-line message that names the file and line.
 */
export async function parseParticipantConfig(
  text: string,
  path: string,
  warn?: Warn,
): Promise<ParticipantConfig> {
  const config = await readSettings(text, path, PARTICIPANT_SCHEMA, warn);
  return {
    id: readSetting(config, path, "id", "the participant's ID", parseMemberId),
    log: readSetting(config, path, "log", "the name of the log file", parsePath),
    coordinator: readSetting(
      config,
      path,
      "coordinator",
      "the coordinator's HOST PORT",
      (text) => parseLenientAddresses(withPort(text, config.find("port"))),
    ),
  };
}

/** Returns whether a file has settings for both programs, even if their values are invalid. */
export async function isSharedConfig(text: string, path: string): Promise<boolean> {
  const coordinator = await readSettings(text, path, COORDINATOR_SCHEMA).catch(() => null);
  const participant = await readSettings(text, path, PARTICIPANT_SCHEMA).catch(() => null);
  const participantValue = participant?.find("id") ?? participant?.find("log");
  if (coordinator?.find("td") === undefined || participantValue === undefined) return false;
  // Bare values fit both schemas too, but the first one is then both the port and the ID.
  return participantValue !== coordinator.find("port");
}

/** @throws {SyntaxError} if the host already has another port. */
function withPort(host: string, port: string | undefined): string {
  if (port === undefined) return host;
  const hostPort = /(?:^[^:]*:|\]:|,[^:,]*:|\s)(\d+)$/.exec(host)?.[1];
  // Among bare values, the line after an address may be a second coordinator's address.
  if (hostPort === undefined || !/^\d+$/.test(port)) return `${host} ${port}`;
  if (hostPort === port) return host;
  throw new SyntaxError(`${quote(host)} conflicts with the port ${quote(port)}: write only one`);
}

/** Reads a setting. If the setting is missing, the error message calls it `label`. */
function readSetting<Field extends string, T>(
  config: Entry<Field>,
  path: string,
  field: Field,
  label: string,
  parse: (text: string) => T,
): T {
  const text = config.find(field);
  const location = `${path}:${config.lineOf(field)}`;
  if (text !== undefined) return withErrorLocation(location, () => parse(text));
  throw new SyntaxError(`${location}: expected ${label}, found the end of the file`);
}

/**
 * Parses an ID: 1 to 64 characters without white space or control characters. It must not start
 * with a hyphen, so that it can't be mistaken for an option.
 *
 * @throws {SyntaxError} If the text is invalid. The message quotes it.
 */
export function parseMemberId(text: string): string {
  checkValidUtf8(text);
  if (isMemberId(text) && !text.startsWith("-")) return text;
  throw new SyntaxError(
    `expected an ID of 1 to ${MAX_ID_LENGTH} characters, without spaces or a hyphen at the start, got ${
      quote(text)
    }`,
  );
}

export function memberIdParser(): ValueParser<"sync", string> {
  return valueParser({ metavar: "ID", example: "a", parse: parseMemberId, format: String });
}
