/** A scenario says which socket programs run on which hosts, and in which order they start. */

import { machineOf, type VirtualHost } from "./addresses.ts";
import type { Step } from "./script.ts";

/** Where a program records its deliveries. A path may have `*` in its last part. */
export type LogSource =
  | { readonly kind: "stdout" | "stderr" }
  | { readonly kind: "file"; readonly path: string };

/** A program is ready once it has started, printed a text, bound a port, or exited with code 0. */
export type Readiness =
  | { readonly kind: "start" | "exit" }
  | { readonly kind: "text"; readonly text: string }
  | { readonly kind: "port"; readonly port: number | "any" };

/** A file that is written into a program's working folder before the run. */
export interface ScenarioFile {
  readonly path: string;
  readonly text: string;
  /** Whether the text is added to the programs' own file, instead of replacing it. */
  readonly appends: boolean;
}

/** How to run a program. */
export interface ProgramSpec {
  readonly command: readonly [string, ...string[]];
  readonly environment: Readonly<Record<string, string>>;
  /** The lines that are typed. */
  readonly input: readonly string[];
  readonly files: readonly ScenarioFile[];
  readonly ready: Readiness;
  readonly log: LogSource | null;
  /** Whether the run ends once all programs with this flag have exited. */
  readonly endsRun: boolean;
}

/** A program that runs once on each of some hosts. Its texts may have placeholders. */
export interface Role extends ProgramSpec {
  readonly name: string;
  /** The names of its hosts, which other roles may share. A host has at most one log. */
  readonly hosts: readonly string[];
  /**
   * The hosts whose addresses and folders its own hosts use. A second log on a machine needs a host
   * of its own, because checkers and faults tell logs apart by their hosts.
   */
  readonly guestOf?: readonly string[];
  /** Its own placeholders, each with a value for each copy. */
  readonly placeholders: ReadonlyMap<string, readonly string[]>;
  /** Whether `--role` has set its command. */
  readonly isAssigned: boolean;
  /** Whether the hosts with logs may get their messages from this role, as from a sequencer. */
  readonly relays: boolean;
}

export interface Host extends VirtualHost {
  readonly hasLog: boolean;
  readonly isRelay: boolean;
  /** The name of the host whose working folder it uses. */
  readonly folderOwner: string;
}

export interface Scenario {
  /** In start order. */
  readonly roles: readonly Role[];
  /** Those with logs come first. Faults and links refer to a host by its position here. */
  readonly hosts: readonly Host[];
  readonly script: readonly Step[];
  /** The rules of the task that no check covers. */
  readonly unchecked: readonly string[];
  /** The absolute path of the scenario file's folder, if there is a file. */
  readonly folder?: string;
}

/** One copy of a role, with its placeholders replaced. */
export interface Instance extends ProgramSpec {
  /** What messages call it: `peer2`, or `server on manager`. */
  readonly label: string;
  /** Positions in the scenario's lists. */
  readonly role: number;
  readonly host: number;
  /** The first host with its address. */
  readonly machine: number;
  /** Whether it belongs to the test, rather than to the programs under test. */
  readonly isHelper: boolean;
}

/** The port in the `{machines}` file. Hosts that share an address get the following ports. */
export const MACHINES_PORT = 5000;

/** Hosts without a fixed address are numbered from 1 in this subnet. */
const DEFAULT_SUBNET = "10.0.0";

/** @param fixedAddresses By host name. The other hosts get the first free addresses. */
export function createScenario(
  roles: readonly Role[],
  fixedAddresses: ReadonlyMap<string, string> = new Map(),
): Scenario {
  const loggingNames = roles.filter(({ log }) => log !== null).flatMap(({ hosts }) => hosts);
  const names = new Set([...loggingNames, ...roles.flatMap(({ hosts }) => hosts)]);
  const takenAddresses = new Set(fixedAddresses.values());
  const freeAddresses = [...names].map((_, index) => `${DEFAULT_SUBNET}.${index + 1}`)
    .filter((address) => !takenAddresses.has(address));
  const owners = new Map(
    roles.flatMap(({ hosts, guestOf = hosts }) => hosts.map((name, i) => [name, guestOf[i]!])),
  );
  const addresses = new Map(fixedAddresses);
  const hosts = [...names].map((name, index): Host => ({
    name,
    address: addresses.getOrInsertComputed(owners.get(name)!, () => freeAddresses.shift()!),
    hasLog: index < loggingNames.length,
    isRelay: roles.some((role) => role.relays && role.hosts.includes(name)),
    folderOwner: owners.get(name)!,
  }));
  return { roles, hosts, script: [], unchecked: [] };
}

/** Gives all hosts one address, so that they share `localhost`. They keep their folders. */
export function onOneHost(scenario: Scenario, address = scenario.hosts[0]!.address): Scenario {
  return { ...scenario, hosts: scenario.hosts.map((host) => ({ ...host, address })) };
}

