/** The bugs that students write, and the harmless ways in which right solutions differ. */

/** A variant without one of the first three fields is right, and must pass. */
interface Variant {
  /** It is wrong, and fails exactly these checks. */
  fails?: string[];
  /** It is wrong, but the result lists this rule as not checked. */
  unchecked?: RegExp;
  /** The set-up may be to blame, for this reason. */
  inconclusive?: RegExp;
  /** What the result of a wrong one says, followed by the stderr that it quotes. */
  shows?: RegExp;
  isInCi?: boolean;
}

/** By assignment, and then by the traits that its program in `solutions` gets as arguments. */
export const VARIANTS: Record<string, Record<string, Variant>> = {
  tokenring: {
    "": {},
    "no-pause": {},
    "three-seconds verbose": {},
    "one-second verbose replies-when-done ignores-early-unlock": { isInCi: true },
    "one-second checks-first ignores-early-unlock": {},
    "lock-blocks": {},
    "five-seconds": {},
    "one-round": { fails: ["circulation after start"], isInCi: true },
    "ignores-lock": { fails: ["no token elsewhere during lock"], isInCi: true },
    "ignores-lock five-seconds": { fails: ["no token elsewhere during lock"] },
    "erases-lock": { fails: ["no token elsewhere during lock"] },
    "needs-the-token": { fails: ["no token elsewhere during lock"] },
    "locks-late": { fails: ["no token elsewhere during lock"] },
    "drops-token": { fails: ["circulation after unlock"], isInCi: true },
    "stays-locked": { fails: ["circulation after unlock"] },
    "two-tokens": { fails: ["no token elsewhere during lock"] },
    "two-tokens one-second merges": { fails: ["no token elsewhere during lock"], isInCi: true },
    "two-in-a-row one-second": { fails: ["no token elsewhere during lock"] },
    "three-tokens": { fails: ["no token elsewhere during lock"] },
    "three-tokens one-second": { fails: ["no token elsewhere during lock"] },
    "unlock-makes-a-token": { fails: ["no token elsewhere during lock"] },
    "starts-twice one-second checks-first": { fails: ["no token elsewhere during lock"] },
    "passes-twice one-second": { fails: ["no token elsewhere during lock"], isInCi: true },
    "regenerates one-second": { fails: ["no token elsewhere during lock"], isInCi: true },
    "regenerates-late one-second": { fails: ["no token elsewhere during lock"] },
    "together no-pause": { unchecked: /travel together/ },
    "three-peers": { inconclusive: /exchanged no data with peer3/ },
    "other-commands": { inconclusive: /sent no packet after "start"/ },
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
    "draws": { inconclusive: /kept growing.*--assignment random-gossip/, isInCi: true },
    "other-commands": { inconclusive: /caused no packet/ },
  },
  "random-gossip": {
    "draws": { isInCi: true },
    "draws stops-by-chance": {},
    "draws rounds": {},
    "draws rarely stops-by-chance": {},
    "draws one-hop": { fails: ["reaches the other end"], isInCi: true },
    "draws tells-everybody": { fails: ["only along links"], isInCi: true },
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
  multicast: {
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
