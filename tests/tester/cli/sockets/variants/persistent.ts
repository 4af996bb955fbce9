import type { Assignment } from "./assignment.ts";

export const PERSISTENT: Assignment = {
  roles: { coordinator: "coordinator {config}", participant: "participant {config}" },
  checks: [
    "online delivery",
    "nothing missed within td",
    "nothing older than td",
    "no duplicates",
    "log order",
    "nothing while deregistered",
    "port released",
    "simultaneous messages",
  ],
  variants: {
    "": {},
    "replays-newest-first whole-seconds": { isInCi: true },
    "sleeps closes-late": {},
    "exits-at-deregister": { isInCi: true },
    "exits-at-disconnect": { fails: ["online delivery"] },
    "registers-once": { fails: ["nothing while deregistered"] },
    "throws": { fails: [], shows: /coordinator threw an exception.*TypeError/s, isInCi: true },
    "skips-sender": { fails: ["online delivery"], isInCi: true },
    "one-slot": { fails: ["simultaneous messages"], isInCi: true },
    "no-backlog": { fails: ["nothing missed within td"] },
    "one-backlog": { fails: ["nothing missed within td"], isInCi: true },
    "clears-all-backlogs": { fails: ["nothing missed within td"] },
    "last-message-only": { fails: ["nothing missed within td"] },
    "td-of-absence": { fails: ["nothing missed within td"] },
    "td-from-disconnect": { fails: ["nothing missed within td", "nothing older than td"] },
    "ignores-td": { fails: ["nothing older than td"] },
    "keeps-port": { fails: ["port released"] },
    // Independent bugs share a run, because runs are slow.
    "td-at-msend keeps-backlog prepends keeps-members no-shutdown": {
      fails: [
        "nothing older than td",
        "no duplicates",
        "log order",
        "nothing while deregistered",
        "port released",
      ],
      isInCi: true,
    },
  },
};
