/** Checks for the values that a durable group both sends and stores. */

import {
  array,
  type Check,
  integer,
  invalidField,
  nullable,
  oneOf,
  optional,
  record,
  requireUtf8,
  type Shape,
  text,
} from "../../codec/validation.ts";
import type { Member } from "../../multicast/protocol/views/view.ts";
import type {
  DurableSuccessor,
  DurableView,
  Recovery,
  RosterEntry,
} from "../protocol/durable/roster.ts";
import type { SenderProgress, SnapshotInfo, ViewStart } from "../protocol/durable/store.ts";

/** Limits on lists, far above what any member writes. */
export const MAX_PROCESSES = 256;
export const MAX_LIST_LENGTH = 2 ** 20;

const HOST_PATTERN = /^[\w.:%-]{1,253}$/;

/** Whether these messages can carry the host. */
export function isValidHost(host: string): boolean {
  return HOST_PATTERN.test(host);
}

export const count = integer(0, Number.MAX_SAFE_INTEGER);
export const uint32 = integer(0, 2 ** 32 - 1);
export const viewOrNone = integer(-1, 2 ** 32 - 1);
export const ballot = integer(1, Number.MAX_SAFE_INTEGER);
export const name = requireUtf8(text(1, 64));
export const port = integer(1, 65_535);
export const host = matching(HOST_PATTERN, "a host");
export const randomId = matching(/^[\da-f]{32}$/, "32 hexadecimal digits");
export const emptyList = array(uint32, 0);

export const oneIndex: Check<readonly number[]> = (value, field) => {
  const indices = array(count, 1)(value, field);
  if (indices.length === 1) return indices;
  throw invalidField(field, "one index");
};

export const member = record<Member>({ id: uint32, incarnation: uint32, name, host, port });
const members = array(member, MAX_PROCESSES);
const roster = array(
  record<RosterEntry>({
    name,
    host,
    port,
    diskId: nullable(randomId),
    absentAfter: optional(count),
    copyAdmittedIn: optional(uint32),
  }),
  MAX_PROCESSES,
);

export const successor = record<DurableSuccessor>({
  members,
  learners: optional(members),
  copies: optional(array(name, MAX_PROCESSES)),
  roster,
  cut: oneIndex,
  joiners: emptyList,
  left: emptyList,
  time: count,
});

export const lineage = array(uint32, MAX_LIST_LENGTH);

export const recoveries = array(
  record<Recovery>({ index: count, position: count }),
  MAX_LIST_LENGTH,
);

export const durableView = record<DurableView>({
  number: uint32,
  members,
  learners: optional(members),
  roster,
  baseIndex: count,
  lineage,
  recoveries,
});

export const viewStarts = array(record<ViewStart>({ view: uint32, index: count }), MAX_LIST_LENGTH);

export const SNAPSHOT_FIELDS: Shape<Omit<SnapshotInfo, "view">> = {
  format: oneOf(["json", "bytes", "file"]),
  sizeBytes: count,
  checksum: uint32,
  index: count,
  senders: array(
    record<SenderProgress>({ name, id: uint32, incarnation: uint32, seq: count }),
    MAX_PROCESSES,
  ),
};

export const snapshotInfo = record<SnapshotInfo>({ ...SNAPSHOT_FIELDS, view: uint32 });

function matching(pattern: RegExp, expected: string): Check<string> {
  return (value, field) => {
    if (typeof value === "string" && pattern.test(value)) return value;
    throw invalidField(field, expected);
  };
}
