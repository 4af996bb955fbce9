/**
 * Keeps a peer from evicting a live process of the same name, as when its command is typed twice.
 * A process that doesn't answer is replaced, so a restart needn't wait for the old lease to expire.
 */

import { type Address, formatAddress } from "../../base/address.ts";
import { probeAddress } from "../../manager/host/address_probe.ts";
import { listMembers } from "../../manager/host/manager_client.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import { isOwnHost } from "../../net/own_addresses.ts";
import { portHolderHint } from "../../os/resource_holder.ts";

/**
 * @param ownId The ID with which this process answers probes.
 * @throws {Error} if the manager lists a live process with this name, or doesn't reply.
 */
export async function refuseDuplicateName(
  manager: Address,
  name: string,
  ownId: number,
  authenticator: Authenticator,
): Promise<void> {
  const members = await listMembers(manager, { authenticator });
  const holder = members.find((member) => member.name === name);
  if (holder === undefined) return;
  const { control, publicHost, probeId } = holder;
  const hosts = publicHost === undefined ? [control.host] : [control.host, publicHost];
  const options = { authenticator, signal: new AbortController().signal };
  const responders = await Promise.all(
    hosts.map((host) => probeAddress({ host, port: control.port }, probeId ?? ownId, options)),
  );
  // Behind NAT, an address may lead to another process, so the manager lists the holder's ID.
  const host = hosts[responders.indexOf(probeId === undefined ? "other" : "self")];
  if (host === undefined) return;
  const hint = isOwnHost(host) ? await portHolderHint(control.port) : "";
  const address = formatAddress({ host, port: control.port });
  throw new Error(
    `${name} is already running at ${address}: use it, stop it, or give another --name${hint}`,
  );
}
