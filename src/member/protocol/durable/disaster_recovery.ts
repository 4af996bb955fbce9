/** Turns one member's data into a new group, after a majority of the disks has been lost. */

import { type MemberState, NO_VOTE } from "./store.ts";

/**
 * Returns the state of the only voter of a new group, whose history is this member's whole log. The
 * other members become learners, so they join with empty directories. Their old directories have
 * the old group's ID, and are refused.
 *
 * @throws {RangeError} if the member has never been in a view.
 */
export function recoverState(state: MemberState, lastIndex: number, groupId: string): MemberState {
  const { view, name, diskId, viewStarts } = state;
  if (view === null) throw new RangeError("The member has never been in a view");
  const others = view.roster.filter((entry) => entry.name !== name);
  // A member that was removed has no entry. Its address is then taken from the members file.
  const own = view.roster.find((entry) => entry.name === name) ?? { ...view.roster[0]!, name };
  return {
    ...state,
    groupId,
    view: {
      number: Math.max(view.number, viewStarts.at(-1)?.view ?? 0) + 1,
      members: [],
      roster: [{ ...own, diskId }, ...others.map((entry) => ({ ...entry, diskId: null }))],
      baseIndex: lastIndex,
      recoveries: [...view.recoveries, lastIndex],
    },
    vote: NO_VOTE,
    hasBeenVoter: true,
    isUnconfirmedCopy: false,
    progress: [],
  };
}
