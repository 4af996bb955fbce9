import { type Assignment, overBothTransports } from "./assignment.ts";

/** Endless words may fill the stopped peer's backlog, and then block its neighbor. */
const ENDLESS = { fails: ["gossip stops"], mayFail: ["spreads up to a stopped node"] };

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
      "forgets": ENDLESS,
      "stops-by-chance integer-division": ENDLESS,
      "rounds forever": ENDLESS,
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
