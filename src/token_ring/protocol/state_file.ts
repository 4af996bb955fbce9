/**
 * The contents of a node's state file. The field names of `VoteFileContents` and `ListState` are
 * part of the stored format.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { RingStart } from "./messages.ts";

/** The value of `format`, the file's first field. */
export const VOTE_FILE_FORMAT = "mpcomm token ring 2";

/** The maximum number of earlier rings that a file records. */
export const MAX_EARLIER_RINGS = 32;

/** A list of machines as canonical `NAME HOST:PORT` lines. A stored list is sorted. */
export type Lines = readonly string[];

/** The node that a state file belongs to. */
export interface StateOwner {
  /** Identifies the set of machines. */
  readonly ring: string;
  /** Identifies the ordered list in the machines file, and therefore the node numbers. */
  readonly list: string;
  readonly lines: Lines;
  /** The `HOST:PORT` that the node has bound. */
  readonly boundAddress: string;
  /** The node's name. */
  readonly node: string;
  /** The node's index in the machines file. */
  readonly self: ProcessId;
  readonly leaseMs: Millis;
}

/** The owner is the node's last process. */
export interface VoteFileContents extends Omit<StateOwner, "self"> {
  readonly format: typeof VOTE_FILE_FORMAT;
  /** Counts the node's processes. If a node has several files, the highest count is current. */
  readonly generation: number;
  /** The `ring` of the node's earlier processes, newest first. */
  readonly earlier: readonly string[];
  readonly epoch: number;
  readonly candidate: number;
  /** No lease that the node has supported covers a higher fencing number. */
  readonly fenceLimit: number;
  /**
   * When the last process's support expires, in seconds since boot; null if that process was killed
   * or is still running.
   */
  readonly supportsUntilSeconds: number | null;
  readonly listState: ListState;
}

/** A node's durable state for `list_layer.ts`. */
export interface ListState {
  /** The list to which the node has last committed itself; empty if there is none. */
  readonly list: Lines;
  /** Identifies this commitment, and so this file. Each commitment has a new, random ID. */
  readonly stateId: number;
  /** The start of `list` that has counted this commitment; null until the node knows of one. */
  readonly start: RingStart | null;
  /** Other lists that may still be able to grant the lock. */
  readonly previous: readonly Lines[];
  /** The longest lease under which any of these lists may have run. */
  readonly longestLeaseMs: Millis;
  /** The epochs from before the node's last start are below this. */
  readonly floor: number;
  /** Whether the node has ever taken part in the ring with this file. */
  readonly hasTakenPart: boolean;
  /** The line with which it last took part; empty if that is unknown. */
  readonly ownLine: string;
}

/** The state of a node without a file. */
export const NEW_LIST_STATE: ListState = {
  list: [],
  stateId: 0,
  start: null,
  previous: [],
  longestLeaseMs: 0,
  floor: 0,
  hasTakenPart: false,
  ownLine: "",
};

/** Returns the lists that a node must account for before it takes part with `lines`. */
export function earlierLists({ list, previous }: ListState, lines: Lines): Lines[] {
  const lists = new Map([...previous, list].map((other) => [other.join(), other]));
  return [...lists.values()].filter((other) => other.length > 0 && !isSameList(other, lines));
}

export function isSameList(a: Lines, b: Lines): boolean {
  return a.length === b.length && a.every((line) => b.includes(line));
}

export function shareAddress(a: Lines, b: Lines): boolean {
  return !new Set(a.map(lineAddress)).isDisjointFrom(new Set(b.map(lineAddress)));
}

/** Returns the name in a `NAME HOST:PORT` line. */
export function lineName(line: string): string {
  return line.slice(0, line.lastIndexOf(" "));
}

/** Returns the address in a `NAME HOST:PORT` line. */
export function lineAddress(line: string): string {
  return line.slice(line.lastIndexOf(" ") + 1);
}
