import assert from "node:assert/strict";
import type { Step } from "../../../../src/report/model/steps/step.ts";
import { inOrder, NO_FILTER, StepWalk } from "../../../../src/report/model/steps/step.ts";

function step(at: number, change: Partial<Step> = {}): Step {
  return { at, processes: [0], kind: "normal", words: `${at}`, ...change };
}

const plain = Array.from({ length: 20 }, (_, at) => step(at));
const broken = [...plain, step(20, { kind: "violation" }), step(21)];

Deno.test("the cursor starts shortly before the first violation, or at the start", () => {
  assert.equal(new StepWalk(plain).place, 0);
  assert.equal(new StepWalk(broken).place, 14);
  assert.equal(new StepWalk(broken.slice(17)).place, 0);
  assert.equal(new StepWalk(broken, NO_FILTER, ({ at }) => at === 9).place, 3);
  const none = new StepWalk<Step>([]);
  none.go(5);
  assert.deepEqual([none.place, none.present, none.slice(-3, 9)], [0, null, []]);
});

Deno.test("the cursor moves to times and violations, and stays within the run", () => {
  const walk = new StepWalk([...broken, step(30, { kind: "violation" })]);
  walk.go(99);
  assert.equal(walk.present!.at, 30);
  walk.goToViolation();
  assert.equal(walk.present!.at, 20);
  walk.goToViolation();
  assert.equal(walk.present!.at, 30);
  walk.goToTime(20.5);
  assert.equal(walk.present!.at, 20);
  walk.goToTime(-1);
  assert.equal(walk.place, 0);
});

Deno.test("a filter keeps the cursor's time", () => {
  const steps = [
    step(0, { kind: "routine" }),
    step(1, { processes: [1, 0] }),
    step(2, { processes: [1] }),
    step(3, { kind: "routine" }),
    step(4, { kind: "fault", processes: [] }),
  ];
  const walk = new StepWalk(steps);
  const shown = () => walk.slice(0, 9).map(({ at }) => at);
  walk.go(2);
  walk.filter({ process: 0, from: "routine" });
  assert.deepEqual([shown(), walk.present!.at], [[0, 1, 3, 4], 1]);
  walk.filter({ process: null, from: "normal" });
  assert.deepEqual([shown(), walk.present!.at], [[1, 2, 4], 1]);
  walk.filter({ process: 7, from: "fault" });
  assert.deepEqual([shown(), walk.present!.at], [[4], 4], "what is about all concerns everybody");
});

Deno.test("steps with the same time keep their order", () => {
  const words = ["b", "a", "c"];
  const steps = [...words.map((each) => step(1, { words: each })), step(0, { words: "first" })];
  assert.deepEqual(inOrder(steps).map((each) => each.words), ["first", ...words]);
});
