/** The rules by which the checker may find an anomaly where Elle finds none. */

import { implies, type IsolationLevel } from "./levels.ts";

interface Definition {
  /** A clause, without a full stop. */
  readonly text: string;
  /** The level from which Elle forbids the same. */
  readonly elleLevel?: IsolationLevel;
  /** The option with which Elle infers such orders. */
  readonly elleOption?: string;
}

const DEFINITIONS = {
  "unwritten-value": {
    text: "a register may return only a written value, or its initial one (see --initial)",
  },
  "later-writer": {
    text: "at every level, a value's writer must begin before its reader ends",
    elleLevel: "strong-read-committed",
  },
  "own-later-write": { text: "a transaction can't read its own later write" },
  "own-later-append": {
    text: "at every level, a transaction can't read its own later append",
    elleLevel: "read-committed",
  },
  "append-order": { text: "a list must have each transaction's appends in their order" },
  "one-list-order": {
    text: "at every level, all reads must agree on the order of committed appends",
    elleLevel: "read-committed",
  },
  "internal": {
    text: "at repeatable-read too, a read must agree with its transaction's earlier steps",
    elleLevel: "read-atomic",
  },
  "later-read": { text: "every read counts, not only a transaction's first step on a key" },
  "unanswered-writer": {
    text: "a transaction without an answer has committed if its value is read",
  },
  "write-conflict": {
    text: "no write may come between a transaction's read and its write of a key",
  },
  // The others are named after the `OrderReason` that they justify.
  "read-write": {
    text: "a write follows the value that its transaction read before",
    elleOption: ":wfr-keys?",
  },
  "write-read": { text: "a write precedes a concurrent value that its transaction reads later" },
  "atomic": { text: "a transaction that sees one write of another must see all, or later ones" },
  "session": {
    text: "each client's order also orders a register's values",
    elleOption: ":sequential-keys?",
  },
  "time": { text: "real time also orders a register's values", elleOption: ":linearizable-keys?" },
  "forced": { text: "the dependencies between transactions also order a register's values" },
} as const satisfies Record<string, Definition>;

export type StricterRule = keyof typeof DEFINITIONS;

/** Returns a sentence for each of the rules that Elle doesn't apply at a level. */
export function describeStricterRules(
  rules: readonly StricterRule[],
  level: IsolationLevel,
): string[] {
  return [...new Set(rules)].flatMap((rule) => {
    const { text, elleLevel, elleOption }: Definition = DEFINITIONS[rule];
    if (elleLevel !== undefined && implies(level, elleLevel)) return [];
    const condition = elleOption === undefined ? "" : ` without ${elleOption}`;
    return `Stricter than Elle${condition}: ${text}.`;
  });
}
