/**
 * Finds hosts that can't have learned each other's messages, whatever their logs say.
 *
 * The *group* is the hosts with logs, and those that the scenario declares as relays. A message that
 * all survivors delivered must have travelled within the group, from one host to all of them.
 */

import type { HostTraffic } from "../../protocol/sockets/network_record.ts";
import {
  loggingHosts,
  type ProgramRecord,
  type SocketHistory,
  survivors,
} from "./socket_history.ts";

export interface Isolation {
  readonly host: number;
  /** A host whose data had no path to it; null if it received nothing from the group at all. */
  readonly from: number | null;
}

/** By sender, then by receiver. */
type Links = readonly (readonly HostTraffic[])[];

/** Returns null if the traffic can explain equal logs. */
export function findIsolation(history: SocketHistory, relays: readonly number[]): Isolation | null {
  const links = linksBetweenHosts(history);
  const group = [...loggingHosts(history).keys(), ...relays];
  const receivers = survivors(history);
  const unreached = receivers.filter((to) =>
    group.every((from) => links[from]![to]!.received === 0)
  );
  const isOrigin = (host: number): boolean =>
    reachableFrom(links, host, group).isSupersetOf(new Set(receivers));
  // The only sender needn't receive anything, unless something was sent to it.
  const isSoleSender = (host: number): boolean =>
    group.some((to) => links[host]![to]!.received > 0) &&
    group.every((from) => links[from]![host]!.sent === 0);
  const isolated = unreached.find((host) => !isSoleSender(host));
  if (isolated !== undefined) return { host: isolated, from: null };
  if (group.some(isOrigin)) return null;

  const sender = receivers[0]!;
  const reached = reachableFrom(links, sender, group);
  return { host: receivers.find((host) => !reached.has(host))!, from: sender };
}

/**
 * Whether a program has exchanged data with another, or there is no other. If the solution has
 * roles of its own to talk to, helpers count only if they are relays.
 */
export function hasReachedAnybody(
  { programs, hosts, network: { links, loopbackPackets, accepted } }: SocketHistory,
  program: ProgramRecord,
  relays: readonly number[],
): boolean {
  const others = programs.filter((other) => other !== program && other.ready.kind !== "exit");
  const hasOtherRole = others.some(({ role, isHelper }) => role !== program.role && !isHelper);
  const partners = others.filter(({ isHelper, host }) =>
    !isHelper || !hasOtherRole || relays.includes(host)
  );
  const machineOf = ({ host }: ProgramRecord): number =>
    hosts.findIndex(({ address }) => address === hosts[host]!.address);
  const own = machineOf(program);
  return partners.length === 0 ||
    partners.map(machineOf).some((other) =>
      other === own
        ? loopbackPackets[own]! > 0 && accepted[own]! > 0
        : links[own]![other]!.received + links[other]![own]!.received > 0
    );
}

/** Hosts that share a machine share its links, and any of its loopback packets may be theirs. */
function linksBetweenHosts({ hosts, network: { links, loopbackPackets } }: SocketHistory): Links {
  const machines = hosts.map((host) => hosts.findIndex(({ address }) => address === host.address));
  return machines.map((sender, from) =>
    machines.map((receiver, to) => {
      if (sender !== receiver || from === to) return links[sender]![receiver]!;
      return { sent: loopbackPackets[sender]!, received: loopbackPackets[sender]! };
    })
  );
}

/** Returns a host, and those to which its data may have travelled within the group. */
function reachableFrom(
  links: Links,
  origin: number,
  group: readonly number[],
): Set<number> {
  const reached = new Set([origin]);
  for (const from of reached) {
    for (const to of group) {
      if (links[from]![to]!.received > 0) reached.add(to);
    }
  }
  return reached;
}
