/** The state that the components of a simulated group share. */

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
  /** The random stream of processes and their supervisors. */
  readonly processRandom: Random;
  readonly counts: MemberCounts;
  readonly network: MachineNetwork;
  /** Null if the members are listed in a file. */
  readonly manager: SimulatedManager | null;
  /** All processes so far, indexed by number. */
  readonly processes: SimulatedMember[];
  /** Adds an event to the history. */
  record(event: UntimedEvent): void;
  /** Adds a remark to the history, for the timeline. */
  note(text: string, process?: SimulatedMember): void;
  /** Returns the number of a new message. */
  nextMessage(): MessageNumber;
  /** Ends the run because of an internal error that the history doesn't show. */
  defect(description: string): void;
}
