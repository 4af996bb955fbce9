/**
 * Resolves host aliases from the user's ssh configuration to addresses that the other hosts can
 * use.
 */

import { isLoopback } from "../../../base/address.ts";
import { shellQuote } from "../../../os/shell_quote.ts";
import { forEachHost } from "./host_failures.ts";
import { type Inventory, type InventoryHost, stripUser } from "./inventory_file.ts";
import type { LabHosts } from "./lab_hosts.ts";

/**
 * A script that prints each of its arguments that the host can't resolve. It falls back to
 * dscacheutil, because macOS has no getent.
 */
const PRINT_UNRESOLVED_SCRIPT =
  `if command -v getent >/dev/null; then knows() { getent hosts "$1"; }
else knows() { dscacheutil -q host -a name "$1" | grep address; }
fi
for name; do knows "$name" >/dev/null 2>&1 || echo "unknown $name"; done`;

/**
 * Replaces each ssh alias with its `HostName`, unless the other hosts can resolve the alias. An
 * explicit `address=` in the inventory is kept.
 *
 * @throws {HostFailures} if the lookup fails on a host.
 */
export async function resolveAliases(inventory: Inventory, labHosts: LabHosts): Promise<Inventory> {
  const hostNames = new Map<InventoryHost, string>();
  await forEachHost(inventory.hosts, async (host) => {
    const name = stripUser(host.host);
    if (name !== host.peer.host || /^[\d.]+$|:/.test(name)) return;
    const hostName = await labHosts.lookUpHostName(host);
    if (hostName !== null && hostName !== name.toLowerCase()) hostNames.set(host, hostName);
  });
  // A loopback address, or a name that several aliases share, indicates that ssh goes through a
  // forwarded port on this machine or on a gateway. The other hosts can't use such a name.
  const names = [...hostNames.values()];
  for (const [host, name] of hostNames) {
    if (isLoopback(name) || names.indexOf(name) !== names.lastIndexOf(name)) hostNames.delete(host);
  }
  if (hostNames.size === 0) return inventory;
  const aliases = [...hostNames.keys()].map(({ peer }) => peer.host);
  const unresolvedAliases = new Set<string>();
  await forEachHost(inventory.hosts, async (host) => {
    const otherAliases = aliases.filter((alias) => alias !== host.peer.host);
    const ssh = await labHosts.connect(host).catch(() => null); // A later step reports the connection error.
    if (ssh === null) return;
    const output = await ssh.run(
      `set -- ${otherAliases.map(shellQuote).join(" ")}\n${PRINT_UNRESOLVED_SCRIPT}`,
    );
    for (const [, name] of output.matchAll(/^unknown (\S+)$/gm)) unresolvedAliases.add(name!);
  });
  const resolvedHosts = new Map(inventory.hosts.map((host) => {
    const name = unresolvedAliases.has(host.peer.host) ? hostNames.get(host) : undefined;
    if (name === undefined) return [host, host];
    const peer = { host: name, port: host.peer.port };
    const manager = { host: name, port: host.manager.port };
    return [host, { ...host, peer, manager }];
  }));
  return {
    ...inventory,
    hosts: [...resolvedHosts.values()],
    manager: resolvedHosts.get(inventory.manager)!,
    compare: resolvedHosts.get(inventory.compare)!,
    peers: inventory.peers.map((host) => resolvedHosts.get(host)!),
  };
}
