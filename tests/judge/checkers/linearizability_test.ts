/** Linearizability: against all orders of small histories, and on simulated stores. */

import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import { findCounterConflict } from "../../../src/judge/checkers/counter_conflict.ts";
import { checkLinearizability } from "../../../src/judge/checkers/linearizability.ts";
import { narrowIntervals } from "../../../src/judge/checkers/narrow_intervals.ts";
import { findRegisterConflict } from "../../../src/judge/checkers/register_conflict.ts";
import { type ScalarType, SWAP, toKeyHistory } from "../../../src/judge/checkers/steps.ts";
import { linearize, splitHistory } from "../../../src/judge/checkers/subhistory.ts";
import type { Operation, OperationKind } from "../../../src/judge/history/operation.ts";
import { effort } from "../../effort.ts";
import { firstSeed } from "../../seeds.ts";
import { isLinearizable } from "./linear_reference.ts";
import { simulateStore, STORE_BUGS, type StoreBug } from "./simulated_store.ts";

function hasLinearization(history: readonly Operation[]): boolean {
  return splitHistory(history).every((part) => linearize(part, { remaining: Infinity }) !== false);
}

function toSteps(history: readonly Operation[]) {
  return toKeyHistory(history, splitHistory(history)[0]!.type as ScalarType);
}

/** The operations on one key. */
const MIXES: readonly (readonly OperationKind[])[] = [
  ["put", "get"],
  ["put", "get", "delete"],
  ["put", "get", "cas"],
  ["put", "get", "cas", "delete"],
  ["add", "get"],
  ["put", "add", "get", "cas"],
];

/** A few operations with few values and times, so that half of the histories have an order. */
function drawHistory(random: Random): Operation[] {
  const mix = MIXES[random.below(MIXES.length)]!;
  const values = 2 + random.below(4);
  const times = 2 + random.below(14);
  const value = () => random.below(values) || (mix.includes("put") ? null : 0);
  return Array.from({ length: 1 + random.below(7) }, (_, i): Operation => {
    const op = mix[random.below(mix.length)]!;
    const start = random.below(times);
    const end = random.below(5) === 0 ? Infinity : start + random.below(6);
    const asked = { client: `c${i}`, op, key: "x", start, end };
    if (op === "delete") return asked;
    const isAnswered = end < Infinity;
    if (op === "cas") {
      const result = isAnswered ? { result: random.below(2) === 0 } : {};
      return { ...asked, old: value(), value: value(), ...result };
    }
    if (op !== "add") return { ...asked, value: value() };
    const sum = isAnswered && random.below(3) === 0 ? { result: random.below(5) } : {};
    return { ...asked, value: random.below(values) - random.below(2), ...sum };
  });
}

/** Calls this with random histories, and whether they have an order. */
function tryHistories(
  count: number,
  judge: (history: Operation[], isRight: boolean) => void,
): void {
  const seed = firstSeed();
  let right = 0;
  for (let i = 0; i < count; i++) {
    const history = drawHistory(new Random([seed, i]));
    const isRight = isLinearizable(history);
    if (isRight) right++;
    try {
      judge(history, isRight);
    } catch (error) {
      throw new Error(`seed ${seed}, history ${i}: ${JSON.stringify(history)}`, { cause: error });
    }
  }
  assert.ok(right > count / 5 && right < count * 4 / 5, `${right} of ${count} have an order`);
}

Deno.test("the search finds an order where trying all of them does, and only there", () => {
  tryHistories(effort(10_000), (history, isRight) => {
    assert.equal(hasLinearization(history), isRight);
  });
});

Deno.test("the search agrees on the first operations of correct and faulty stores", () => {
  const first = firstSeed();
  const counts = { right: 0, wrong: 0 };
  for (let i = 0; i < effort(300); i++) {
    const seed = (first + i) % 2 ** 32;
    const bug = [null, ...STORE_BUGS][i % (STORE_BUGS.length + 1)]!;
    const history = simulateStore(seed, bug).sort((a, b) => a.start - b.start);
    for (const key of ["x", "y", "hits"]) {
      const begun = history.filter((operation) => operation.key === key).slice(0, 16);
      const isRight = isLinearizable(begun);
      counts[isRight ? "right" : "wrong"]++;
      assert.equal(
        hasLinearization(begun),
        isRight,
        `seed ${seed}, ${bug}, ${key}`,
      );
    }
  }
  assert.ok(Math.min(counts.right, counts.wrong) > effort(300) / 10, JSON.stringify(counts));
});

