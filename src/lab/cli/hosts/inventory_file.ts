/**
 * Files that list the hosts of an experiment and their roles.
 *
 * ```text
 * # HOST                  REGION           ROLES                 KEY=VALUE
 * ubuntu@203.0.113.10     us-east-1        manager,compare,peer
 * tokyo                   ap-northeast-1   peer                  address=203.0.113.30 port=5690
 * ```
 *
 * `typed_files` says in which other ways people may write it.
 *
 * @module
 */

import { inputError } from "../../../core/cli/exit_codes.ts";
import { quote } from "../../../core/cli/quote.ts";
import { loadTopology, refuseOneTimeTopology } from "../../../core/cli/topology_file.ts";
import { type Entry, FileKind } from "../../../core/cli/typed_files/file_kind.ts";
import { readEntries, type Warn } from "../../../core/cli/typed_files/typed_file.ts";
import { parseAddress } from "../../../core/cli/values/address.ts";
import { parseName } from "../../../core/cli/values/words.ts";
import { inContext, readTextFile } from "../../../core/host/files.ts";
import { knownRegion } from "../../../core/host/links/topology.ts";
import { type Address, formatAddress, isUnspecified } from "../../../core/protocol/address.ts";
import { type Role, ROLES } from "../../protocol/messages.ts";

/** A line of the file. */
export interface InventoryHost {
  /** The argument for ssh: `[user@]host`, or an alias from its configuration. */
  readonly host: string;
  /** The region of the host. */
  readonly region: string;
  readonly roles: ReadonlySet<Role>;
  /** The address at which others reach its process. */
  readonly peer: Address;
  /** The address at which others reach the manager, if it runs here. */
  readonly manager: Address;
  /** The name of its process. */
  readonly name: string;
  /** The line in the file, counted from 1. */
  readonly line: number;
}

/** The hosts of an experiment, also by role. */
export interface Inventory {
  /** The name of the file. */
  readonly file: string;
  /** All hosts, in the order of the file. */
  readonly hosts: readonly InventoryHost[];
  readonly manager: InventoryHost;
  readonly compare: InventoryHost;
  /** At least one. */
  readonly peers: readonly InventoryHost[];
}

/** The default port of a host's process, UDP and TCP. */
const PEER_PORT = 5680;
/** The default TCP port of the manager. */
const MANAGER_PORT = 5678;
const PEERS_MAX = 200;
const LONGEST_FILE_BYTES = 2 ** 20;

const HOST = /^(?:[A-Za-z0-9_.:%][A-Za-z0-9_.:%-]*@)?[A-Za-z0-9_.:%][A-Za-z0-9_.:%-]*$/;
/** Roles that a spreadsheet would put in columns of their own. */
const SEVERAL_ROLES = new RegExp(`,((?:${ROLES.join("|")})(?:,(?:${ROLES.join("|")}))+)(?=,|$)`);
const REGION = /^[A-Za-z0-9._][A-Za-z0-9._-]{0,63}$/;
/** What may follow the columns as KEY=VALUE. */
const KEYS = ["address", "port", "manager-port", "name"] as const;

type Field = "host" | "region" | "roles" | typeof KEYS[number];

