/**
 * Which of two groups with the same name gives way. Each member decides alone, from what both sides know.
 *
 * The smaller group gives way, or else the one with the higher number. In a chat that loses nothing. In
 * a group of programs it loses what only that side has delivered, so a side that has delivered nothing
 * goes first. Released versions can't say whether they have, so the sides take turns by time:
 *
 * | this side             | it is the smaller one | it is the larger one |
 * | --------------------- | --------------------- | -------------------- |
 * | has delivered nothing | at once               | after 1.5 s          |
 * | has delivered         | after 3.5 s           | never                |
 *
 * A side without a quorum counts as the smaller one. It hides from the other before that one's last turn,
 * so a working group with a history never gives way to it.
 *
 * @module
 */

import type { Millis } from "../../../core/protocol/process.ts";
import type { View } from "../views/view.ts";

/** Groups announce themselves once a second, so each turn is at least one announcement after the last. */
const EMPTY_WINNER_MS: Millis = 1500;
const LOSER_MS: Millis = 3500;

/** A side without a quorum answers the other one for this long. */
export const CUT_OFF_ANSWERS_MS: Millis = 2500;

/** One of the two groups. */
export type Side = Pick<View, "group" | "members">;

/** Whether `own` loses against `other`. Two branches of one group differ in their first members. */
export function isSmaller(own: Side, other: Side): boolean {
  const difference = other.members.length - own.members.length || own.group - other.group ||
    own.members[0]!.id - other.members[0]!.id;
  return difference > 0;
}

/** How long a group of programs must have seen the other one before it gives way. */
export function giveWayAfterMs(isLoser: boolean, hasDelivered: boolean): Millis {
  if (isLoser) return hasDelivered ? LOSER_MS : 0;
  return hasDelivered ? Infinity : EMPTY_WINNER_MS;
}
