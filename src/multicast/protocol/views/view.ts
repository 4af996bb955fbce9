/**
 * Views: who is in a group, from one change to the next.
 *
 * @module
 */

import type { Address } from "../../../core/protocol/address.ts";
import type { PathState } from "../../../core/protocol/path_state.ts";
import type { ProcessId } from "../../../core/protocol/process.ts";

/** One process, as long as it is in the group. */
export interface Member {
  /** Which process it is; no other process of the group ever has this number. */
  readonly id: number;
  /** How often it has come back. Whoever was left out comes back as somebody new, so that it can't be
   * taken for a member of a view that it missed. */
  readonly life: number;
  /** What people call it. */
  readonly name: string;
  /** An address, or a name that resolves to one. */
  readonly host: string;
  readonly port: number;
}

/** The members of a group at one time. Their positions are their numbers in the view. */
export interface View {
  /** Drawn when the group began, and the same in all its views: 1 to 2^48 - 1. */
  readonly group: number;
  /** Counts the views of the group from 1. */
  readonly number: number;
  readonly members: readonly Member[];
  /** Those who need the group's state before they can deliver anything, by position. */
  readonly newcomers: readonly ProcessId[];
}

/** What follows a view: one value, because both parts have to be decided together. */
export interface Successor {
  /** The members of the next view. */
  readonly members: readonly Member[];
  /** Those of them who are new, by position. */
  readonly newcomers: readonly ProcessId[];
  /** The members of the ended view that said goodbye, by position. */
  readonly left: readonly ProcessId[];
  /** For each member of the ended view, the last segment that belongs to it. */
  readonly cut: readonly number[];
  /** Where the logical clocks of the next view begin: above everything in the ended one. */
  readonly time: number;
}

/** The view after the one with this number. */
export function nextView({ group, number }: Pick<View, "group" | "number">, next: Successor): View {
  return { group, number: number + 1, members: next.members, newcomers: next.newcomers };
}

/** Run numbers have 48 bits. */
const RUNS = 2 ** 48 - 1;

/** More than the views of any group. */
const TRANSFER = 2 ** 32;

/** More than the transfers to one member in a view. */
const ATTEMPTS = 256;

/** The run number of a view's frames. The first view has the number of the group. */
export function runOf({ group, number }: Pick<View, "group" | "number">): number {
  return 1 + (group + number - 2) % RUNS;
}

/** The run number of the frames that bring a member what it lacks: the `attempt`th time. */
export function transferRunOf(view: View, receiver: ProcessId, attempt = 0): number {
  const transfer = (receiver + 1) * ATTEMPTS + attempt % ATTEMPTS;
  return 1 + (runOf(view) - 1 + transfer * TRANSFER) % RUNS;
}

/** The path to a member. */
export interface MemberPath {
  readonly to: Member;
  readonly path: PathState;
}

/** Names the members to whom these paths lead: one for each, null for this process itself. */
export function pathsOf({ members }: View, paths: readonly (PathState | null)[]): MemberPath[] {
  return members.flatMap((to, p) => paths[p] ? [{ to, path: paths[p] }] : []);
}

/** Whether it is this very member, in this life. */
export function isSame(a: Member, b: Member): boolean {
  return a.id === b.id && a.life === b.life;
}

/** Whether a valid host is an IP address rather than a name. */
export function isIpAddress(host: string): boolean {
  return /^[\d.]+$|:/.test(host);
}

/** Whether both are reached at the same host and port. */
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

/** Its position among the members; -1 if it isn't one. */
export function positionOf(member: Member, members: readonly Member[]): ProcessId {
  return members.findIndex((each) => isSame(each, member));
}

/**
 * Whether these may decide for a view of `size` members: more than half, so that two such groups share
 * a member. One of two may go on alone if the other is proven dead: nobody is left who could decide
 * otherwise.
 *
 * @param dead How many are proven dead. A refused connection is no proof.
 * @param mayGoOn Whether the same holds for any size. It does if the dead had decided nothing.
 */
export function isQuorum(
  size: number,
  present: number,
  dead: number,
  mayGoOn: () => boolean = () => false,
): boolean {
  const areAll = present > 0 && present + dead === size;
  return 2 * present > size || (areAll && (size === 2 || mayGoOn()));
}