/** Returns the scenario of a command line: hosts `n0`, `n1` and so on, which log to stdout. */
export function commandScenario(command: ProgramSpec["command"], copies: number): Scenario {
  return createScenario([{
    name: "n",
    hosts: numberedNames("n", copies),
    command,
    environment: {},
    input: [],
    files: [],
    placeholders: new Map(),
    isAssigned: false,
    ready: { kind: "start" },
    log: { kind: "stdout" },
    endsRun: false,
    relays: false,
  }]);
}

export function numberedNames(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, index) => `${prefix}${index}`);
}

/** Returns the content of the `{machines}` file, which lists the hosts that have logs. */
export function formatMachines({ hosts }: Scenario): string {
  return hosts.filter(({ hasLog }) => hasLog).map(({ name, address }, index) => {
    const earlier = hosts.slice(0, index).filter((other) => other.address === address);
    return `${name} ${address}:${MACHINES_PORT + earlier.length}\n`;
  }).join("");
}

/** The temporary paths that placeholders stand for. */
export interface RunPaths {
  readonly machines: string;
  /** A folder that all hosts may write to. */
  readonly shared: string;
}

/** The names of the placeholders that every scenario file may use. */
export const BUILT_IN_KEYS = ["index", "name", "address", "machines", "shared", "scenario"];

export const PLACEHOLDER = /\{(\w+)\}/g;

/** A role on one of its hosts. */
export interface Copy {
  readonly role: Role;
  /** Its position among the role's copies. */
  readonly index: number;
  /** The name of its host. */
  readonly name: string;
}

/** Returns the copies of all roles, in start order. A program's number is its position here. */
export function listCopies(roles: readonly Role[]): Copy[] {
  return roles.flatMap((role) => role.hosts.map((name, index) => ({ role, index, name })));
}

/**
 * Returns the programs and the script of a run, with their placeholders replaced.
 *
 * @param programFiles The names in the programs' folder.
 */
export function instantiate(
  scenario: Scenario,
  paths: RunPaths,
  programFiles: readonly string[],
): { instances: Instance[]; script: Step[] } {
  const { roles, hosts } = scenario;
  const copies = listCopies(roles);
  const replacers = copies.map((copy) => createReplacer(scenario, paths, copy));
  const instances = copies.map(({ role, index, name }, program): Instance => {
    const isOwnHost = name === role.name || name === `${role.name}${index}`;
    const host = hosts.findIndex((each) => each.name === name);
    return {
      ...replaceTexts(role, replacers[program]!),
      label: isOwnHost ? name : `${role.name} on ${name}`,
      role: roles.indexOf(role),
      host,
      machine: machineOf(hosts, host),
      isHelper: isHelper(role, programFiles),
    };
  });
  const script = scenario.script.map((step): Step => {
    if (step.kind !== "type") return step;
    const lines = step.lines.map(({ program, text }) => (
      { program, text: replacers[program]!(text) }
    ));
    return { ...step, lines };
  });
  return { instances, script };
}

/** A role without a log is a helper, unless something shows that it runs a program under test. */
function isHelper(role: Role, programFiles: readonly string[]): boolean {
  if (role.log !== null || role.isAssigned) return false;
  if (role.command.some((word) => word.includes("{scenario}"))) return true;
  if (role.ready.kind === "exit") return false;
  // The first parts of relative paths, also in a shell's command line or a class path.
  const names = role.command.flatMap((word) => word.split(/[\s"':=]+/))
    .map((path) => path.replace(/^\.\//, "").split("/")[0]!).filter(Boolean);
  // Java's classes and Python's modules are named without their extensions.
  return !programFiles.some((file) => names.includes(file) || names.includes(file.split(".")[0]!));
}

function createReplacer(
  { hosts, folder }: Scenario,
  { machines, shared }: RunPaths,
  { role, index, name }: Copy,
): (text: string) => string {
  const { address } = hosts.find((host) => host.name === name)!;
  const paths = folder === undefined ? { machines } : { machines, shared, scenario: folder };
  const values = new Map(Object.entries({ index: `${index}`, name, address, ...paths }));
  for (const [key, ownValues] of role.placeholders) values.set(key, ownValues[index]!);
  return (text) => text.replace(PLACEHOLDER, (match, key: string) => values.get(key) ?? match);
}

function replaceTexts(spec: ProgramSpec, replace: (text: string) => string): ProgramSpec {
  const { command: [program, ...args], environment, input, files, ready, log, endsRun } = spec;
  return {
    command: [replace(program), ...args.map(replace)],
    environment: Object.fromEntries(
      Object.entries(environment).map(([name, value]) => [name, replace(value)]),
    ),
    input: input.map(replace),
    files: files.map((file) => ({ ...file, path: replace(file.path), text: replace(file.text) })),
    ready: ready.kind === "text" ? { kind: "text", text: replace(ready.text) } : ready,
    log: log?.kind === "file" ? { kind: "file", path: replace(log.path) } : log,
    endsRun,
  };
}
