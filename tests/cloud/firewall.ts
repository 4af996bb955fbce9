/** Firewalls of test machines. Debian's package: nftables. */

import type { Machine } from "../cli/network_namespaces.ts";
import { output } from "./ssh_host.ts";

/** The command that sets them. */
export const NFT = "/usr/sbin/nft";

/**
 * Gives a machine's firewall other rules for packets that come `in` or go `out`, such as
 * `in tcp dport 5678 drop`. What it sends to itself always passes.
 */
export async function setFirewall({ prefix }: Machine, ...rules: readonly string[]): Promise<void> {
  const chains = ([["in", "iif"], ["out", "oif"]] as const).map(([name, interfaceOf]) => {
    const own = rules.filter((rule) => rule.startsWith(`${name} `));
    return [
      `chain ${name} {`,
      `type filter hook ${name}put priority filter`,
      `${interfaceOf} lo accept`,
      ...own.map((rule) => rule.slice(name.length)),
      "}",
    ].join("\n");
  });
  await output([...prefix, NFT, `flush ruleset\ntable inet wall {\n${chains.join("\n")}\n}`]);
}

/** Why there can be no firewall here; null if there can. */
export async function whyNoFirewall(): Promise<string | null> {
  return await Deno.stat(NFT).then(() => null, () => "there is no nft");
}
