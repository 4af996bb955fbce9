/**
 * Merges the state files left by a node's earlier processes, which may have had other machine
 * lists, into its initial state.
 */

import { renumberedVote } from "../protocol/acceptor.ts";
import { afterListChange } from "../protocol/list_change.ts";
import { type ListState, MAX_EPOCH, MAX_PREVIOUS, type Vote } from "../protocol/messages.ts";
import type { RingMachine } from "../wire/list_datagrams.ts";
import { computeRingId, lineAddress, lineName, toLines } from "./ring_machines.ts";
import {
  MAX_EARLIER,
  type StoredLists,
  type VoteFileContents,
  type VoteFileOwner,
} from "./vote_file_format.ts";

/**
 * How many candidate lists are tried to recover the list of a file from an older release. This
 * covers all additions in rings of up to 11 machines, and additions of one or two machines in rings
 * of up to 45.
 */
const MAX_GUESSES = 1024;

/** The initial state of a new process. */
export interface Inheritance {
  readonly vote: Vote;
  readonly lists: StoredLists;
  /**
   * Above the epochs in other rings' files that `lists.floor` doesn't cover; 0 without such files.
   */
  readonly otherFloor: number;
  /** The files whose processes may have promised support that this process must honor. */
  readonly promised: readonly VoteFileContents[];
  readonly warning: string | null;
}

/**
 * Returns whether a file of a node with the same name is from the same ring, perhaps with another
 * list. Separate rings never share an address.
 */
export function isSameRing({ machines, lists }: VoteFileContents, owner: VoteFileOwner): boolean {
  if (machines === owner.ring) return true;
  if (lists === undefined) return false;
  const addresses = new Set(toLines(owner.machines).map(lineAddress));
  return lists.earlier.includes(owner.ring) || lists.bound === owner.bound ||
    lists.current.some((line) => addresses.has(lineAddress(line)));
}

/** Returns whether the file is from a node, of any name, that had the owner's address. */
export function isSameAddress({ lists }: VoteFileContents, owner: VoteFileOwner): boolean {
  const address = lineAddress(toLines([owner.machines[owner.self]!])[0]!);
  return lists?.bound === owner.bound ||
    (lists?.own.some((line) => lineAddress(line) === address) ?? false);
}

/**
 * Recovers the list of a file from an older release, which only stored its hash. This succeeds if
 * the owner's list is the same or has only gained machines.
 */
export async function recoverList(
  contents: VoteFileContents,
  owner: VoteFileOwner,
): Promise<VoteFileContents> {
  if (contents.lists !== undefined) return contents;
  const ring = contents.ring === owner.list ? owner.ring : contents.machines;
  if (ring === undefined) return contents;
  for (const machines of sublists(owner.machines, owner.node).take(MAX_GUESSES)) {
    if (await computeRingId(machines) !== ring) continue;
    const lists = { ...initialLists(owner), current: toLines(machines), isUsed: true };
    return { ...contents, machines: ring, lists };
  }
  return contents;
}

/**
 * Merges the files.
 *
 * @param own The node's files in this ring, with any list.
 * @param unrelated Files of a node with the same name that may or may not be from this ring. They
 * all raise the floor, since a floor that is too high is harmless.
 * @param predecessors Files of nodes with other names that had this node's address.
 */
export function inherit(
  owner: VoteFileOwner,
  own: readonly VoteFileContents[],
  unrelated: readonly VoteFileContents[],
  predecessors: readonly VoteFileContents[] = [],
): Inheritance {
  // The first release's files don't name their ring. A vote that is too high is safe for any ring.
  const highest = Math.max(-1, ...own.map(({ epoch }) => epoch));
  const votes = [
    ...own,
    ...unrelated.filter(({ machines, epoch }) => machines === undefined && epoch > highest)
      .map((other) => ({ ...other, leaseMs: owner.leaseMs })),
  ];
  const others = own.length === 0 ? unrelated.filter(({ machines }) => machines !== undefined) : [];
  let lists = initialLists(owner);
  for (const file of own) lists = mergeLists(lists, listsAfter(file, owner));
  const otherFloor = Math.max(0, ...[...unrelated, ...predecessors].map(floorAfter));
  // Only at the first start: later, a higher floor would supersede a running ring's token at each
  // restart.
  if (own.length === 0) {
    const floors = [...others, ...predecessors].map(floorAfter);
    lists = { ...lists, floor: Math.max(lists.floor, ...floors) };
  }
  const last = votes.toSorted((one, other) => other.epoch - one.epoch)[0] ??
    { ring: owner.list, epoch: 0, candidate: 0 };
  const { epoch, candidate } = last.ring === owner.list ? last : renumberedVote(last, owner.self);
  const unknown = [...own, ...others].filter((file) => hasUnknownList(file, owner));
  return {
    vote: { epoch, candidate },
    lists,
    otherFloor: own.length === 0 ? 0 : otherFloor,
    promised: [...votes, ...unknown.map((other) => ({ ...other, leaseMs: owner.leaseMs }))],
    warning: unknown.length === 0 ? null : unknownListWarning(owner.node),
  };
}

