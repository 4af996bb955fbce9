/**
 * Which hosts of an inventory have to reach which, and what to mend if they don't.
 *
 * @module
 */

import { nameList } from "../../../core/cli/quote.ts";
import { PATH_DATAGRAM_BYTES } from "../../../core/host/datagram_sizes.ts";
import { type Address, anyHostLike } from "../../../core/protocol/address.ts";
import type { ProbePort } from "../../host/check/probe_messages.ts";
import type { Outcome, Path, Transport } from "../../protocol/messages.ts";
import { type Inventory, type InventoryHost, withoutUser } from "../hosts/inventory_file.ts";

/** The largest packet of a group: a datagram with the headers of UDP and IPv6. */
const PACKET_BYTES = PATH_DATAGRAM_BYTES + 48;

/** A fault between hosts; one that several share is a single one. */
export interface NetworkFault {
  readonly fault: Exclude<Outcome, "reached">;
  readonly transport: Transport;
  readonly port: number;
  readonly from: readonly InventoryHost[];
  readonly to: readonly InventoryHost[];
  /** What is wrong, and what to do, in one line. */
  readonly text: string;
}

/** The ports of a host's processes. */
export function portsOf({ roles, peer, manager }: InventoryHost): ProbePort[] {
  const ports = (address: Address, ...transports: readonly Transport[]) =>
    transports.map((transport) => ({ ...address, transport, host: anyHostLike(address.host) }));
  return [
    ...(roles.has("manager") ? ports(manager, "tcp") : []),
    ...(roles.has("peer") ? ports(peer, "udp", "tcp") : []),
  ];
}

/** The paths that an experiment needs between some of its hosts, which are numbered in this order. No
 * host needs the network to reach itself. */
export function pathsOf(
  { manager, compare, peers }: Inventory,
  hosts: readonly InventoryHost[],
): Path[] {
  const numbers = new Map(hosts.map((host, i) => [host, i]));
  const paths: Path[] = [];
  const add = (from: InventoryHost, to: InventoryHost, transport: Transport, address: Address) => {
    const source = numbers.get(from);
    const target = numbers.get(to);
    if (source === undefined || target === undefined || source === target) return;
    paths.push({ from: source, to: target, transport, address });
  };
  for (const host of hosts) add(host, manager, "tcp", manager.manager);
  for (const to of peers) {
    add(compare, to, "tcp", to.peer);
    for (const from of peers) add(from, to, "udp", to.peer);
  }
  return paths;
}

/** What is wrong between hosts, in as few lines as possible. */
export function faultsOf(
  hosts: readonly InventoryHost[],
  paths: readonly (readonly [Path, Outcome])[],
): NetworkFault[] {
  const wanted = {
    ports: Map.groupBy(paths, ([path]) => portOf(path)),
    names: Map.groupBy(paths, ([path]) => nameOf(path)),
  };
  const shared = new Map<string, Group>();
  for (const [fault, bad] of Map.groupBy(paths, ([, outcome]) => outcome)) {
    if (fault === "reached") continue;
    const [keyOf, all] = fault === "unknown" ? [nameOf, wanted.names] : [portOf, wanted.ports];
    for (const [key, group] of Map.groupBy(bad, ([path]) => keyOf(path))) {
      const path = group[0]![0];
      const from = sourcesOf(group);
      const isAll = from.size > 1 && from.size === sourcesOf(all.get(key)!).size;
      // Several hosts may be unreachable in the same way.
      const where = fault === "unknown" ? "" : `${path.transport} ${path.address.port}`;
      const like = `${fault} ${where} ${isAll ? "all" : [...from]}`;
      const one = shared.getOrInsertComputed(like, () => {
        return { fault, path, isAll, from: new Set<number>(), to: new Set<number>() };
      });
      for (const each of from) one.from.add(each);
      one.to.add(path.to);
    }
  }
  return Array.from(shared.values(), ({ fault, path, isAll, ...group }) => {
    const [from, to] = [group.from, group.to].map((ids) => Array.from(ids, (id) => hosts[id]!));
    const { transport, address: { port } } = path;
    const known = { fault, transport, port, from: from!, to: to! };
    return { ...known, text: describe(known, isAll) };
  });
}

/** The same fault between hosts, which have numbers. */
interface Group extends Pick<NetworkFault, "fault"> {
  /** One of the paths. */
  readonly path: Path;
  /** Whether nobody who wants to reach them does. */
  readonly isAll: boolean;
  readonly from: Set<number>;
  readonly to: Set<number>;
}

function portOf({ transport, address: { port }, to }: Path): string {
  return `${transport} ${port} ${to}`;
}

function nameOf({ address: { host }, to }: Path): string {
  return `${host} ${to}`;
}

function sourcesOf(paths: readonly (readonly [Path, Outcome])[]): Set<number> {
  return new Set(paths.map(([{ from }]) => from));
}

function describe(
  { fault, transport, port, from, to }: Omit<NetworkFault, "text">,
  isAll: boolean,
): string {
  const what = `${port}/${transport}`;
  const there = nameList(to.map(withAddress));
  const all = transport === "udp" ? "all other peers" : "all other hosts";
  const here = isAll ? all : nameList(from.map(withAddress));
  const addresses = nameList([...new Set(to.map(({ peer }) => peer.host))]);
  switch (fault) {
    case "closed":
      return `${what} is closed: open it on ${there} for ${here}`;
    case "small":
      return `${what} on ${there} gets only small datagrams from ${here}: let packets of ` +
        `${PACKET_BYTES} bytes pass (MTU)`;
    case "refused":
      return `${what} is refused: open it on ${there} for ${here}, or correct address= there, ` +
        "because mpcomm did listen";
    case "unreachable":
      return `${what} can't be reached: open it on ${there} for ${here}, or correct address= there`;
    case "unsent":
      return `${what} is closed on the way out: allow it on ${here} to ${there}`;
    case "unknown":
      return `${here} can't look up ${addresses}: write address=ADDR on the line of ` +
        nameList(to.map(({ host }) => host));
    case "elsewhere":
      return `${what} at ${addresses} belongs to something else, as seen from ${here}: correct ` +
        `address= of ${there}`;
  }
}

/** A host's name, with its address if the name doesn't say it. */
function withAddress({ host, peer }: InventoryHost): string {
  return withoutUser(host) === peer.host ? host : `${host} (${peer.host})`;
}
