import assert from "node:assert/strict";
import {
  buildPropertyVerdicts,
  describeViolations,
  takeExcerpt,
  timeOrNull,
  truncateFaults,
  truncateText,
} from "../../src/report/simulated_run.ts";

const PLACE = { message: "4", processes: [1], at: null } as const;

Deno.test("a property holds unless a violation says otherwise", () => {
  const properties = buildPropertyVerdicts(
    { safe: "Nothing bad happens", live: "Something good does" },
    [{ property: "live", witness: "nothing happened", place: PLACE }, {
      property: "defect",
      witness: "node 1 spins",
    }],
    [],
  );
  assert.deepEqual(properties, [
    {
      property: "safe",
      description: "Nothing bad happens",
      isPromised: true,
      sentence: null,
      location: null,
    },
    {
      property: "live",
      description: "Something good does",
      isPromised: true,
      sentence: "nothing happened",
      location: PLACE,
    },
    {
      property: "defect",
      description: "",
      isPromised: true,
      sentence: "node 1 spins",
      location: null,
    },
  ]);
});

Deno.test("a violation's time is rounded to microseconds", () => {
  const place = { ...PLACE, at: 105.0004 };
  const [property] = buildPropertyVerdicts({}, [{ property: "live", witness: "", place }], []);
  assert.equal(property?.location?.at, 105);
});

Deno.test("an unpromised property is marked as such", () => {
  const properties = buildPropertyVerdicts({ everywhere: "All have all" }, [], [
    { property: "everywhere", witness: "node 2 has nothing" },
  ]);
  assert.equal(properties[0]?.isPromised, false);
  assert.equal(properties[0]?.sentence, "node 2 has nothing");
});

Deno.test("violations are described in sentences", () => {
  const run = { seed: 1, runs: 1, failedRuns: 1, counts: [] };
  const meanings = { safe: "Nothing bad happens", live: "Something good does" };
  const held = buildPropertyVerdicts(meanings, [], []);
  assert.deepEqual(describeViolations({ ...run, properties: held }), ["No violations."]);
  const properties = buildPropertyVerdicts(
    meanings,
    [{ property: "safe", witness: "it fell" }],
    [{ property: "live", witness: "it stood" }],
  );
  assert.deepEqual(describeViolations({ ...run, properties }), [
    "safe was violated: it fell.",
    "live does not hold (not promised): it stood.",
  ]);
});

Deno.test("an excerpt is contiguous, and records where it starts", () => {
  const all = Array.from({ length: 100 }, (_, i) => i);
  assert.deepEqual(takeExcerpt(all, 100), { items: all, total: 100, first: 0 });
  assert.deepEqual(takeExcerpt(all, 4), { items: [0, 1, 2, 3], total: 100, first: 0 });
  const around = { items: [49, 50, 51, 52], total: 100, first: 49 };
  assert.deepEqual(takeExcerpt(all, 4, (item) => item >= 50), around);
  const last = { items: [96, 97, 98, 99], total: 100, first: 96 };
  assert.deepEqual(takeExcerpt(all, 4, (item) => item === 99), last);
  assert.deepEqual(takeExcerpt(all, 4, () => false).first, 0);
});

Deno.test("times are rounded to microseconds, and Infinity becomes null", () => {
  assert.equal(timeOrNull(1.23456), 1.235);
  assert.equal(timeOrNull(Infinity), null);
  const span = { kind: "pause", process: 1, links: [], at: 0.00049, end: null } as const;
  assert.deepEqual(truncateFaults([span]), { faults: [{ ...span, at: 0 }], faultsOmitted: 0 });
  const many = Array.from({ length: 2001 }, () => span);
  assert.deepEqual([truncateFaults(many).faults.length, truncateFaults(many).faultsOmitted], [
    2000,
    1,
  ]);
});

Deno.test("a long text is truncated without splitting a character", () => {
  assert.equal(truncateText("short"), "short");
  assert.equal(truncateText("a".repeat(81)), "a".repeat(80));
  assert.equal(truncateText("a" + "🎲".repeat(100)), "a" + "🎲".repeat(79));
});
