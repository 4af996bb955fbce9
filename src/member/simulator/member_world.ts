/**
 * What the parts of a simulated group share.
 *
 * @module
 */

import type { Random } from "../../core/protocol/random.ts";
import type { VirtualTime } from "../../simulation/simulator/virtual_time.ts";
import type { MessageNumber, UntimedEvent } from "../history/member_history.ts";
import type { MachineNetwork } from "./machine_network.ts";
import type { MemberCounts, MemberSimulationOptions } from "./member_options.ts";
import type { DatagramCodecClass, MemberParts } from "./member_parts.ts";
import type { SimulatedManager } from "./simulated_manager.ts";
import type { SimulatedMember } from "./simulated_member.ts";

/** A run in progress. */
export interface MemberWorld {
  readonly options: MemberSimulationOptions;
  readonly parts: MemberParts;
  readonly Codec: DatagramCodecClass;
  readonly time: VirtualTime;
  /** For what processes and their supervisors draw. */
  readonly processRandom: Random;
  readonly counts: MemberCounts;
  readonly network: MachineNetwork;
  /** Null if the members are in a file. */
  readonly manager: SimulatedManager | null;
  /** All processes so far, by their numbers. */
  readonly processes: SimulatedMember[];
  /** Adds an event to the history. */
  record(event: UntimedEvent): void;
  /** Adds a remark for people to the history. */
  note(text: string, process?: SimulatedMember): void;
  /** Numbers a new message. */
  nextMessage(): MessageNumber;
  /** Ends the run because of an error that the history doesn't show. */
  defect(what: string): void;
}
