/** Validators for a store's history and a log's position, on the wire and in stores. */

import {
  array,
  boolean,
  type Check,
  integer,
  invalidField,
  optional,
  record,
  type Shape,
  text,
} from "../../codec/validation.ts";
import {
  MAX_CHANGED_MEMBERS,
  MAX_DELETIONS,
  MAX_EPOCH_ID_LENGTH,
  MAX_EPOCHS,
  MAX_RESTORES,
} from "../protocol/messages.ts";
import type {
  Deletion,
  Epoch,
  History,
  LogPosition,
  Restore,
  StoreHistory,
} from "../protocol/store_history.ts";
import { memberId } from "./message_columns.ts";

const count = integer(0, Number.MAX_SAFE_INTEGER);
const store = text(1, 64);

/**
 * Validates an epoch ID. Its characters are restricted because epoch IDs are written to logs
 * without escaping.
 */
const epochId: Check<string> = (value, field) => {
  if (typeof value === "string" && value.length <= MAX_EPOCH_ID_LENGTH && /^[!-~]+$/.test(value)) {
    return value;
  }
  throw invalidField(
    field,
    `1 to ${MAX_EPOCH_ID_LENGTH} printable ASCII characters without spaces`,
  );
};

const epochs = array(record<Epoch>({ id: epochId, after: count }), MAX_EPOCHS);

const restore = record<Restore>({
  store,
  after: count,
  upTo: count,
  at: count,
  membersAfter: optional(count),
});

const HISTORY_SHAPE: Shape<History> = {
  epochs,
  restores: array(restore, MAX_RESTORES),
  deletions: array(record<Deletion>({ first: count, last: count }), MAX_DELETIONS),
};

export const history: Check<History> = record<History>(HISTORY_SHAPE);

export const storeHistory: Check<StoreHistory> = record<StoreHistory>({
  ...HISTORY_SHAPE,
  changed: array(memberId, MAX_CHANGED_MEMBERS),
});

export const logPosition: Check<LogPosition> = record<LogPosition>({
  store,
  logged: count,
  at: optional(count),
  epochs,
  isMember: boolean,
});
