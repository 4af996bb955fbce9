/** Validates the contents of a node's state file, and migrates format 1. */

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
import { MAX_FENCE } from "../protocol/fencing.ts";
import {
  MAX_EPOCH,
  MAX_INCARNATION,
  MAX_LEASE_MS,
  MAX_NODES,
  MAX_PREVIOUS_LISTS,
  type RingStart,
} from "../protocol/messages.ts";
import {
  lineName,
  type ListState,
  MAX_EARLIER_RINGS,
  type StateOwner,
  VOTE_FILE_FORMAT,
  type VoteFileContents,
} from "../protocol/state_file.ts";

const FORMAT_1 = "mpcomm token ring 1";

/** With format 1, each epoch had this many fencing numbers. */
const FENCES_PER_EPOCH = 1_000_000_000;

const id = text(1, 64);
const line = text(1, 512);
const lines = array(line, MAX_NODES);
const epoch = integer(0, MAX_EPOCH);
const fenceLimit = integer(0, MAX_FENCE);
const leaseMs = number(0, MAX_LEASE_MS);
const uint32 = integer(0, MAX_INCARNATION);
const earlier = array(id, MAX_EARLIER_RINGS);
const sharedFields = {
  node: text(1, 128),
  epoch,
  candidate: integer(0, MAX_NODES - 1),
  leaseMs,
  supportsUntilSeconds: nullable(number(0, Number.MAX_SAFE_INTEGER)),
};

const checkContents: Check<VoteFileContents> = record<VoteFileContents>({
  format: oneOf([VOTE_FILE_FORMAT]),
  ...sharedFields,
  generation: integer(1, Number.MAX_SAFE_INTEGER),
  ring: id,
  list: id,
  lines,
  boundAddress: line,
  earlier,
  fenceLimit,
  listState: record<ListState>({
    list: lines,
    stateId: uint32,
    start: nullable(record<RingStart>({
      stateIds: array(uint32, MAX_NODES),
      absent: array(uint32, MAX_NODES),
      floor: epoch,
      fenceLimit,
    })),
    // A node that leaves a list for one of its previous lists stores one more than it reports.
    previous: array(lines, MAX_PREVIOUS_LISTS + 1),
    longestLeaseMs: leaseMs,
    floor: epoch,
    hasTakenPart: boolean,
    ownLine: text(0, 512),
  }),
});

/** `ring` is the ID of the ordered list, and `machines` that of the set. */
const checkFormat1 = record({
  format: oneOf([FORMAT_1]),
  ...sharedFields,
  ring: id,
  machines: optional(id),
  lists: optional(record({
    current: lines,
    previous: array(lines, MAX_PREVIOUS_LISTS),
    previousLeaseMs: optional(leaseMs),
    /** Other rings that the node was waiting for. */
    rivals: optional(array(
      record({
        list: lines,
        leaseMs: number(0, Number.MAX_SAFE_INTEGER),
        hasQuorum: optional(boolean),
      }),
      MAX_PREVIOUS_LISTS,
    )),
    floor: epoch,
    /** Whether the node has voted, supported a token or sent a report under `current`. */
    isUsed: boolean,
    /** Present if the node has sent a report, and hasn't seen a token since. */
    reportedIn: optional(oneOf(["current", "other"])),
    earlier,
    bound: line,
  })),
});

/** The list of the process that reads a file. The earliest files only have the hash of theirs. */
export type VoteFileReader = Pick<StateOwner, "ring" | "list" | "lines">;

/**
 * Parses a file of any format. `lines` is empty if the file's list is unknown.
 *
 * @throws {SyntaxError | TypeError} if the bytes aren't a valid state file.
 */
export function parseVoteFile(bytes: Uint8Array, reader: VoteFileReader): VoteFileContents {
  const value = JSON.parse(new TextDecoder("utf-8", { fatal: true }).decode(bytes));
  return value?.format === FORMAT_1
    ? migrateFormat1(checkFormat1(value, "contents"), reader)
    : checkContents(value, "contents");
}

function migrateFormat1(
  file: ReturnType<typeof checkFormat1>,
  reader: VoteFileReader,
): VoteFileContents {
  const { node, epoch, candidate, leaseMs, supportsUntilSeconds, lists } = file;
  const hasReadersList = file.ring === reader.list || file.machines === reader.ring;
  const lines = lists?.current ?? (hasReadersList ? reader.lines : []);
  const { floor = 0, isUsed = true, previousLeaseMs = 0 } = lists ?? {};
  const rivals = lists?.rivals?.filter(({ hasQuorum = true }) => hasQuorum) ?? [];
  const previous = [...lists?.previous ?? [], ...rivals.map(({ list }) => list)];
  const fenceLimit = (Math.max(epoch, floor) + 1) * FENCES_PER_EPOCH;
  // A node that joined a running ring may never have voted.
  const hasTakenPart = epoch > 0 || (lists?.isUsed === true && lists.reportedIn === undefined);
  const isInRing = hasTakenPart && isUsed && previous.length === 0;
  const longestLeaseMs = Math.max(previousLeaseMs, ...rivals.map((rival) => rival.leaseMs));
  return {
    format: VOTE_FILE_FORMAT,
    generation: 0,
    node,
    ring: hasReadersList ? reader.ring : file.machines ?? file.ring,
    list: file.ring,
    lines,
    boundAddress: lists?.bound ?? "",
    earlier: lists?.earlier ?? [],
    epoch,
    candidate,
    fenceLimit,
    leaseMs,
    supportsUntilSeconds,
    listState: {
      list: isInRing ? lines : [],
      stateId: 0,
      start: isInRing ? { stateIds: [], absent: [], floor, fenceLimit } : null,
      previous: isUsed && !isInRing ? [...previous, lines] : previous,
      longestLeaseMs: Math.min(MAX_LEASE_MS, longestLeaseMs),
      floor,
      hasTakenPart,
      ownLine: (isInRing && lines.find((line) => lineName(line) === node)) || "",
    },
  };
}
