/**
 * The switch of a virtual network. It forwards IP packets by their destination address, over the
 * tester's emulated links, and records what happens to them.
 *
 * A broadcast or multicast is copied to the link of each receiver, where it has its own fate.
 */

import { DueQueue } from "../../../base/due_queue.ts";
import type { PlannedPartition } from "../../../base/fault_plan.ts";
import { indicesWhere } from "../../../base/indices.ts";
import type { Millis } from "../../../base/process.ts";
import { type Link, type MessageTraits, Network, type Packet } from "../network.ts";
import type { Flight, FlightOutcome } from "../run_record.ts";
import {
  formatIpv4,
  type Ipv4,
  isMulticast,
  LIMITED_BROADCAST,
  parseIpv4,
  subnetBroadcast,
  type VirtualHost,
} from "./addresses.ts";
import { ExtraDelay } from "./extra_delay.ts";
import { describePacket, type IpPacket } from "./ip_packet.ts";
import { type FailedDestination, LATE_MS, type NetworkRecord } from "./network_record.ts";
import { PayloadCounts } from "./payload_counts.ts";
import type { NetworkRequest } from "./script.ts";
import { type Sighting, WordWatch } from "./word_watch.ts";

export interface SwitchSettings {
  readonly hosts: readonly VirtualHost[];
  readonly keepsFlights: boolean;
  linkOf(from: number, to: number): Link;
}

export interface SwitchOutbox {
  forward(host: number, packet: IpPacket): void;
  /** Tells a packet's sender that the destination can't be reached. */
  reject(host: number, packet: IpPacket): void;
  /** The flight's times are on the switch's own clock. */
  keep(flight: Flight): void;
  report(sighting: Sighting): void;
}

export interface SwitchRecord extends
  Omit<
    NetworkRecord,
    "flights" | "hitCaptureLimit" | "receiveBufferDrops" | "loopbackPackets" | "accepted"
  > {
  readonly clockStartedAt: Millis;
}

export interface KernelCounters {
  /** Packets lost on the way into the switch or out of it. */
  readonly drops: number;
  /** For each host, the UDP datagrams that its programs have read, from any sender. */
  readonly datagramsRead: readonly number[];
}

export const MAX_FLIGHTS = 30_000;

/** How many closed ports are listed, and how many unknown addresses. */
export const MAX_FAILED_DESTINATIONS = 1000;

const IP_PACKETS: MessageTraits<IpPacket> = {
  maxInFlightChars: 64 * 2 ** 20,
  lengthOf: ({ bytes }) => bytes.length,
  typeOf: ({ protocol }) => protocol,
};

export class PacketSwitch {
  readonly #settings: SwitchSettings;
  readonly #outbox: SwitchOutbox;
  readonly #network: Network<IpPacket>;
  /** The hosts that each unicast or broadcast address stands for. */
  readonly #routes: ReadonlyMap<Ipv4, readonly number[]>;
  /** The starts and ends of partitions. */
  readonly #schedule = new DueQueue<() => void>();
  readonly #payloads: PayloadCounts;
  readonly #closedPorts = new Map<string, FailedDestination>();
  readonly #unknownAddresses = new Map<string, FailedDestination>();
  /** By sender, then by receiver. */
  readonly #extraDelays: readonly (readonly ExtraDelay[])[];
  #watch: WordWatch | null = null;
  #flightCount = 0;
  #queueDrops = 0;
  #clockStartedAt: Millis = 0;
  #nextRank = 0;

  constructor(settings: SwitchSettings, outbox: SwitchOutbox) {
    const { hosts, linkOf } = settings;
    this.#settings = settings;
    this.#outbox = outbox;
    this.#network = new Network(hosts.length, linkOf, this.#handleOutcome, IP_PACKETS);
    this.#network.isFaulty = true;
    const addresses = hosts.map(({ address }) => parseIpv4(address)!);
    this.#routes = buildRoutes(addresses);
    this.#payloads = new PayloadCounts(addresses);
    this.#extraDelays = hosts.map(() => hosts.map(() => new ExtraDelay()));
  }

