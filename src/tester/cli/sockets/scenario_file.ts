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
import { quote } from "../../../cli/quote.ts";
import { readTextFile, withErrorLocation } from "../../../os/files.ts";
import { rejectShellOperators, shellSplit } from "../../../os/shell_quote.ts";
import {
  createScenario,
  describeInvalidHosts,
  type LogSource,
  MAX_HOSTS,
  numberedNames,
  type ProgramSpec,
  type Readiness,
  type Role,
  type Scenario,
} from "../../host/sockets/socket_run_host.ts";

const MAX_FILE_BYTES = 2 ** 20;
const MAX_PROGRAMS = 256;
/** A terminal holds 4,095 bytes of a line, and a character takes up to three. */
const MAX_INPUT_LENGTH = 1000;

/** A plain path in the scenario's folder, unlike a shell's command line or a class path. */
const OWN_FILE = /^\{scenario\}\/([\p{L}\p{M}\p{N}_./-]+)$/u;

const OPTIONAL_KEYS = [
  "copies",
  "addresses",
  "hostsOf",
  "environment",
  "input",
  "ready",
  "log",
  "endsRun",
  "relays",
] as const;

type RoleFields =
  & Record<"name" | "command", JsonValue>
  & Partial<Record<typeof OPTIONAL_KEYS[number], JsonValue>>;

/** @throws {Error} if the file can't be read, or a `SyntaxError` with file and line. */
export async function readScenario(path: string): Promise<Scenario> {
  const scenario = parseScenario(await readTextFile(path, MAX_FILE_BYTES), path);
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

/** @throws {SyntaxError} with file and line. */
export function parseScenario(text: string, fileName: string): Scenario {
  const list = JsonValue.parse(text, fileName).object(["roles"]).roles;
  const allFields = list.array().map((role) => role.object(["name", "command"], OPTIONAL_KEYS));
  const roles: Role[] = [];
  const addresses = new Map<string, string>();
  const hostNames = new Set<string>();
  for (const fields of allFields) {
    const hosts = parseHosts(fields, allFields);
    const relays = fields.relays?.boolean() ?? false;
    const role: Role = { name: parseName(fields.name), hosts, relays, ...parseProgram(fields) };
    if (fields.hostsOf === undefined) addHostNames(fields.name, hosts, hostNames);
    if (fields.addresses !== undefined) addAddresses(fields.addresses, hosts, addresses);
    const problem = describeConflict(role, roles) ??
      describeInvalidHosts(createScenario([...roles, role], addresses).hosts);
    if (problem !== null) throw fields.name.error(problem);
    roles.push(role);
  }
  if (roles.every(({ log }) => log === null)) throw list.error("no role has a log");
  return createScenario(roles, addresses);
}

function describeConflict({ name, hosts, log }: Role, earlier: readonly Role[]): string | null {
  if (earlier.some((role) => role.name === name)) return `two roles have the name ${name}`;
  if (earlier.flatMap((role) => role.hosts).length + hosts.length > MAX_PROGRAMS) {
    return `a scenario may have at most ${MAX_PROGRAMS} programs`;
  }
  const other = earlier.find((role) => role.log !== null && role.hosts[0] === hosts[0]);
  if (log === null || other === undefined) return null;
  return `${other.name} and ${name} share a host, which has one log: give one of them log: "none"`;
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

function parseProgram(fields: RoleFields): ProgramSpec {
  const { command, environment, input, ready, log, endsRun } = fields;
  return {
    command: parseCommand(command),
    environment: environment === undefined ? {} : parseEnvironment(environment),
    input: input?.array().map(parseInputLine) ?? [],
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

function parseInputLine(value: JsonValue): string {
  const line = value.string();
  if (line.length <= MAX_INPUT_LENGTH && !/(?!\t)\p{Cc}/u.test(line)) return line;
  throw value.expected(`one line of up to ${plural(MAX_INPUT_LENGTH, "printable character")}`);
}

function parseReadiness(value: JsonValue): Readiness {
  if (value.type === "String" && value.string() !== "") {
    return { kind: "text", text: value.string() };
  }
  if (value.type !== "Object" || value.members().size !== 1) {
    throw value.expected('"TEXT", { port: NUMBER } or { exit: 0 }');
  }
  const { port, exit } = value.object([], ["port", "exit"]);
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
  const isInside = path.split("/").every((name) => !["", ".", ".."].includes(name)) &&
    !/\{(?:machines|scenario|shared)\}/.test(path);
  if (!isInside) throw value.expected("a file inside the host's working folder");
  if (/\*.*[*/]/s.test(path)) throw value.expected("at most one *, in the file's name");
  return path;
}
