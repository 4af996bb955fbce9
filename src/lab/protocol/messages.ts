/**
 * The roles of hosts, the network paths between them, and the probes' reports about those paths.
 */

import type { Address } from "../../base/address.ts";

export const ROLES = ["manager", "peer", "compare"] as const;

export type Role = (typeof ROLES)[number];

export type Transport = "tcp" | "udp";

/** A directed network path between two hosts, which are identified by index. */
export interface NetworkPath {
  readonly from: number;
  readonly to: number;
  readonly transport: Transport;
  /** The address that `from` uses to reach `to`. */
  readonly address: Address;
  /** What the address's host resolves to on `from`, once its probe has reported that. */
  readonly ip?: string;
}

/**
 * The result of probing a path. The values are part of the probe's output format.
 *
 * - `reached`: the path works;
 * - `small`: only small datagrams arrive;
 * - `closed`: nothing arrives, or there is no reply;
 * - `refused`: nothing listens at the address, or a firewall rejects the packets;
 * - `unreachable`: there is no route, or a firewall reports the host as unreachable;
 * - `unsent`: the sender's operating system blocks the packets;
 * - `unknown`: the sender can't resolve the host name;
 * - `elsewhere`: a different host or program is at the address.
 */
export type PathOutcome =
  | "reached"
  | "small"
  | "closed"
  | "refused"
  | "unreachable"
  | "unsent"
  | "unknown"
  | "elsewhere";

/**
 * An update from a host's probe. Paths are identified by index. The field names are part of the
 * probe's output format.
 */
export interface PathUpdate {
  /** The outcomes of the probe's attempts to connect or send. */
  readonly ends?: readonly (readonly [path: number, outcome: PathOutcome])[];
  /** The IP addresses that the probe tries. */
  readonly resolved?: readonly (readonly [path: number, ip: string])[];
  /** The datagrams that the probe received. */
  readonly arrived?: readonly (readonly [path: number, isLarge: boolean])[];
  /** The number of send rounds that the probe has completed so far. */
  readonly rounds?: number;
}
