/**
 * The history of a store, and how a participant's log relates to it.
 *
 * A store that is restored from a backup gives the numbers of the lost messages to new ones, and may
 * not even know that it was restored. So each run of a coordinator stores its messages in an **epoch**
 * with a unique ID, and participants keep the latest epochs in their logs. Two lists of epochs show
 * exactly where a log and a store diverge, without any clock, like Kafka's leader epochs or
 * PostgreSQL's timelines.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";

/** The longest ID of an epoch: printable ASCII without spaces. */
export const MAX_EPOCH_ID = 24;

/** How many of the latest epochs, restores and deletions a store remembers. */
export const MAX_EPOCHS = 128;
export const MAX_RESTORES = 16;
export const MAX_DELETIONS = 64;

/** How many members a store lists that have changed since a restore. */
export const MAX_CHANGED = 256;

/** How much of a store's first name its later names begin with. A name has at most 64 characters. */
const ORIGIN_LENGTH = 24;

/** The messages that one run of a coordinator stored: from `after` + 1 to the next epoch's `after`. */
export interface Epoch {
  readonly id: string;
  readonly after: number;
}

/** The store went back to an earlier state, and was renamed. */
export interface Restore {
  /** Its name before that. */
  readonly store: string;
  /** The last message that survived. */
  readonly after: number;
  /** Messages at least up to this one were lost; equal to `after` if no lost message is known. */
  readonly upTo: number;
  /** When it was noticed, on the coordinator's clock. */
  readonly at: Millis;
  /** Members that the store has lost get the messages above this number, if not above `after`. It is lower
   * if a repair has lost members that were behind, and higher if a backup brought lost messages back. */
  readonly membersAfter?: number | undefined;
}

/** Messages that were lost from the store while later ones stayed. Their numbers aren't reused. */
export interface Deletion {
  readonly first: number;
  readonly last: number;
}

/** What participants are told of a store's history. Each list is oldest first. */
export interface History {
  /** `after` increases strictly. */
  readonly epochs: readonly Epoch[];
  readonly restores: readonly Restore[];
  readonly deletions: readonly Deletion[];
}

/** What a store keeps of its history. */
export interface StoreHistory extends History {
  /** Those that have registered or deregistered since the latest restore: for them the store knows
   * better than a log from before it. A full list stands for everybody. */
  readonly changed: readonly string[];
}

/** The history of a new store, or of one that an earlier version wrote. */
export const EMPTY_HISTORY: StoreHistory = { epochs: [], restores: [], deletions: [], changed: [] };

/** A store as participants see it. The last epoch is the current one. */
export interface Timeline {
  readonly store: string;
  /** Coordinators of earlier versions send none. */
  readonly history?: History | undefined;
}

/** The part of a store that has its name and history. */
export interface HistoryLog {
  /** Identifies the store: no other has this name. Includes the open batch. */
  readonly store: string;
  /** Includes the open batch. */
  readonly history: StoreHistory;
  /** Replaces the name and the history, with the open batch. */
  saveHistory(store: string, history: StoreHistory): void;
}

/** Where a participant's log ends. */
export interface LogPosition {
  readonly store: string;
  /** The last message of that store that it has, or doesn't need. */
  readonly logged: number;
  /** When that message was sent, if the log has it. */
  readonly at?: Millis | undefined;
  /** The store's latest epochs when it was last connected; none if no coordinator has sent any. */
  readonly epochs: readonly Epoch[];
  /** False after `deregister`. */
  readonly isMember: boolean;
}

/** Messages above `after`, at least up to `upTo`, that a restore has lost. */
export type Loss = Pick<Restore, "after" | "upTo">;

/** How a log relates to a store. */
export type Relation =
  | { readonly type: "same" }
  | { readonly type: "unrelated" }
  /** The store was restored since. The log agrees with it up to `kept`. */
  | {
    readonly type: "restored";
    readonly kept: number;
    readonly losses: readonly Loss[];
    /** The first restore since the log was last connected. */
    readonly restore: Restore;
    /** Whether the log has seen a state of the store that was lost. */
    readonly isAhead: boolean;
  }
  /** The log proves a restore that the store's history lacks. */
  | { readonly type: "diverged"; readonly loss: Loss };

/** Appends an epoch. It replaces those that have no messages. */
export function withEpoch(epochs: readonly Epoch[], epoch: Epoch): readonly Epoch[] {
  return [...epochs.filter(({ after }) => after < epoch.after), epoch].slice(-MAX_EPOCHS);
}

/** Records in the open batch that the store was restored.
 *
 * @param name The end of the store's new name: at most 39 characters that no other name ends with. Clients
 * that don't know epochs learn from the new name that numbers are reused. */
export function recordRestore(
  log: HistoryLog,
  name: string,
  { after, upTo, membersAfter }: Omit<Restore, "store" | "at">,
  at: Millis,
): void {
  const { store, history } = log;
  const members = membersAfter === undefined ? {} : { membersAfter };
  const restore = { store, after, upTo, at: Math.floor(at), ...members };
  const restores = [...history.restores, restore].slice(-MAX_RESTORES);
  log.saveHistory(`${originOf(store)}~${name}`, { ...history, restores, changed: [] });
}

