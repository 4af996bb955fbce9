/**
 * Validates the digest that replaces the journal in the `end` of a run without logs: counts and
 * fingerprints of a process's deliveries.
 */

import type { DigestDelivery, DigestSummary, SenderSummary } from "../../base/digest_summary.ts";
import { MAX_GROUP_SIZE } from "../../base/process.ts";
import {
  array,
  type Check,
  integer,
  invalidField,
  nullable,
  number,
  record,
} from "../../codec/validation.ts";

const count = integer(0, Number.MAX_SAFE_INTEGER);
const seq = integer(0, 2 ** 32 - 1);
const time = nullable(number(0, Number.MAX_SAFE_INTEGER));

const hash: Check<string> = (value, field) => {
  if (typeof value !== "string" || !/^[0-9a-f]{16}$/.test(value)) {
    throw invalidField(field, "16 hexadecimal digits");
  }
  return value;
};

const sighting: Check<DigestDelivery | null> = nullable(record<DigestDelivery>({
  sender: integer(0, MAX_GROUP_SIZE - 1),
  seq,
  position: count,
}));

const counts = record<SenderSummary>({
  delivered: count,
  highest: seq,
  skips: count,
  repeated: count,
  unplaced: count,
});

/** Rejects impossible counts, since the checkers calculate with them. */
const senderCounts: Check<SenderSummary> = (value, field) => {
  const checked = counts(value, field);
  const { delivered, highest, skips, repeated, unplaced } = checked;
  const placed = delivered - repeated - unplaced;
  const isPossible = placed >= 0 && placed <= highest && skips <= placed &&
    (skips > 0 || (placed === highest && unplaced === 0));
  if (!isPossible) throw new TypeError(`Field ${field} must hold counts that fit each other`);
  return checked;
};

export const digest: Check<DigestSummary> = record<DigestSummary>({
  multicast: seq,
  senders: array(senderCounts, MAX_GROUP_SIZE),
  sequenceHash: hash,
  setHash: hash,
  firstAt: time,
  lastAt: time,
  firstSkip: sighting,
  firstRepeat: sighting,
  firstEarly: sighting,
});
