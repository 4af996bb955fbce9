/**
 * The stored format of a node's state file. The field names of `VoteFileContents` and `StoredLists`
 * are part of the format.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import {
  array,
  boolean,
  type Check,
  integer,
  nullable,
  number,
  oneOf,
  optional,
  record,
  text,
} from "../../codec/validation.ts";
import { MAX_EPOCH, MAX_NODES, MAX_PREVIOUS_LISTS } from "../protocol/messages.ts";
import type { RingMachine } from "../wire/list_datagrams.ts";
import { START_QUORUMS, type StartQuorum } from "../wire/ring_control_messages.ts";
import type { VoteFileLock } from "./vote_file_lock.ts";

/** The value of `format`, the file's first field. */
export const VOTE_FILE_FORMAT = "mpcomm token ring 1";

/** The maximum number of earlier rings that a file records. */
export const MAX_EARLIER_RINGS = 32;

/** The node that a state file belongs to. */
export interface VoteFileOwner {
  /** Identifies the set of machines. */
  readonly ring: string;
  /** Identifies the ordered list in the machines file, and therefore the node numbers. */
  readonly list: string;
  /** Keeps other processes from using the file. */
  readonly lock?: VoteFileLock;
  readonly machines: readonly RingMachine[];
  /** The `HOST:PORT` that the node has bound. */
  readonly boundAddress: string;
  /** The node's name. */
  readonly node: string;
  /** The node's index in `machines`. */
  readonly self: ProcessId;
  readonly leaseMs: Millis;
  readonly startQuorum?: StartQuorum | undefined;
}

export interface VoteFileContents {
  readonly format: typeof VOTE_FILE_FORMAT;
  /**
   * The ID of the ordered list whose node numbers the file uses. Despite its name, this is
   * `VoteFileOwner.list`.
   */
  readonly ring: string;
  /** The ID of the set of machines (`VoteFileOwner.ring`). Older releases omit this field. */
  readonly machines?: string | undefined;
  readonly node: string;
  readonly epoch: number;
  readonly candidate: number;
  readonly leaseMs: Millis;
  /** The last process's `--start-quorum`, if it had one. */
  readonly startQuorum?: StartQuorum | undefined;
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
  readonly floor: number;
  readonly isUsed: boolean;
  /** The node's own lines in the current list and in earlier lists, newest first. */
  readonly own: readonly string[];
  /** The ring IDs of the node's earlier lists, newest first. */
  readonly earlier: readonly string[];
  /** The address that the node has bound. */
  readonly bound: string;
}

export const MIN_LEASE_MS: Millis = 300;
export const DEFAULT_LEASE_MS: Millis = 1500;
export const MAX_LEASE_MS: Millis = 600_000;

const checkMachineLine = text(1, 512);

export const checkVoteFileContents: Check<VoteFileContents> = record<VoteFileContents>({
  format: oneOf([VOTE_FILE_FORMAT]),
  ring: text(1, 64),
  machines: optional(text(1, 64)),
  node: text(1, 128),
  epoch: integer(0, MAX_EPOCH),
  candidate: integer(0, MAX_NODES - 1),
  leaseMs: number(0, MAX_LEASE_MS),
  startQuorum: optional(oneOf(START_QUORUMS)),
  supportsUntilSeconds: nullable(number(0, Number.MAX_SAFE_INTEGER)),
  lists: optional(record<StoredLists>({
    current: array(checkMachineLine, MAX_NODES),
    previous: array(array(checkMachineLine, MAX_NODES), MAX_PREVIOUS_LISTS),
    floor: integer(0, MAX_EPOCH),
    isUsed: boolean,
    own: array(checkMachineLine, MAX_PREVIOUS_LISTS),
    earlier: array(text(1, 64), MAX_EARLIER_RINGS),
    bound: checkMachineLine,
  })),
});
