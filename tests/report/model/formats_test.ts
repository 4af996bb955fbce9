import assert from "node:assert/strict";
import { describeRunSize, laneOrder, processLabels } from "../../../src/report/model/formats.ts";

Deno.test("labels include the process number, unless the name is that number", () => {
  const labels = (...names: string[]) => processLabels(names.map((name) => ({ name })));
  assert.deepEqual(labels("p0", "p1"), ["p0", "p1"]);
  assert.deepEqual(labels("0", "1"), ["p0", "p1"]);
  assert.deepEqual(labels("berlin", "p0"), ["berlin (0)", "p0 (1)"]);
  assert.deepEqual(labels("p1", "p0"), ["p1 (0)", "p0 (1)"]);
});

Deno.test("a restarted process is named after its first incarnation, and follows it", () => {
  const again = (...names: string[]) => [
    ...names.map((name) => ({ name })),
    { name: "p3", previousIncarnation: 1 },
    { name: "p4", previousIncarnation: 3 },
  ];
  assert.deepEqual(processLabels(again("p0", "p1", "p2")).slice(2), [
    "p2",
    "p1 again (3)",
    "p1 again (4)",
  ]);
  assert.deepEqual(processLabels(again("ann", "ben", "eve")).slice(2), [
    "eve (2)",
    "ben again (3)",
    "ben again (4)",
  ]);
  assert.deepEqual(laneOrder(again("p0", "p1", "p2")), [0, 1, 3, 4, 2]);
  assert.deepEqual(
    laneOrder(
      [1, 0, 9].map((previousIncarnation) => ({ name: "p", previousIncarnation })),
    ),
    [0, 1, 2],
  );
});

Deno.test("log names replace process numbers", () => {
  const labels = (logNames: string[], names = logNames) =>
    processLabels(logNames.map((logName, i) => ({ name: names[i]!, logName })));
  assert.deepEqual(labels(["1", "2"]), ["p1", "p2"]);
  assert.deepEqual(labels(["ann", "ben"]), ["ann", "ben"]);
  assert.deepEqual(labels(["1", "2"], ["ann", "ben"]), ["ann (1)", "ben (2)"]);
});

Deno.test("the size of a run is described briefly", () => {
  assert.equal(describeRunSize(3, 1000, null), "3 processes, 1,000 messages each");
  assert.equal(describeRunSize(3, 20, 3), "3 processes, 20 messages each");
  assert.equal(describeRunSize(3, 20, 2), "3 processes, 20 messages from each of the first 2");
  assert.equal(describeRunSize(3, 20, 1), "3 processes, 20 messages from the first");
  assert.equal(describeRunSize(1, 1, 1), "1 process, 1 message");
  assert.equal(describeRunSize(null, 50, null), "Processes, 50 messages each");
});
