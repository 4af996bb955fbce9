/**
 * What a virtual network records. Hosts are numbered by their position in its settings. If several
 * share an address, all their packets count for the first.
 */

import type { Millis } from "../../../base/process.ts";
import type { Flight, Traffic } from "../run_record.ts";
import type { IpProtocol } from "./ip_packet.ts";

export interface NetworkRecord {
  /** A message is an IP packet on one link, and its characters are bytes. */
  readonly traffic: Traffic;
  /** The first packets, if they were to be kept. Times count from the start of the clock. */
  readonly flights: readonly Flight[];
  /** Whether packets were left out of `flights` because of the limit. */
  readonly hitFlightLimit: boolean;
  readonly hitCaptureLimit: boolean;
  readonly hosts: readonly HostTraffic[];
  /** The same counts, indexed by sender, then by receiver. */
  readonly links: readonly (readonly HostTraffic[])[];
  /** The first packets with data. Times count from the start of the clock. */
  readonly sends: readonly Send[];
  /** Datagrams and connection attempts to ports on which nothing listened. */
  readonly closedPorts: readonly FailedDestination[];
  /** Packets to addresses that no host has. */
  readonly unknownAddresses: readonly FailedDestination[];
  readonly overload: Overload;
  /** For each host, the datagrams that arrived while their socket's receive buffer was full. */
  readonly receiveBufferDrops: readonly number[];
  /** For each host, the packets that it sent to itself. The switch never sees those. */
  readonly loopbackPackets: readonly number[];
  /** For each host, the datagrams that it read and the connections that it accepted. */
  readonly accepted: readonly number[];
}

/** Counts the UDP datagrams, and the TCP segments with data, between a host and the others. */
export interface HostTraffic {
  /** Whether or not they arrived. */
  sent: number;
  /** Without those to a closed port, and without broadcasts to a host that read no datagram. */
  received: number;
}

export interface Send {
  readonly from: number;
  readonly to: number;
  readonly at: Millis;
}

export interface FailedDestination {
  /** The sending host. */
  readonly from: number;
  readonly protocol: IpProtocol;
  readonly address: string;
  /** 0 if the protocol has no ports. */
  readonly port: number;
  packets: number;
}

/** The packets that suffered because the switch couldn't keep up. No fault was planned for them. */
export interface Overload {
  /** Dropped by the kernel, on the way into the switch or out of it. */
  readonly kernelDrops: number;
  /** Dropped because too much was in flight. */
  readonly queueDrops: number;
  /** Forwarded `LATE_MS` or more after they were due. */
  readonly latePackets: number;
}

export const LATE_MS = 50;
