import { type Assignment, overBothTransports } from "./assignment.ts";

export const GOSSIP: Assignment = {
  roles: { peer: "{name} {machines}" },
  checks: [
    "reaches the other end",
    "gossip stops",
    "spreads up to a stopped node",
    "doesn't pass a stopped node",
  ],
  variants: {
    ...overBothTransports({
      "stops-by-chance": {},
      "one-hop": { fails: ["reaches the other end"] },
      "one-way": { fails: ["reaches the other end"] },
      "only-tells": { fails: ["spreads up to a stopped node"] },
      "tells-everybody": { fails: ["doesn't pass a stopped node"] },
      "forgets": { fails: ["gossip stops"] },
      "stops-by-chance integer-division": { fails: ["gossip stops"] },
      "rounds forever": { fails: ["gossip stops"] },
    }),
    "": {},
    "random-walk": {},
    "rounds": {},
    "one-at-a-time": {},
    "one-word": { fails: ["spreads up to a stopped node"] },
    "stops-for-good": { fails: ["spreads up to a stopped node"] },
    "pushes-once": { unchecked: /probability/ },
    "draws": { inconclusive: /kept growing.*--assignment random-gossip/, isInCi: true },
    "other-commands": { inconclusive: /caused no packet/ },
  },
};
