/**
 * Turns emulated machines into VMs of a cloud like EC2. Machine N has only the private address
 * 172.31.N.5, and a router translates it one to one to its public `address`. As in the least
 * convenient clouds, a VM can't reach its own public address.
 */

import type { Machine } from "../cli/network_namespaces.ts";
import { NFT, setFirewall } from "./firewall.ts";
import { output } from "./ssh_host.ts";

const ROUTER = "172.31.0.1";

/** Returns the address on a VM's interface. */
export function privateAddress({ address }: Machine): string {
  return `172.31.${address.split(".")[3]}.5`;
}

/**
 * Moves all machines of a network behind NAT.
 *
 * @param region The VMs that can also reach each other's private addresses.
 */
export async function moveBehindNat(
  machines: readonly Machine[],
  region: readonly Machine[] = [],
): Promise<void> {
  for (const machine of machines) {
    await runScript(
      machine.prefix,
      `ip address flush dev eth0
      ip address add ${privateAddress(machine)}/32 dev eth0
      ip route add default via ${ROUTER} dev eth0 onlink`,
    );
  }
  const neighbors = `{ ${region.map(privateAddress).join(", ")} }`;
  const rules = [
    ...(region.length === 0 ? [] : [`ip saddr ${neighbors} ip daddr ${neighbors} accept`]),
    "ip daddr 172.31.0.0/16 drop",
    ...machines.map((vm) => `ip saddr ${privateAddress(vm)} ip daddr ${vm.address} drop`),
    ...machines.flatMap((machine) => [
      `ip saddr ${privateAddress(machine)} ip saddr set ${machine.address}`,
      `ip daddr ${machine.address} ip daddr set ${privateAddress(machine)}`,
    ]),
    "ip daddr != 172.31.0.0/16 drop",
  ];
  await runScript(
    machines[0].switchPrefix,
    `ip address add ${ROUTER}/16 dev hub
    cd /proc/sys/net/ipv4
    echo 1 >ip_forward
    echo 0 | tee conf/*/rp_filter conf/*/send_redirects
    ${NFT} 'table ip cloud {
      chain translate { type filter hook prerouting priority raw; ${rules.join("; ")}; }
    }'`,
  );
}

/** Gives a VM a security group that admits only ssh and these ports, such as `5680/udp`. */
export async function openOnly(machine: Machine, ...ports: string[]): Promise<void> {
  const rules = ["22/tcp", ...ports].map((text) => {
    const [port, protocol] = text.split("/");
    return `in ${protocol} dport ${port} accept`;
  });
  await setFirewall(machine, "in ct state established,related accept", ...rules, "in drop");
}

async function runScript(prefix: readonly string[], script: string): Promise<void> {
  await output([...prefix, "sh", "-ec", script]);
}
