import { type Assignment, overBothTransports } from "./assignment.ts";

export const CHAT: Assignment = {
  roles: { peer: "{index} {machines}" },
  checks: ["delivery everywhere", "one order", "no duplicates"],
  variants: {
    ...overBothTransports({
      "": {},
      "no-ordering": { fails: ["one order"] },
      "no-tie-break": { fails: ["one order"] },
      "never-merges": { fails: ["one order"] },
      "only-counts": { fails: ["one order"] },
      "long-timer": { fails: ["one order"] },
      "past-the-head": { fails: ["one order"] },
      "majority": { fails: ["one order"] },
      "drops-early-acks": { fails: ["delivery everywhere"] },
    }),
    "tcp no-framing": { fails: ["delivery everywhere"], isInCi: true },
    "twice": { fails: ["no duplicates"], isInCi: true },
    "echoes resends": { isInCi: true },
    "reconnects": {},
    "reconnects gives-up": {},
    "reconnects never-merges": { fails: ["one order"] },
    "reconnects past-the-head": { fails: ["one order"] },
    "reconnects long-timer": { fails: ["one order"] },
    "no-acks": { fails: ["delivery everywhere"] },
    "own-first": { fails: ["one order"] },
    "timer wall-clock": { fails: ["one order"] },
    "ack-timeout": { fails: ["one order"] },
    "no-ordering twice": { fails: ["one order", "no duplicates"] },
    "wall-clock": { unchecked: /Lamport clocks/ },
    "stderr": { inconclusive: /to stderr/ },
  },
};
