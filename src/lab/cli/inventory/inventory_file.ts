/**
 * Parses inventory files, which list the hosts of an experiment and their roles.
 *
 * ```text
 * # HOST                  REGION           ROLES                 KEY=VALUE
 * ubuntu@203.0.113.10     us-east-1        manager,compare,peer
 * tokyo                   ap-northeast-1   peer                  address=203.0.113.30 port=5690
 * ```
 *
 * See cli/config_files/config_file.ts for the other accepted formats.
 */

import {
  type Address,
  DEFAULT_MANAGER_PORT,
  DEFAULT_PEER_PORT,
  formatAddress,
  isUnspecified,
} from "../../../base/address.ts";
import { readEntries, type Warn } from "../../../cli/config_files/config_file.ts";
import { type Entry, FileSchema } from "../../../cli/config_files/file_schema.ts";
import { inputError } from "../../../cli/exit_codes.ts";
import { quote } from "../../../cli/quote.ts";
import type { Terminal } from "../../../cli/terminal/terminal.ts";
import { readSharedTopology } from "../../../cli/topology_file.ts";
import { parseAddress } from "../../../cli/values/address.ts";
import { parseName } from "../../../cli/values/keywords.ts";
import { checkRegion } from "../../../net/emulation/topology.ts";
import { readTextFile, withErrorLocation } from "../../../os/files.ts";
import { type Role, ROLES } from "../../protocol/messages.ts";

/** One line of an inventory. */
export interface InventoryHost {
  /** The destination to pass to ssh: `[user@]host`, or an alias from the ssh configuration. */
  readonly host: string;
  readonly region: string;
  readonly roles: ReadonlySet<Role>;
  /** The advertised address of the host's peer process. */
  readonly peer: Address;
  /** The advertised address of the manager; only meaningful if the manager runs on this host. */
  readonly manager: Address;
  /** The name of the host's peer process. */
  readonly name: string;
  /** The line number, starting at 1. */
  readonly line: number;
}

/** The hosts of an experiment, indexed by role. */
export interface Inventory {
  readonly file: string;
  /** All hosts, in file order. */
  readonly hosts: readonly InventoryHost[];
  readonly manager: InventoryHost;
  readonly compare: InventoryHost;
  /** Never empty. */
  readonly peers: readonly InventoryHost[];
}

const MAX_PEERS = 200;
const MAX_FILE_BYTES = 2 ** 20;

const HOST_PATTERN = /^(?:[A-Za-z0-9_.:%][A-Za-z0-9_.:%-]*@)?[A-Za-z0-9_.:%][A-Za-z0-9_.:%-]*$/;
/** Matches an unquoted list of roles, which a CSV reader would split into several columns. */
const UNQUOTED_ROLES_PATTERN = new RegExp(
  `,((?:${ROLES.join("|")})(?:,(?:${ROLES.join("|")}))+)(?=,|$)`,
);
const REGION_PATTERN = /^[A-Za-z0-9._][A-Za-z0-9._-]{0,63}$/;
/** The keys allowed in KEY=VALUE pairs after the columns. */
const OPTIONAL_KEYS = ["address", "port", "manager-port", "name"] as const;

type Field = "host" | "region" | "roles" | typeof OPTIONAL_KEYS[number];

const INVENTORY_SCHEMA = new FileSchema<Field>({
  fields: {
    host: ["ssh", "ssh host", "host name", "machine", "server", "vm"],
    region: ["zone", "location", "place"],
    roles: ["role"],
    address: ["addr", "ip", "IP address", "private IP", "internal IP"],
    port: ["peer port"],
    "manager-port": [],
    name: ["process", "process name", "peer name"],
  },
  columns: ["host", "region", "roles"],
  lists: ["hosts", "machines", "servers", "inventory"],
  expected: "HOST REGION ROLES [KEY=VALUE ...]",
});

/**
 * Reads the `--inventory` file.
 *
 * @throws {UsageError} if the inventory is invalid, or if a peer's region isn't in the topology.
 * The message includes the file name and line number.
 */
