/** The simulation as its machines, disks and servers see it. */

import type { Address } from "../../base/address.ts";
import type { Millis } from "../../base/process.ts";
import type { FaultSpans } from "../../simulation/simulator/fault_spans.ts";
import type { PlanOutcomes } from "../../simulation/simulator/plan_outcomes.ts";
import type { VirtualTime } from "../../simulation/simulator/virtual_time.ts";
import type { MemberNumber, PersistentEvent } from "../history/persistent_history.ts";
import type { MemberSummary } from "../protocol/coordinator.ts";
import type { MemberId } from "../protocol/messages.ts";
import type { CoordinatorGroup } from "./coordinator_group.ts";
import type { BlockMode } from "./firewalls.ts";
import type {
  PersistentFactories,
  PersistentFaultCounts,
  PersistentSimulationOptions,
} from "./persistent_simulation_options.ts";
import type {
  ConnectionEnd,
  Delivery,
  DeliveryConnection,
  SimulatedTcpNetwork,
} from "./simulated_connection.ts";
import type { WaitTracker } from "./wait_tracker.ts";

/** A participant's machine, as the network sees it. */
export interface ParticipantMachine {
  readonly machineNumber: MemberNumber;
  readonly id: MemberId;
  readonly hostName: string;
  /** The coordinator that the participant sends its requests to. */
  readonly coordinator: number;
  /**
   * Returns how a connection to `host` is blocked; null if it reaches the machine.
   */
  blockModeForHost(host: string): BlockMode | null;
  /** Accepts a delivery connection. Returns null if no process listens at `address`. */
  accept(address: Address, connection: DeliveryConnection): ConnectionEnd<Delivery> | null;
}

export interface PersistentWorld {
  readonly options: PersistentSimulationOptions;
  /** The real protocols, or those with a planted bug. */
  readonly makers: PersistentFactories;
  /** The participants' heartbeat interval. */
  readonly heartbeatMs: Millis;
  readonly time: VirtualTime;
  readonly spans: FaultSpans;
  readonly counts: PersistentFaultCounts;
  readonly net: SimulatedTcpNetwork;
  readonly planOutcomes: PlanOutcomes;
  readonly waitTracker: WaitTracker;
  readonly coordinatorGroup: CoordinatorGroup;

  /** Appends an event to the history. */
  recordEvent(event: PersistentEvent): void;
  /** Removes events from the history, because their batch wasn't committed. */
  undo(events: readonly PersistentEvent[]): void;
  /** Restores an undone event to the history, because its batch was committed after all. */
  redo(event: PersistentEvent): void;

  memberNumber(id: MemberId): MemberNumber;
  machineAt(address: Address): ParticipantMachine;
  addAddress(machine: ParticipantMachine, address: Address): void;
  /**
   * Asks the machine's coordinator for the status of the member on that machine. There may be no
   * reply.
   */
  queryStatus(
    machine: ParticipantMachine,
    onReply: (member: MemberSummary | undefined) => void,
  ): void;

  /** Whether a planned pause of the coordinator is active, which no random fault may end. */
  readonly isCoordinatorPausedByPlan: boolean;
  /** Schedules `count` faults at random times in the fault period. */
  scheduleFaults(count: number, fault: () => void): void;
  /**
   * Schedules one of the run's disk failures to outlast a restore at `restoreAt`, if it has one to
   * spare. Returns when the failure starts, or null.
   */
  scheduleDiskFailureAround(restoreAt: Millis): Millis | null;
  /** Draws the end of a fault that starts now: within `maxMs`, and within the fault period. */
  drawFaultEnd(maxMs: Millis): Millis;
  /**
   * Calls `start` after a random downtime, passing how far the machine's clock jumped during the
   * restart.
   */
  restartCoordinator(start: (clockStepMs: Millis) => void): void;
}
