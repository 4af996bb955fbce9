import assert from "node:assert/strict";
import type { Step } from "../../../../src/report/model/steps/step.ts";
import { NO_FILTER, sortByTime, StepCursor } from "../../../../src/report/model/steps/step.ts";

function step(at: number, change: Partial<Step> = {}): Step {
  return { at, processes: [0], kind: "normal", text: `${at}`, ...change };
}

const plain = Array.from({ length: 20 }, (_, at) => step(at));
const broken = [...plain, step(20, { kind: "violation" }), step(21)];

Deno.test("the cursor starts shortly before the first violation, or at the start", () => {
  assert.equal(new StepCursor(plain).index, 0);
  assert.equal(new StepCursor(broken).index, 14);
  assert.equal(new StepCursor(broken.slice(17)).index, 0);
  assert.equal(new StepCursor(broken, NO_FILTER, ({ at }) => at === 9).index, 3);
  const none = new StepCursor<Step>([]);
  none.seek(5);
  assert.deepEqual([none.index, none.current, none.slice(-3, 9)], [0, null, []]);
});

Deno.test("the cursor moves to times and violations, and stays within the run", () => {
  const walk = new StepCursor([...broken, step(30, { kind: "violation" })]);
  walk.seek(99);
  assert.equal(walk.current!.at, 30);
  walk.goToViolation();
  assert.equal(walk.current!.at, 20);
  walk.goToViolation();
  assert.equal(walk.current!.at, 30);
  walk.goToTime(20.5);
  assert.equal(walk.current!.at, 20);
  walk.goToTime(-1);
  assert.equal(walk.index, 0);
});

Deno.test("a filter keeps the cursor's time", () => {
  const steps = [
    step(0, { kind: "routine" }),
    step(1, { processes: [1, 0] }),
    step(2, { processes: [1] }),
    step(3, { kind: "routine" }),
    step(4, { kind: "fault", processes: [] }),
  ];
  const walk = new StepCursor(steps);
  const shown = () => walk.slice(0, 9).map(({ at }) => at);
  walk.seek(2);
  walk.setFilter({ process: 0, minKind: "routine" });
  assert.deepEqual([shown(), walk.current!.at], [[0, 1, 3, 4], 1]);
  walk.setFilter({ process: null, minKind: "normal" });
  assert.deepEqual([shown(), walk.current!.at], [[1, 2, 4], 1]);
  walk.setFilter({ process: 7, minKind: "fault" });
  assert.deepEqual(
    [shown(), walk.current!.at],
    [[4], 4],
    "a step that concerns all processes passes every process filter",
  );
});

Deno.test("steps with the same time keep their order", () => {
  const words = ["b", "a", "c"];
  const steps = [...words.map((each) => step(1, { text: each })), step(0, { text: "first" })];
  assert.deepEqual(sortByTime(steps).map((each) => each.text), ["first", ...words]);
});
