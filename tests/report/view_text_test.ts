import assert from "node:assert/strict";
import type { DepartedProcess } from "../../src/history/view_changes.ts";
import type { RunSummary } from "../../src/report/run_event.ts";
import { describeViews } from "../../src/report/view_text.ts";

function describe(count: number, departures: readonly DepartedProcess[]): string[] {
  const views = { count, departures, longestStandstillMs: null, longestWaitMs: null };
  return describeViews({ order: "lamport", views } as unknown as RunSummary);
}

const crash: DepartedProcess = { process: 2, why: "ended", view: 2, returned: null };

Deno.test("the summary says which processes left, why, and which rejoined", () => {
  assert.deepEqual(describeViews({ order: "lamport" } as RunSummary), []);
  assert.deepEqual(describe(2, [crash]), [
    "lamport: the membership changed once: process 2 crashed.",
  ]);
  assert.deepEqual(
    describe(6, [
      { ...crash, returned: 5 },
      { process: 3, why: "silent", view: 4, returned: 3 },
      { process: 4, why: "silent", view: 5, returned: null },
      { process: 1, why: "left", view: 6, returned: null },
    ]),
    [
      "lamport: the membership changed 5 times: process 2 crashed and rejoined as process 5; " +
      "process 3 fell silent and rejoined; process 4 fell silent and was excluded; process 1 left.",
    ],
  );
  assert.deepEqual(describe(1, []), [], "a joiner was never admitted");
  assert.deepEqual(
    describe(2, []),
    ["lamport: the group was interrupted once, and is complete again."],
  );
});

Deno.test("of many changes, only the first are listed", () => {
  const [sentence] = describe(51, Array(50).fill(crash));
  assert.match(sentence!, /process 2 crashed; and so on, 44 more times\.$/);
});
