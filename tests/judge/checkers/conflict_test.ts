/** Every data type against the definition of linearizability: verdicts, orders and conflicts. */

import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import { checkLinearizability } from "../../../src/judge/checkers/linearizability.ts";
import { findLongestOrder } from "../../../src/judge/checkers/longest_order.ts";
import { findSmallestConflict } from "../../../src/judge/checkers/smallest_conflict.ts";
import { linearize, splitHistory } from "../../../src/judge/checkers/subhistory.ts";
import { findViolatedWindow } from "../../../src/judge/checkers/windows.ts";
import type { Operation } from "../../../src/judge/history/operation.ts";
import { effort } from "../../effort.ts";
import { firstSeed } from "../../seeds.ts";
import { emptyValue, isLinearizable, isValidOrder } from "./linear_reference.ts";
import { drawHistory, HISTORY_TYPES, type HistoryType } from "./random_histories.ts";

const ample = () => ({ remaining: 1e7 });

function forRandomHistories(
  type: HistoryType,
  count: number,
  check: (history: Operation[], isRight: boolean) => void,
) {
  const seed = firstSeed();
  let wrongCount = 0;
  for (let i = 0; i < count; i++) {
    const random = new Random([seed, i]);
    const history = drawHistory(random, type, 2 + random.below(13));
    const isRight = isLinearizable(history);
    if (!isRight) wrongCount++;
    try {
      check(history, isRight);
    } catch (error) {
      throw new Error(`seed ${seed}, history ${i}: ${JSON.stringify(history)}`, { cause: error });
    }
  }
  assert.ok(wrongCount > count / 30 && wrongCount < count * 0.8, `${wrongCount} are wrong`);
}

/** The history in which only some operations keep their results. */
function keepResults(history: readonly Operation[], kept: readonly Operation[]) {
  return history.flatMap((operation) => {
    if (kept.includes(operation)) return operation;
    return operation.result === false ? [] : { ...operation, result: undefined, end: Infinity };
  });
}

/** Whether results contradict each other, with any values written before the first of them. */
function isProof(history: readonly Operation[], named: readonly Operation[]): boolean {
  const empty = emptyValue(history);
  if (!isLinearizable(keepResults(history, named), empty)) return true;
  const values = [null, 1, 2, 3];
  const states = history[0]!.op === "txn"
    ? values.flatMap((x) => values.flatMap((y) => values.map((z) => ({ x, y, z }))))
    : [...values, "held"];
  const firstStart = Math.min(...named.map(({ start }) => start));
  const recent = keepResults(history.filter(({ end }) => end >= firstStart), named);
  return states.every((state) => !isLinearizable(recent, empty, state));
}

for (const type of HISTORY_TYPES) {
  Deno.test(`${type}: the verdict is the definition's, and the order found is valid`, () => {
    forRandomHistories(type, effort(1500), (history, isRight) => {
      assert.equal(checkLinearizability(history).outcome, isRight ? "holds" : "violated");
      if (!isRight) return;
      for (const part of splitHistory(history)) {
        const order = linearize(part, ample()) as Operation[];
        assert.ok(isValidOrder(order, emptyValue(history)));
        const isNeeded = ({ op, value, end }: Operation) =>
          end < Infinity && (op !== "append" || value !== "");
        assert.ok(part.operations.filter(isNeeded).every((each) => order.includes(each)));
      }
    });
  });

  Deno.test(`${type}: the operations of a self-contained conflict prove it`, () => {
    let provedCount = 0;
    forRandomHistories(type, effort(600), (history) => {
      for (
        const { sentence, operations, selfContained } of checkLinearizability(history).violations
      ) {
        assert.doesNotMatch(sentence, /undefined|NaN|Infinity|Symbol/);
        assert.ok(operations.length > 0 && operations.every((each) => history.includes(each)));
        if (!selfContained) continue;
        provedCount++;
        assert.equal(isLinearizable(operations, emptyValue(history)), false);
        assert.ok(isProof(history, operations), sentence);
      }
    });
    assert.ok(provedCount > effort(600) / 50, `only ${provedCount}`);
  });

  Deno.test(`${type}: a violated window is part of a violated history`, () => {
    forRandomHistories(type, effort(300, 150), (history, isRight) => {
      const windows = splitHistory(history).map((part) => findViolatedWindow(part, ample(), [4]));
      assert.ok(!isRight || windows.every((window) => window === null));
    });
  });

  Deno.test(`${type}: the blocked operation has the first impossible response`, () => {
    forRandomHistories(type, effort(400), (history) => {
      const empty = emptyValue(history);
      for (const part of splitHistory(history)) {
        if (linearize(part, ample())) continue;
        const { blocked, answered, order } = findLongestOrder(part, ample());
        assert.equal(isLinearizable(keepResults(part.operations, answered), empty), false);
        assert.ok(isLinearizable(keepResults(part.operations, answered.slice(0, -1)), empty));
        assert.ok(!order!.includes(blocked));
        assert.ok(isValidOrder(keepResults(order!, answered), empty));
      }
    });
  });
}

