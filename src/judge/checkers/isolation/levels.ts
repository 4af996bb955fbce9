/** The isolation levels, and which of them imply which. */

/** No level comes before one that it implies. */
export const ISOLATION_LEVELS = [
  "read-uncommitted",
  "read-committed",
  "snapshot-isolation",
  "serializable",
  "strict-serializable",
] as const;

export type IsolationLevel = (typeof ISOLATION_LEVELS)[number];

/** What each level requires, without a final full stop. */
export const LEVEL_DESCRIPTIONS: Readonly<Record<IsolationLevel, string>> = {
  "read-uncommitted":
    "Reads return only values that were written, and writes have one order across all keys",
  "read-committed": "Reads return only committed values",
  "snapshot-isolation": "A transaction reads from one state, and no update is lost",
  "serializable": "Transactions appear to run one after the other",
  "strict-serializable":
    "Transactions appear to run one after the other, each between its request and its answer",
};

/** Whether `stronger` forbids everything that `weaker` does. A level implies itself. */
export function implies(stronger: IsolationLevel, weaker: IsolationLevel): boolean {
  return ISOLATION_LEVELS.indexOf(weaker) <= ISOLATION_LEVELS.indexOf(stronger);
}