  /** When `tick` must be called next. */
  get deadline(): Millis {
    return Math.min(this.#network.deadline, this.#schedule.nextDueAt);
  }

  /** Makes `now` the origin of the times of partitions. */
  startClock(cuts: readonly PlannedPartition[], now: Millis): void {
    this.#clockStartedAt = now;
    for (const cut of cuts) {
      this.#schedule.push(now + cut.fromMs, () => this.#network.startPartition(cut));
      this.#schedule.push(now + cut.untilMs, () => this.#network.heal(cut, now + cut.untilMs));
    }
    this.#runSchedule(now);
  }

  handleRequest(request: NetworkRequest): void {
    if (request.kind === "watch") {
      this.#watch = new WordWatch(request.word);
      return;
    }
    for (const from of request.from) {
      for (const to of request.to) this.#extraDelays[from]![to]!.delayMs = request.delayMs;
    }
  }

  /** Handles a packet from a host. Its delay counts from `sentAt`, which may be in the past. */
  receive(from: number, packet: IpPacket, sentAt: Millis): void {
    // Multicasts go to all hosts, so membership reports would only use up random numbers.
    if (packet.protocol === "igmp") return;
    const { destination } = packet;
    const receivers = this.#routes.get(isMulticast(destination) ? LIMITED_BROADCAST : destination);
    if (receivers === undefined) return this.#reject(from, packet);
    this.#runSchedule(sentAt);
    for (const to of receivers) {
      // The sender's kernel delivers its own copy.
      if (to !== from) this.#send(from, to, packet, sentAt);
    }
  }

  tick(now: Millis): void {
    this.#runSchedule(now);
    this.#network.tick(now);
  }

  /** Discards the packets in flight, and returns the record. */
  close({ drops, datagramsRead }: KernelCounters, now: Millis): SwitchRecord {
    this.#network.close(now);
    return {
      traffic: this.#network.traffic,
      clockStartedAt: this.#clockStartedAt,
      hitFlightLimit: this.#flightCount > MAX_FLIGHTS,
      ...this.#payloads.summarize(datagramsRead, this.#clockStartedAt),
      closedPorts: [...this.#closedPorts.values()],
      unknownAddresses: [...this.#unknownAddresses.values()],
      overload: {
        kernelDrops: drops,
        queueDrops: this.#queueDrops,
        latePackets: this.#network.countLate(LATE_MS),
      },
    };
  }

  #runSchedule(now: Millis): void {
    while (this.#schedule.nextDueAt <= now) this.#schedule.pop()!();
  }

  #send(from: number, to: number, message: IpPacket, sentAt: Millis): void {
    this.#payloads.countSent(from, to, message, sentAt);
    this.#countRefusal(to, message);
    const sighting = this.#watch?.inspect(from, to, message);
    if (sighting) this.#outbox.report(sighting);
    if (this.#network.isFlooded) {
      this.#queueDrops++;
      return;
    }
    const sentRank = this.#nextRank++;
    const extraMs = this.#extraDelays[from]![to]!.next(sentAt);
    this.#network.send({ from, to, message, sentAt, sentRank, isDuplicate: false }, extraMs);
  }

  #countRefusal(client: number, { closedPort, source }: IpPacket): void {
    if (closedPort === null) return;
    countFailure(this.#closedPorts, { ...closedPort, from: client, address: formatIpv4(source) });
  }

  #reject(from: number, packet: IpPacket): void {
    // A datagram is rejected once, at its first fragment.
    if (packet.fragmentOffset > 0) return;
    countFailure(this.#unknownAddresses, {
      from,
      protocol: packet.protocol,
      address: formatIpv4(packet.destination),
      port: packet.destinationPort,
    });
    this.#outbox.reject(from, packet);
  }

  readonly #handleOutcome = (
    packet: Packet<IpPacket>,
    outcome: FlightOutcome,
    now: Millis,
  ): void => {
    const { from, to, message } = packet;
    if (outcome === "arrived") {
      this.#outbox.forward(to, message);
      this.#payloads.countArrived(from, to, message);
    }
    if (this.#settings.keepsFlights) this.#keepFlight(packet, outcome, now);
  };

  #keepFlight(packet: Packet<IpPacket>, outcome: FlightOutcome, now: Millis): void {
    if (++this.#flightCount > MAX_FLIGHTS) return;
    const { from, to, message, sentAt, sentRank, isDuplicate } = packet;
    const { hosts } = this.#settings;
    this.#outbox.keep({
      from: hosts[from]!.name,
      to: hosts[to]!.name,
      body: describePacket(message),
      length: message.bytes.length,
      sentAt,
      endedAt: now,
      sentRank,
      endedRank: this.#nextRank++,
      outcome,
      isDuplicate,
    });
  }
}

function buildRoutes(addresses: readonly Ipv4[]): Map<Ipv4, readonly number[]> {
  const machines = indicesWhere(addresses, (address, host) => addresses.indexOf(address) === host);
  const routes = new Map(machines.map((host) => [addresses[host]!, [host]]));
  const broadcasts = addresses.map((address) => subnetBroadcast(address, addresses));
  for (const broadcast of broadcasts.filter((address) => address !== null)) {
    routes.set(broadcast, machines.filter((host) => broadcasts[host] === broadcast));
  }
  return routes.set(LIMITED_BROADCAST, machines);
}

function countFailure(
  failures: Map<string, FailedDestination>,
  failure: Omit<FailedDestination, "packets">,
): void {
  const key = `${failure.from} ${failure.protocol} ${failure.address} ${failure.port}`;
  const known = failures.get(key);
  if (known !== undefined) known.packets++;
  else if (failures.size < MAX_FAILED_DESTINATIONS) failures.set(key, { ...failure, packets: 1 });
}
