/**
 * Gives each host a network namespace and a host name, and connects it to the switch. Hosts with
 * the same address share those of the first.
 *
 * Only the calling thread enters a namespace, so everything here is synchronous. The switch's
 * descriptors keep the namespaces alive, even while a host has no process.
 */

import { existsSync } from "node:fs";
import { countPackets } from "../../../../os/open_files.ts";
import { cString, systemCall } from "../../../../os/system_call.ts";
import {
  type Ipv4,
  parseIpv4,
  subnetBroadcast,
  type VirtualHost,
} from "../../../protocol/sockets/addresses.ts";
import {
  addAddress,
  addDefaultRoute,
  addVethPair,
  disableOffloads,
  setLinkUp,
} from "./interfaces.ts";

/** File descriptors in the switch. */
export interface HostNamespaces {
  readonly net: number;
  readonly uts: number;
}

/** Both ends of host N's veth pair have this index plus N. Tunnel drivers may take low indices. */
export const FIRST_INTERFACE_INDEX = 100;

const LOOPBACK_INDEX = 1;
const INTERFACE_NAME = "eth0";

/**
 * A reserved address, which is never resolved because there is no ARP. With a gateway, a host needs
 * one entry instead of one per peer in the neighbour table, which all namespaces share.
 */
const GATEWAY: Ipv4 = parseIpv4("240.0.0.1")!;

const CLONE_NEWUTS = 0x0400_0000;
const CLONE_NEWNET = 0x4000_0000;
const O_RDONLY = 0;

export function createHosts(hosts: readonly VirtualHost[]): HostNamespaces[] {
  const addresses = hosts.map(({ address }) => parseIpv4(address)!);
  disableIpv6();
  const byAddress = new Map<Ipv4, HostNamespaces>();
  return addresses.map((address, host) =>
    byAddress.getOrInsertComputed(address, () => {
      const index = FIRST_INTERFACE_INDEX + host;
      const namespaces = createNamespaces(hosts[host]!.name);
      addVethPair(index, {
        name: INTERFACE_NAME,
        index,
        macAddress: macAddressOf(host),
        namespace: namespaces.net,
      });
      using _restore = saveNetworkNamespace();
      systemCall("setns", namespaces.net, CLONE_NEWNET);
      configureHost(index, address, subnetBroadcast(address, addresses));
      return namespaces;
    })
  );
}

/** A locally administered address. */
export function macAddressOf(host: number): Uint8Array {
  return Uint8Array.of(2, 0, 0, 0, 0, host + 1);
}

/** Returns how many datagrams a host has read or lost, or how many connections it has accepted. */
export function readCounter(
  { net }: HostNamespaces,
  protocol: "Udp" | "Tcp",
  name: "InDatagrams" | "RcvbufErrors" | "PassiveOpens",
): number {
  using _restore = saveNetworkNamespace();
  systemCall("setns", net, CLONE_NEWNET);
  const [names, values] = Deno.readTextFileSync("/proc/thread-self/net/snmp").split("\n")
    .filter((line) => line.startsWith(`${protocol}:`))
    .map((line) => line.split(" "));
  return Number(values![names!.indexOf(name)]);
}

export function countLoopbackPackets({ net }: HostNamespaces): number {
  using _restore = saveNetworkNamespace();
  systemCall("setns", net, CLONE_NEWNET);
  return countPackets("thread-self")!.get("lo")!;
}

function createNamespaces(hostName: string): HostNamespaces {
  using _restore = saveNetworkNamespace();
  systemCall("unshare", CLONE_NEWNET | CLONE_NEWUTS);
  systemCall("sethostname", cString(hostName), BigInt(hostName.length));
  disableIpv6();
  return { net: openNamespace("net"), uts: openNamespace("uts") };
}

function configureHost(index: number, address: Ipv4, broadcast: Ipv4 | null): void {
  Deno.writeTextFileSync("/proc/sys/net/ipv4/ip_unprivileged_port_start", "0");
  // The switch counts datagrams to closed ports by their ICMP errors, so each must get one.
  Deno.writeTextFileSync("/proc/sys/net/ipv4/icmp_ratemask", "0");
  disableOffloads(INTERFACE_NAME);
  setLinkUp(LOOPBACK_INDEX);
  setLinkUp(index);
  addAddress(index, address, broadcast);
  addDefaultRoute(index, GATEWAY);
}

/** Applies to future interfaces, so loopback keeps ::1. */
function disableIpv6(): void {
  const setting = "/proc/sys/net/ipv6/conf/default/disable_ipv6";
  if (existsSync(setting)) Deno.writeTextFileSync(setting, "1");
}

/** Disposing of the result returns the thread to its current network namespace. */
function saveNetworkNamespace(): Disposable {
  const namespace = openNamespace("net");
  return {
    [Symbol.dispose]() {
      systemCall("setns", namespace, CLONE_NEWNET);
      systemCall("close", namespace);
    },
  };
}

function openNamespace(kind: keyof HostNamespaces): number {
  return systemCall("open", cString(`/proc/thread-self/ns/${kind}`), O_RDONLY);
}
