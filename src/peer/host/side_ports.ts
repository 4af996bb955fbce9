/**
 * Side ports: extra UDP sockets that add receive buffer space for high-latency paths.
 *
 * Datagrams that arrive while a process is descheduled or collecting garbage are lost unless they
 * fit in the socket's receive buffer. The runtime can't enlarge that buffer, and Linux's default of
 * 212,992 bytes holds only 92 datagrams of 1452 bytes, because the kernel counts its own overhead.
 * So a process opens more sockets on request, each with its own buffer. The process replies from
 * every socket to punch holes in firewalls, and senders use the ports that they can reach.
 *
 * Nearby members don't use side ports: their data in flight fits in one buffer, and spreading
 * datagrams over ports reorders them.
 *
 * A receiving thread wouldn't help, since it needs a core too.
 */

import type { Millis } from "../../base/process.ts";
import { decodePortMessage, encodePortMessage } from "../../multicast/wire/port_datagram.ts";
import type { DatagramSocket } from "../../net/datagram_socket.ts";

/**
 * A member whose round-trip time is below this counts as nearby. A busy member may seem farther
 * away at first.
 */
const MIN_FAR_RTT_MS: Millis = 20;

/** Smaller datagrams, such as acknowledgements, always use the main port. */
const MIN_SIDE_PORT_BYTES = 300;

/**
 * The bytes sent to one port before moving to the next. A smaller value would cause more
 * reordering.
 */
const BYTES_PER_PORT = 20_000;

/** How often side ports are probed while there is traffic. */
const PROBE_INTERVAL_MS: Millis = 1000;
const PROBE_REPLY_TTL_MS: Millis = 2500;

export interface SidePortsOptions {
  readonly run: number;
  /** This member's ID. */
  readonly self: number;
  readonly socket: Pick<DatagramSocket, "send" | "sendFromAllPorts" | "openSidePorts">;
  /** Returns a member's main address, or undefined for an unknown ID. */
  readonly addressOf: (id: number) => Deno.NetAddr | undefined;
  /** Returns the minimum round-trip time to a member, or null if it is unknown. */
  readonly roundTripMs: (id: number) => Millis | null;
}

interface SidePort {
  readonly address: Deno.NetAddr;
  probedAt: Millis;
  repliedAt: Millis;
}

/** The known side ports of a member. */
interface MemberPorts {
  sidePorts: readonly SidePort[];
  /**
   * The round-robin position, the port at that position (null for the main port), and the bytes
   * left to send to that port.
   */
  rotationIndex: number;
  currentPort: SidePort | null;
  remainingBytes: number;
  nextProbeAt: Millis;
}

/** Manages this process's side ports, and tracks those of the members that it sends to. */
export class SidePorts {
  readonly #options: SidePortsOptions;
  readonly #portsByMember = new Map<number, MemberPorts>();

  constructor(options: SidePortsOptions) {
    this.#options = options;
  }

  /** Chooses the destination of the next datagram for a member, whose main port is at `address`. */
  choose(to: number, address: Deno.NetAddr, sizeBytes: number, now: Millis): Deno.NetAddr {
    if (sizeBytes < MIN_SIDE_PORT_BYTES) return address;
    let ports = this.#portsByMember.get(to);
    if (ports === undefined) {
      ports = {
        sidePorts: [],
        rotationIndex: 0,
        currentPort: null,
        remainingBytes: BYTES_PER_PORT,
        nextProbeAt: -Infinity,
      };
      this.#portsByMember.set(to, ports);
    }
    ports.remainingBytes -= sizeBytes;
    if (ports.remainingBytes <= 0) this.#rotatePort(to, address, ports, now);
    return ports.currentPort !== null && isReachable(ports.currentPort, now)
      ? ports.currentPort.address
      : address;
  }

  /** Handles a side-port message and returns true; returns false for any other datagram. */
  receive(datagram: Uint8Array, now: Millis): boolean {
    const message = decodePortMessage(datagram);
    if (message === null) return false;
    const { run, self, socket, addressOf } = this.#options;
    const { from, port, ports } = message;
    const address = addressOf(from);
    if (message.run !== run || from === self || address === undefined) return true;
    if (ports === null) {
      const reply = encodePortMessage({ run, from: self, port, ports: socket.openSidePorts() });
      if (port === addressOf(self)?.port) socket.sendFromAllPorts(reply, address);
      else socket.send(reply, address);
    } else this.#handleReply(from, address, port, ports, now);
    return true;
  }

  #rotatePort(to: number, address: Deno.NetAddr, ports: MemberPorts, now: Millis): void {
    if (now >= ports.nextProbeAt) {
      ports.nextProbeAt = now + PROBE_INTERVAL_MS;
      if ((this.#options.roundTripMs(to) ?? 0) >= MIN_FAR_RTT_MS) this.#sendProbe(address);
      else ports.sidePorts = [];
    }
    const reachablePorts = ports.sidePorts.filter((port) => isReachable(port, now));
    ports.rotationIndex = (ports.rotationIndex + 1) % (reachablePorts.length + 1);
    ports.currentPort = reachablePorts[ports.rotationIndex - 1] ?? null;
    ports.remainingBytes = BYTES_PER_PORT;
  }

  #handleReply(
    from: number,
    address: Deno.NetAddr,
    port: number,
    sidePortNumbers: readonly number[],
    now: Millis,
  ): void {
    const ports = this.#portsByMember.get(from);
    if (ports === undefined) return;
    const probedPort = ports.sidePorts.find((sidePort) => sidePort.address.port === port);
    if (probedPort !== undefined) probedPort.repliedAt = now;
    if (port !== address.port) return;
    ports.sidePorts = sidePortNumbers.map((portNumber) =>
      ports.sidePorts.find((sidePort) => sidePort.address.port === portNumber) ??
        { address: { ...address, port: portNumber }, probedAt: -Infinity, repliedAt: -Infinity }
    );
    for (const sidePort of ports.sidePorts) {
      // The same reply arrives from every port, so don't probe again for each copy.
      if (now < sidePort.probedAt + PROBE_INTERVAL_MS / 2) continue;
      sidePort.probedAt = now;
      this.#sendProbe(sidePort.address);
    }
  }

  #sendProbe(address: Deno.NetAddr): void {
    const { run, self, socket } = this.#options;
    socket.send(encodePortMessage({ run, from: self, port: address.port, ports: null }), address);
  }
}

function isReachable({ repliedAt }: SidePort, now: Millis): boolean {
  return now < repliedAt + PROBE_REPLY_TTL_MS;
}
