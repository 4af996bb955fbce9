/**
 * How long it takes to judge whether a store is linearizable: 10,000 operations of 64 clients on one key,
 * and a million on many.
 *
 * Each client waits for its answer before it asks again. "Unanswered" means one operation in twenty, half
 * of which happened all the same. Run with `deno bench bench/linear_bench.ts`.
 */

import { Random } from "../src/base/random.ts";
import { checkLinearizability } from "../src/judge/checkers/linearizability.ts";
import type { Operation, OperationKind } from "../src/judge/history/operation.ts";

interface Load {
  readonly operations: number;
  readonly clients: number;
  readonly keys: number;
  readonly kinds: readonly OperationKind[];
  /** How many values there are; 0 if each is written once. */
  readonly values: number;
  readonly unanswered: number;
  /** Whether one read in the middle is answered with the value of an earlier one. */
  readonly isStale?: boolean;
}

/** What clients note who use a store that is right, but perhaps for one read. */
function makeHistory(load: Load): Operation[] {
  const random = new Random([1]);
  const free = Array.from({ length: load.clients }, () => random.float());
  let written = 0;
  const value = () => load.values === 0 ? ++written : 1 + random.below(load.values);
  const asked = Array.from({ length: load.operations }, (_, i) => {
    const client = i % load.clients;
    const start = free[client]!;
    const answered = start + 0.5 + 5 * random.float();
    const isOpen = random.chance(load.unanswered);
    const end = isOpen ? Infinity : answered;
    const happened = isOpen && random.below(2) === 0
      ? Infinity
      : start + (answered - start) * random.float();
    free[client] = answered + 0.01 + (isOpen ? 5 : 0);
    const op = load.kinds[random.below(load.kinds.length)]!;
    const key = `k${random.below(load.keys)}`;
    return { client: `c${client}`, op, key, start, end, happened };
  });
  const store = new Map<string, unknown>();
  const history = asked.toSorted((a, b) => a.happened - b.happened).map(
    ({ happened, ...operation }): Operation => {
      const { op, key } = operation;
      const before = store.get(key) ?? (op === "add" ? 0 : null);
      if (op === "get") return { ...operation, value: before };
      const written = op === "delete" ? null : value();
      const old = random.below(2) === 0 ? before : value();
      const isSwapped = op !== "cas" || old === before;
      if (happened < Infinity && isSwapped) {
        store.set(key, op === "add" ? Number(before) + Number(written) : written);
      }
      return { ...operation, value: written, ...op === "cas" ? { old, result: isSwapped } : {} };
    },
  );
  if (load.isStale) {
    const reads = [...history.keys()].filter((i) => history[i]!.op === "get");
    const [from, to] = [reads[reads.length >> 2]!, reads[reads.length >> 1]!];
    history[to] = { ...history[to]!, value: history[from]!.value };
  }
  return history;
}

const ONE = { operations: 10_000, clients: 64, keys: 1, values: 0, unanswered: 0 } as const;
const LOADS: Readonly<Record<string, Load>> = {
  "10,000 on one key, put and get": { ...ONE, kinds: ["put", "get"] },
  "the same, unanswered": { ...ONE, kinds: ["put", "get"], unanswered: 0.05 },
  "the same, with a stale read": { ...ONE, kinds: ["put", "get"], unanswered: 0.05, isStale: true },
  "10,000 on one counter, unanswered": {
    ...{ ...ONE, kinds: ["add", "get"], values: 1, unanswered: 0.05 },
  },
  "10,000 on one key, five values, also delete, unanswered": {
    ...{ ...ONE, kinds: ["put", "get", "delete"], values: 5, unanswered: 0.05 },
  },
  "10,000 on 10 keys, five values, also cas and delete, unanswered": {
    ...{ ...ONE, keys: 10, kinds: ["put", "get", "cas", "delete"], values: 5, unanswered: 0.05 },
  },
  "10,000 on one key, five values, also cas and delete": {
    ...{ ...ONE, kinds: ["put", "get", "cas", "delete"], values: 5 },
  },
  "1,000,000 on 10,000 keys, put, get, cas and delete, unanswered": {
    ...{ ...ONE, operations: 1_000_000, keys: 10_000, kinds: ["put", "get", "cas", "delete"] },
    unanswered: 0.05,
  },
};

for (const [name, load] of Object.entries(LOADS)) {
  const history = makeHistory(load);
  const { outcome } = checkLinearizability(history);
  Deno.bench({
    name: `${name}: ${outcome}`,
    fn: () => void checkLinearizability(history),
    n: 3,
    warmup: 1,
  });
}
