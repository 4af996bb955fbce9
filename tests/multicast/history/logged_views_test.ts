import assert from "node:assert/strict";
import fc from "fast-check";
import { formatJournal } from "../../../src/history/json_lines.ts";
import { formatRunInfo, type Run } from "../../../src/history/run.ts";
import { checkRun } from "../../../src/multicast/checkers/check_run.ts";
import { checkLoggedRun } from "../../../src/multicast/cli/run_verdicts.ts";
import { effort } from "../../effort.ts";
import { runOfHistory, viewHistories } from "../checkers/view_runs.ts";
import { readTexts } from "./log_texts.ts";

/** The run's `run.json`. */
function factsOf({ processes, incomplete, returns, journals }: Run): string {
  const events = [...journals.values()].map(({ length }) => length);
  return formatRunInfo({
    processes,
    incomplete,
    returns,
    events,
    latencyOf: "last-delivery",
    metadata: { order: "lamport" },
  });
}

Deno.test("logs keep the views, and give the same verdicts as the run", async () => {
  await fc.assert(
    fc.asyncProperty(viewHistories(true), async (history) => {
      const run = runOfHistory(history);
      fc.pre([...run.journals.values()].some(({ length }) => length > 0));
      const texts = [...run.journals].map(([process, journal]) => {
        const text = [...formatJournal(journal, 0, journal.length, journal.views)].join("");
        return [`${process}.jsonl`, text] as const;
      });
      const [logged, ...others] = await readTexts(new Map(texts), factsOf(run));
      assert.deepEqual(others, []);
      assert.deepEqual(logged!.problems, []);
      for (const [process, { views }] of run.journals) {
        assert.deepEqual(logged!.run.journals.get(process)!.views, views);
      }
      const { verdicts, views } = checkRun(run);
      const { checkResult, event } = checkLoggedRun(logged!);
      assert.deepEqual(checkResult.verdicts, verdicts);
      assert.deepEqual(event.views ?? null, views);
    }),
    { numRuns: effort(100) },
  );
});
