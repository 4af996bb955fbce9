/**
 * Checks a membership message against the view that it concerns. The codec can't, because it doesn't
 * know the view. No correct member of that view sends a message that fails these checks.
 */

import type { ProcessId } from "../../../base/process.ts";
import type { Successor, View } from "./view.ts";
import { coordinatorOf } from "./view_change.ts";
import type { ViewMessageBody } from "./view_messages.ts";

/**
 * Whether all positions in the message exist in the view, and its lists have one entry per member.
 *
 * @param isPossible A further check for the successor that the message carries, if any.
 */
export function fitsView(
  body: ViewMessageBody,
  { members: { length: size } }: View,
  isPossible: (successor: Successor) => boolean,
): boolean {
  const isPosition = (p: ProcessId) => p < size;
  const fits = (successor: Successor) =>
    successor.cut.length === size && successor.left.every(isPosition) &&
    hasStateProvider(successor) && isPossible(successor);
  if ("ballot" in body && !isPosition(coordinatorOf(body.ballot))) return false;
  switch (body.type) {
    case "missed":
      return body.silent.every(isPosition) && body.ended.every(isPosition);
    case "frozen":
      return body.held.length === size && body.unheard.every(isPosition) &&
        (body.accepted === null || fits(body.accepted.successor));
    case "want":
      return body.held.length === size;
    case "propose":
    case "decided":
      return fits(body.successor);
    default:
      return true; // The other messages have no positions.
  }
}

/** Whether the first member of the next view has the group's state, which it gives to joiners. */
export function hasStateProvider({ joiners }: Successor): boolean {
  return !joiners.includes(0);
}
