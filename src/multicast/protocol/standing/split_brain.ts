/**
 * Which of two groups with the same name gives way. Each member decides alone, from what both sides know.
 *
 * The smaller group gives way, or else the one with the higher number. In a chat that loses nothing. In
 * a group of programs it loses what only that side has delivered, so a side that has delivered nothing
 * goes first. Released versions can't say whether they have, so the sides take turns by time:
 *
 * | this side             | has no quorum | is the smaller one | is the larger one |
 * | --------------------- | ------------- | ------------------ | ----------------- |
 * | has delivered nothing | at once       | at once            | after 1.5 s       |
 * | has delivered         | after 2.5 s   | after 3.5 s        | never             |
 *
 * @module
 */

import type { Millis } from "../../../core/protocol/process.ts";
import type { View } from "../views/view.ts";

/** Groups announce themselves once a second, so each turn is at least one announcement after the last. */
const EMPTY_WINNER_MS: Millis = 1500;
const NO_QUORUM_MS: Millis = 2500;
const SMALLER_MS: Millis = 3500;

/** One of the two groups. */
export type Side = Pick<View, "group" | "members">;

/** Whether `own` loses against `other`. Two branches of one group differ in their first members. */
export function isSmaller(own: Side, other: Side): boolean {
  const difference = other.members.length - own.members.length || own.group - other.group ||
    own.members[0]!.id - other.members[0]!.id;
  return difference > 0;
}

/** How long a group of programs must have seen the other one before it gives way. */
export function giveWayAfterMs(
  rank: "no quorum" | "smaller" | "larger",
  hasDelivered: boolean,
): Millis {
  if (rank === "larger") return hasDelivered ? Infinity : EMPTY_WINNER_MS;
  if (!hasDelivered) return 0;
  return rank === "smaller" ? SMALLER_MS : NO_QUORUM_MS;
}
