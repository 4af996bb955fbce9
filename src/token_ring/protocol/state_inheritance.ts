/**
 * Merges the state files left by a node's earlier processes, which may have had other machine
 * lists, into the initial state of a new process.
 *
 * If a removed machine's state file is in the same folder and can be locked, that machine isn't
 * running. The file then counts as its report, once the new list has been recorded in it.
 */

import type { Millis } from "../../base/process.ts";
import { renumberedVote } from "./acceptor.ts";
import { computeStateAfterListChange } from "./list_layer.ts";
import {
  type ListState,
  MAX_EPOCH,
  MAX_PREVIOUS_LISTS,
  type Rival,
  type Vote,
} from "./messages.ts";
import {
  lineAddress,
  lineName,
  MAX_EARLIER_RINGS,
  type StateOwner,
  type StoredLists,
  type VoteFileContents,
} from "./state_file.ts";

/** The initial state of a new process. */
export interface InheritedState {
  readonly vote: Vote;
  readonly lists: StoredLists;
  /**
   * An epoch above the epochs in other rings' files that `lists.floor` doesn't account for; 0 if
   * there are no such files.
   */
  readonly otherRingsEpochFloor: number;
  /** The files whose processes may have promised support that this process must honor. */
  readonly filesWithPromises: readonly VoteFileContents[];
  readonly warning: string | null;
}

/**
 * Given the file of a node with the owner's name, returns whether the file is from the owner's
 * ring, perhaps with another list. Separate rings never share an address.
 */
export function isSameRing(
  { machines, lists }: VoteFileContents,
  owner: Pick<StateOwner, "ring" | "lines" | "boundAddress">,
): boolean {
  if (machines === owner.ring) return true;
  if (lists === undefined) return false;
  const addresses = new Set(owner.lines.map(lineAddress));
  return lists.earlier.includes(owner.ring) || lists.bound === owner.boundAddress ||
    lists.current.some((line) => addresses.has(lineAddress(line)));
}

/** Returns whether the file is from a node, of any name, that had the owner's address. */
function isSameAddress({ lists }: VoteFileContents, owner: StateOwner): boolean {
  const addresses = initialLists(owner).own.map(lineAddress);
  return lists?.bound === owner.boundAddress ||
    (lists?.own.some((line) => addresses.includes(lineAddress(line))) ?? false);
}

/**
 * Merges the files in the default folder, where each machine list has its own path.
 *
 * @param ownFile The file at the path for the owner's list, if there is one.
 * @param siblings The other files, by path.
 * @returns The initial state, and the paths of the files to remove once that state is stored.
 */
export function mergeStateFolder(
  owner: StateOwner,
  ownFile: VoteFileContents | null,
  siblings: Iterable<readonly [string, VoteFileContents]>,
): InheritedState & { readonly replacedPaths: readonly string[] } {
  const ownFiles = ownFile === null ? [] : [ownFile];
  const unrelatedFiles: VoteFileContents[] = [];
  const sameAddressFiles: VoteFileContents[] = [];
  const replacedPaths: string[] = [];
  for (const [path, file] of siblings) {
    if (file.node !== owner.node) {
      if (isSameAddress(file, owner)) sameAddressFiles.push(file);
    } else if (isSameRing(file, owner)) {
      ownFiles.push(file);
      replacedPaths.push(path);
    } else unrelatedFiles.push(file);
  }
  return { ...mergeStateFiles(owner, ownFiles, unrelatedFiles, sameAddressFiles), replacedPaths };
}

/**
 * Merges the state files into the initial state.
 *
 * @param ownFiles The node's files in this ring, with any list.
 * @param unrelatedFiles Files of a node with the same name that may or may not be from this ring.
 * They all raise the epoch floor, since a floor that is too high is harmless.
 * @param sameAddressFiles Files of nodes with other names that had this node's address.
 */
export function mergeStateFiles(
  owner: StateOwner,
  ownFiles: readonly VoteFileContents[],
  unrelatedFiles: readonly VoteFileContents[],
  sameAddressFiles: readonly VoteFileContents[] = [],
): InheritedState {
  // Files from the first release don't identify their ring. Adopting a vote with too high an epoch
  // is safe for any ring.
  const highestEpoch = Math.max(-1, ...ownFiles.map(({ epoch }) => epoch));
  const filesWithVotes = [
    ...ownFiles,
    ...unrelatedFiles.filter(({ machines, epoch }) =>
      machines === undefined && epoch > highestEpoch
    )
      .map((other) => ({ ...other, leaseMs: owner.leaseMs })),
  ];
  const otherRingFiles = ownFiles.length === 0
    ? unrelatedFiles.filter(({ machines }) => machines !== undefined)
    : [];
  let lists = initialLists(owner);
  for (const file of ownFiles) lists = mergeLists(lists, listsAfterChange(file, owner));
  const previousLeaseMs = Math.max(...ownFiles.map(longestLeaseMs));
  if (lists.previous.length > 0 && previousLeaseMs > owner.leaseMs) {
    lists = { ...lists, previousLeaseMs };
  }
  const otherRingsEpochFloor = Math.max(
    0,
    ...[...unrelatedFiles, ...sameAddressFiles].map(epochFloorAfter),
  );
  // Raise the floor only at the first start. Later, a higher floor would supersede a running ring's
  // token at each restart.
  if (ownFiles.length === 0) {
    const floors = [...otherRingFiles, ...sameAddressFiles].map(epochFloorAfter);
    lists = { ...lists, floor: Math.max(lists.floor, ...floors) };
    // A renamed node still waits for the running rings that it knew of.
    const rivals = sameAddressFiles.flatMap((file) => file.lists?.rivals ?? []).filter(hadQuorum)
      .slice(-MAX_PREVIOUS_LISTS);
    if (rivals.length > 0) lists = mergeLists(lists, { ...lists, rivals });
  }
  const latestVote = filesWithVotes.toSorted((one, other) => other.epoch - one.epoch)[0] ??
    { ring: owner.list, epoch: 0, candidate: 0 };
  const { epoch, candidate } = latestVote.ring === owner.list
    ? latestVote
    : renumberedVote(latestVote, owner.self);
  const unknownListFiles = [...ownFiles, ...otherRingFiles].filter((file) =>
    hasUnknownList(file, owner)
  );
  return {
    vote: { epoch, candidate },
    lists,
    otherRingsEpochFloor: ownFiles.length === 0 ? 0 : otherRingsEpochFloor,
    filesWithPromises: [
      ...filesWithVotes,
      ...unknownListFiles.map((other) => ({ ...other, leaseMs: owner.leaseMs })),
    ],
    warning: unknownListFiles.length === 0 ? null : unknownListWarning(owner.node),
  };
}

