/** The state that the components of a simulated group share. */

import type { Millis } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import type { Registrant, Registry } from "../../manager/protocol/registry.ts";
import type { GroupList } from "../../multicast/protocol/discovery/group_list.ts";
import type {
  Contact,
  NamedGroupEvent,
} from "../../multicast/protocol/discovery/named_group_events.ts";
import type { VirtualTime } from "../../simulation/simulator/virtual_time.ts";
import type {
  ExitKind,
  MessageNumber,
  ProcessNumber,
  UntimedEvent,
} from "../history/member_history.ts";
import type { ProgramGroup } from "../protocol/program_group.ts";
import type { Machine, MachineNetwork } from "./machine_network.ts";
import type { MemberCounts, MemberSimulationOptions } from "./member_options.ts";
import type { MemberParts } from "./member_parts.ts";

/** A run in progress. */
export interface MemberWorld<Process extends MemberProcess = MemberProcess> {
  readonly options: MemberSimulationOptions;
  readonly parts: MemberParts;
  readonly time: VirtualTime;
  /** The PRNG stream for the processes and the scheduler. */
  readonly processRandom: Random;
  /** The PRNG stream for drift and late timers. */
  readonly clockRandom: Random;
  readonly counts: MemberCounts;
  readonly network: MachineNetwork;
  /** Null if the members are listed in a file. */
  readonly manager: ManagerProcess | null;
  /** All processes so far, indexed by number. */
  readonly processes: Process[];
  /** Adds an event to the history. */
  record(event: UntimedEvent): void;
  /** Adds a note to the history, for the timeline. */
  note(text: string, process?: MemberProcess): void;
  /** Allocates a number for a new message. */
  nextMessageNumber(): MessageNumber;
  /** Ends the run because of an internal error that the history doesn't show. */
  reportDefect(description: string): void;
}

/**
 * A simulated process, as its components see it. `SimulatedMember` implements and documents this
 * interface.
 */
export interface MemberProcess {
  readonly number: ProcessNumber;
  readonly id: number;
  readonly name: string;
  readonly contact: Contact;
  readonly machine: Machine;
  readonly group: Readonly<ProgramGroup> | null;
  readonly now: Millis;
  readonly isRunning: boolean;
  readonly isPaused: boolean;
  readonly isLeaving: boolean;
  readonly isAddressable: boolean;
  readonly hasLostPower: boolean;
  after(delayMs: Millis, action: () => void): void;
  act(action: (group: ProgramGroup) => void): void;
  applyList(list: GroupList, listedAt: Millis): void;
  handleEvent(event: NamedGroupEvent): void;
  recordView(): void;
  leave(): void;
  exit(exitKind: ExitKind, reason?: string | null): void;
}

/** `SimulatedManager` implements and documents this interface. */
export interface ManagerProcess {
  readonly machine: Machine;
  readonly uptimeMs: Millis;
  connectFrom(from: Machine): Registry<Registrant> | null;
  restart(downMs: Millis, isReset: boolean): void;
}

/** The low 16 bits of a member's ID hold its process number plus 1. */
export function toProcessNumber({ id }: { readonly id: number }): ProcessNumber {
  return id % 2 ** 16 - 1;
}
