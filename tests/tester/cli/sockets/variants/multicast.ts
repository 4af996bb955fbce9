import { type Assignment, overBothTransports } from "./assignment.ts";

const DISORDER = { fails: ["total order"] };

export const MULTICAST: Assignment = {
  roles: { manager: "manager", peer: "peer", server: "server" },
  checks: ["integrity", "agreement", "total order", "delivery count"],
  variants: {
    ...overBothTransports({
      "lamport": {},
      "no-ordering": DISORDER,
      "lamport ties-by-arrival": DISORDER,
      "lamport never-merges": DISORDER,
      "lamport past-the-head": DISORDER,
      "lamport timer": DISORDER,
      "lamport majority": DISORDER,
    }),
    "": {},
    "tcp": {},
    "at-once": {},
    "token": {},
    "tcp token handshake": {},
    "lamport handshake at-once": {},
    "own-prompt one-recv": { isInCi: true },
    "registers-late": { isInCi: true },
    "calls-twice": {},
    "polls": {},
    "no-ordering one-recv": DISORDER,
    "own-first": DISORDER,
    "lamport one-ack-short": DISORDER,
    "tcp lamport one-ack-short": DISORDER,
    "lamport ties-by-arrival handshake": DISORDER,
    "lamport past-the-head handshake": DISORDER,
    "lamport timer handshake": DISORDER,
    "lamport majority handshake": DISORDER,
    "duplicates": { fails: ["integrity"], isInCi: true },
    "loses-one": { fails: ["agreement"], isInCi: true },
    "all-lose-one": { fails: ["delivery count"], isInCi: true },
    "broken-server": { inconclusive: /server threw an exception before it reached/ },
    "own-addresses": {
      inconclusive: /constMP\.py.*198\.51\.100\.1, which no host has/,
      isInCi: true,
    },
    "no-log-file": { inconclusive: /none wrote to its log file/ },
    "no-ordering sorts-at-the-end": { unchecked: /sorted at the end/ },
    "lamport never-merges handshake": { unchecked: /clocks are merged/ },
    "never-registers": { inconclusive: /all peers have called the manager/ },
  },
};
