/** The bugs that students write, and the harmless ways in which right solutions differ. */

/** A variant without one of the first three fields is right, and must pass. */
interface Variant {
  /** It is wrong, and fails exactly these checks. */
  fails?: string[];
  /** It is wrong, but the result lists this rule as not checked. */
  unchecked?: RegExp;
  /** The set-up may be to blame, for this reason. */
  inconclusive?: RegExp;
  isInCi?: boolean;
}

/** By assignment, and then by the traits that its program in `solutions` gets as arguments. */
export const VARIANTS: Record<string, Record<string, Variant>> = {
  tokenring: {
    "": {},
    "no-pause": {},
    "three-seconds verbose": { isInCi: true },
    "five-seconds": {},
    "one-round": { fails: ["circulation after start", "circulation after unlock"], isInCi: true },
    "ignores-lock": { fails: ["no token elsewhere during lock"], isInCi: true },
    "ignores-lock five-seconds": { fails: ["no token elsewhere during lock"] },
    "erases-lock": { fails: ["no token elsewhere during lock"] },
    "needs-the-token": { fails: ["no token elsewhere during lock"] },
    "drops-token": { fails: ["circulation after unlock"] },
    "stays-locked": { fails: ["circulation after unlock"] },
    "two-tokens": { unchecked: /only one token/ },
    "unlock-makes-a-token": { unchecked: /only one token/, isInCi: true },
    "stderr": { inconclusive: /to stderr/ },
  },
  gossip: {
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
  },
  chat: {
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
  persistent: {
    "": {},
    "replays-newest-first whole-seconds": { isInCi: true },
    "sleeps closes-late": {},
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
  multicast: {
    "": {},
    "own-prompt one-recv": { isInCi: true },
    "registers-late": { isInCi: true },
    "calls-twice": {},
    "polls": {},
    "no-ordering one-recv": { fails: ["total order"] },
    "own-first": { fails: ["total order"], isInCi: true },
    "duplicates": { fails: ["integrity", "delivery count"], isInCi: true },
    "loses-one": { fails: ["agreement", "delivery count"], isInCi: true },
    "broken-server": { fails: ["delivery count"] },
    "no-ordering sorts-at-the-end": { unchecked: /how the order is reached/ },
    "never-registers": { inconclusive: /all peers have called the manager/ },
  },
};
