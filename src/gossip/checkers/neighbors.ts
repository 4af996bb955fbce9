/** Checks that nodes that gossip among neighbors take no shortcuts. */

import { formatTime } from "../../history/violation_location.ts";
import type { GossipHistory } from "../history/gossip_history.ts";
import type { GossipViolation } from "./violation.ts";

/** Checks that two nodes gossip only if one of them has added the other. */
export function checkNeighbors({ links }: GossipHistory): GossipViolation | null {
  const shortcut = links.find(({ addedAt, firstUsedAt }) => firstUsedAt < addedAt);
  if (shortcut === undefined) return null;
  const { ends, firstUsedAt: at } = shortcut;
  const witness = `node ${ends[0]} gossiped with node ${ends[1]} at ${formatTime(at)}, ` +
    "though neither had added the other";
  return { property: "neighbors", witness, place: { message: null, processes: ends, at } };
}
