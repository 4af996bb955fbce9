/**
 * Resolves host aliases from the user's ssh configuration to addresses that the other hosts can
 * use.
 */

import { isLoopback } from "../../../base/address.ts";
import { shellQuote } from "../../../os/shell_quote.ts";
import { forEachHost } from "./host_failures.ts";
import { type Inventory, type InventoryHost, withoutUser } from "./inventory_file.ts";
import type { LabHosts } from "./lab_hosts.ts";

/** A script that prints the names that the host can't resolve. macOS has no getent. */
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
export async function resolveAliases(inventory: Inventory, hosts: LabHosts): Promise<Inventory> {
  const found = new Map<InventoryHost, string>();
  await forEachHost(inventory.hosts, async (host) => {
    const name = withoutUser(host.host);
    if (name !== host.peer.host || /^[\d.]+$|:/.test(name)) return;
    const hostName = await hosts.lookUpHostName(host);
    if (hostName !== null && hostName !== name.toLowerCase()) found.set(host, hostName);
  });
  // Loopback and shared names are port forwards on this machine or a gateway; other hosts can't use
  // them.
  const names = [...found.values()];
  for (const [host, name] of found) {
    if (isLoopback(name) || names.indexOf(name) !== names.lastIndexOf(name)) found.delete(host);
  }
  if (found.size === 0) return inventory;
  const aliases = [...found.keys()].map(({ peer }) => peer.host);
  const unknown = new Set<string>();
  await forEachHost(inventory.hosts, async (host) => {
    const others = aliases.filter((alias) => alias !== host.peer.host);
    const ssh = await hosts.connect(host).catch(() => null); // A later step reports the connection error.
    if (ssh === null) return;
    const printed = await ssh.run(
      `set -- ${others.map(shellQuote).join(" ")}\n${PRINT_UNRESOLVED_SCRIPT}`,
    );
    for (const [, name] of printed.matchAll(/^unknown (\S+)$/gm)) unknown.add(name!);
  });
  const resolved = new Map(inventory.hosts.map((host) => {
    const name = unknown.has(host.peer.host) ? found.get(host) : undefined;
    if (name === undefined) return [host, host];
    const [peer, manager] = [host.peer, host.manager].map(({ port }) => ({ host: name, port }));
    return [host, { ...host, peer: peer!, manager: manager! }];
  }));
  return {
    ...inventory,
    hosts: [...resolved.values()],
    manager: resolved.get(inventory.manager)!,
    compare: resolved.get(inventory.compare)!,
    peers: inventory.peers.map((host) => resolved.get(host)!),
  };
}