Deno.test("narrowing doesn't change whether a history is linearizable", () => {
  tryHistories(effort(2000), (history, isRight) => {
    const steps = toSteps(history);
    const narrowed = narrowIntervals(steps);
    if (narrowed === null) return assert.ok(!isRight);
    const operations = narrowed.map(({ operation, kind, start, end }) => {
      const result = kind === SWAP ? { result: true } : {};
      return { ...operation, ...result, start, end };
    });
    const isCounter = !history.some(({ op }) => ["put", "cas", "delete"].includes(op));
    if (!isCounter) assert.equal(isLinearizable(operations), isRight);
  });
});

Deno.test("a history with a simple conflict isn't linearizable", () => {
  let found = 0;
  tryHistories(effort(5000), (history, isRight) => {
    const steps = toSteps(history);
    const conflict = steps.hasAdds ? findCounterConflict(steps) : findRegisterConflict(steps);
    if (conflict !== null) found++;
    if (isRight) assert.equal(conflict, null);
  });
  assert.ok(found > effort(5000) / 4, `only ${found}`);
});

Deno.test("a correct store passes, despite its crashes", () => {
  const first = firstSeed();
  let open = 0;
  for (let i = 0; i < effort(200); i++) {
    const seed = (first + i) % 2 ** 32;
    const history = simulateStore(seed);
    open += history.filter(({ end }) => end === Infinity).length;
    assert.deepEqual(checkLinearizability(history).violations, [], `seed ${seed}`);
    assert.equal(checkLinearizability(history).outcome, "holds", `seed ${seed}`);
  }
  assert.ok(open > effort(200), "some are never answered");
});

/** The explanations that each bug may produce. */
const SENTENCES: Readonly<Record<StoreBug, RegExp>> = {
  "stale-replica":
    /^c\d (read|found nothing at) .*, but c\d had (written|deleted|swapped|read|added|found)/,
  "answers-before-storing":
    /^c\d (read|found nothing at|swapped) .*, but c\d had (written|deleted|swapped)/,
  "forgets-at-crash":
    /^c\d (read|found nothing at|swapped) .*, but c\d had (written|deleted|swapped)/,
  "loses-an-update":
    /^c\d read hits = \d+ .*, but (the additions completed by \S+ sum to at least \d+|c\d had)/,
  "applies-twice":
    /^c\d read hits = \d+ .*, but it can't have been more than \d+|nobody (wrote|deleted)/,
};

for (const bug of STORE_BUGS) {
  Deno.test(`a store with the bug ${bug} is caught, and the sentence explains it`, () => {
    const first = firstSeed();
    const runs = effort(40);
    const sentences: string[] = [];
    for (let i = 0; i < runs; i++) {
      const { violations } = checkLinearizability(simulateStore((first + i) % 2 ** 32, bug));
      sentences.push(...violations.map(({ sentence }) => sentence));
    }
    assert.ok(sentences.length > runs / 4, `seed ${first}: only ${sentences.length}`);
    const explanations = sentences.filter((sentence) => SENTENCES[bug].test(sentence));
    assert.ok(explanations.length > 0, `seed ${first}: ${sentences.slice(0, 9).join("\n")}`);
  });
}

/** Operations on x, each as `client op value start-end`. */
function script(...lines: readonly string[]): Operation[] {
  return lines.map((line): Operation => {
    const [client, op, value, times] = line.split(" ") as [string, OperationKind, string, string];
    const [start, end] = times.split("-").map(Number);
    return { client, op, key: "x", value: JSON.parse(value), start: start!, end: end || Infinity };
  });
}

function sentenceOf(...lines: readonly string[]): string | undefined {
  return checkLinearizability(script(...lines)).violations[0]?.sentence;
}

