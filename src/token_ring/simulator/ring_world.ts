/**
 * The part of a token ring simulation that its machines, lock users and fault injectors can access.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { FaultSpans } from "../../simulation/simulator/fault_spans.ts";
import type { VirtualTime } from "../../simulation/simulator/virtual_time.ts";
import type { Untimed } from "../../simulation/simulator/world_simulation.ts";
import type { RingEvent } from "../history/ring_history.ts";
import type { RingMessage } from "../protocol/messages.ts";
import type { RingMachine } from "../wire/list_datagrams.ts";
import type { RingDatagramCodec } from "../wire/ring_datagrams.ts";
import type { RingDatagram } from "../wire/ring_templates.ts";
import type { RingFaultCounts } from "./ring_faults.ts";
import type { RingSimulationOptions } from "./ring_simulation_options.ts";

/**
 * A datagram in flight: either its bytes, or its content, with the codec that would encode it and
 * the index of the file whose numbers it has.
 */
export type RingPacket =
  | Uint8Array
  | (RingDatagram & { readonly codec: RingDatagramCodec; readonly file: number });

/**
 * The moments at which a targeted fault can hit a node. `vote`: it has stored or sent a vote for
 * another node. `victory`: it has won an election. `arrival`: it has received the token and not yet
 * acknowledged it.
 */
export const TRIGGERS = ["vote", "victory", "arrival"] as const;

export type Trigger = typeof TRIGGERS[number];

/** A run in progress. `RingSimulation` implements and documents these members. */
export interface RingWorld {
  readonly time: VirtualTime;
  readonly spans: FaultSpans;
  readonly options: RingSimulationOptions;
  readonly counts: RingFaultCounts;
  readonly files: (readonly ProcessId[])[];
  readonly replacements: Map<ProcessId, RingMachine>;
  readonly isHealed: boolean;
  readonly isQuiet: boolean;
  onProcessStart(node: ProcessId): void;
  reportDefect(description: string): void;
  scheduleFaults(count: number, inject: () => void): void;
  nextRequestId(): number;
  record(observation: Untimed<RingEvent>): void;
  transmit(from: ProcessId, to: ProcessId, packet: RingPacket, message: RingMessage | null): void;
  isRejected(from: ProcessId, to: ProcessId): boolean;
  start(self: ProcessId): void;
  onTrigger(trigger: Trigger, self: ProcessId, partner: ProcessId | null): void;
  onTokenLost(node: ProcessId, outageAt: Millis | null): void;
  onJobKilled(node: ProcessId, startedAt: Millis): void;
  onConfirmed(self: ProcessId): void;
  onExit(self: ProcessId): void;
}
