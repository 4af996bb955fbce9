/**
 * What a persistent multicast promises, and how a violation is reported.
 *
 * @module
 */

import type { BreachPlace } from "../../core/history/breach_place.ts";
import type { MemberNumber } from "../history/persistent_history.ts";

/** What a persistent multicast promises.
 *
 * - `durable`: what was acknowledged to a sender stays stored, unless the store is restored or messages are deleted.
 * - `once`: no request is stored twice, and no message is in a log twice.
 * - `order`: all logs follow the one sequence and say what was sent; its times never go back.
 * - `forbidden`: nobody gets what was sent before it registered, after it deregistered, or what the
 *   td rule withholds.
 * - `fifo`: a participant's requests take effect in its own order or not at all, and a refused one never.
 * - `loss`: logs record what restores and deletions have lost, and no loss that didn't happen.
 * - `place`: only the latest process of a member acts for it.
 * - `pace`: nobody waits for longer than the run's network, disks and faults explain.
 * - `promised`: members have all that the td rule promises.
 * - `leader`: a coordinator answers nothing that it was asked after another one had taken over.
 * - `time`: a new leader continues the time of the one that it has heard.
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

/** What a persistent multicast promises. */
export type PersistentProperty = (typeof PERSISTENT_PROPERTIES)[number];

/** A violation. */
export interface PersistentViolation {
  readonly property: PersistentProperty;
  /** One sentence without a full stop. */
  readonly witness: string;
  /** Where it can be seen. */
  readonly place: BreachPlace;
  /** The second message that the witness names, if any. */
  readonly otherSeq?: number;
}

/** A violation that shows at a message: in a member's log, or where it is stored.
 *
 * @param message Its number; or its key, if a restore may have reused that. */
export function violationAt(
  property: PersistentProperty,
  witness: string,
  message: number | string,
  ...members: readonly MemberNumber[]
): PersistentViolation {
  return { property, witness, place: { message: String(message), processes: members, at: null } };
}
