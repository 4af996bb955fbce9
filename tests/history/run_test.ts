import assert from "node:assert/strict";
import { formatRunInfo, parseRunInfo, type RunInfo } from "../../src/history/run.ts";

const FACTS: RunInfo = {
  processes: 3,
  incomplete: new Set([2, 1]),
  latencyOf: "last-delivery",
  events: [300, null, 0],
  metadata: { seed: 7, topology: "aws-2020" },
};

Deno.test("the facts of a run round-trip", () => {
  assert.deepEqual(parseRunInfo(formatRunInfo(FACTS)), {
    ...FACTS,
    incomplete: new Set([1, 2]),
  });
  const cut = new Set([2]);
  assert.deepEqual(parseRunInfo(formatRunInfo({ ...FACTS, cut })).cut, cut);
});

Deno.test("metadata does not override the facts", () => {
  const text = formatRunInfo({ ...FACTS, metadata: { processes: 99 } });
  assert.equal(parseRunInfo(text).processes, 3);
});

Deno.test("invalid facts are rejected with the reason", () => {
  const cases: [text: string, reason: string][] = [
    ["{", "Not JSON"],
    ["[]", "Not a JSON object"],
    ["{}", '"processes" is not a whole number from 1 to 65536'],
    ['{"processes":1e9}', '"processes" is not a whole number from 1 to 65536'],
    ['{"processes":2}', '"incomplete" is not a list of process numbers below 2'],
    ['{"processes":2,"incomplete":[2]}', '"incomplete" is not a list of process numbers below 2'],
    [
      '{"processes":2,"incomplete":[1],"cut":[7]}',
      '"cut" is not a list of process numbers below 2',
    ],
    ['{"processes":2,"incomplete":[-1]}', '"incomplete" is not a list of process numbers below 2'],
    [
      '{"processes":2,"incomplete":[],"latencyOf":"mine"}',
      '"latencyOf" is neither "last-delivery" nor "own-delivery"',
    ],
    [
      '{"processes":2,"incomplete":[],"latencyOf":"own-delivery","events":[3,-1]}',
      '"events" is not a list of whole numbers, or null for what is unknown',
    ],
  ];
  for (const [text, reason] of cases) assert.throws(() => parseRunInfo(text), { message: reason });
});
