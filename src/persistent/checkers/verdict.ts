/** The guarantees of persistent multicast, and the format of a violation. */

import type { ViolationLocation } from "../../history/violation_location.ts";
import type { MemberNumber } from "../history/persistent_history.ts";

/**
 * The checked properties. The names are part of the `--json` output.
 *
 * - `durable`: an acknowledged message stays stored, unless the store is restored or messages are
 *   deleted.
 * - `once`: no request is stored twice, and no message is in a log twice.
 * - `order`: all logs follow one sequence with the payloads that were sent, and its times never
 *   decrease.
 * - `forbidden`: no member gets a message from before it registered or after it deregistered, or
 *   one that the td rule withholds.
 * - `fifo`: a participant's requests take effect in the order sent or not at all, and a refused
 *   request never does.
 * - `loss`: logs record the losses from restores and deletions, and no loss that didn't happen.
 * - `place` (session exclusivity): only a member's latest process acts for it.
 * - `pace` (latency bounds): no wait is longer than the run's network, disks and faults explain.
 * - `promised`: members get every message that the td rule promises.
 * - `leader`: a coordinator doesn't reply to requests that arrive after another has taken over.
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
  /** The second message that the witness names, if any. */
  readonly otherSeq?: number;
}

/**
 * Creates a violation that concerns a message, in a member's log or in the store.
 *
 * @param message The message's number, or its key if a restore may have reused the number.
 */
export function violationAt(
  property: PersistentProperty,
  witness: string,
  message: number | string,
  ...members: readonly MemberNumber[]
): PersistentViolation {
  return { property, witness, place: { message: String(message), processes: members, at: null } };
}
