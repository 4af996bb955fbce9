/**
 * Uses the local kernel to prove that a process in the manager's list has exited. A refused
 * connection is no proof: a firewall, NAT or proxy can produce it.
 */

import { type Address, isLoopback } from "../../base/address.ts";
import type { LostMember } from "../../manager/wire/manager_messages.ts";
import { isOwnHost } from "../../net/own_addresses.ts";
import { isIP } from "../../net/resolve.ts";
import { isFromOtherBoot, processState } from "../../os/process_identity.ts";

/**
 * Returns whether the process has certainly exited.
 *
 * @param isManagerLocal Whether the manager runs on this machine. Otherwise a loopback address in
 * the manager's list may refer to another machine.
 */
export function isProvenDead(entry: LostMember, isManagerLocal: boolean): boolean {
  const { udp, control, identity, isAddressForwarded } = entry;
  const state = identity === undefined ? "unknown" : processState(identity);
  if (state !== "unknown") return state === "exited";
  if (isAddressForwarded || isIP(udp.host) === 0) return false;
  if (!isLoopback(udp.host)) {
    // If the process bound an address of this machine under another boot ID, the machine has
    // rebooted since then.
    const isFromEarlierBoot = identity !== undefined && isFromOtherBoot(identity);
    return isFromEarlierBoot && isAddressForwarded === false && isOwnHost(udp.host) &&
      canBind(udp, "udp");
  }
  // A member running an older version may have advertised a proxy's UDP port, but the control port
  // always belongs to the member itself.
  return isManagerLocal && canBind(udp, "udp") &&
    (control === undefined || canBind(control, "tcp"));
}

function canBind({ host: hostname, port }: Address, transport: "udp" | "tcp"): boolean {
  try {
    const socket = transport === "udp"
      ? Deno.listenDatagram({ hostname, port, transport })
      : Deno.listen({ hostname, port });
    socket.close();
    return true;
  } catch {
    return false; // In use, or not allowed: no proof either way.
  }
}
