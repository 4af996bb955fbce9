/** Chooses the system calls that a datagram socket uses. */

import { ownVariable } from "../../os/environment.ts";
import { BatchedDriver } from "./batched_driver.ts";
import { PortableDriver } from "./portable_driver.ts";
import type { DatagramCallback, UdpDriver } from "./udp_driver.ts";

/** Returns the batched driver if this system supports it, and otherwise the portable one. */
export function openDriver(socket: Deno.DatagramConn, onDatagram: DatagramCallback): UdpDriver {
  if (ownVariable("MPCOMM_UDP") === "portable") return new PortableDriver(socket, onDatagram);
  try {
    return new BatchedDriver(socket, onDatagram);
  } catch {
    return new PortableDriver(socket, onDatagram);
  }
}
