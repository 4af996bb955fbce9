/**
 * Reads the file of `--scenario`:
 *
 * ```json5
 * {
 *   roles: [
 *     { name: "manager", command: "./manager", ready: { port: 5680 }, log: "none" },
 *     { name: "peer", copies: 6, command: "./peer {index}", log: { file: "peer*.log" } },
 *   ],
 * }
 * ```
 */

import { existsSync } from "node:fs";
import { dirname, join, normalize, resolve } from "node:path";
import { plural } from "../../../base/plural.ts";
import { JsonValue } from "../../../cli/config_files/json_value.ts";
import { nameList, quote } from "../../../cli/quote.ts";
import { readTextFile, withErrorLocation } from "../../../os/files.ts";
import { rejectShellOperators, shellSplit } from "../../../os/shell_quote.ts";
import { describeInvalidHosts, MAX_HOSTS } from "../../protocol/sockets/addresses.ts";
import {
  BUILT_IN_KEYS,
  createScenario,
  instantiate,
  type LogSource,
  numberedNames,
  type ProgramSpec,
  type Readiness,
  type Role,
  type Scenario,
  type ScenarioFile,
} from "../../protocol/sockets/scenario.ts";
import {
  givenOptions,
  isGiven,
  parseTestFlags,
  type RoleCommand,
  type TestFlags,
} from "../test_options.ts";
import { parseLine, parseScript } from "./script_file.ts";

const MAX_FILE_BYTES = 2 ** 20;
const MAX_PROGRAMS = 256;

/** A plain path in the scenario's folder, unlike a shell's command line or a class path. */
const OWN_FILE = /^\{scenario\}\/([\p{L}\p{M}\p{N}_./-]+)$/u;

const OPTIONAL_KEYS = [
  "command",
  "copies",
  "addresses",
  "hostsOf",
  "environment",
  "placeholders",
  "files",
  "input",
  "ready",
  "log",
  "endsRun",
  "relays",
] as const;

type RoleFields =
  & Record<"name", JsonValue>
  & Partial<Record<typeof OPTIONAL_KEYS[number], JsonValue>>;

export interface ParsedScenario extends Scenario {
  /** Defaults for the command line. */
  readonly options: Partial<TestFlags>;
  /** The addresses that the file gives its hosts. */
  readonly fixedAddresses: readonly string[];
}

/** @throws {Error} if the file can't be read, or a `SyntaxError` with file and line. */
export async function readScenario(
  path: string,
  commands: readonly RoleCommand[] = [],
): Promise<ParsedScenario> {
  const scenario = parseScenario(await readTextFile(path, MAX_FILE_BYTES), path, commands);
  const folder = dirname(resolve(path));
  checkOwnFiles(scenario.roles, folder, path);
  return { ...scenario, folder };
}

/** A role that lacks one of the scenario's own files would fail, and the student would be blamed. */
function checkOwnFiles(roles: readonly Role[], folder: string, fileName: string): void {
  for (const [index, role] of roles.entries()) {
    const isBuildStep = role.ready.kind === "exit";
    for (const word of role.command) {
      const file = OWN_FILE.exec(word)?.[1];
      if (file === undefined || existsSync(join(folder, file))) continue;
      const isOutput = isBuildStep && roles.slice(index + 1).some((later) => mentions(later, word));
      if (isOutput) continue;
      throw new SyntaxError(`${fileName}: role ${role.name} needs ${quote(file)} beside this file`);
    }
    if (isBuildStep && mentions(role, "{scenario}")) return; // It may create any file there.
  }
}

function mentions({ command, environment, input }: Role, text: string): boolean {
  return [...command, ...Object.values(environment), ...input].some((word) => word.includes(text));
}

/**
 * @param commands They replace those of the file.
 * @throws {SyntaxError} with file and line.
 */
export function parseScenario(
  text: string,
  fileName: string,
  commands: readonly RoleCommand[] = [],
): ParsedScenario {
  const file = JsonValue.parse(text, fileName)
    .object(["roles"], ["script", "options", "unchecked"]);
  const allFields = file.roles.array().map((role) => role.object(["name"], OPTIONAL_KEYS));
  const roleNames = allFields.map(({ name }) => parseName(name));
  const stray = commands.find(({ name }) => !roleNames.includes(name));
  if (stray !== undefined) {
    throw file.roles.error(`--role names ${stray.name}, but the roles are ${nameList(roleNames)}`);
  }
  const roles: Role[] = [];
  const addresses = new Map<string, string>();
  const hostNames = new Set<string>();
  for (const [index, fields] of allFields.entries()) {
    const assigned = commands.find(({ name }) => name === roleNames[index]);
    const role = parseRole(fields, allFields, assigned);
    if (fields.hostsOf === undefined || role.guestOf !== undefined) {
      addHostNames(fields.name, role.hosts, hostNames);
    }
    if (fields.addresses !== undefined) addAddresses(fields.addresses, role.hosts, addresses);
    const problem = describeConflict(role, roles) ??
      describeInvalidHosts(createScenario([...roles, role], addresses).hosts);
    if (problem !== null) throw fields.name.error(problem);
    roles.push(role);
  }
  if (roles.every(({ log }) => log === null)) throw file.roles.error("no role has a log");
  const scenario = createScenario(roles, addresses);
  checkPaths(scenario, allFields);
  return {
    ...scenario,
    script: file.script === undefined ? [] : parseScript(file.script, roles),
    unchecked: file.unchecked?.array().map(parseLine) ?? [],
    options: file.options === undefined ? {} : parseDefaults(file.options),
    fixedAddresses: [...addresses.values()],
  };
}

