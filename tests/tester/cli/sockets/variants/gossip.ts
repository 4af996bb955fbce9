import type { Assignment } from "./assignment.ts";

export const GOSSIP: Assignment = {
  roles: { peer: "{name} {machines}" },
  checks: ["reaches the other end", "spreads up to a stopped node", "doesn't pass a stopped node"],
  variants: {
    "": { isInCi: true },
    "stops-by-chance": {},
    "random-walk": {},
    "rounds": {},
    "one-at-a-time": {},
    "one-hop": { fails: ["reaches the other end"] },
    "one-way": { fails: ["reaches the other end"], isInCi: true },
    "only-tells": { fails: ["spreads up to a stopped node"] },
    "one-word": { fails: ["spreads up to a stopped node"], isInCi: true },
    "tells-everybody": { fails: ["doesn't pass a stopped node"], isInCi: true },
    "pushes-once": { unchecked: /every word arrives/ },
    "never-stops": { unchecked: /gossip stops/ },
    "draws": { inconclusive: /kept growing.*--assignment random-gossip/, isInCi: true },
    "other-commands": { inconclusive: /caused no packet/ },
  },
};
