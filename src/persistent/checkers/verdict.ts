/** The guarantees of persistent multicast, and the format of a violation. */

import type { ViolationLocation } from "../../history/violation_location.ts";
import type { MemberNumber } from "../history/persistent_history.ts";

/**
 * The checked properties. The names are part of the `--json` output.
 *
 * - `durable`: an acknowledged message stays stored, unless the store is restored or messages are
 *   deleted. A queued message stays queued until it is acknowledged or reported as unknown.
 * - `once`: no request is stored twice, and no message is in a log twice.
 * - `order`: all logs follow one sequence with the payloads that were sent, and the timestamps in
 *   that sequence never decrease.
 * - `forbidden`: no member gets a message from before it registered or after it deregistered, or a
 *   message that the td rule withholds.
 * - `fifo`: a participant's requests take effect in the order sent or not at all, and a refused
 *   request never takes effect.
 * - `loss`: logs record the losses from restores and deletions, and only those.
 * - `place` (session exclusivity): only a member's latest process acts for the member.
 * - `pace` (latency bounds): no wait exceeds the bound implied by the run's network, disks and
 *   faults.
 * - `promised`: members get every message that the td rule promises.
 * - `leader`: a coordinator doesn't reply to requests that arrive after another coordinator has
 *   taken over.
 * - `time`: a new leader continues from the group time that it last synchronized with.
 */
export const PERSISTENT_PROPERTIES = [
  "durable",
  "once",
  "order",
  "forbidden",
  "promised",
  "fifo",
  "loss",
  "place",
  "pace",
  "leader",
  "time",
] as const;

export type PersistentProperty = (typeof PERSISTENT_PROPERTIES)[number];

export interface PersistentViolation {
  readonly property: PersistentProperty;
  /** A description of the violation: one sentence without a full stop. */
  readonly witness: string;
  /** Where a report should highlight the violation. */
  readonly place: ViolationLocation;
  /** The sequence number of the second message that the witness mentions, if any. */
  readonly otherSeq?: number;
}

/**
 * Creates a violation that concerns a message, in a member's log or in the store.
 *
 * @param message The message's sequence number, or its key if a restore may have caused the number
 * to be reused.
 */
export function violationAt(
  property: PersistentProperty,
  witness: string,
  message: number | string,
  ...members: readonly MemberNumber[]
): PersistentViolation {
  return { property, witness, place: { message: String(message), processes: members, at: null } };
}