/**
 * Returns the lists of a stopped machine as if it had been started with `list` (`reported`), and
 * then with its own list again (`stored`).
 */
export function listsAfterSwitch(
  file: VoteFileContents & { readonly lists: StoredLists },
  list: readonly string[],
): { readonly reported: ListState<readonly string[]>; readonly stored: StoredLists } {
  const { lists } = file;
  const isNewList = (other: readonly string[]) => other.join("\n") === list.join("\n");
  const reported = computeStateAfterListChange({ ...lists, vote: file }, lists.current, isNewList);
  const previous = [...lists.previous.filter((other) => !isNewList(other)), list];
  return { reported, stored: { ...lists, previous, reportedIn: "other" } };
}

function unknownListWarning(node: string): string {
  return `${node} has been in a ring of other machines under an earlier version of mpcomm, which ` +
    "didn't store the list. Fencing numbers continue above the highest that this node saw in " +
    "that ring. If this ring replaces that one, make sure that none of its nodes is still running";
}

function hasUnknownList({ lists, machines }: VoteFileContents, { ring }: StateOwner): boolean {
  return lists === undefined && machines !== undefined && machines !== ring;
}

/** Returns the longest lease of a file's lists that may still be able to grant the lock. */
function longestLeaseMs({ leaseMs, lists }: VoteFileContents): Millis {
  const isChanging = lists !== undefined && lists.previous.length > 0;
  return isChanging ? Math.max(leaseMs, lists.previousLeaseMs ?? 0) : leaseMs;
}

function hadQuorum({ hasQuorum = true }: Rival<string>): boolean {
  return hasQuorum;
}

function epochFloorAfter({ epoch, lists }: VoteFileContents): number {
  return Math.min(MAX_EPOCH, Math.max(lists?.floor ?? 0, epoch === 0 ? 0 : epoch + 1));
}

/** Returns the lists of a node without a state file. */
export function initialLists({ lines: current, node, boundAddress }: StateOwner): StoredLists {
  const own = current.filter((line) => lineName(line) === node);
  return { current, previous: [], floor: 0, isUsed: false, own, earlier: [], bound: boundAddress };
}

/** Returns a file's lists after a change to the owner's list. */
function listsAfterChange(file: VoteFileContents, owner: StateOwner): StoredLists {
  const initial = initialLists(owner);
  const { lists, machines } = file;
  if (lists === undefined) {
    return {
      ...initial,
      isUsed: true,
      floor: hasUnknownList(file, owner) ? epochFloorAfter(file) : 0,
    };
  }
  if (machines === owner.ring) return lists;
  const isNewList = (list: readonly string[]) => list.join("\n") === initial.current.join("\n");
  const state = computeStateAfterListChange({ ...lists, vote: file }, lists.current, isNewList);
  return {
    ...lists,
    ...state,
    reportedIn: lists.reportedIn && "other",
    earlier: [machines ?? file.ring, ...lists.earlier],
  };
}

/** Returns `base` with the history of `addition` added. */
function mergeLists(base: StoredLists, addition: StoredLists): StoredLists {
  const previous = [...base.previous, ...addition.previous];
  // A node that is given a rival's file joins that ring, and can only leave it by a list change.
  const allRivals = base.rivals ?? addition.rivals;
  const joined = allRivals?.filter(({ list }) => list.join("\n") === base.current.join("\n")) ?? [];
  const rivals = allRivals?.filter((rival) => !joined.includes(rival));
  const reportedIn = base.reportedIn === "other" ? "other" : addition.reportedIn ?? base.reportedIn;
  return {
    current: base.current,
    ...(rivals && { rivals }),
    ...(reportedIn && { reportedIn }),
    previous: [...new Map(previous.map((list) => [list.join("\n"), list])).values()],
    floor: Math.max(base.floor, addition.floor),
    isUsed: base.isUsed || addition.isUsed || joined.some(hadQuorum),
    own: [...new Set([...base.own, ...addition.own])].slice(0, MAX_PREVIOUS_LISTS),
    earlier: [...new Set([...base.earlier, ...addition.earlier])].slice(0, MAX_EARLIER_RINGS),
    bound: base.bound,
  };
}
