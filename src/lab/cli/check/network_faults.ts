/** Lists the network paths that an inventory needs, and explains how to fix the paths that fail. */

import { type Address, isPrivate, wildcardHostFor } from "../../../base/address.ts";
import { nameList } from "../../../cli/quote.ts";
import { SAFE_DATAGRAM_BYTES } from "../../../codec/tuples.ts";
import { isHostName, PRIVATE_RULE } from "../../../net/named_hosts.ts";
import type { ProbePort } from "../../host/check/probe_messages.ts";
import type { NetworkPath, PathOutcome, Transport } from "../../protocol/messages.ts";
import { type Inventory, type InventoryHost, stripUser } from "../inventory/inventory_file.ts";

/** The largest packet that a group sends: a datagram plus the UDP and IPv6 headers. */
const MAX_PACKET_BYTES = SAFE_DATAGRAM_BYTES + 48;

/** A network fault. Paths that fail in the same way are merged into one fault. */
export interface NetworkFault {
  readonly fault: Exclude<PathOutcome, "reached">;
  readonly transport: Transport;
  readonly port: number;
  readonly from: readonly InventoryHost[];
  readonly to: readonly InventoryHost[];
  /** The problem and its fix, in one line. */
  readonly text: string;
}

/** Returns the ports that a host's processes listen on. */
export function listenPorts({ roles, peer, manager }: InventoryHost): ProbePort[] {
  const toProbePorts = (address: Address, ...transports: readonly Transport[]) =>
    transports.map((transport) => ({ ...address, transport, host: wildcardHostFor(address.host) }));
  return [
    ...(roles.has("manager") ? toProbePorts(manager, "tcp") : []),
    ...(roles.has("peer") ? toProbePorts(peer, "udp", "tcp") : []),
  ];
}

/**
 * Returns the paths that an experiment needs between `hosts`. A path identifies its two hosts by
 * index. Paths from a host to itself are omitted, and so is TCP between peers, without which a
 * group is only slower.
 */
export function requiredPaths(
  { manager, compare, peers }: Inventory,
  hosts: readonly InventoryHost[],
): NetworkPath[] {
  const hostIndexes = new Map(hosts.map((host, i) => [host, i]));
  const paths: NetworkPath[] = [];
  const addPath = (
    from: InventoryHost,
    to: InventoryHost,
    transport: Transport,
    address: Address,
  ) => {
    const source = hostIndexes.get(from);
    const target = hostIndexes.get(to);
    if (source === undefined || target === undefined || source === target) return;
    paths.push({ from: source, to: target, transport, address });
  };
  for (const host of hosts) addPath(host, manager, "tcp", manager.manager);
  for (const to of peers) {
    addPath(compare, to, "tcp", to.peer);
    for (const from of peers) addPath(from, to, "udp", to.peer);
  }
  return paths;
}

/** Merges the failed paths into as few faults as possible. */
export function findFaults(
  hosts: readonly InventoryHost[],
  paths: readonly (readonly [NetworkPath, PathOutcome])[],
): NetworkFault[] {
  const allPathsBy = {
    ports: Map.groupBy(paths, ([path]) => targetPortKey(path)),
    names: Map.groupBy(paths, ([path]) => targetNameKey(path)),
  };
  const groups = new Map<string, FaultGroup>();
  for (const [outcome, failedPaths] of Map.groupBy(paths, ([, outcome]) => outcome)) {
    if (outcome === "reached") continue;
    const [getKey, pathsByKey] = outcome === "unknown"
      ? [targetNameKey, allPathsBy.names]
      : [targetPortKey, allPathsBy.ports];
    for (const [key, pathsToTarget] of Map.groupBy(failedPaths, ([path]) => getKey(path))) {
      const path = pathsToTarget[0]![0];
      const from = sourceHosts(pathsToTarget);
      const isFromAllSources = from.size > 1 &&
        from.size === sourceHosts(pathsByKey.get(key)!).size;
      // The key omits the target, so targets that fail in the same way are merged into one fault.
      const portLabel = outcome === "unknown" ? "" : `${path.transport} ${path.address.port}`;
      const groupKey = `${outcome} ${portLabel} ${isFromAllSources ? "all" : [...from]}`;
      const merged = groups.getOrInsertComputed(groupKey, () => {
        return {
          fault: outcome,
          path,
          isFromAllSources,
          from: new Set<number>(),
          to: new Set<number>(),
          paths: [],
        };
      });
      for (const source of from) merged.from.add(source);
      merged.to.add(path.to);
      merged.paths.push(...pathsToTarget.map(([failedPath]) => failedPath));
    }
  }
  return Array.from(groups.values(), ({ fault, path, isFromAllSources, ...group }) => {
    const from = Array.from(group.from, (index) => hosts[index]!);
    const to = Array.from(group.to, (index) => hosts[index]!);
    const { transport, address: { port } } = path;
    const details = { fault, transport, port, from, to };
    const text = describeFault(details, isFromAllSources) + describeNames(group.paths, fault);
    return { ...details, text };
  });
}