function parseDefaults(value: JsonValue): Partial<TestFlags> {
  const text = value.string();
  const flags = withErrorLocation(value.location, () => parseTestFlags(shellSplit(text)));
  const { link, topology, timeMs, settleMs, timeoutMs, deliveries, pattern, ...others } = flags;
  const options = { link, topology, timeMs, settleMs, timeoutMs, deliveries, pattern };
  if (!Object.values(others).some(isGiven)) return givenOptions(options);
  throw value.error(
    "a scenario can set only --link, --topology, --time, --settle, --timeout, --deliveries " +
      "and --pattern",
  );
}

function parseRole(
  fields: RoleFields,
  allFields: readonly RoleFields[],
  assigned: RoleCommand | undefined,
): Role {
  const name = parseName(fields.name);
  const hosts = parseHosts(fields, allFields);
  const placeholders = parsePlaceholders(fields.placeholders, hosts.length);
  const known = [...BUILT_IN_KEYS, ...placeholders.keys()].map((key) => `{${key}}`);
  const unknown = assigned?.text.match(/(?<!\$)\{\w+\}/g)?.find((word) => !known.includes(word));
  if (unknown !== undefined) {
    throw fields.name.error(`--role ${name} uses ${unknown}, but it has only ${known.join(", ")}`);
  }
  const role: Role = {
    name,
    hosts,
    placeholders,
    isAssigned: assigned !== undefined,
    relays: fields.relays?.boolean() ?? false,
    ...parseProgram(fields, assigned),
  };
  if (!isSecondLog(fields, allFields)) return role;
  const hasCopies = hosts[0] !== fields.hostsOf!.string();
  return { ...role, guestOf: hosts, hosts: hasCopies ? numberedNames(name, hosts.length) : [name] };
}

/** Whether a role brings a log to hosts that have their owner's, or an earlier role's. */
function isSecondLog(fields: RoleFields, allFields: readonly RoleFields[]): boolean {
  const hasLog = ({ log }: RoleFields): boolean =>
    log === undefined || parseLogSource(log) !== null;
  const owner = fields.hostsOf?.string();
  const position = allFields.indexOf(fields);
  return owner !== undefined && hasLog(fields) &&
    allFields.some((other, i) =>
      hasLog(other) &&
      (other.name.string() === owner || i < position && other.hostsOf?.string() === owner)
    );
}

function describeConflict({ name, hosts }: Role, earlier: readonly Role[]): string | null {
  if (earlier.some((role) => role.name === name)) return `two roles have the name ${name}`;
  return earlier.flatMap((role) => role.hosts).length + hosts.length > MAX_PROGRAMS
    ? `a scenario may have at most ${MAX_PROGRAMS} programs`
    : null;
}

/** Checks the paths with their placeholders replaced. One file read as two logs would always agree. */
function checkPaths(scenario: Scenario, allFields: readonly RoleFields[]): void {
  const { instances } = instantiate(scenario, { machines: "{machines}", shared: "{shared}" }, []);
  const taken = new Set<string>();
  for (const { role, host, log, files } of instances) {
    const { name } = allFields[role]!;
    for (const { path } of log?.kind === "file" ? [log, ...files] : files) {
      if (!isInsideFolder(path)) throw name.error(`${quote(path)} isn't inside the working folder`);
      const key = `${scenario.hosts[host]!.folderOwner}/${path}`;
      if (taken.has(key)) {
        throw name.error(`two logs or files in a folder are called ${quote(path)}`);
      }
      taken.add(key);
    }
  }
}

function parseName(value: JsonValue): string {
  if (/^\w[\w.-]{0,63}$/.test(value.string())) return value.string();
  throw value.expected("a name of up to 64 letters, digits, dots and hyphens");
}

function parseHosts(fields: RoleFields, allFields: readonly RoleFields[]): string[] {
  const { name, copies, addresses, hostsOf } = fields;
  if (hostsOf === undefined) {
    const prefix = parseName(name);
    return copies === undefined ? [prefix] : numberedNames(prefix, copies.integer(1, MAX_HOSTS));
  }
  const surplus = copies ?? addresses;
  if (surplus !== undefined) throw surplus.error("a role with hostsOf has no copies or addresses");
  const owner = allFields.find((other) => other.name.string() === hostsOf.string());
  if (owner !== undefined && owner.hostsOf === undefined) return parseHosts(owner, allFields);
  throw hostsOf.expected("the name of a role that has its own hosts");
}

