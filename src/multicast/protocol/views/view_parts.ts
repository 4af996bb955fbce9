/**
 * What all views of a group have in common: how a process takes part, and what its views are made of.
 *
 * @module
 */

import type { Millis, Order } from "../../../core/protocol/process.ts";
import type { GroupOutbox } from "../frame.ts";
import { type GroupOptions, GroupProcess } from "../group_process.ts";
import type { GroupLimits } from "../limits.ts";
import type { PathOptions } from "../limits.ts";
import type { Member } from "./view.ts";
import { Succession } from "./succession.ts";
import { planSuccessor } from "./successor_plan.ts";

/** How a process takes part, in whatever view. */
export interface ViewOptions extends Omit<PathOptions, "fragmentBytes"> {
  readonly order: Order;
  /** The largest fragment in a group of `size` processes, in bytes. */
  readonly fragmentBytes: (size: number) => number;
  /** Limits other than the usual ones. */
  readonly limits?: Partial<GroupLimits>;
  /** See `GroupOptions`. */
  readonly datagramBytes?: number;
  /** How long somebody may be silent; Infinity if the members never change. */
  readonly patienceMs: Millis;
  /** Whether these may go on without a majority when all others are proven dead; see `isQuorum`. Nobody
   * may by default. */
  readonly mayGoOn?: (minority: Minority) => boolean;
  /** Whether this process's address is forwarded to it by NAT or a proxy. */
  readonly isAddressForwarded?: boolean | undefined;
}

/** What is left of a view that has lost its majority. */
export interface Minority {
  readonly survivors: readonly Member[];
  /** The members that are proven dead. */
  readonly dead: readonly Member[];
  /** Those of the dead that may have gone on without the survivors before they died. */
  readonly deadAfterGap: readonly Member[];
}

/** The parts of a view. The simulator's deliberate mistakes replace single parts with variations. */
export interface ViewParts {
  makeProcess(options: GroupOptions, outbox: GroupOutbox): GroupProcess;
  makeSuccession(...succession: ConstructorParameters<typeof Succession>): Succession;
  planSuccessor: typeof planSuccessor;
}

/** The real parts. */
export const VIEW_PARTS: ViewParts = {
  makeProcess: (options, outbox) => new GroupProcess(options, outbox),
  makeSuccession: (...succession) => new Succession(...succession),
  planSuccessor,
};
