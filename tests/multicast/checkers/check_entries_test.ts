/** Opaque entries of programs that may have been killed. */

import assert from "node:assert/strict";
import fc from "fast-check";
import { type EntryOptions, readEntryLog } from "../../../src/history/entry_log.ts";
import { checkEntries } from "../../../src/multicast/checkers/check_entries.ts";
import { buildEntryRun } from "../../../src/multicast/history/entry_run.ts";
import { effort } from "../../effort.ts";

function read(text: string, options: EntryOptions) {
  return readEntryLog("p", new TextEncoder().encode(text), options);
}

function logOf(entries: readonly string[], isPrefix = false) {
  return read(`${entries.join("\n")}\n`, { source: "output", isPrefix });
}

Deno.test("each non-blank line of output is an entry, whatever it looks like", () => {
  const { entries, problems } = read('[1, 2,\r\n\n {"a": \r# store', { source: "output" });
  assert.deepEqual(entries.map(({ line, text }) => `${line} ${text}`), [
    "1 [1, 2,",
    '3 {"a":',
    "4 # store",
  ]);
  assert.deepEqual(problems, []);
});

Deno.test("a killed program's unfinished entry is dropped", () => {
  for (const text of ["a\nb", "['a', 'b"]) {
    const { entries, problems } = read(text, { source: "file", isPrefix: true });
    assert.deepEqual([entries.map(({ text }) => text), problems], [["a"], []]);
  }
});

const sequences = fc.array(fc.constantFrom("a", "b", "c"), { maxLength: 4 });

Deno.test("complete logs violate a property exactly if they differ", () => {
  fc.assert(
    fc.property(fc.array(sequences, { minLength: 2, maxLength: 3 }), (tails) => {
      const { verdicts } = checkEntries(buildEntryRun(tails.map((tail) => logOf(["a", ...tail]))));
      const isViolated = [verdicts.integrity, verdicts.agreement, verdicts.total]
        .some(({ outcome }) => outcome === "violated");
      assert.equal(isViolated, new Set(tails.map(String)).size > 1);
    }),
    { numRuns: effort(3000) },
  );
});

Deno.test("a prefix of the other logs violates nothing", () => {
  fc.assert(
    fc.property(sequences, fc.nat(4), (log, length) => {
      const { verdicts } = checkEntries(
        buildEntryRun([logOf(log), logOf(log.slice(0, length), true)]),
      );
      assert.ok(Object.values(verdicts).every(({ outcome }) => outcome !== "violated"));
    }),
    { numRuns: effort(500) },
  );
});