function addHostNames(value: JsonValue, hosts: readonly string[], names: Set<string>): void {
  for (const name of hosts) {
    if (names.has(name)) throw value.error(`two hosts have the name ${name}`);
    names.add(name);
  }
}

function addAddresses(
  list: JsonValue,
  hosts: readonly string[],
  addresses: Map<string, string>,
): void {
  const values = list.array();
  if (values.length !== hosts.length) {
    throw list.expected(
      `${plural(hosts.length, "address", "addresses")}, one for each of the copies`,
    );
  }
  for (const [index, value] of values.entries()) {
    const address = value.string();
    if (describeInvalidHosts([{ name: "host", address }]) !== null) {
      throw value.expected("an IPv4 address, other than a loopback or multicast one");
    }
    if (addresses.values().some((other) => other === address)) {
      throw value.error(`two hosts have the address ${address}: roles share a host with hostsOf`);
    }
    addresses.set(hosts[index]!, address);
  }
}

function parseProgram(fields: RoleFields, assigned: RoleCommand | undefined): ProgramSpec {
  const { name, environment, input, files, ready, log, endsRun } = fields;
  const ownCommand = fields.command && parseCommand(fields.command);
  const command = assigned?.command ?? ownCommand;
  if (command === undefined) {
    throw name.error(`"command" is missing: give it with --role ${name.string()}=COMMAND`);
  }
  return {
    command,
    environment: environment === undefined ? {} : parseEnvironment(environment),
    input: input?.array().map(parseLine) ?? [],
    files: files === undefined ? [] : parseFiles(files),
    ready: ready === undefined ? { kind: "start" } : parseReadiness(ready),
    log: log === undefined ? { kind: "stdout" } : parseLogSource(log),
    endsRun: endsRun?.boolean() ?? false,
  };
}

function parseCommand(value: JsonValue): ProgramSpec["command"] {
  const [program, ...args] = value.type === "Array"
    ? value.array().map((word) => word.string())
    : splitCommand(value.string(), value.location);
  if (!program) throw value.expected("a command");
  return [program, ...args];
}

function splitCommand(text: string, location: string): string[] {
  return withErrorLocation(location, () => {
    const words = shellSplit(text);
    rejectShellOperators(words);
    return words;
  });
}

function parseEnvironment(object: JsonValue): Record<string, string> {
  const variables = object.members().entries().map(([name, value]) => {
    if (/^[a-z_]\w*$/i.test(name)) return [name, value.string()];
    throw value.error(`${quote(name)} can't be the name of a variable`);
  });
  return Object.fromEntries(variables);
}

function parsePlaceholders(object: JsonValue | undefined, copies: number): Role["placeholders"] {
  const placeholders = new Map<string, string[]>();
  for (const [name, value] of object?.members() ?? []) {
    if (!/^\w+$/.test(name) || BUILT_IN_KEYS.includes(name)) {
      throw value.error(`${quote(name)} can't be the name of a new placeholder`);
    }
    const values = value.type === "Array" ? value.array() : Array<JsonValue>(copies).fill(value);
    if (values.length !== copies) throw value.expected(`one text, or ${copies}: one for each copy`);
    placeholders.set(name, values.map(parseLine));
  }
  return placeholders;
}

function parseFiles(object: JsonValue): ScenarioFile[] {
  return [...object.members()].map(([path, value]) => {
    const appends = value.type === "Object";
    const lines = (appends ? value.object(["append"]).append : value).array();
    const text = lines.map((line) => `${line.string()}\n`).join("");
    return { path: normalize(path), text, appends };
  });
}

function parseReadiness(value: JsonValue): Readiness {
  if (value.type === "String" && value.string() !== "") {
    return { kind: "text", text: value.string() };
  }
  if (value.type !== "Object" || value.members().size !== 1) {
    throw value.expected('"TEXT", { port: NUMBER } or { exit: 0 }');
  }
  const { port, exit } = value.object([], ["port", "exit"]);
  if (port?.type === "String" && port.string() === "any") return { kind: "port", port: "any" };
  if (port !== undefined) return { kind: "port", port: port.integer(1, 65_535) };
  exit!.integer(0, 0);
  return { kind: "exit" };
}

function parseLogSource(value: JsonValue): LogSource | null {
  if (value.type === "Object") {
    return { kind: "file", path: parseLogPath(value.object(["file"]).file) };
  }
  const kind = value.type === "String" ? value.string() : null;
  if (kind === "stdout" || kind === "stderr") return { kind };
  if (kind === "none") return null;
  throw value.expected('"stdout", "stderr", "none" or { file: "PATH" }');
}

function parseLogPath(value: JsonValue): string {
  const path = normalize(value.string());
  if (!isInsideFolder(path)) throw value.expected("a file inside the host's working folder");
  if (/\*.*[*/]/s.test(path)) throw value.expected("at most one *, in the file's name");
  return path;
}

function isInsideFolder(path: string): boolean {
  return path.split("/").every((name) => !["", ".", ".."].includes(name)) &&
    !/\{(?:machines|scenario|shared)\}/.test(path);
}
