/** Operations on views: the members of a ring and their order. */

import type { ProcessId } from "../../base/process.ts";
import type { RingMember, RingView } from "./messages.ts";

/** The placeholder before the first view. */
export const NO_VIEW: RingView = { number: 0, members: [] };

/** Returns whether this incarnation of a node is in the view. */
export function includes(view: RingView, node: ProcessId, incarnation: number): boolean {
  return view.members.some((member) => member.node === node && member.incarnation === incarnation);
}

/**
 * Returns the first member after `node` that is also in the next view; null if there is no other
 * member.
 */
export function successor(
  view: RingView,
  node: ProcessId,
  next: RingView = view,
): RingMember | null {
  const { members } = view;
  const index = members.findIndex((member) => member.node === node);
  for (let i = 1; i <= members.length; i++) {
    const member = members[(index + i) % members.length]!;
    if (member.node === node) continue;
    if (next === view || includes(next, member.node, member.incarnation)) return member;
  }
  return next.members.find((member) => member.node !== node) ?? null;
}

/**
 * Reorders a view so that the first member that satisfies `isEligible` directly follows `node`,
 * ahead of the skipped members. Returns null if no member is eligible.
 */
export function withSuccessor(
  { number, members }: RingView,
  node: ProcessId,
  isEligible: (member: RingMember) => boolean,
): RingView | null {
  const index = members.findIndex((member) => member.node === node);
  const others = [...members.slice(index + 1), ...members.slice(0, Math.max(0, index))];
  const eligibleIndex = others.findIndex(isEligible);
  if (eligibleIndex < 0) return null;
  const [first] = others.splice(eligibleIndex, 1);
  const own = members.filter((member) => member.node === node);
  return { number: number + 1, members: [...own, first!, ...others] };
}

/**
 * Sorts members into ring order: the file's order, except for preferred successors. Preferences are
 * honored in file order as long as the result is a single ring, that is, the preferred node isn't
 * taken yet and no smaller cycle is closed.
 */
export function inRingOrder(members: readonly RingMember[]): RingMember[] {
  const all = [...new Map(members.map((member) => [member.node, member])).values()]
    .sort((one, other) => one.node - other.node);
  const after = preferredSuccessors(all);
  const followers = new Set(after.values());
  const ring: RingMember[] = [];
  for (const head of all) {
    if (followers.has(head)) continue;
    for (let member: RingMember | undefined = head; member !== undefined;) {
      ring.push(member);
      member = after.get(member);
    }
  }
  return ring;
}

/** Maps each member to its preferred successor, where the preference can be honored. */
function preferredSuccessors(all: readonly RingMember[]): Map<RingMember, RingMember> {
  const after = new Map<RingMember, RingMember>();
  const taken = new Set<RingMember>();
  for (const member of all) {
    const wanted = all.find(({ node }) => node === member.next);
    if (wanted === undefined || taken.has(wanted) || chainEnd(wanted, after) === member) continue;
    after.set(member, wanted);
    taken.add(wanted);
  }
  return after;
}

/** Returns the end of the chain that starts at `member`. */
function chainEnd(member: RingMember, after: ReadonlyMap<RingMember, RingMember>): RingMember {
  let last = member;
  for (let next = after.get(last); next !== undefined; next = after.get(last)) last = next;
  return last;
}