const HOSTS = new FileKind<Field>({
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
 * Reads the file that `--inventory` names.
 *
 * @throws {UsageError} naming file and line, also if the topology doesn't have the region of a
 *   process.
 */
export async function readInventory(
  path: string,
  topology: string | undefined,
  warn: Warn,
): Promise<Inventory> {
  const inventory = await loadInventory(path, warn).catch((error) => {
    throw inputError(error, "--inventory");
  });
  if (topology === undefined) return inventory;
  await refuseOneTimeTopology(topology);
  const known = await loadTopology(topology, warn).catch((error) => {
    throw inputError(error, "--topology");
  });
  for (const { region, line } of inventory.peers) {
    try {
      knownRegion(known, region);
    } catch (error) {
      throw inputError(error, `--inventory: ${inventory.file}:${line}`);
    }
  }
  return inventory;
}

/**
 * Reads a file.
 *
 * @throws {SyntaxError} If it isn't a valid inventory; the message is one line with file and line.
 * @throws {Error} If it can't be read; the message is one line and names it.
 */
export async function loadInventory(path: string, warn?: Warn): Promise<Inventory> {
  return await parseInventory(await readTextFile(path, LONGEST_FILE_BYTES), path, warn);
}

/**
 * Reads an inventory from text.
 *
 * @param file The file name for error messages.
 * @throws {SyntaxError} If a line is wrong, something comes twice, or a role is missing; the message
 *   is one line with file and, where there is one, line: `hosts.txt:3: ...`.
 */
export async function parseInventory(text: string, file: string, warn?: Warn): Promise<Inventory> {
  const hosts: InventoryHost[] = [];
  const having = (role: Role) => hosts.filter(({ roles }) => roles.has(role));
  const check = (entry: Entry<Field>) => readHost(entry, []);
  for (const entry of await readEntries(text, file, HOSTS, { check, warn })) {
    const place = `${file}:${entry.line}`;
    hosts.push(inContext(place, () => checked(readHost(entry, hosts), hosts)));
    // Not in the end, because each host is compared with all earlier ones.
    if (having("peer").length > PEERS_MAX) {
      throw new SyntaxError(`${place}: a group has at most ${PEERS_MAX} processes`);
    }
  }
  if (hosts.length === 0) throw new SyntaxError(`${file}: lists no hosts`);
  const [manager] = having("manager");
  const [compare] = having("compare");
  const peers = having("peer");
  if (manager === undefined) throw new SyntaxError(`${file}: no host is the manager`);
  if (compare === undefined) throw new SyntaxError(`${file}: no host has the role compare`);
  if (peers.length === 0) throw new SyntaxError(`${file}: no host is a peer`);
  return { file, hosts, manager, compare, peers };
}

function readHost(entry: Entry<Field>, earlier: readonly InventoryHost[]): InventoryHost {
  const host = entry.get("host");
  const region = entry.get("region");
  const rolesText = entry.get("roles");
  if (!HOST.test(host)) throw new SyntaxError(`${quote(host)} is not a host name for ssh`);
  // With two or more colons, it is an IPv6 address.
  if (/^[^:]*:[^:]*$/.test(host)) {
    throw new SyntaxError(`${quote(host)}: put the port for ssh in its configuration (Port)`);
  }
  if (!REGION.test(region)) throw new SyntaxError(`${quote(region)} can't be the name of a region`);
  const roles = readRoles(rolesText);
  const [, several] = SEVERAL_ROLES.exec(entry.text) ?? [];
  if (several?.split(",").some((role) => !roles.has(role as Role))) {
    throw new SyntaxError(`put several roles in quotes: "${several}"`);
  }
  const address = entry.find("address") ?? withoutUser(host);
  const [, port] = /^[^:]+:(\d+)$/.exec(address) ?? [];
  if (port !== undefined) {
    throw new SyntaxError(`${quote(address)}: write the port apart, as port=${port}`);
  }
  if (entry.find("manager-port") !== undefined && !roles.has("manager")) {
    throw new SyntaxError("manager-port is only allowed on the manager's line");
  }
  return {
    host,
    region,
    roles,
    peer: readAddress(address, entry.find("port") ?? String(PEER_PORT)),
    manager: readAddress(address, entry.find("manager-port") ?? String(MANAGER_PORT)),
    name: parseName(entry.find("name") ?? defaultName(region, earlier)),
    line: entry.line,
  };
}

/** The name or address in `[user@]host`. */
export function withoutUser(host: string): string {
  return host.slice(host.indexOf("@") + 1);
}

function isRole(word: string): word is Role {
  return (ROLES as readonly string[]).includes(word);
}

/** Reads the roles, behind which there may be a key that isn't one. */
function readRoles(text: string): ReadonlySet<Role> {
  const roles = new Set<Role>();
  for (const typed of text.replace(/^\[(.*)\]$/, "$1").split(/[\s,;]+/)) {
    const word = isRole(typed.toLowerCase()) ? typed.toLowerCase() : typed;
    if (isRole(word)) {
      if (roles.has(word)) throw new SyntaxError(`the role ${word} is given twice`);
      roles.add(word);
      continue;
    }
    const [, key] = /^([^=]*)=/.exec(word) ?? [];
    const known = KEYS.find((each) => each === (key ?? word));
    if (known !== undefined) {
      throw new SyntaxError(`${known} has no value: write ${known}=VALUE`);
    }
    if (key === undefined) {
      throw new SyntaxError(`${quote(word)} is not a role: use ${ROLES.join(", ")}`);
    }
    throw new SyntaxError(`${quote(key)} is not a key: use ${KEYS.join(", ")}`);
  }
  return roles;
}

/** @throws {SyntaxError} if it isn't one that others can send to. */
function readAddress(host: string, port: string): Address {
  const isBare = host.includes(":") && !host.startsWith("[");
  const address = parseAddress(`${isBare ? `[${host}]` : host}:${port}`, 1);
  if (!isUnspecified(address.host)) return address;
  throw new SyntaxError(`${host} isn't an address that others can reach: write address=ADDR`);
}

/** The region's name; from the second host of a region on, with a number. */
function defaultName(region: string, earlier: readonly InventoryHost[]): string {
  const before = earlier.filter((other) => other.region === region);
  return before.length === 0 ? region : `${region}-${before.length + 1}`;
}

/** Returns the host, unless it conflicts with an earlier one. */
function checked(host: InventoryHost, earlier: readonly InventoryHost[]): InventoryHost {
  for (const other of earlier) {
    const where = `on line ${other.line}`;
    if (other.host === host.host) throw new SyntaxError(`${host.host} is already ${where}`);
    for (const role of ["manager", "compare"] as const) {
      if (!host.roles.has(role) || !other.roles.has(role)) continue;
      throw new SyntaxError(`${other.host} ${where} already has the role ${role}`);
    }
    if (isManagersPlace(host, other)) {
      throw new SyntaxError(
        `${formatAddress(host.peer)} is already the manager's address, ${where}`,
      );
    }
    if (isManagersPlace(other, host)) {
      throw new SyntaxError(`${formatAddress(other.peer)} is taken by ${other.host} ${where}`);
    }
    if (!host.roles.has("peer") || !other.roles.has("peer")) continue;
    if (other.name === host.name) {
      throw new SyntaxError(`${host.name} is the name of ${other.host} ${where}: write name=NAME`);
    }
    const place = formatAddress(host.peer);
    if (formatAddress(other.peer) === place) {
      throw new SyntaxError(`${place} is the address of ${other.host} ${where}`);
    }
  }
  const { roles, peer, manager } = host;
  if (roles.has("manager") && roles.has("peer") && peer.port === manager.port) {
    throw new SyntaxError(`port ${peer.port} is already the manager's`);
  }
  return host;
}

/** Whether a process would have the address of another host's manager. */
function isManagersPlace(host: InventoryHost, other: InventoryHost): boolean {
  return host.roles.has("peer") && other.roles.has("manager") &&
    formatAddress(host.peer) === formatAddress(other.manager);
}
