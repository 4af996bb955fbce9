/**
 * The contents of a node's state file. The field names of `VoteFileContents` and `StoredLists` are
 * part of the stored format.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { ReportedIn, Rival } from "./messages.ts";
import type { TokenRingOptions } from "./ring_options.ts";

/** The value of `format`, the file's first field. */
export const VOTE_FILE_FORMAT = "mpcomm token ring 1";

/** The maximum number of earlier rings that a file records. */
export const MAX_EARLIER_RINGS = 32;

/** The node that a state file belongs to. */
export interface StateOwner {
  /** Identifies the set of machines. */
  readonly ring: string;
  /** Identifies the ordered list in the machines file, and therefore the node numbers. */
  readonly list: string;
  /** The machines as canonical `NAME HOST:PORT` lines, sorted by name. */
  readonly lines: readonly string[];
  /** The `HOST:PORT` that the node has bound. */
  readonly boundAddress: string;
  /** The node's name. */
  readonly node: string;
  /** The node's index in the machines file. */
  readonly self: ProcessId;
  readonly leaseMs: Millis;
  readonly startQuorum?: TokenRingOptions["startQuorum"];
}

export interface VoteFileContents {
  readonly format: typeof VOTE_FILE_FORMAT;
  /**
   * The ID of the ordered list whose node numbers the file uses. Despite its name, this is
   * `StateOwner.list`.
   */
  readonly ring: string;
  /** The ID of the set of machines (`StateOwner.ring`). Older releases omit this field. */
  readonly machines?: string | undefined;
  readonly node: string;
  readonly epoch: number;
  readonly candidate: number;
  readonly leaseMs: Millis;
  /** The last process's `--start-quorum`, if it had one. */
  readonly startQuorum?: TokenRingOptions["startQuorum"];
  /**
   * When the last process's support expires, in seconds since boot; null if that process was killed
   * or is still running.
   */
  readonly supportsUntilSeconds: number | null;
  /** Older releases omit this field. */
  readonly lists?: StoredLists | undefined;
}

/** A node's machine lists, each as lines of `NAME HOST:PORT`. */
export interface StoredLists {
  readonly current: readonly string[];
  /** The lists that may still be able to grant the lock. See `ListState`. */
  readonly previous: readonly (readonly string[])[];
  /** The longest lease of the previous lists, if it is longer than the node's own. */
  readonly previousLeaseMs?: Millis | undefined;
  readonly rivals?: readonly Rival<string>[] | undefined;
  readonly reportedIn?: ReportedIn | undefined;
  readonly floor: number;
  readonly isUsed: boolean;
  /** The node's own lines in the current list and in earlier lists, newest first. */
  readonly own: readonly string[];
  /** The ring IDs of the node's earlier lists, newest first. */
  readonly earlier: readonly string[];
  /** The address that the node has bound. */
  readonly bound: string;
}

/** Returns the name in a `NAME HOST:PORT` line. */
export function lineName(line: string): string {
  return line.slice(0, line.lastIndexOf(" "));
}

/** Returns the address in a `NAME HOST:PORT` line. */
export function lineAddress(line: string): string {
  return line.slice(line.lastIndexOf(" ") + 1);
}