export async function readInventory(
  path: string,
  topology: string | undefined,
  terminal: Terminal,
): Promise<Inventory> {
  const warn: Warn = (text) => terminal.warn(text);
  const inventory = await loadInventory(path, warn).catch((error) => {
    throw inputError(error, "--inventory");
  });
  if (topology === undefined) return inventory;
  const loadedTopology = await readSharedTopology(topology, warn);
  for (const { region, line } of inventory.peers) {
    try {
      checkRegion(loadedTopology, region);
    } catch (error) {
      throw inputError(error, `--inventory: ${inventory.file}:${line}`);
    }
  }
  return inventory;
}

/**
 * Reads an inventory file. Error messages are one line long and include the file name.
 *
 * @throws {SyntaxError} if the file isn't a valid inventory.
 * @throws {Error} if the file can't be read.
 */
export async function loadInventory(path: string, warn?: Warn): Promise<Inventory> {
  return await parseInventory(await readTextFile(path, MAX_FILE_BYTES), path, warn);
}

/**
 * Parses an inventory.
 *
 * @param file The file name for error messages.
 * @throws {SyntaxError} for an invalid line, a duplicate or a missing role. The one-line message
 * starts with the file and, if known, the line: `hosts.txt:3: ...`.
 */
export async function parseInventory(text: string, file: string, warn?: Warn): Promise<Inventory> {
  const hosts: InventoryHost[] = [];
  const hostsWithRole = (role: Role) => hosts.filter(({ roles }) => roles.has(role));
  const check = (entry: Entry<Field>) => parseHost(entry, []);
  for (const entry of await readEntries(text, file, INVENTORY_SCHEMA, { check, warn })) {
    const location = `${file}:${entry.line}`;
    hosts.push(withErrorLocation(location, () => checkConflicts(parseHost(entry, hosts), hosts)));
    // Check the limit inside the loop to fail early: comparing each host with all earlier ones
    // takes quadratic time.
    if (hostsWithRole("peer").length > MAX_PEERS) {
      throw new SyntaxError(`${location}: a group has at most ${MAX_PEERS} processes`);
    }
  }
  if (hosts.length === 0) throw new SyntaxError(`${file}: lists no hosts`);
  const [manager] = hostsWithRole("manager");
  const [compare] = hostsWithRole("compare");
  const peers = hostsWithRole("peer");
  if (manager === undefined) throw new SyntaxError(`${file}: no host is the manager`);
  if (compare === undefined) throw new SyntaxError(`${file}: no host has the role compare`);
  if (peers.length === 0) throw new SyntaxError(`${file}: no host is a peer`);
  return { file, hosts, manager, compare, peers };
}

function parseHost(entry: Entry<Field>, earlierHosts: readonly InventoryHost[]): InventoryHost {
  const host = entry.get("host");
  const region = entry.get("region");
  const rolesText = entry.get("roles");
  if (!HOST_PATTERN.test(host)) throw new SyntaxError(`${quote(host)} is not a host name for ssh`);
  // One colon indicates `host:port`. A host with two or more colons is an IPv6 address.
  if (/^[^:]*:[^:]*$/.test(host)) {
    throw new SyntaxError(`${quote(host)}: put the port for ssh in its configuration (Port)`);
  }
  if (!REGION_PATTERN.test(region)) {
    throw new SyntaxError(`${quote(region)} can't be the name of a region`);
  }
  const roles = parseRoles(rolesText);
  const [, unquotedRoles] = UNQUOTED_ROLES_PATTERN.exec(entry.text) ?? [];
  if (unquotedRoles?.split(",").some((role) => !roles.has(role as Role))) {
    throw new SyntaxError(`put several roles in quotes: "${unquotedRoles}"`);
  }
  const address = entry.find("address") ?? stripUser(host);
  const [, port] = /^[^:]+:(\d+)$/.exec(address) ?? [];
  if (port !== undefined) {
    throw new SyntaxError(`${quote(address)}: give the port separately, as port=${port}`);
  }
  if (entry.find("manager-port") !== undefined && !roles.has("manager")) {
    throw new SyntaxError("manager-port is only allowed on the manager's line");
  }
  return {
    host,
    region,
    roles,
    peer: parseAdvertisedAddress(address, entry.find("port") ?? String(DEFAULT_PEER_PORT)),
    manager: parseAdvertisedAddress(
      address,
      entry.find("manager-port") ?? String(DEFAULT_MANAGER_PORT),
    ),
    name: parseName(entry.find("name") ?? defaultName(region, earlierHosts)),
    line: entry.line,
  };
}

