/**
 * Config files of coordinators and participants: a value a line, or settings with names.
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
 * `typed_files` says in which other ways people may write them.
 *
 * @module
 */

import type { ValueParser } from "@optique/core/valueparser";
import { quote, refuseDamaged } from "../../core/cli/quote.ts";
import { type Entry, FileKind } from "../../core/cli/typed_files/file_kind.ts";
import { readSettings, type Warn } from "../../core/cli/typed_files/typed_file.ts";
import {
  parseAddress,
  parseTypedAddress,
  parseTypedAddresses,
} from "../../core/cli/values/address.ts";
import { parseSeconds } from "../../core/cli/values/numbers.ts";
import { parsePath } from "../../core/cli/values/path.ts";
import { valueParser } from "../../core/cli/values/value_parser.ts";
import type { Address } from "../../core/protocol/address.ts";
import { inContext, readTextFile } from "../../core/host/files.ts";
import type { Millis } from "../../core/protocol/process.ts";
import { isMemberId, MAX_ID } from "../protocol/messages.ts";

/** The longest file that is read, in bytes. */
const LONGEST_FILE_BYTES = 64 * 1024;

/** What people call the coordinator's machine, or its address there. */
const HOST_WORDS = ["ip", "IP address", "server", "server ip", "server host", "host name"];
const COORDINATOR_WORDS = ["ip", "ip address", "host", "host name"].map((word) =>
  `coordinator ${word}`
);

const COORDINATOR = new FileKind({
  fields: {
    port: ["coordinator port", "server port", "listen port", "tcp port"],
    td: [
      "persistence threshold", "persistence time threshold", "persistence", "threshold",
      "time threshold", "persistence td", "td seconds", "td in seconds",
    ],
    listen: [
      "host", "address", "listen address", "bind", "bind address", "coordinator",
      "coordinator address", ...HOST_WORDS, ...COORDINATOR_WORDS,
    ],
  },
  columns: ["port", "td"],
  expected: "the port and td",
});

const PARTICIPANT = new FileKind({
  fields: {
    id: [
      "participant id",
      "participant",
      "member id",
      "member",
      "process id",
      "pid",
      "uid",
      "name",
    ],
    log: [
      "log file", "log file name", "log name", "log path", "message log", "message log file",
      "file", "file name", "messages",
    ],
    coordinator: [
      
        "coordinators",
        "coordinator address",
        "coordinator host port",
        "host",
        "address",
        "server address",
      ...HOST_WORDS, ...COORDINATOR_WORDS,
    ],
    port: ["coordinator port", "server port"],
  },
  columns: ["id", "log", "coordinator", "port"],
  texts: ["id", "log"],
  expected: "ID, log and coordinator",
});

/** What a coordinator needs to know. */
export interface CoordinatorConfig {
  readonly listen: Address;
  /** The persistence threshold. */
  readonly tdMs: Millis;
}

/** What a participant needs to know. */
export interface ParticipantConfig {
  readonly id: string;
  /** As it is written: from the folder in which the program is started. */
  readonly log: string;
  /** One or several. */
  readonly coordinator: readonly Address[];
}

/**
 * Reads the config file of a coordinator.
 *
 * @throws {Error} in one line with file and line, if it is wrong.
 */
export async function loadCoordinatorConfig(path: string): Promise<CoordinatorConfig> {
  return await parseCoordinatorConfig(await readTextFile(path, LONGEST_FILE_BYTES), path);
}

/**
 * Reads the text of a coordinator's config file.
 *
 * @throws {SyntaxError} in one line with file and line, if it is wrong.
 */
export async function parseCoordinatorConfig(
  text: string,
  path: string,
): Promise<CoordinatorConfig> {
  const config = await readSettings(text, path, COORDINATOR);
  const host = config.find("listen");
  const listen = valueOf(
    config,
    path,
    host === undefined ? "port" : "listen",
    "the port",
    (text) => {
      if (host === undefined && /^\d+$/.test(text)) return parseAddress(`0.0.0.0:${text}`);
      return parseTypedAddress(withPort(text, host && config.find("port")), 0);
    },
  );
  return { listen, tdMs: valueOf(config, path, "td", "td in seconds", parseSeconds) };
}

/**
 * Reads the config file of a participant.
 *
 * @throws {Error} in one line with file and line, if it is wrong.
 */
export async function loadParticipantConfig(path: string, warn?: Warn): Promise<ParticipantConfig> {
  return await parseParticipantConfig(await readTextFile(path, LONGEST_FILE_BYTES), path, warn);
}

/**
 * Reads the text of a participant's config file.
 *
 * @throws {SyntaxError} in one line with file and line, if it is wrong.
 */
export async function parseParticipantConfig(
  text: string,
  path: string,
  warn?: Warn,
): Promise<ParticipantConfig> {
  const config = await readSettings(text, path, PARTICIPANT, warn);
  return {
    id: valueOf(config, path, "id", "the participant's ID", parseMemberId),
    log: valueOf(config, path, "log", "the name of the log file", parsePath),
    coordinator: valueOf(
      config,
      path,
      "coordinator",
      "the coordinator's HOST PORT",
      (text) => parseTypedAddresses(withPort(text, config.find("port"))),
    ),
  };
}

function withPort(host: string, port: string | undefined): string {
  return port === undefined ? host : `${host} ${port}`;
}

/** Reads a setting. `what` names it in the error message if it is missing. */
function valueOf<Field extends string, T>(
  config: Entry<Field>,
  path: string,
  field: Field,
  what: string,
  parse: (text: string) => T,
): T {
  const text = config.find(field);
  const place = `${path}:${config.lineOf(field)}`;
  if (text !== undefined) return inContext(place, () => parse(text));
  throw new SyntaxError(`${place}: expected ${what}, found the end of the file`);
}

/**
 * Reads an ID: 1 to 64 characters without white space and control characters, the first of them no
 * hyphen, so that it can't be taken for an option.
 *
 * @throws {SyntaxError} If the text is anything else; the message quotes it.
 */
export function parseMemberId(text: string): string {
  refuseDamaged(text);
  if (isMemberId(text) && !text.startsWith("-")) return text;
  throw new SyntaxError(
    `expected an ID of 1 to ${MAX_ID} characters, without spaces or a hyphen at the start, got ${
      quote(text)
    }`,
  );
}

/** A value parser for the ID of a participant. */
export function memberId(): ValueParser<"sync", string> {
  return valueParser({ metavar: "ID", example: "a", parse: parseMemberId, format: String });
}