Deno.test("a sentence names the operations, and what came between them", () => {
  const cases: readonly (readonly [string, ...string[]])[] = [
    [
      "c2 read x = 1 from 5 to 6, but c1 had written 2 by 4, and nobody wrote 1 after that",
      "c1 put 1 1-2",
      "c1 put 2 3-4",
      "c2 get 1 5-6",
    ],
    [
      "c2 found nothing at x from 5 to 6, but c1 had written 1 by 2, and nobody deleted x after that",
      "c1 put 1 1-2",
      "c2 get null 5-6",
    ],
    [
      "no order explains all of these results: c2 read x = 1 from 2 to 3; c3 read x = 2 from 4 to 6; " +
      "c4 read x = 1 from 7 to 8",
      "c1 put 1 1-9",
      "c2 put 2 1-9",
      "c2 get 1 2-3",
      "c3 get 2 4-6",
      "c4 get 1 7-8",
    ],
    ["c2 read x = 7 from 5 to 6, but nobody ever wrote 7", "c1 put 1 1-2", "c2 get 7 5-6"],
    [
      "c2 read x = 7 from 1 to 2, but nobody wrote 7 until c1 did, starting at 3",
      "c1 put 7 3-4",
      "c2 get 7 1-2",
    ],
    [
      "c2 read x = 7 from 3 to 4, but c1 wrote 7 as a string, not as a number",
      'c1 put "7" 1-2',
      "c2 get 7 3-4",
    ],
    [
      "c3 read x = 1 from 5 to 6, but c1 had added 1 and c2 had added 1 by 2",
      "c1 add 1 1-2",
      "c2 add 1 1-2",
      "c3 get 1 5-6",
    ],
    [
      "c2 read x = 2 from 5 to 6, but it can't have been more than 1 by 6: c1 added 1",
      "c1 add 1 1-2",
      "c2 get 2 5-6",
    ],
  ];
  for (const [sentence, ...lines] of cases) assert.equal(sentenceOf(...lines), sentence);
});

Deno.test("a write that failed and is read all the same is named", () => {
  const [write, read] = script("c1 put 7 1-2", "c2 get 7 3-4");
  const { violations } = checkLinearizability([{ ...write!, failed: true }, read!]);
  assert.equal(
    violations[0]?.sentence,
    "c2 read x = 7 from 3 to 4, but c1's attempt to write 7 failed",
  );
});

Deno.test("two equal sums of a counter are a lost update", () => {
  const history = script("c1 add 1 1-2", "c2 add 1 1-2").map((each) => ({ ...each, result: 1 }));
  assert.match(checkLinearizability(history).violations[0]!.sentence, /: one of them was lost$/);
});

Deno.test("objects are equal whatever the order of their fields", () => {
  const history = script(
    'c1 put {"a":1,"b":[2,{"c":3,"d":4}]} 1-2',
    'c2 get {"b":[2,{"d":4,"c":3}],"a":1} 3-4',
  );
  assert.equal(checkLinearizability(history).outcome, "holds");
  const other = script('c1 put {"a":[1,2]} 1-2', 'c2 get {"a":[2,1]} 3-4');
  assert.equal(checkLinearizability(other).outcome, "violated");
});

Deno.test("an unread write without an answer explains a cas that found another value", () => {
  const [first, lost, cas] = script("c1 put 1 1-2", "c2 put 2 3-", "c1 cas 3 5-6");
  const missed = { ...cas!, old: 1, result: false };
  assert.equal(checkLinearizability([first!, lost!, missed]).outcome, "holds");
  assert.equal(checkLinearizability([first!, missed]).outcome, "violated");
});

/** Concurrent additions of many different amounts, and their sum: a subset-sum problem. */
function puzzle(sum: number): Operation[] {
  const adds = Array.from({ length: 60 }, (_, i) => `c${i} add ${(i + 9) ** 5 % 999_983 * 2} 1-9`);
  return script(...adds, `r get ${sum} 2-3`);
}

Deno.test("a search that runs out of budget is inconclusive", () => {
  const { outcome, violations, undecidedKeys } = checkLinearizability(puzzle(10_000_001), {
    effort: 200_000,
  });
  assert.deepEqual([outcome, violations, undecidedKeys], ["inconclusive", [], ["x"]]);
});

Deno.test("a hard key doesn't keep the others from being checked", () => {
  const stale = script("c1 put 1 1-2", "c1 put 2 3-4", "c2 get 1 5-6")
    .map((operation) => ({ ...operation, key: "y" }));
  const verdict = checkLinearizability([...puzzle(10_000_001), ...stale], { effort: 200_000 });
  assert.deepEqual(
    [verdict.outcome, verdict.violatedKeys, verdict.undecidedKeys],
    ["violated", ["y"], ["x"]],
  );
});
