/** A private network of hosts, each with its own namespaces. */

import type { PlannedPartition } from "../../../base/fault_plan.ts";
import type { LinkSpec } from "../../../net/emulation/link_spec.ts";
import type { VirtualHost } from "../../protocol/sockets/addresses.ts";
import type { NetworkRecord } from "../../protocol/sockets/network_record.ts";

export interface NetworkSettings {
  readonly hosts: readonly VirtualHost[];
  /** Indexed by sender, then by receiver. */
  readonly links: readonly (readonly LinkSpec[])[];
  readonly seed: number;
  /** Where to write a pcap file. */
  readonly captureFile: string | null;
  readonly keepsFlights: boolean;
}

export declare class VirtualNetwork implements AsyncDisposable {
  static open(settings: NetworkSettings): Promise<VirtualNetwork>;
  readonly failed: Promise<Error>;
  wrap(host: number, command: readonly string[], cwd: string): string[];
  startClock(cuts: readonly PlannedPartition[]): Promise<void>;
  close(): Promise<NetworkRecord>;
  [Symbol.asyncDispose](): Promise<void>;
}
