import type { Assignment } from "./assignment.ts";

const ONLINE = "online delivery";
const MISSED = "nothing missed within td";
const OLDER = "nothing older than td";
const DUPLICATES = "no duplicates";
const ORDER = "log order";
const DEREGISTERED = "nothing while deregistered";
const PORT = "port released";
const SIMULTANEOUS = "simultaneous messages";
const TEXT = "any text";

/** The task prescribes TCP, so there are no variants over UDP. */
export const PERSISTENT: Assignment = {
  roles: { coordinator: "coordinator {config}", participant: "participant {config}" },
  checks: [ONLINE, MISSED, OLDER, DUPLICATES, ORDER, DEREGISTERED, PORT, SIMULTANEOUS, TEXT],
  variants: {
    "": {},
    "replays-newest-first whole-seconds": { isInCi: true },
    "threads acks-first replays-in-hash-order no-line-breaks": {},
    "threads acks-first replays-at-once": {},
    "sleeps closes-late": {},
    "keeps-connection exits-at-deregister": { isInCi: true },

    "throws": { fails: [], shows: /coordinator threw an exception.*TypeError/s, isInCi: true },
    "skips-sender": { fails: [ONLINE], isInCi: true },
    "exits-at-disconnect": { fails: [ONLINE] },
    "offline-ends-fan-out": { fails: [ONLINE, SIMULTANEOUS] },
    "ignores-deregister error-ends-fan-out": { fails: [ONLINE], isInCi: true },
    "old-port": { fails: [ONLINE, MISSED, SIMULTANEOUS, TEXT] },
    "rewrites-log": { fails: [ONLINE, DUPLICATES, ORDER, SIMULTANEOUS, TEXT] },
    "one-slot": { fails: [SIMULTANEOUS], isInCi: true },

    "no-backlog": { fails: [MISSED] },
    "one-backlog": { fails: [MISSED, DUPLICATES], isInCi: true },
    "clears-all-backlogs": { fails: [MISSED] },
    "last-message-only": { fails: [MISSED] },
    "ten-slots": { fails: [MISSED] },
    "keyed-by-second": { fails: [MISSED] },
    "threads acks-first keyed-by-millisecond": { fails: [MISSED] },
    "listens-late": { fails: [MISSED] },
    "replays-at-once one-recv": { fails: [MISSED], isInCi: true },
    "threads unlocked-replay": { fails: [MISSED] },
    "threads unlocked-replay online-before-replay": {
      fails: [DUPLICATES],
      mayFail: [MISSED],
      isInCi: true,
    },

    "td-of-absence": { fails: [MISSED] },
    "td-of-five": { fails: [MISSED], isInCi: true },
    "td-in-milliseconds": { fails: [MISSED] },
    "td-from-disconnect": { fails: [MISSED, OLDER] },
    "td-as-count": { fails: [MISSED, OLDER] },
    "td-in-minutes": { fails: [OLDER] },
    "ignores-td": { fails: [OLDER] },
    "drops-one-expired": { fails: [OLDER] },

    "truncates-at-reconnect": { fails: [ONLINE, DUPLICATES, ORDER] },
    "registers-once": { fails: [DEREGISTERED] },
    "history-at-register": { fails: [DEREGISTERED] },
    "history-at-reconnect": { fails: [DEREGISTERED], isInCi: true },
    "ignores-port": { fails: [PORT], isInCi: true },
    "keeps-port": { fails: [PORT] },

    "finds-command-anywhere": { fails: [TEXT], isInCi: true },
    "stops-at-quit": { fails: [TEXT] },
    "drops-known-text": { fails: [TEXT] },
    "small-recv": { fails: [TEXT] },

    // Independent bugs share a run, because runs are slow.
    "td-at-msend keeps-backlog prepends keeps-members no-shutdown": {
      fails: [OLDER, DUPLICATES, ORDER, DEREGISTERED, PORT],
      isInCi: true,
    },
  },
};
