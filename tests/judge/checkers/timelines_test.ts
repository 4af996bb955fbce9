/** What a report draws of a history, and long histories, which are checked in windows. */

import assert from "node:assert/strict";
import { judgeHistory } from "../../../src/judge/checkers/judgement.ts";
import { checkLinearizability } from "../../../src/judge/checkers/linearizability.ts";
import { buildTimelines } from "../../../src/judge/checkers/timelines.ts";
import { fromOperationLogs } from "../../../src/judge/history/history.ts";
import type { Operation } from "../../../src/judge/history/operation.ts";
import { OperationReader } from "../../../src/judge/history/parse_operations.ts";

function draw(operations: readonly Operation[]) {
  const history = { ...fromOperationLogs(["f"], new OperationReader()), operations };
  return buildTimelines(judgeHistory(history));
}

const access = (op: "get" | "put", value: number, start: number, end = start + 1): Operation => (
  { client: op, op, key: "x", value, start, end }
);

Deno.test("a timeline has the longest order, its states, and the operation that can't follow", () => {
  const [timeline] = draw([
    access("put", 1, 0, 5),
    access("put", 2, 1, 4),
    access("get", 1, 6),
    access("get", 2, 8),
    access("put", 3, 10),
  ]);
  const { operations, order, initialState, blocked, omittedCount } = timeline!;
  assert.deepEqual(
    order.map(({ operation, state }) => `${operations[operation]!.label}: ${state}`),
    ["write 2: 2", "write 1: 1", "read 1: 1"],
  );
  assert.deepEqual([initialState, operations[blocked!]!.label, omittedCount], [
    "empty",
    "read 2",
    0,
  ]);
});

Deno.test("the excerpt of a long history has the witness, however early it is", () => {
  const reads = Array.from({ length: 1000 }, (_, i) => access("get", 2, 4 + 2 * i));
  const [timeline] = draw([
    access("put", 1, 0),
    access("put", 2, 2),
    ...reads,
    access("get", 1, 3000),
  ]);
  const { operations, witness, omittedCount } = timeline!;
  assert.deepEqual(witness.map((index) => operations[index]!.start), [0, 2, 3000]);
  assert.deepEqual([operations.length, omittedCount], [203, 800]);
});

Deno.test("a linearizable history is drawn with its whole order", () => {
  const [timeline] = draw([access("put", 1, 0), access("get", 1, 2)]);
  assert.deepEqual([timeline!.order.length, timeline!.blocked, timeline!.explanation], [
    2,
    null,
    null,
  ]);
});

Deno.test("a late violation is found although the search can't revisit all earlier choices", () => {
  const transaction = (start: number, ...value: unknown[][]): Operation => (
    { client: "c", op: "txn", key: "", value, start, end: start + 1 }
  );
  // Each round has six concurrent writes and a read of each. Most of their orders are valid.
  const history = Array.from({ length: 1500 }, (_, i) => [
    transaction(2 * Math.floor(i / 6), ["w", "x", i], ["w", "y", i]),
    transaction(2 * Math.floor(i / 6), ["r", "x", i]),
  ]).flat();
  const torn = transaction(1000, ["r", "x", 1498], ["r", "y", 1499]);
  const { outcome, violations } = checkLinearizability([...history, torn], { effort: 1 });
  assert.equal(outcome, "violated");
  assert.ok(violations[0]!.selfContained && violations[0]!.operations.includes(torn));
});
