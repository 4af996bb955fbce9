/** Views and their members. A view is the membership of a group between two changes. */

import type { Address } from "../../../base/address.ts";
import type { PathState } from "../../../base/path_state.ts";
import type { ProcessId } from "../../../base/process.ts";

/** One incarnation of a process in a group. */
export interface Member {
  /** Identifies the process. No other process of the group ever has this number. */
  readonly id: number;
  /**
   * The number of times that the process has rejoined. An excluded process rejoins as a new
   * incarnation, so that it can't be mistaken for a member of a view that it missed.
   */
  readonly incarnation: number;
  /** The name shown to users. */
  readonly name: string;
  /** An IP address or a host name. */
  readonly host: string;
  readonly port: number;
}

/** A member's position in `members` is its process number in the view. */
export interface View {
  /**
   * The group number, 1 to 2^48 - 1. It is chosen at random when the group is created, and is the
   * same in all of the group's views.
   */
  readonly group: number;
  /** The view number, starting at 1. */
  readonly number: number;
  readonly members: readonly Member[];
  /** The positions of the members that need the group's state before they can deliver. */
  readonly joiners: readonly ProcessId[];
}

/**
 * The decision of a view change. The next view's members and the cut form one value, because they
 * must be decided together.
 */
export interface Successor {
  /** The members of the next view. */
  readonly members: readonly Member[];
  /** The positions of the joiners in `members`. */
  readonly joiners: readonly ProcessId[];
  /** The positions, in the ended view, of the members that left gracefully. */
  readonly left: readonly ProcessId[];
  /** For each member of the ended view, the sequence number of its last segment in that view. */
  readonly cut: readonly number[];
  /** The initial logical time of the next view, above all timestamps of the ended one. */
  readonly time: number;
}

/** Returns the view that follows the given view. */
export function nextView(
  { group, number }: Pick<View, "group" | "number">,
  successor: Successor,
): View {
  return { group, number: number + 1, members: successor.members, joiners: successor.joiners };
}

export function hasSameCut(a: Successor, b: Successor): boolean {
  return a.cut.length === b.cut.length && a.cut.every((seq, p) => seq === b.cut[p]);
}

/** Run numbers have 48 bits. */
const MAX_RUN_NUMBER = 2 ** 48 - 1;

/** Separates the run numbers of transfers from those of views. No group has this many views. */
const TRANSFER_RUN_STRIDE = 2 ** 32;

/** An upper bound on the number of transfers to one member in a view. */
const MAX_TRANSFER_ATTEMPTS = 256;

/**
 * Returns the run number that tags a view's frames. For the first view, it equals the group number.
 */
export function viewRunNumber({ group, number }: Pick<View, "group" | "number">): number {
  return 1 + (group + number - 2) % MAX_RUN_NUMBER;
}

/** Returns the run number that tags the frames of a transfer to `receiver`. */
export function transferRunNumber(view: View, receiver: ProcessId, attempt = 0): number {
  const transferIndex = (receiver + 1) * MAX_TRANSFER_ATTEMPTS + attempt % MAX_TRANSFER_ATTEMPTS;
  return 1 + (viewRunNumber(view) - 1 + transferIndex * TRANSFER_RUN_STRIDE) % MAX_RUN_NUMBER;
}

/** Whether `run` is the run number of any transfer to `receiver`. */
export function isTransferRunNumber(run: number, view: View, receiver: ProcessId): boolean {
  const offset = (run - transferRunNumber(view, receiver) + MAX_RUN_NUMBER) % MAX_RUN_NUMBER;
  return run === transferRunNumber(view, receiver, Math.floor(offset / TRANSFER_RUN_STRIDE));
}

export interface MemberPath {
  readonly to: Member;
  readonly path: PathState;
}

/**
 * Pairs a view's members with their paths. `paths` is indexed by position, and is null for this
 * process.
 */
export function memberPaths({ members }: View, paths: readonly (PathState | null)[]): MemberPath[] {
  return members.flatMap((to, p) => paths[p] ? [{ to, path: paths[p] }] : []);
}

/** Whether `a` and `b` are the same incarnation of the same process. */
export function isSameMember(a: Member, b: Member): boolean {
  return a.id === b.id && a.incarnation === b.incarnation;
}

/** Whether a valid host is an IP address rather than a name. */
export function isIpAddress(host: string): boolean {
  return /^[\d.]+$|:/.test(host);
}

/** Whether `a` and `b` have the same host and port. */
export function hasSameAddress(a: Address, b: Address): boolean {
  return a.host === b.host && a.port === b.port;
}

/**
 * Whether a joiner's address proves that an earlier process is dead: only one process can bind an IP
 * address and port. A host name or a forwarded port can point to a new process while the old one runs.
 */
export function hasTakenPort(joiner: Member, isForwarded: boolean, earlier: Member): boolean {
  return isIpAddress(joiner.host) && !isForwarded && hasSameAddress(joiner, earlier);
}

/**
 * Moves a member with the group's state to the front of the next view. Any other member is left in
 * its place.
 */
export function withFirstMember(successor: Successor, first: Member): Successor {
  const p = positionOf(first, successor.members);
  if (p <= 0 || successor.joiners.includes(p)) return successor;
  // The joiners come last, so their positions don't change.
  return { ...successor, members: [successor.members[p]!, ...successor.members.toSpliced(p, 1)] };
}

/** Returns the member's position, or -1. */
export function positionOf(member: Member, members: readonly Member[]): ProcessId {
  return members.findIndex((other) => isSameMember(other, member));
}

/**
 * Whether the reachable members may decide the successor of a view. That requires a majority, so
 * that any two quorums intersect. As an exception, one of two members may continue alone if the
 * other is proven dead, since no member is left that could decide differently.
 *
 * @param deadCount The number of members that are proven dead. A refused connection is not a proof.
 * @param mayContinue Whether the exception also applies to a larger view. That is safe if the dead
 * members had not decided anything.
 */
export function isQuorum(
  viewSize: number,
  reachableCount: number,
  deadCount: number,
  mayContinue: () => boolean = () => false,
): boolean {
  const areAllOthersDead = reachableCount > 0 && reachableCount + deadCount === viewSize;
  return 2 * reachableCount > viewSize || (areAllOthersDead && (viewSize === 2 || mayContinue()));
}
