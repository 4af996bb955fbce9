/**
 * Runs a `PacketSwitch` on a packet socket. The thread blocks in ppoll(2), because the timers of
 * the event loop are a millisecond or two late.
 */

import type { PlannedPartition } from "../../../../base/fault_plan.ts";
import type { Millis } from "../../../../base/process.ts";
import { Random } from "../../../../base/random.ts";
import { LinkModel } from "../../../../net/emulation/link_model.ts";
import { Errno } from "../../../../net/udp/linux_socket.ts";
import { systemCall, SystemCallError } from "../../../../os/system_call.ts";
import type { Link } from "../../../protocol/network.ts";
import { PacketSwitch, type SwitchRecord } from "../../../protocol/sockets/packet_switch.ts";
import type { NetworkRequest } from "../../../protocol/sockets/script.ts";
import type { Sighting } from "../../../protocol/sockets/word_watch.ts";
import { decodePacket, encodeRejection } from "../../../wire/sockets/ip_codec.ts";
import type { CaptureFile } from "./capture_file.ts";
import { FlightBuffer, type NetworkSettings } from "./control_messages.ts";
import { PacketSocket, RING_SLOTS, unixTimeMs } from "./packet_socket.ts";

const STDIN = 0;
const POLLIN = 1;

/** After receiving this many packets, the switch forwards those that are due. */
const BATCH_PACKETS = 64;

/** Linux lets ppoll oversleep by a thousandth of its timeout. */
const MAX_WAIT_MS = 25;

export class SwitchHost {
  readonly flights: FlightBuffer = new FlightBuffer();
  readonly #socket: PacketSocket;
  readonly #capture: CaptureFile | null;
  readonly #switch: PacketSwitch;
  /** Two `struct pollfd`: a descriptor, then the requested and the returned events in one word. */
  readonly #pollRequests: Int32Array<ArrayBuffer>;
  readonly #timeout = new BigInt64Array(2);
  /** No waiting packet is older. This keeps links FIFO, even if the system's clock is set. */
  #minSentAt: Millis = 0;

  constructor(
    settings: NetworkSettings,
    capture: CaptureFile | null,
    report: (sighting: Sighting) => void,
  ) {
    const { hosts, keepsFlights } = settings;
    const linkOf = (from: number, to: number): Link => createLink(settings, from, to);
    this.#socket = new PacketSocket(hosts.length);
    this.#capture = capture;
    this.#pollRequests = Int32Array.of(STDIN, POLLIN, this.#socket.descriptor, POLLIN);
    this.#switch = new PacketSwitch({ hosts, keepsFlights, linkOf }, {
      forward: (host, { bytes }) => this.#socket.send(host, bytes),
      keep: (flight) => this.flights.add(flight),
      report,
      reject: (host, packet) => {
        const reply = encodeRejection(packet);
        this.#capture?.add(reply, unixTimeMs());
        this.#socket.send(host, reply);
      },
    });
  }

  startClock(cuts: readonly PlannedPartition[]): void {
    this.#switch.startClock(cuts, performance.now());
  }

  handleRequest(request: NetworkRequest): void {
    this.#switch.handleRequest(request);
  }

  /** Forwards packets until stdin is readable or closed. */
  runUntilInput(): void {
    while (!this.#wait()) {
      this.#receive(BATCH_PACKETS);
      this.#switch.tick(performance.now());
    }
  }

  close(datagramsRead: readonly number[]): SwitchRecord {
    this.#receive(RING_SLOTS);
    this.#switch.tick(performance.now());
    this.#capture?.flush();
    return this.#switch.close(
      { drops: this.#socket.countDrops(), datagramsRead },
      performance.now(),
    );
  }

  /** Waits for a packet, the deadline or stdin. Returns whether stdin is ready. */
  #wait(): boolean {
    const waitMs = Math.min(Math.max(0, this.#switch.deadline - performance.now()), MAX_WAIT_MS);
    this.#timeout[1] = BigInt(Math.ceil(1e6 * waitMs));
    try {
      systemCall("ppoll", this.#pollRequests, 2n, this.#timeout, null);
    } catch (error) {
      if (error instanceof SystemCallError && error.errno === Errno.EINTR) return false;
      throw error;
    }
    return this.#pollRequests[1]! >>> 16 !== 0;
  }

  /** Uses the kernel's timestamps, so that the time in the ring is part of a packet's delay. */
  #receive(maxPackets: number): void {
    const unixNow = unixTimeMs();
    const now = performance.now();
    for (let count = 0; count < maxPackets; count++) {
      const received = this.#socket.receive();
      if (received === null) {
        this.#minSentAt = Math.max(this.#minSentAt, now);
        return;
      }
      const { host, bytes, unixMs } = received;
      const sentAt = Math.min(now + (unixMs - unixNow), performance.now());
      this.#minSentAt = Math.max(this.#minSentAt, sentAt);
      this.#capture?.add(bytes, unixMs);
      const packet = decodePacket(bytes);
      // Only root's raw sockets can send an invalid header, and any receiver would discard it.
      if (packet !== null) this.#switch.receive(host, packet, this.#minSentAt);
    }
  }
}

function createLink({ links, seed }: NetworkSettings, from: number, to: number): Link {
  const spec = links[from]![to]!;
  const model = new LinkModel(spec, new Random([seed, from, to]));
  return { delayMs: spec.delayMs, next: () => model.next() };
}
