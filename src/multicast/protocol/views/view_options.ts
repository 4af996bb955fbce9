/** The options and the replaceable components that all views of a group share. */

import type { Millis, Order } from "../../../base/process.ts";
import type { GroupOutbox } from "../frame.ts";
import { type GroupOptions, GroupProcess } from "../group_process.ts";
import { GROUP_LIMITS, type GroupLimits } from "../limits.ts";
import type { NetworkPathOptions } from "../limits.ts";
import type { TraceListener } from "../trace/trace_event.ts";
import type { Member } from "./view.ts";
import { ViewChange } from "./view_change.ts";
import { planSuccessor } from "./view_proposal.ts";

export interface ViewOptions extends Omit<NetworkPathOptions, "fragmentBytes"> {
  readonly order: Order;
  /**
   * In sequencer order: the name of the member that should be the sequencer, or "auto" for the one
   * with the lowest latency. By default this member has no preference.
   */
  readonly sequencer?: string | undefined;
  /**
   * Whether the first view is ready only once its sequencer is appointed, so that the messages of
   * an experiment all take the same route. All members must support appointments.
   */
  readonly awaitsSequencer?: boolean;
  /** Returns the maximum fragment size for a group of this size. */
  readonly fragmentBytes: (groupSize: number) => number;
  /** Overrides of the default limits. */
  readonly limits?: Partial<GroupLimits>;
  /** See `GroupOptions`. */
  readonly datagramBytes?: number;
  /**
   * How long a member may be silent before it is suspected; Infinity if the members never change.
   */
  readonly failureTimeoutMs: Millis;
  /**
   * Whether these survivors may continue without a majority when all others are proven dead; see
   * `isQuorum`. False by default.
   */
  readonly mayContinue?: (minority: Minority) => boolean;
  /**
   * Whether `mayContinue` relies on `deadAfterContactLoss`, so that even a large view must send all
   * its heartbeats. It must be the same at all members; false by default.
   */
  readonly needsContactTimes?: boolean;
  /** Whether this process is reached through a forwarded address, as with NAT or a proxy. */
  readonly isAddressForwarded?: boolean | undefined;
  /** Called with each step of the multicast protocol. */
  readonly onTrace?: TraceListener | undefined;
}

/** See `GroupLimits.smallGroupSize`. */
export function smallGroupSizeOf({ limits }: Pick<ViewOptions, "limits">): number {
  return limits?.smallGroupSize ?? GROUP_LIMITS.smallGroupSize;
}

/** The surviving and the dead members of a view, used to decide whether a minority may continue. */
export interface Minority {
  readonly survivors: readonly Member[];
  /** The members that are proven dead. */
  readonly dead: readonly Member[];
  /** The dead members that may have continued without the survivors before they died. */
  readonly deadAfterContactLoss: readonly Member[];
}

/** Factories for the components of a view. The simulator replaces them to plant bugs. */
export interface ViewFactories {
  makeProcess(options: GroupOptions, outbox: GroupOutbox): GroupProcess;
  makeViewChange(...args: ConstructorParameters<typeof ViewChange>): ViewChange;
  planSuccessor: typeof planSuccessor;
}

export const DEFAULT_VIEW_FACTORIES: ViewFactories = {
  makeProcess: (options, outbox) => new GroupProcess(options, outbox),
  makeViewChange: (...args) => new ViewChange(...args),
  planSuccessor,
};
