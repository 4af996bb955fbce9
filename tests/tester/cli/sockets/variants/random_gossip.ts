import type { Assignment } from "./assignment.ts";

export const RANDOM_GOSSIP: Assignment = {
  roles: { peer: "{name} {machines}" },
  checks: ["reaches the other end", "only along links"],
  variants: {
    "draws": { isInCi: true },
    "draws stops-by-chance": {},
    "draws rounds": {},
    "draws rarely stops-by-chance": {},
    "draws one-hop": { fails: ["reaches the other end"], isInCi: true },
    "draws tells-everybody": { fails: ["only along links"], isInCi: true },
  },
};