/** Records in the open batch that messages are missing from the store. */
export function recordDeletion(log: HistoryLog, { first, last }: Deletion): void {
  const apart: Deletion[] = [];
  for (const other of log.history.deletions) {
    if (other.last < first - 1 || other.first > last + 1) {
      apart.push(other);
    } else {
      first = Math.min(first, other.first);
      last = Math.max(last, other.last);
    }
  }
  const deletions = [...apart, { first, last }].slice(-MAX_DELETIONS);
  log.saveHistory(log.store, { ...log.history, deletions });
}

/** What all names of a store begin with. It relates a log and a store that share no epoch and no name. */
function originOf(store: string): string {
  return store.split("~")[0]!.slice(0, ORIGIN_LENGTH);
}

/** Whether a store's name and last number alone show that it was restored since a log was last connected. */
export function showsRestore(position: LogPosition, store: string, lastSeq: number): boolean {
  if (store === position.store) return lastSeq < position.logged;
  return originOf(store) === originOf(position.store);
}

/** Compares a log with a store. The coordinator and the participant come to the same result. */
export function relate(position: LogPosition, { store, history }: Timeline): Relation {
  const isSameName = position.store === store;
  if (history === undefined) return { type: isSameName ? "same" : "unrelated" };
  const fork = findFork(position.epochs, history.epochs);
  // The start of its latest epoch also shows how many messages the store had.
  const known = Math.max(position.logged, position.epochs.at(-1)?.after ?? 0);

  if (isSameName) {
    const after = fork?.shared ?? firstComparable(position.epochs, history.epochs, known);
    return known > after ? { type: "diverged", loss: { after, upTo: known } } : { type: "same" };
  }

  const { restores } = history;
  const first = restores.findLastIndex((restore) => restore.store === position.store);
  // The log has a name that was itself lost in a restore, unless it is from another store.
  const isNameLost = first < 0;
  if (isNameLost && fork === null && originOf(position.store) !== originOf(store)) {
    return { type: "unrelated" };
  }
  const later = restores.slice(isNameLost ? -1 : first);
  const after = fork?.shared ?? agreedWithoutEpochs(position.epochs, history, later, isNameLost);
  const recorded = restores.findLast((restore) => restore.after === after);
  // The restored state had at least the rest of the last epoch that the log shares.
  const fitting = restores.slice(Math.max(0, first)).find((each) =>
    endOf(each) >= (fork?.theirs ?? 0)
  );
  if (isNameLost && (fitting === undefined || known > after && recorded === undefined)) {
    return { type: "diverged", loss: { after, upTo: Math.max(known, after) } };
  }

  const losses = later.map(({ after, upTo }) => ({ after, upTo }));
  const restore = fitting ?? restores.at(-1)!;
  const isAhead = isNameLost || known > after || fork !== null && fork.shared < fork.theirs;
  if (known <= after) return { type: "restored", kept: position.logged, losses, restore, isAhead };
  return {
    type: "restored",
    kept: Math.min(position.logged, after),
    losses: [
      { after, upTo: Math.max(known, recorded?.upTo ?? 0) },
      ...losses.filter((other) => other.after !== after),
    ],
    restore,
    isAhead,
  };
}

/** The last message that a restored state had, as far as that is known. */
function endOf({ after, membersAfter = after }: Restore): number {
  return Math.max(after, membersAfter);
}

/** Where the last epoch that two lists share ends; Infinity where it is the current one. */
interface Fork {
  /** The last message number that they agree on. */
  readonly shared: number;
  /** The end of that epoch in the second list. */
  readonly theirs: number;
}

/** Null if the lists have no epoch in common. */
function findFork(ours: readonly Epoch[], theirs: readonly Epoch[]): Fork | null {
  for (let i = ours.length - 1; i >= 0; i--) {
    const j = theirs.findLastIndex(({ id }) => id === ours[i]!.id);
    if (j < 0) continue;
    const end = theirs[j + 1]?.after ?? Infinity;
    return { shared: Math.min(ours[i + 1]?.after ?? Infinity, end), theirs: end };
  }
  return null;
}

/** For a log and a renamed store that share no epoch: up to which number they agree.
 *
 * @param later The restores since the store had the log's name; the latest one if that name was lost. */
function agreedWithoutEpochs(
  [oldest]: readonly Epoch[],
  { epochs }: History,
  later: readonly Restore[],
  isNameLost: boolean,
): number {
  const recorded = Math.min(...later.map(({ after }) => after));
  const remembered = epochs[0]?.after ?? 0;
  if (oldest === undefined || oldest.after < remembered) {
    // The epochs can't be compared. Without a record, the start of this run is the likeliest moment.
    return later.length > 0 ? recorded : epochs.at(-1)?.after ?? 0;
  }
  // The log may have forgotten the epoch in which they part, and any restore may be the one that lost its
  // name. Then a lower bound is safest: the log repeats messages, but misses none.
  return Math.min(recorded, isNameLost ? remembered : oldest.after);
}

/** For a log and a store of one name that share no epoch: a lower bound of where they diverge. Infinity
 * if the log ends before the oldest epoch that the store remembers, or has no epochs. */
function firstComparable(ours: readonly Epoch[], theirs: readonly Epoch[], known: number): number {
  if (ours[0] === undefined || theirs[0] === undefined || known <= theirs[0].after) return Infinity;
  return Math.min(ours[0].after, theirs[0].after);
}

/** Whether a history says that all of these messages were deleted. */
export function isRecorded({ deletions }: StoreHistory, { first, last }: Deletion): boolean {
  return deletions.some((known) => known.first <= first && last <= known.last);
}
