import type { Assignment } from "./assignment.ts";

export const MULTICAST: Assignment = {
  roles: { manager: "manager", peer: "peer", server: "server" },
  checks: ["integrity", "agreement", "total order", "delivery count"],
  variants: {
    "": {},
    "own-prompt one-recv": { isInCi: true },
    "registers-late": { isInCi: true },
    "calls-twice": {},
    "polls": {},
    "no-ordering one-recv": { fails: ["total order"] },
    "own-first": { fails: ["total order"], isInCi: true },
    "duplicates": { fails: ["integrity"], isInCi: true },
    "loses-one": { fails: ["agreement"], isInCi: true },
    "all-lose-one": { fails: ["delivery count"], isInCi: true },
    "broken-server": { inconclusive: /server threw an exception before it reached/ },
    "own-addresses": {
      inconclusive: /constMP\.py.*198\.51\.100\.1, which no host has/,
      isInCi: true,
    },
    "no-log-file": { inconclusive: /none wrote to its log file/ },
    "no-ordering sorts-at-the-end": { unchecked: /how the order is reached/ },
    "never-registers": { inconclusive: /all peers have called the manager/ },
  },
};
