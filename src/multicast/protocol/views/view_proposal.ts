/**
 * Builds a coordinator's proposal: the members of the next view, and the cut of the current one.
 */

import type { ProcessId } from "../../../base/process.ts";
import type { Member, Successor, View } from "./view.ts";
import type { FrozenPromise } from "./view_messages.ts";

/** The members that can't be in the next view. */
interface Departures {
  readonly leaving: readonly ProcessId[];
  hasCrashed(p: ProcessId): boolean;
}

/**
 * Returns a proposal, or null if no staying member has the group's state.
 *
 * @param promises The state of each reachable member.
 * @param joiners The processes to admit.
 * @param chooseCut Picks a stream's cut from the segment counts of all live members. Leaving
 * members count too, because a dead member may have delivered a message that only a leaving member
 * holds. In Lamport order the cut is the minimum, since no member can have delivered more. In the
 * other orders it is the maximum, and the flush distributes the missing segments.
 */
export function planSuccessor(
  view: View,
  promises: ReadonlyMap<ProcessId, FrozenPromise>,
  { leaving, hasCrashed }: Departures,
  joiners: readonly Member[],
  chooseCut: (...heldSeqs: readonly number[]) => number,
): Successor | null {
  const alive = [...promises].filter(([p]) => !hasCrashed(p)).sort(([p], [q]) => p - q);
  const staying = alive.filter(([p]) => !leaving.includes(p));
  // If all members want to leave, one stays a little longer, in case a process is joining.
  const areAllLeaving = !staying.some(([, { hasState }]) => hasState);
  const lastMember = areAllLeaving ? alive.filter(([, { hasState }]) => hasState).slice(0, 1) : [];
  const nextPositions = selectConnected(view, new Map([...staying, ...lastMember]));
  const withState = nextPositions.filter((p) => promises.get(p)!.hasState);
  if (withState.length === 0) return null;
  // A member that is still waiting for the state becomes a joiner of the next view.
  const withoutState = nextPositions.filter((p) => !promises.get(p)!.hasState);
  const members = [
    ...[...withState, ...withoutState].map((p) => view.members[p]!),
    ...joiners,
  ];
  return {
    members,
    left: leaving.filter((p) => !nextPositions.includes(p)),
    joiners: members.map((_, p) => p).slice(withState.length),
    cut: view.members.map((_, p) => chooseCut(...alive.map(([, { held }]) => held[p]!))),
    time: Math.max(...[...promises.values()].map(({ time }) => time)),
  };
}

/** Whether any two of these members can't reach each other. */
export function hasBrokenLink(promises: ReadonlyMap<ProcessId, FrozenPromise>): boolean {
  return [...promises.values()].some(({ unheard }) => unheard.some((p) => promises.has(p)));
}

/**
 * Returns a set of members that can all reach each other, since a view with a broken link can't
 * make progress. If two members can't reach each other, the one with the group's state stays, or
 * else the one with fewer broken links. If the result isn't a majority, all members stay.
 */
function selectConnected(view: View, promises: ReadonlyMap<ProcessId, FrozenPromise>): ProcessId[] {
  const candidates = [...promises.keys()];
  const isBroken = (p: ProcessId, q: ProcessId) =>
    promises.get(p)!.unheard.includes(q) || promises.get(q)!.unheard.includes(p);
  const brokenLinkCounts = new Map(
    candidates.map((p) => [p, candidates.filter((q) => isBroken(p, q)).length]),
  );
  const selected: ProcessId[] = [];
  const score = (p: ProcessId) =>
    (promises.get(p)!.hasState ? candidates.length : 0) - brokenLinkCounts.get(p)!;
  for (const p of candidates.toSorted((a, b) => score(b) - score(a) || a - b)) {
    if (!selected.some((q) => isBroken(p, q))) selected.push(p);
  }
  return 2 * selected.length > view.members.length ? selected.sort((a, b) => a - b) : candidates;
}
