import { type Assignment, overBothTransports } from "./assignment.ts";

export const RANDOM_GOSSIP: Assignment = {
  roles: { peer: "{name} {machines}" },
  checks: ["reaches the other end", "only along links", "gossip stops"],
  variants: {
    ...overBothTransports({
      "draws stops-by-chance": {},
      "draws one-hop": { fails: ["reaches the other end"] },
      "draws one-way": { fails: ["reaches the other end"] },
      "draws only-tells": { fails: ["reaches the other end"] },
      // It floods every peer, so over TCP its words may arrive late if it shares the cores.
      "draws tells-everybody": { fails: ["only along links"], mayFail: ["reaches the other end"] },
      // At one word a second, endless words would crowd each other out of a blocking peer.
      "draws slowly stops-by-chance integer-division": { fails: ["gossip stops"] },
      "draws rounds forever": { fails: ["gossip stops"] },
    }),
    "draws": {},
    "draws rarely stops-by-chance": {},
  },
};
