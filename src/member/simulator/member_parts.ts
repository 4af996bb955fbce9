/** The real components of a simulated group. A planted bug replaces one of them. */

import type { Millis, Order } from "../../base/process.ts";
import {
  type Registrant,
  Registry,
  type RegistryOptions,
} from "../../manager/protocol/registry.ts";
import type { NamedGroupOutbox } from "../../multicast/protocol/discovery/named_group_options.ts";
import type { Member } from "../../multicast/protocol/views/view.ts";
import { type Program, ProgramGroup, type ProgramGroupOptions } from "../protocol/program_group.ts";

export interface MemberParts {
  /** Creates a process's protocol instance. */
  makeGroup(
    options: ProgramGroupOptions,
    program: Program,
    outbox: NamedGroupOutbox,
    now: Millis,
  ): ProgramGroup;
  /** Creates the registry when the manager starts. */
  makeRegistry(options: RegistryOptions): Registry<Registrant>;
}

export const REAL_PARTS: MemberParts = {
  makeGroup: (...args) => new ProgramGroup(...args),
  makeRegistry: (options) => new Registry(options),
};

/** Encodes a group's messages as datagrams, and decodes them. */
export interface DatagramCodec extends NamedGroupOutbox {
  readonly fragmentBytes: (size: number) => number;
  receive(
    bytes: Uint8Array,
    group: Pick<ProgramGroup, "receive" | "receiveFrame">,
    now: Millis,
  ): void;
}

/**
 * The codec's constructor. The codec belongs to the host layer, which simulators can't import, so
 * the caller passes it in.
 */
export type DatagramCodecClass = new (options: {
  readonly order: Order;
  /** Sends a datagram. Its bytes are reused after the call. */
  readonly send: (to: Member, datagram: Uint8Array) => void;
}) => DatagramCodec;
