/** Turns one member's data into a new group, after a majority of the disks has been lost. */

import type { Millis } from "../../../base/process.ts";
import { positionAt } from "./roster.ts";
import { type MemberState, NO_VOTE } from "./store.ts";

/** If the clock is evidently wrong, a recovery raises positions by this much. */
const FALLBACK_POSITION_GAP = 1e12;

/** Leaves room for as many messages again below `Number.MAX_SAFE_INTEGER`. */
const MAX_CLOCK_POSITION = 2 ** 52;

/**
 * Returns the state of the only voter of a new group, whose history is this member's whole log. The
 * other members become learners, so they join with empty directories. Their old directories have
 * the old group's ID, and are refused.
 *
 * @throws {RangeError} if the member has never been in a view.
 */
export function recoverState(
  state: MemberState,
  lastIndex: number,
  groupId: string,
  unixTimeMs: Millis,
): MemberState {
  const { view, name, diskId, viewStarts } = state;
  if (view === null) throw new RangeError("The member has never been in a view");
  const others = view.roster.filter((entry) => entry.name !== name);
  // A member that was removed has no entry. Its address is then taken from the members file.
  const own = view.roster.find((entry) => entry.name === name) ?? { ...view.roster[0]!, name };
  const position = firstPosition(positionAt(lastIndex, view.recoveries), unixTimeMs);
  return {
    ...state,
    groupId,
    view: {
      number: Math.max(view.number, viewStarts.at(-1)?.view ?? 0) + 1,
      members: [],
      roster: [{ ...own, diskId }, ...others.map((entry) => ({ ...entry, diskId: null }))],
      baseIndex: lastIndex,
      recoveries: [...view.recoveries, { index: lastIndex + 1, position }],
      lineage: [],
    },
    vote: NO_VOTE,
    hasBeenVoter: true,
    isUnconfirmedCopy: false,
    progress: [],
  };
}

/**
 * Positions must exceed those of all lost messages, including those of an earlier recovery from the
 * same backup, of which the directory knows nothing. So they continue at the time in microseconds,
 * which grows faster than a group delivers.
 */
function firstPosition(lastPosition: number, unixTimeMs: Millis): number {
  const micros = Math.floor(1000 * unixTimeMs);
  const isPlausible = micros > Math.max(lastPosition, FALLBACK_POSITION_GAP) &&
    micros < MAX_CLOCK_POSITION;
  return isPlausible ? micros : lastPosition + FALLBACK_POSITION_GAP;
}
