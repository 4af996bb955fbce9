/** Chooses the members and the roster of a durable group's next view. */

import type { Member } from "../../../multicast/protocol/views/view.ts";
import type { ProcessStatus } from "./messages.ts";
import {
  applyChange,
  type DurableView,
  isApplied,
  isMajority,
  isRosterQuorum,
  type Roster,
} from "./roster.ts";

/** A process and its status: this one, or another as of its latest heartbeat. */
export interface Candidate {
  readonly from: Member;
  readonly status: ProcessStatus;
}

export interface ViewPlan {
  readonly members: readonly Member[];
  readonly roster: Roster;
}

/** Whether the process has this view and a log that goes with it, so that it may vote in it. */
export function isInStep({ status }: Candidate, view: DurableView): boolean {
  return status.view === view.number && status.phase !== "copying";
}

/**
 * Returns the best next view, or null if no quorum is connected. The roster changes in one entry
 * at most, so that any majority of the new roster overlaps any majority of the old one.
 *
 * @param processes This process first, then all that it can reach.
 */
export function planView(view: DurableView, processes: readonly Candidate[]): ViewPlan | null {
  const candidates = processes.filter((process) => isInStep(process, view));
  if (!canDecide(candidates, view.roster)) return null;
  for (const { status: { change } } of candidates) {
    if (change === null || isApplied(change, view.roster)) continue;
    const plan = planMembers(view, applyChange(change, view.roster), candidates);
    if (plan !== null) return plan;
  }
  for (const learner of candidates) {
    if (!mayPromote(learner, view.roster, processes)) continue;
    const plan = planMembers(view, promote(learner, view.roster), candidates);
    if (plan?.members.includes(learner.from)) return plan;
  }
  return planMembers(view, view.roster, candidates);
}

/**
 * Selects voters that can all reach each other, since a view with a broken link can't make progress.
 * Current members come first. A voter that is far behind is taken only to complete a majority,
 * because the view has to wait for it.
 */
export function planMembers(
  view: DurableView,
  roster: Roster,
  candidates: readonly Candidate[],
): ViewPlan | null {
  const rankOf = ({ from, status }: Candidate) =>
    view.members.some(({ name }) => name === from.name) ? 0 : status.isCaughtUp ? 1 : 2;
  const voters = votersAmong(candidates, roster);
  const selected: Candidate[] = [];
  for (const voter of voters.toSorted((a, b) => rankOf(a) - rankOf(b))) {
    if (rankOf(voter) === 2 && isMajority(selected.length, roster)) break;
    if (selected.every((other) => areConnected(voter, other))) selected.push(voter);
  }
  if (!isMajority(selected.length, roster)) return null;
  const members = voters.filter((voter) => selected.includes(voter)).map(({ from }) => from);
  return { members, roster };
}

function canDecide(candidates: readonly Candidate[], roster: Roster): boolean {
  const voters = votersAmong(candidates, roster);
  const copyCount = voters.filter(({ status }) => status.isUnconfirmedCopy).length;
  return isRosterQuorum(voters.length, copyCount, roster);
}

/** Returns the candidates that have a vote, in the roster's order. */
function votersAmong(candidates: readonly Candidate[], roster: Roster): Candidate[] {
  return roster.flatMap(({ diskId }) =>
    candidates.find(({ status }) => status.diskId === diskId) ?? []
  );
}

/**
 * Whether a process may get its name's vote: it has caught up, and the name has no disk, or one that
 * is out of reach. A disk that has lost its vote never gets it back.
 */
function mayPromote(
  { from, status }: Candidate,
  roster: Roster,
  processes: readonly Candidate[],
): boolean {
  const entry = roster.find(({ name }) => name === from.name);
  return entry !== undefined && status.isCaughtUp && !status.hasBeenVoter &&
    !processes.some((process) => process.status.diskId === entry.diskId);
}

function promote(
  { from: { name, host, port }, status: { diskId } }: Candidate,
  roster: Roster,
): Roster {
  return roster.map((entry) => entry.name === name ? { name, host, port, diskId } : entry);
}

function areConnected(a: Candidate, b: Candidate): boolean {
  return a.status.hears.includes(b.from.id) && b.status.hears.includes(a.from.id);
}
