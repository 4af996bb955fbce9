/**
 * Split-brain resolution: which of two groups with the same name yields. Each member decides alone,
 * from facts that both sides know.
 *
 * The smaller group yields, or else the one with the higher number. A chat loses nothing by that. A
 * program group loses the messages that only the yielding side has delivered, so a side that has
 * delivered nothing goes first. Older releases can't report whether they have, so the sides yield
 * after staggered delays:
 *
 * | this side             | has no quorum | is the smaller one | is the larger one |
 * | --------------------- | ------------- | ------------------ | ----------------- |
 * | has delivered nothing | immediately   | immediately        | after 1.5 s       |
 * | has delivered         | after 2.5 s   | after 3.5 s        | never             |
 */

import type { Millis } from "../../../base/process.ts";
import type { View } from "../views/view.ts";

/** Groups announce themselves once a second, so the delays are at least one announcement apart. */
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

/** Returns how long a program group must have seen the other one before it yields. */
export function yieldDelayMs(
  rank: "no quorum" | "smaller" | "larger",
  hasDelivered: boolean,
): Millis {
  if (rank === "larger") return hasDelivered ? Infinity : EMPTY_WINNER_MS;
  if (!hasDelivered) return 0;
  return rank === "smaller" ? SMALLER_MS : NO_QUORUM_MS;
}
