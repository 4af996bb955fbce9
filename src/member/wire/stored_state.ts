/** Encodes the state in a member's data directory as a msgpack map. */

import { decodeValue, encodeValue } from "../../codec/msgpack.ts";
import { array, boolean, nullable, record, text } from "../../codec/validation.ts";
import type { DiskProgress, MemberState, Vote } from "../protocol/durable/store.ts";
import {
  ballot,
  count,
  durableView,
  MAX_PROCESSES,
  name,
  randomId,
  snapshotInfo,
  successor,
  uint32,
  viewStarts,
} from "./durable_fields.ts";

const checkStoredState = record({
  /** Tells the directory that the state was written to from a copy; see `CopyDetector`. */
  fileIdentity: text(0, 100),
  state: record<MemberState>({
    name,
    diskId: randomId,
    startCount: uint32,
    groupId: nullable(randomId),
    view: nullable(durableView),
    vote: record<Vote>({
      promisedBallot: count,
      accepted: nullable(record({ ballot, successor })),
    }),
    hasBeenVoter: boolean,
    isUnconfirmedCopy: boolean,
    viewStarts,
    snapshot: nullable(snapshotInfo),
    progress: array(
      record<DiskProgress>({ diskId: randomId, view: uint32, index: count }),
      MAX_PROCESSES,
    ),
  }),
});

export type StoredState = Readonly<ReturnType<typeof checkStoredState>>;

/** The result is valid until the next call of `encodeValue`. */
export function encodeStoredState(stored: StoredState): Uint8Array {
  return encodeValue(stored);
}

/** @throws {SyntaxError | TypeError} naming the invalid part. */
export function decodeStoredState(bytes: Uint8Array): StoredState {
  return checkStoredState(decodeValue(bytes), "stored");
}
