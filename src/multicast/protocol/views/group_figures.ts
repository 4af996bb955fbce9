/**
 * How a group and one process's part in it are, in numbers.
 *
 * @module
 */

import type { LastingGroup } from "./lasting_group.ts";
import type { MemberPath } from "./view.ts";

/** What a process has done in its group so far. */
export interface GroupCounts {
  /** How many messages it has multicast and delivered. */
  readonly multicast: number;
  readonly delivered: number;
  /** How many segments it has resent. */
  readonly resent: number;
}

/** How a group is, as far as one process knows. */
export interface GroupFigures extends GroupCounts {
  /** The number of its view, and how many members that has; 0 while it is in none. */
  readonly view: number;
  readonly members: number;
  /** Whether this process can't take part, because it is in no view or in one that can't go on. */
  readonly isCutOff: boolean;
  /** How many messages are here, but can't be delivered yet. */
  readonly waiting: number;
  /** The ways to the other members. */
  readonly paths: readonly MemberPath[];
}

/** A process that has done nothing, and is in no group. */
export const NO_FIGURES: GroupFigures = {
  multicast: 0,
  delivered: 0,
  resent: 0,
  view: 0,
  members: 0,
  isCutOff: false,
  waiting: 0,
  paths: [],
};

/** The figures of a group, with what the process had done before, in others. */
export function figuresOf(
  group: Pick<
    LastingGroup,
    | "view"
    | "isCutOff"
    | "multicastCount"
    | "deliveredCount"
    | "retransmitted"
    | "undeliveredCount"
    | "paths"
  >,
  before: GroupCounts = NO_FIGURES,
): GroupFigures {
  const { view, isCutOff, paths } = group;
  return {
    view: view?.number ?? 0,
    members: view?.members.length ?? 0,
    isCutOff,
    multicast: before.multicast + group.multicastCount,
    delivered: before.delivered + group.deliveredCount,
    resent: before.resent + group.retransmitted,
    waiting: group.undeliveredCount,
    paths,
  };
}
