/** Chooses the system calls that a datagram socket uses. */

import { BatchedDriver } from "./batched_driver.ts";
import { LinuxSocket } from "./linux_socket.ts";
import { PortableDriver } from "./portable_driver.ts";
import type { DatagramCallback, SocketOptions, UdpDriver } from "./udp_driver.ts";

/** Returns the batched driver if it is wanted and this system supports it, or the portable one. */
export function openDriver(
  socket: Deno.DatagramConn,
  onDatagram: DatagramCallback,
  options: SocketOptions,
): UdpDriver {
  if (options.udp === "portable") return new PortableDriver(socket, onDatagram);
  try {
    return new BatchedDriver(socket, LinuxSocket.find(socket), onDatagram);
  } catch (error) {
    return new PortableDriver(socket, onDatagram, (error as Error).message);
  }
}
