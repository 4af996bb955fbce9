import type { Assignment } from "./assignment.ts";

export const CHAT: Assignment = {
  roles: { peer: "{index} {machines}" },
  checks: ["delivery everywhere", "one order", "no duplicates"],
  variants: {
    "": {},
    "echoes": { isInCi: true },
    "tcp": {},
    "no-acks": { fails: ["delivery everywhere"], isInCi: true },
    "no-ordering": { fails: ["one order"] },
    "no-tie-break": { fails: ["one order"] },
    "never-merges": { fails: ["one order"] },
    "timer": { fails: ["one order"] },
    "timer wall-clock": { fails: ["one order"] },
    "no-ordering twice": { fails: ["one order", "no duplicates"], isInCi: true },
    "past-the-head": { unchecked: /head of the queue/ },
    "long-timer": { unchecked: /a timer of over/ },
    "wall-clock": { unchecked: /Lamport clocks/ },
    "stderr": { inconclusive: /to stderr/ },
  },
};
