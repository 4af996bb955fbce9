/** A scenario says which socket programs run on which hosts, and in which order they start. */

import type { VirtualHost } from "./addresses.ts";

/** Where a program records its deliveries. A path may have `*` in its last part. */
export type LogSource =
  | { readonly kind: "stdout" | "stderr" }
  | { readonly kind: "file"; readonly path: string };

/** A program is ready once it has started, printed a text, bound a port, or exited with code 0. */
export type Readiness =
  | { readonly kind: "start" | "exit" }
  | { readonly kind: "text"; readonly text: string }
  | { readonly kind: "port"; readonly port: number };

/** How to run a program. */
export interface ProgramSpec {
  readonly command: readonly [string, ...string[]];
  readonly environment: Readonly<Record<string, string>>;
  /** The lines that are typed. */
  readonly input: readonly string[];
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
  /** Whether the hosts with logs may get their messages from this role, as from a sequencer. */
  readonly relays: boolean;
}

export interface Host extends VirtualHost {
  readonly hasLog: boolean;
  readonly isRelay: boolean;
}

export interface Scenario {
  /** In start order. */
  readonly roles: readonly Role[];
  /** Those with logs come first. Faults and links refer to a host by its position here. */
  readonly hosts: readonly Host[];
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
}

/** The port of every host in the `{machines}` file. */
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
  const hosts = [...names].map((name, index): Host => ({
    name,
    address: fixedAddresses.get(name) ?? freeAddresses.shift()!,
    hasLog: index < loggingNames.length,
    isRelay: roles.some((role) => role.relays && role.hosts.includes(name)),
  }));
  return { roles, hosts };
}

/** Returns the scenario of a command line: hosts `n0`, `n1` and so on, which log to stdout. */
export function commandScenario(command: ProgramSpec["command"], copies: number): Scenario {
  return createScenario([{
    name: "n",
    hosts: numberedNames("n", copies),
    command,
    environment: {},
    input: [],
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
  return hosts.filter(({ hasLog }) => hasLog)
    .map(({ name, address }) => `${name} ${address}:${MACHINES_PORT}\n`).join("");
}

/** The temporary paths that placeholders stand for. */
export interface RunPaths {
  readonly machines: string;
  /** A folder that all hosts may write to. */
  readonly shared: string;
}

/** Returns the copies of all roles, in start order. */
export function instantiate(
  { roles, hosts, folder }: Scenario,
  { machines, shared }: RunPaths,
): Instance[] {
  const paths = folder === undefined ? { machines } : { machines, shared, scenario: folder };
  return roles.flatMap((role, roleIndex) =>
    role.hosts.map((name, index): Instance => {
      const host = hosts.findIndex((candidate) => candidate.name === name);
      const { address } = hosts[host]!;
      const isOwnHost = name === role.name || name === `${role.name}${index}`;
      return {
        ...replacePlaceholders(role, { index: `${index}`, name, address, ...paths }),
        label: isOwnHost ? name : `${role.name} on ${name}`,
        role: roleIndex,
        host,
      };
    })
  );
}

function replacePlaceholders(
  spec: ProgramSpec,
  values: Readonly<Record<string, string | undefined>>,
): ProgramSpec {
  const replace = (text: string): string =>
    text.replace(
      /\{(\w+)\}/g,
      (match, key: string) => Object.hasOwn(values, key) ? values[key]! : match,
    );
  const { command: [program, ...args], environment, input, ready, log, endsRun } = spec;
  return {
    command: [replace(program), ...args.map(replace)],
    environment: Object.fromEntries(
      Object.entries(environment).map(([name, value]) => [name, replace(value)]),
    ),
    input: input.map(replace),
    ready: ready.kind === "text" ? { kind: "text", text: replace(ready.text) } : ready,
    log: log?.kind === "file" ? { kind: "file", path: replace(log.path) } : log,
    endsRun,
  };
}
