/**
 * The stored format of a node's state file.
 *
 * @module
 */

import type { Millis, ProcessId } from "../../core/protocol/process.ts";
import { MAX_EPOCH, MAX_NODES, MAX_PREVIOUS } from "../protocol/messages.ts";
import type { RingMachine } from "../wire/ring_lists.ts";
import type { VoteFileLock } from "./vote_file_lock.ts";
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
} from "../../core/wire/validation.ts";

/** The first thing in the file. */
export const FORMAT = "mpcomm token ring 1";

/** How many earlier rings a file names. */
export const MAX_EARLIER = 32;

/** Whose state it is. */
export interface VoteFileOwner {
  /** Identifies the ring's machines. */
  readonly ring: string;
  /** Identifies the list of them in the machines file, and so the numbers of the nodes. */
  readonly list: string;
  /** Keeps other processes from the file; without it, nothing does. */
  readonly lock?: VoteFileLock;
  /** That list. */
  readonly machines: readonly RingMachine[];
  /** The `HOST:PORT` that the node has bound. */
  readonly bound: string;
  /** The node's name. */
  readonly node: string;
  /** Its number in the list. */
  readonly self: ProcessId;
  /** How long its support lasts, in milliseconds. */
  readonly leaseMs: Millis;
}

/** The contents of the file. */
export interface Contents {
  readonly format: typeof FORMAT;
  /** The list whose numbers it uses. */
  readonly ring: string;
  /** The ring. Earlier versions don't know it, and leave it out. */
  readonly machines?: string | undefined;
  readonly node: string;
  readonly epoch: number;
  readonly candidate: number;
  readonly leaseMs: Millis;
  /** When the last process's support has run out, in seconds since the machine started; null if it
   * didn't get to say so, or is still running. */
  readonly supportsUntilSeconds: number | null;
  /** Earlier versions leave it out. */
  readonly lists?: StoredLists | undefined;
}

/** A node's lists of machines, each as lines of `NAME HOST:PORT`. */
export interface StoredLists {
  readonly current: readonly string[];
  /** These three are those of a `ListState`. */
  readonly previous: readonly (readonly string[])[];
  readonly floor: number;
  readonly isUsed: boolean;
  /** The node's own lines in this list and in earlier ones, the latest first. */
  readonly own: readonly string[];
  /** The rings of its earlier lists, the latest first. */
  readonly earlier: readonly string[];
  /** The address that it has bound. */
  readonly bound: string;
}

/** The longest lease a node may have. */
export const MAX_LEASE_MS: Millis = 600_000;

const LINE = text(1, 512);

export const CONTENTS: Check<Contents> = record<Contents>({
  format: oneOf([FORMAT]),
  ring: text(1, 64),
  machines: optional(text(1, 64)),
  node: text(1, 128),
  epoch: integer(0, MAX_EPOCH),
  candidate: integer(0, MAX_NODES - 1),
  leaseMs: number(0, MAX_LEASE_MS),
  supportsUntilSeconds: nullable(number(0, Number.MAX_SAFE_INTEGER)),
  lists: optional(record<StoredLists>({
    current: array(LINE, MAX_NODES),
    previous: array(array(LINE, MAX_NODES), MAX_PREVIOUS),
    floor: integer(0, MAX_EPOCH),
    isUsed: boolean,
    own: array(LINE, MAX_PREVIOUS),
    earlier: array(text(1, 64), MAX_EARLIER),
    bound: LINE,
  })),
});

