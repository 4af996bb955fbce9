/** The isolation levels, and which of them imply which. They form a partial order. */

/** No level comes before one that it implies. */
export const ISOLATION_LEVELS = [
  "read-uncommitted",
  "strong-session-read-uncommitted",
  "strong-read-uncommitted",
  "read-committed",
  "strong-session-read-committed",
  "strong-read-committed",
  "cursor-stability",
  "read-atomic",
  "repeatable-read",
  "snapshot-isolation",
  "strong-session-snapshot-isolation",
  "strong-snapshot-isolation",
  "serializable",
  "strong-session-serializable",
  "strict-serializable",
] as const;

export type IsolationLevel = (typeof ISOLATION_LEVELS)[number];

/** The best-known levels. Each implies the earlier ones. */
export const COMMON_LEVELS: readonly IsolationLevel[] = [
  "read-uncommitted",
  "read-committed",
  "snapshot-isolation",
  "serializable",
  "strict-serializable",
];

/** What each level requires, without a final full stop. */
export const LEVEL_DESCRIPTIONS: Readonly<Record<IsolationLevel, string>> = {
  "read-uncommitted":
    "Reads return only values that were written, and writes have one order across all keys",
  "strong-session-read-uncommitted": "The order of writes agrees with each client's order",
  "strong-read-uncommitted": "The order of writes agrees with real time",
  "read-committed": "Reads return only committed values",
  "strong-session-read-committed":
    "Reads return only committed values, and information flows in each client's order",
  "strong-read-committed":
    "Reads return only committed values, and information flows forward in real time",
  "cursor-stability": "Reads return only committed values, and no update is lost",
  "read-atomic": "A transaction sees all of another's writes, or none",
  "repeatable-read": "What a transaction has read doesn't change until it commits",
  "snapshot-isolation": "A transaction reads from one state, and no update is lost",
  "strong-session-snapshot-isolation":
    "A transaction reads from one state that includes its client's earlier transactions, and no " +
    "update is lost",
  "strong-snapshot-isolation": "A transaction reads from the latest state, and no update is lost",
  "serializable": "Transactions appear to run one after the other",
  "strong-session-serializable":
    "Transactions appear to run one after the other, in each client's order",
  "strict-serializable":
    "Transactions appear to run one after the other, each between its request and its answer",
};

const NEXT_WEAKER_LEVELS: Readonly<Record<IsolationLevel, readonly IsolationLevel[]>> = {
  "read-uncommitted": [],
  "strong-session-read-uncommitted": ["read-uncommitted"],
  "strong-read-uncommitted": ["strong-session-read-uncommitted"],
  "read-committed": ["read-uncommitted"],
  "strong-session-read-committed": ["read-committed", "strong-session-read-uncommitted"],
  "strong-read-committed": ["strong-session-read-committed", "strong-read-uncommitted"],
  "cursor-stability": ["read-committed"],
  "read-atomic": ["read-committed"],
  "repeatable-read": ["cursor-stability"],
  "snapshot-isolation": ["cursor-stability", "read-atomic"],
  "strong-session-snapshot-isolation": ["snapshot-isolation", "strong-session-read-committed"],
  "strong-snapshot-isolation": ["strong-session-snapshot-isolation", "strong-read-committed"],
  "serializable": ["repeatable-read", "snapshot-isolation"],
  "strong-session-serializable": ["serializable", "strong-session-snapshot-isolation"],
  "strict-serializable": ["strong-session-serializable", "strong-snapshot-isolation"],
};

/** Whether `stronger` forbids everything that `weaker` does. A level implies itself. */
export function implies(stronger: IsolationLevel, weaker: IsolationLevel): boolean {
  return stronger === weaker || NEXT_WEAKER_LEVELS[stronger].some((next) => implies(next, weaker));
}

export function respectsSessions(level: IsolationLevel): boolean {
  return implies(level, "strong-session-read-uncommitted");
}

export function respectsRealTime(level: IsolationLevel): boolean {
  return implies(level, "strong-read-uncommitted");
}

export interface ElleModel {
  readonly level: IsolationLevel;
  /** If false, the model is stronger than the level, but Elle checks no more than the level. */
  readonly isExact: boolean;
}

const exactly = (level: IsolationLevel): ElleModel => ({ level, isExact: true });
const atLeast = (level: IsolationLevel): ElleModel => ({ level, isExact: false });

/** The consistency models of Elle that can be checked, by the names that Elle accepts. */
export const ELLE_MODELS: ReadonlyMap<string, ElleModel> = new Map([
  ...ISOLATION_LEVELS.map((level) => [level, exactly(level)] as const),
  ["conflict-serializable", exactly("serializable")],
  ["strong-serializable", exactly("strict-serializable")],
  ["PL-1", exactly("read-uncommitted")],
  ["PL-2", exactly("read-committed")],
  ["PL-CS", exactly("cursor-stability")],
  ["PL-2.99", exactly("repeatable-read")],
  ["PL-SI", exactly("snapshot-isolation")],
  ["PL-3", exactly("serializable")],
  ["PL-SS", exactly("strict-serializable")],
  ["strong-session-PL-1", exactly("strong-session-read-uncommitted")],
  ["strong-session-PL-2", exactly("strong-session-read-committed")],
  ["strong-PL-1", exactly("strong-read-uncommitted")],
  ["strong-PL-2", exactly("strong-read-committed")],
  ["monotonic-atomic-view", atLeast("read-committed")],
  ["monotonic-view", atLeast("read-committed")],
  ["PL-2L", atLeast("read-committed")],
  ["monotonic-snapshot-read", atLeast("read-committed")],
  ["PL-MSR", atLeast("read-committed")],
  ["causal-cerone", atLeast("read-atomic")],
  ["prefix", atLeast("read-atomic")],
]);
