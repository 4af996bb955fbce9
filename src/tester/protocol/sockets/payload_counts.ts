/** Counts the UDP datagrams, and the TCP segments with data, that hosts exchange. */

import type { Millis } from "../../../base/process.ts";
import { sum } from "../../../base/sum.ts";
import type { Ipv4 } from "./addresses.ts";
import { carriesPayload, type IpPacket } from "./ip_packet.ts";
import type { HostTraffic, NetworkRecord, Send } from "./network_record.ts";

interface LinkCounts {
  sent: number;
  /** Those that have arrived, and weren't refused. */
  unicasts: number;
  /** Those that have arrived, including multicasts. */
  broadcasts: number;
}

const MAX_SENDS = 20_000;

export class PayloadCounts {
  readonly #addresses: readonly Ipv4[];
  /** Indexed by sender, then by receiver. */
  readonly #links: readonly (readonly LinkCounts[])[];
  readonly #sends: Send[] = [];

  constructor(addresses: readonly Ipv4[]) {
    this.#addresses = addresses;
    this.#links = addresses.map(() =>
      addresses.map(() => ({ sent: 0, unicasts: 0, broadcasts: 0 }))
    );
  }

  countSent(from: number, to: number, packet: IpPacket, at: Millis): void {
    if (carriesPayload(packet)) {
      this.#links[from]![to]!.sent++;
      if (this.#sends.length < MAX_SENDS) this.#sends.push({ from, to, at });
    }
    const reverse = this.#links[to]![from]!;
    if (packet.closedPort?.protocol === "udp" && reverse.unicasts > 0) reverse.unicasts--;
  }

  countArrived(from: number, to: number, packet: IpPacket): void {
    if (!carriesPayload(packet)) return;
    const link = this.#links[from]![to]!;
    if (packet.destination === this.#addresses[to]) link.unicasts++;
    else link.broadcasts++;
  }

  /**
   * A host doesn't refuse a broadcast that nobody listens to. So broadcasts count only if its
   * programs have read some datagram.
   */
  summarize(
    datagramsRead: readonly number[],
    origin: Millis,
  ): Pick<NetworkRecord, "links" | "hosts" | "sends"> {
    const links = this.#links.map((row) =>
      row.map(({ sent, unicasts, broadcasts }, to): HostTraffic => ({
        sent,
        received: unicasts + (datagramsRead[to]! > 0 ? broadcasts : 0),
      }))
    );
    const hosts = links.map((outgoing, host): HostTraffic => ({
      sent: sum(outgoing.map(({ sent }) => sent)),
      received: sum(links.map((row) => row[host]!.received)),
    }));
    return { links, hosts, sends: this.#sends.map((send) => ({ ...send, at: send.at - origin })) };
  }
}
