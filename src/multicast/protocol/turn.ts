/** How a process with a workload ends a turn of its event loop, on a socket or in a simulator. */

import type { Millis } from "../../base/process.ts";
import type { GroupProcess } from "./group_process.ts";

/** The maximum number of multicasts in one turn, during which the socket isn't read. */
export const MAX_MULTICASTS_PER_TURN = 512;

/**
 * Delivers first, then lets the application multicast, and sends last. So the acknowledgements share
 * their datagrams with the new messages.
 *
 * @param multicastDue Multicasts whatever is due, and returns whether there was anything.
 */
export function finishTurn(
  group: Pick<GroupProcess, "deadline" | "advance" | "tick">,
  now: Millis,
  multicastDue: () => boolean,
): void {
  const isDue = group.deadline <= now;
  if (isDue) group.advance(now);
  if (multicastDue() || isDue) group.tick(now);
}