/** Returns the host part of `[user@]host`. */
export function stripUser(host: string): string {
  return host.slice(host.indexOf("@") + 1);
}

function isRole(word: string): word is Role {
  return (ROLES as readonly string[]).includes(word);
}

/**
 * Parses the roles column. A malformed KEY=VALUE pair also ends up in this column, and is reported
 * with a specific error.
 */
function parseRoles(text: string): ReadonlySet<Role> {
  const roles = new Set<Role>();
  for (const token of text.replace(/^\[(.*)\]$/, "$1").split(/[\s,;]+/)) {
    const word = isRole(token.toLowerCase()) ? token.toLowerCase() : token;
    if (isRole(word)) {
      if (roles.has(word)) throw new SyntaxError(`the role ${word} is given twice`);
      roles.add(word);
      continue;
    }
    const [, key] = /^([^=]*)=/.exec(word) ?? [];
    const knownKey = OPTIONAL_KEYS.find((candidate) => candidate === (key ?? word));
    if (knownKey !== undefined) {
      throw new SyntaxError(`${knownKey} has no value: write ${knownKey}=VALUE`);
    }
    if (key === undefined) {
      throw new SyntaxError(`${quote(word)} is not a role: use ${ROLES.join(", ")}`);
    }
    throw new SyntaxError(`${quote(key)} is not a key: use ${OPTIONAL_KEYS.join(", ")}`);
  }
  return roles;
}

/**
 * Parses an advertised address.
 *
 * @throws {SyntaxError} if other hosts can't send to the address.
 */
function parseAdvertisedAddress(host: string, port: string): Address {
  const isBareIPv6 = host.includes(":") && !host.startsWith("[");
  const address = parseAddress(`${isBareIPv6 ? `[${host}]` : host}:${port}`, 1);
  if (!isUnspecified(address.host)) return address;
  throw new SyntaxError(`${host} isn't an address that others can reach: write address=ADDR`);
}

/**
 * Returns a peer's default name: `REGION` for the region's first host, then `REGION-2`, and so on.
 */
function defaultName(region: string, earlierHosts: readonly InventoryHost[]): string {
  const sameRegionHosts = earlierHosts.filter((otherHost) => otherHost.region === region);
  return sameRegionHosts.length === 0 ? region : `${region}-${sameRegionHosts.length + 1}`;
}

/** Returns the host, or throws if it conflicts with an earlier one. */
function checkConflicts(
  host: InventoryHost,
  earlierHosts: readonly InventoryHost[],
): InventoryHost {
  for (const otherHost of earlierHosts) {
    const location = `on line ${otherHost.line}`;
    if (otherHost.host === host.host) throw new SyntaxError(`${host.host} is already ${location}`);
    for (const role of ["manager", "compare"] as const) {
      if (!host.roles.has(role) || !otherHost.roles.has(role)) continue;
      throw new SyntaxError(`${otherHost.host} ${location} already has the role ${role}`);
    }
    if (sharesManagerAddress(host, otherHost)) {
      throw new SyntaxError(
        `${formatAddress(host.peer)} is already the manager's address, ${location}`,
      );
    }
    if (sharesManagerAddress(otherHost, host)) {
      throw new SyntaxError(
        `${formatAddress(otherHost.peer)} is taken by ${otherHost.host} ${location}`,
      );
    }
    if (!host.roles.has("peer") || !otherHost.roles.has("peer")) continue;
    if (otherHost.name === host.name) {
      throw new SyntaxError(
        `${host.name} is the name of ${otherHost.host} ${location}: write name=NAME`,
      );
    }
    const address = formatAddress(host.peer);
    if (formatAddress(otherHost.peer) === address) {
      throw new SyntaxError(`${address} is the address of ${otherHost.host} ${location}`);
    }
  }
  const { roles, peer, manager } = host;
  if (roles.has("manager") && roles.has("peer") && peer.port === manager.port) {
    throw new SyntaxError(`port ${peer.port} is already the manager's`);
  }
  return host;
}

/**
 * Returns whether the peer on `peerHost` would have the same address as the manager on
 * `managerHost`.
 */
function sharesManagerAddress(peerHost: InventoryHost, managerHost: InventoryHost): boolean {
  return peerHost.roles.has("peer") && managerHost.roles.has("manager") &&
    formatAddress(peerHost.peer) === formatAddress(managerHost.manager);
}