/** Clients take a lock in turn, each waiting while the one before holds it. Then two get it. */
function lockHistory(turns: number): Operation[] {
  const call = (client: string, op: "acquire" | "release", start: number, end: number) => (
    { client, op, key: "lock", start, end }
  );
  return [
    ...Array.from({ length: turns }, (_, turn) => [
      call(`c${turn % 5}`, "acquire", 10 * turn - 8, 10 * turn + 1),
      call(`c${turn % 5}`, "release", 10 * turn + 3, 10 * turn + 12),
    ]).flat(),
    call("ada", "acquire", 10 * turns, 10 * turns + 4),
    call("ben", "acquire", 10 * turns + 1, 10 * turns + 5),
  ];
}

Deno.test("a violation that depends on the whole history names its end, and says so", () => {
  const [violation] = checkLinearizability(lockHistory(60)).violations;
  assert.equal(violation!.selfContained, false);
  assert.equal(
    violation!.sentence,
    "after 118 earlier operations, which can leave lock free, no order explains all of these " +
      "results: c4 acquired lock from 582 to 591; c4 released lock from 593 to 602; " +
      "ada acquired lock from 600 to 604; ben acquired lock from 601 to 605",
  );
  assert.equal(isLinearizable(violation!.operations), false);
});

Deno.test("earlier writes of the same values don't enter a conflict", () => {
  const history: Operation[] = [];
  for (let i = 0; i < 300; i++) {
    history.push({ client: "a", op: "put", key: "x", value: i % 3, start: 2 * i, end: 2 * i + 1 });
  }
  const cas = {
    op: "cas",
    key: "x",
    old: 2,
    value: 0,
    result: true,
    start: 600,
    end: 601,
  } as const;
  history.push({ ...cas, client: "b" }, { ...cas, client: "c" });
  const [violation] = checkLinearizability(history).violations;
  assert.deepEqual([violation!.operations, violation!.selfContained], [history.slice(-2), true]);
});

Deno.test("without the budget for a conflict, the explanation doesn't claim to have one", () => {
  const explanation = findSmallestConflict(splitHistory(lockHistory(60))[0]!, { remaining: 0 });
  assert.equal(explanation.selfContained, false);
  assert.match(explanation.sentence, /^no order explains all results up to this one: ben /);
});

Deno.test("a wrong sum of many additions isn't presented as a small conflict", () => {
  const adds = Array.from({ length: 30 }, (_, i): Operation => (
    { client: "a", op: "add", key: "x", value: 1, start: 2 * i, end: 2 * i + 1 }
  ));
  const read: Operation = { client: "b", op: "get", key: "x", value: 29, start: 70, end: 71 };
  const [violation] = checkLinearizability([...adds, read]).violations;
  assert.equal(violation!.selfContained, false);
  assert.match(violation!.sentence, /sum to at least 30$/);
  assert.equal(checkLinearizability([...adds, read], { initial: -1 }).outcome, "holds");
});
