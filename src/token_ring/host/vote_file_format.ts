/** Validates the contents of a node's state file. */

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
import { MAX_EPOCH, MAX_LEASE_MS, MAX_NODES, MAX_PREVIOUS_LISTS } from "../protocol/messages.ts";
import {
  MAX_EARLIER_RINGS,
  type StateOwner,
  type StoredLists,
  VOTE_FILE_FORMAT,
  type VoteFileContents,
} from "../protocol/state_file.ts";
import type { RingMachine } from "../wire/list_datagrams.ts";
import { START_QUORUMS } from "../wire/ring_control_messages.ts";
import type { VoteFileLock } from "./vote_file_lock.ts";

/** The node that a state file belongs to, as its host knows it. */
export interface VoteFileOwner extends Omit<StateOwner, "lines"> {
  /** Keeps other processes from using the file. */
  readonly lock?: VoteFileLock;
  readonly machines: readonly RingMachine[];
}

const checkMachineLine = text(1, 512);
const checkRival = record({
  sender: checkMachineLine,
  list: array(checkMachineLine, MAX_NODES),
  leaseMs: number(0, Number.MAX_SAFE_INTEGER),
  isYielding: boolean,
  hasQuorum: optional(boolean),
  stopped: optional(array(checkMachineLine, MAX_NODES)),
});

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
    previousLeaseMs: optional(number(0, MAX_LEASE_MS)),
    rivals: optional(array(checkRival, MAX_PREVIOUS_LISTS)),
    reportedIn: optional(oneOf(["current", "other"])),
    floor: integer(0, MAX_EPOCH),
    isUsed: boolean,
    own: array(checkMachineLine, MAX_PREVIOUS_LISTS),
    earlier: array(text(1, 64), MAX_EARLIER_RINGS),
    bound: checkMachineLine,
  })),
});
