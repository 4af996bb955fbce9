import assert from "node:assert/strict";
import fc from "fast-check";
import type { Run } from "../../src/history/run.ts";
import type { EventColumns } from "../../src/report/event_columns.ts";
import { LinearOrder } from "../../src/report/linear_order.ts";
import { effort } from "../effort.ts";
import { describeSample, samples } from "../multicast/checkers/random_runs.ts";
import { runOf } from "../multicast/checkers/script.ts";

Deno.test("events are ordered by time, but no effect precedes its cause", () => {
  const run = runOf(["m1+5 d0:1+9", "r0:1+4 m1+6 d0:1+7", "r1:1+6 d1:1+6 r0:1+8"]);
  assert.deepEqual(formatEvents(new LinearOrder(run, true).columns()), [
    "0 m0:1",
    "1 r0:1",
    "1 m1:1",
    "2 r1:1",
    "2 d1:1",
    "1 d0:1",
    "2 r0:1",
    "0 d0:1",
  ]);
});

Deno.test("without comparable clocks, the event with the shorter causal past comes first", () => {
  const scripts = ["m1+900 d0:1+901 m2+902", "r0:1+1 d0:1+2", "m1+3 r0:1+4"];
  const expected = [
    "0 m0:1",
    "2 m2:1",
    "0 d0:1",
    "1 r0:1",
    "2 r0:1",
    "0 m0:2",
    "1 d0:1",
  ];
  assert.deepEqual(formatEvents(new LinearOrder(runOf(scripts), false).columns()), expected);
  // If one time is missing, all are ignored.
  const gap = runOf([...scripts.slice(0, 2), "m1 r0:1+4"]);
  assert.deepEqual(formatEvents(new LinearOrder(gap, true).columns()), expected);
});

Deno.test("every event appears once, in its process's order and after its cause", () => {
  fc.assert(
    fc.property(samples, fc.boolean(), (sample, sharesClock) => {
      const order = new LinearOrder(sample.run, sharesClock);
      const columns = order.columns();
      try {
        assertOrder(sample.run, columns);
      } catch (error) {
        throw new Error(describeSample(sample), { cause: error });
      }
    }),
    { numRuns: effort(2000) },
  );
});

Deno.test("a slice of the order equals that part of the whole", () => {
  fc.assert(fc.property(samples, fc.nat(30), fc.nat(30), ({ run }, first, count) => {
    const order = new LinearOrder(run, true);
    const all = order.columns();
    const part = order.columns(first, count);
    for (const name of ["kind", "process", "sender", "seq", "time", "at"] as const) {
      assert.deepEqual([...part[name]], [...all[name].slice(first, first + count)]);
    }
    const before = order.countBefore(first);
    assert.equal(before.reduce((sum, n) => sum + n, 0), Math.min(first, order.length));
    const at = part.process[0];
    if (at !== undefined) assert.equal(order.positionOf(at, before[at]!), first);
  }));
});

Deno.test("times are relative to the start of the run", () => {
  const order = new LinearOrder(runOf(["m1+70 d0:1", "r0:1+50"]), true);
  assert.equal(order.startAt, 50);
  assert.deepEqual([...order.columns().at].sort(), [0, 20, NaN]);
  const untimed = new LinearOrder(runOf(["m1", "r0:1"]), true);
  assert.equal(untimed.startAt, null);
  assert.deepEqual([...untimed.columns().at], [NaN, NaN]);
});

Deno.test("cyclic waits are broken, and missing events have no position", () => {
  const run = runOf(["r1:1 m1", "r0:1 m1", "r7:1 r0:9"]);
  const order = new LinearOrder(run, false);
  assertOrder(run, order.columns());
  assert.equal(order.length, 6);
  assert.equal(order.positionOf(2, 2), -1);
  assert.equal(order.positionOf(5, 0), -1);
  assert.equal(new LinearOrder(runOf([null, ""]), true).length, 0);
});

Deno.test("an exhausted journal isn't chosen when all others are waiting", () => {
  const run = runOf(["r1:1", "m1 r2:1 m2", "r1:2 m1"]);
  assert.deepEqual(formatEvents(new LinearOrder(run, false).columns()), [
    "1 m1:1",
    "0 r1:1",
    "2 r1:2",
    "2 m2:1",
    "1 r2:1",
    "1 m1:2",
  ]);
});

Deno.test("event times never decrease, even if the clock was set back", () => {
  const run = runOf(["m1+10 d0:1+5", "r0:1+6"]);
  assert.deepEqual(formatEvents(new LinearOrder(run, true).columns()), [
    "0 m0:1",
    "1 r0:1",
    "0 d0:1",
  ]);
});

/**
 * Checks an order: each event must be its process's next one and follow its cause, unless all
 * processes are waiting.
 */
function assertOrder(run: Run, { kind, process, sender, seq }: EventColumns): void {
  const total = [...run.journals.values()].reduce((sum, { length }) => sum + length, 0);
  assert.equal(kind.length, total);
  const next = new Map([...run.journals.keys()].map((p) => [p, 0]));
  const multicast = new Set<string>();
  const known = new Set(
    [...run.journals].flatMap(([p, journal]) => {
      const { kind, seq } = journal.columns();
      return [...seq].filter((_, i) => kind[i] === 0).map((value) => `${p}:${value}`);
    }),
  );
  const mustWait = (p: number) => {
    const journal = run.journals.get(p)!;
    const i = next.get(p)!;
    if (i === journal.length) return true;
    const message = `${journal.senderAt(i)}:${journal.seqAt(i)}`;
    return journal.kindAt(i) !== "multicast" && journal.senderAt(i) !== p && known.has(message) &&
      !multicast.has(message);
  };
  for (let position = 0; position < total; position++) {
    const p = process[position]!;
    const journal = run.journals.get(p)!;
    const i = next.get(p)!;
    const expected = [journal.columns().kind[i], journal.senderAt(i), journal.seqAt(i)];
    assert.deepEqual([kind[position], sender[position], seq[position]], expected);
    assert.ok(!mustWait(p) || [...next.keys()].every(mustWait), `event ${position} came too early`);
    if (kind[position] === 0) multicast.add(`${p}:${seq[position]}`);
    next.set(p, i + 1);
  }
}

function formatEvents({ kind, process, sender, seq }: EventColumns): string[] {
  return Array.from(kind, (value, i) => `${process[i]} ${"mrd"[value]}${sender[i]}:${seq[i]}`);
}