/** Paths with the same fault. Hosts are identified by index. */
interface FaultGroup extends Pick<NetworkFault, "fault"> {
  /** A representative path. */
  readonly path: NetworkPath;
  /** Whether the paths from all sources failed. */
  readonly isFromAllSources: boolean;
  readonly from: Set<number>;
  readonly to: Set<number>;
  readonly paths: NetworkPath[];
}

function targetPortKey({ transport, address: { port }, to }: NetworkPath): string {
  return `${transport} ${port} ${to}`;
}

function targetNameKey({ address: { host }, to }: NetworkPath): string {
  return `${host} ${to}`;
}

function sourceHosts(paths: readonly (readonly [NetworkPath, PathOutcome])[]): Set<number> {
  return new Set(paths.map(([{ from }]) => from));
}

function describeFault(
  { fault, transport, port, from, to }: Omit<NetworkFault, "text">,
  isFromAllSources: boolean,
): string {
  const portLabel = `${port}/${transport}`;
  const targets = nameList(to.map(formatHost));
  const allSourcesLabel = transport === "udp" ? "all other peers" : "all other hosts";
  const sources = isFromAllSources ? allSourcesLabel : nameList(from.map(formatHost));
  const addresses = nameList([...new Set(to.map(({ peer }) => peer.host))]);
  switch (fault) {
    case "closed":
      return `${portLabel} is closed: open it on ${targets} for ${sources}`;
    case "small":
      return `${portLabel} on ${targets} gets only small datagrams from ${sources}: let packets of ` +
        `${MAX_PACKET_BYTES} bytes pass (MTU)`;
    case "refused":
      return `${portLabel} is refused: open it on ${targets} for ${sources}, or correct address= there, ` +
        "because mpcomm did listen";
    case "unreachable":
      return `${portLabel} can't be reached: open it on ${targets} for ${sources}, or correct address= there`;
    case "unsent":
      return `${portLabel} is closed on the way out: allow it on ${sources} to ${targets}`;
    case "unknown":
      return `${sources} can't look up ${addresses}: write address=ADDR on the line of ` +
        nameList(to.map(({ host }) => host));
    case "elsewhere":
      return `${portLabel} at ${addresses} belongs to something else, as seen from ${sources}: correct ` +
        `address= of ${targets}`;
  }
}

/** Returns a sentence to append that says what the paths' host names resolved to, or "". */
function describeNames(paths: readonly NetworkPath[], fault: NetworkFault["fault"]): string {
  const named = paths.filter(({ address, ip }) => isHostName(address.host) && ip !== undefined);
  if (named.length === 0) return "";
  const results = new Set(named.map(({ address, ip }) => `${address.host} resolves to ${ip}`));
  const isBlocked = fault !== "small" && fault !== "elsewhere";
  const hint = isBlocked && named.some(({ ip }) => isPrivate(ip!)) ? `, so ${PRIVATE_RULE}` : "";
  return `; ${nameList([...results])}${hint}`;
}

/** Formats a host's name, adding its address if the two differ. */
function formatHost({ host, peer }: InventoryHost): string {
  return stripUser(host) === peer.host ? host : `${host} (${peer.host})`;
}
