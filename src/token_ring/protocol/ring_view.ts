/** Operations on views: the members of a ring and their order. */

import type { ProcessId } from "../../base/process.ts";
import type { RingMember, RingView } from "./messages.ts";

/** The placeholder before the first view. */
export const NO_VIEW: RingView = { number: 0, members: [] };

/** Returns whether this incarnation of a node is in the view. */
export function viewIncludes(view: RingView, node: ProcessId, incarnation: number): boolean {
  return view.members.some((member) => member.node === node && member.incarnation === incarnation);
}

/**
 * Returns the first member after `node` that is also in the next view; null if there is no other
 * member.
 */
export function findSuccessor(
  view: RingView,
  node: ProcessId,
  nextView: RingView = view,
): RingMember | null {
  const { members } = view;
  const index = members.findIndex((member) => member.node === node);
  for (let i = 1; i <= members.length; i++) {
    const member = members[(index + i) % members.length]!;
    if (member.node === node) continue;
    if (nextView === view || viewIncludes(nextView, member.node, member.incarnation)) return member;
  }
  return nextView.members.find((member) => member.node !== node) ?? null;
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
  const otherMembers = [...members.slice(index + 1), ...members.slice(0, Math.max(0, index))];
  const eligibleIndex = otherMembers.findIndex(isEligible);
  if (eligibleIndex < 0) return null;
  const [successor] = otherMembers.splice(eligibleIndex, 1);
  const selfMembers = members.filter((member) => member.node === node);
  return { number: number + 1, members: [...selfMembers, successor!, ...otherMembers] };
}

/**
 * Sorts members into ring order: the file's order, except for preferred successors. Preferences are
 * honored in file order as long as the result is a single ring: the preferred node must not be
 * another member's successor already, and the preference must not close a smaller cycle.
 */
export function sortIntoRingOrder(members: readonly RingMember[]): RingMember[] {
  const sortedMembers = [...new Map(members.map((member) => [member.node, member])).values()]
    .sort((a, b) => a.node - b.node);
  const successors = preferredSuccessors(sortedMembers);
  const membersWithPredecessor = new Set(successors.values());
  const ring: RingMember[] = [];
  for (const head of sortedMembers) {
    if (membersWithPredecessor.has(head)) continue;
    for (let member: RingMember | undefined = head; member !== undefined;) {
      ring.push(member);
      member = successors.get(member);
    }
  }
  return ring;
}

/** Returns the members whose preferred successor is a member too, but can't follow them. */
export function findOverruledMembers(members: readonly RingMember[]): RingMember[] {
  return sortIntoRingOrder(members).filter(({ next }, i, ring) =>
    ring.some(({ node }) => node === next) && ring[(i + 1) % ring.length]!.node !== next
  );
}

/** Maps each member to its preferred successor, where the preference can be honored. */
function preferredSuccessors(sortedMembers: readonly RingMember[]): Map<RingMember, RingMember> {
  const successors = new Map<RingMember, RingMember>();
  const takenSuccessors = new Set<RingMember>();
  for (const member of sortedMembers) {
    const preferred = sortedMembers.find(({ node }) => node === member.next);
    if (
      preferred === undefined || takenSuccessors.has(preferred) ||
      chainEnd(preferred, successors) === member
    ) continue;
    successors.set(member, preferred);
    takenSuccessors.add(preferred);
  }
  return successors;
}

/** Returns the end of the chain that starts at `member`. */
function chainEnd(member: RingMember, successors: ReadonlyMap<RingMember, RingMember>): RingMember {
  let last = member;
  for (let next = successors.get(last); next !== undefined; next = successors.get(last)) {
    last = next;
  }
  return last;
}