/**
 * Returns the lists of a stopped machine as if it had been started with `list`, and then with its
 * own list again.
 */
export function listsAfterSwitch(
  file: VoteFileContents & { readonly lists: StoredLists },
  list: readonly string[],
): { readonly reported: ListState<readonly string[]>; readonly stored: StoredLists } {
  const { lists } = file;
  const isNewList = (other: readonly string[]) => other.join("\n") === list.join("\n");
  const reported = afterListChange({ ...lists, vote: file }, lists.current, isNewList);
  const previous = [...lists.previous.filter((other) => !isNewList(other)), list];
  return { reported, stored: { ...lists, previous } };
}

function unknownListWarning(node: string): string {
  return `${node} has been in a ring of other machines under an earlier version of mpcomm, which ` +
    "didn't store the list. Fencing numbers continue above the highest that this node saw in " +
    "that ring. If this ring replaces that one, make sure that none of its nodes is still running";
}

function hasUnknownList({ lists, machines }: VoteFileContents, { ring }: VoteFileOwner): boolean {
  return lists === undefined && machines !== undefined && machines !== ring;
}

function floorAfter({ epoch, lists }: VoteFileContents): number {
  return Math.min(MAX_EPOCH, Math.max(lists?.floor ?? 0, epoch === 0 ? 0 : epoch + 1));
}

function initialLists({ machines, node, bound }: VoteFileOwner): StoredLists {
  const current = toLines(machines);
  const own = current.filter((line) => lineName(line) === node);
  return { current, previous: [], floor: 0, isUsed: false, own, earlier: [], bound };
}

/** Returns a file's lists after a change to the owner's list. */
function listsAfter(file: VoteFileContents, owner: VoteFileOwner): StoredLists {
  const first = initialLists(owner);
  const { lists, machines } = file;
  if (lists === undefined) {
    return { ...first, isUsed: true, floor: hasUnknownList(file, owner) ? floorAfter(file) : 0 };
  }
  if (machines === owner.ring) return lists;
  const isNewList = (list: readonly string[]) => list.join("\n") === first.current.join("\n");
  const state = afterListChange({ ...lists, vote: file }, lists.current, isNewList);
  return { ...lists, ...state, earlier: [machines ?? file.ring, ...lists.earlier] };
}

/** Returns `one` with the history of `other` added. */
function mergeLists(one: StoredLists, other: StoredLists): StoredLists {
  const previous = [...one.previous, ...other.previous];
  return {
    current: one.current,
    previous: [...new Map(previous.map((list) => [list.join("\n"), list])).values()],
    floor: Math.max(one.floor, other.floor),
    isUsed: one.isUsed || other.isUsed,
    own: [...new Set([...one.own, ...other.own])].slice(0, MAX_PREVIOUS),
    earlier: [...new Set([...one.earlier, ...other.earlier])].slice(0, MAX_EARLIER),
    bound: one.bound,
  };
}

/** Yields the subsets of `machines` that contain `node`, largest first. */
function* sublists(machines: readonly RingMachine[], node: string): Generator<RingMachine[]> {
  const own = machines.filter(({ name }) => name === node);
  const others = machines.filter(({ name }) => name !== node);
  for (let removed = 0; removed <= others.length; removed++) {
    for (const rest of without(others, removed, others.length)) yield [...own, ...rest];
  }
}

/**
 * Yields all ways to remove `count` of the items before `end`. Later items are removed first,
 * because machines are mostly added at the end.
 */
function* without<T>(items: readonly T[], count: number, end: number): Generator<readonly T[]> {
  if (count === 0) return yield items;
  for (let i = end - 1; i >= count - 1; i--) yield* without(items.toSpliced(i, 1), count - 1, i);
}
