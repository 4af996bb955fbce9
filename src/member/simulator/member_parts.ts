/**
 * The real parts that a simulated group is built from. A deliberate bug replaces one of them.
 *
 * @module
 */

import type { Millis, Order } from "../../core/protocol/process.ts";
import {
  type Registrant,
  Registry,
  type RegistryOptions,
} from "../../multicast/protocol/registry.ts";
import type { StandingOutbox } from "../../multicast/protocol/standing/standing_options.ts";
import type { Member } from "../../multicast/protocol/views/view.ts";
import { type Program, ProgramGroup, type ProgramGroupOptions } from "../protocol/program_group.ts";

/** What can be replaced. */
export interface MemberParts {
  /** Makes a process's protocol. */
  makeGroup(
    options: ProgramGroupOptions,
    program: Program,
    outbox: StandingOutbox,
    now: Millis,
  ): ProgramGroup;
  /** Makes the registry of a manager that starts. */
  makeRegistry(options: RegistryOptions): Registry<Registrant>;
}

/** The parts without a bug. */
export const REAL_PARTS: MemberParts = {
  makeGroup: (...group) => new ProgramGroup(...group),
  makeRegistry: (options) => new Registry(options),
};

/** Turns a group's messages into datagrams and back. */
export interface DatagramCodec extends StandingOutbox {
  readonly fragmentBytes: (size: number) => number;
  receive(
    bytes: Uint8Array,
    group: Pick<ProgramGroup, "receive" | "receiveFrame">,
    now: Millis,
  ): void;
}

/** The class of the codec. It belongs to the host layer, so the caller of a simulation passes it in. */
export type DatagramCodecClass = new (options: {
  readonly order: Order;
  readonly send: (to: Member, datagram: Uint8Array) => void;
}) => DatagramCodec;
