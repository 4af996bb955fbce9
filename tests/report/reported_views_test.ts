import assert from "node:assert/strict";
import { LinearOrder } from "../../src/report/linear_order.ts";
import { reconstructViews } from "../../src/report/reported_views.ts";
import { CHANGED, journalOf } from "./changed_group.ts";

function viewsOf(...journals: readonly ReturnType<typeof journalOf>[]) {
  const run = {
    processes: 3,
    journals: new Map(journals.map((journal) => [journal.process, journal])),
    incomplete: new Set<number>(),
  };
  return reconstructViews(run, new LinearOrder(run, true));
}

Deno.test("views record who joined and left, and the cost to each member", () => {
  const order = new LinearOrder(CHANGED, true);
  const [first, second, third, ...others] = reconstructViews(CHANGED, order)!;
  assert.deepEqual(others, []);
  assert.deepEqual(first!.installations.map(({ process, at }) => [process, at]), [[0, 0], [1, 0], [
    2,
    0,
  ]]);
  assert.deepEqual([second!.members, second!.joined], [[0, 1], []]);
  assert.deepEqual(second!.left, [{ process: 2, why: "ended" }]);
  // Message 2:1 had arrived at process 1, but no process could deliver it.
  assert.deepEqual(second!.installations.map(({ position: _, ...start }) => start), [
    {
      process: 0,
      isJoiner: false,
      at: 60,
      stalledSince: 40,
      delivered: 1,
      restored: 0,
      delayedCount: 1,
      longestMs: 30,
    },
    {
      process: 1,
      isJoiner: false,
      at: 62,
      stalledSince: 42,
      delivered: 1,
      restored: 0,
      delayedCount: 1,
      longestMs: 27,
    },
  ]);
  assert.deepEqual([third!.members, third!.joined, third!.left], [[0, 1, 3], [3], []]);
  assert.deepEqual(third!.installations.map(({ position: _, ...start }) => start), [
    {
      process: 0,
      isJoiner: false,
      at: 100,
      stalledSince: 95,
      delivered: 2,
      restored: 0,
      delayedCount: 0,
      longestMs: 0,
    },
    {
      process: 1,
      isJoiner: false,
      at: 101,
      stalledSince: 96,
      delivered: 2,
      restored: 0,
      delayedCount: 0,
      longestMs: 0,
    },
    {
      process: 3,
      isJoiner: true,
      at: 105,
      stalledSince: 105,
      delivered: 2,
      restored: 2,
      delayedCount: 0,
      longestMs: 0,
    },
  ]);
  const { process, sender, seq } = order.columns();
  for (const { process: member, position } of third!.installations) {
    assert.deepEqual([process[position], sender[position], seq[position]], [member, 0, 3]);
  }
});

Deno.test("deliveries by state transfer get the time of their view", () => {
  const { process, at } = new LinearOrder(CHANGED, true).columns();
  assert.deepEqual([...at.filter((_, event) => process[event] === 3)], [105, 105, 116, 122]);
});

Deno.test("without a membership change there are no views", () => {
  assert.equal(viewsOf(journalOf(0, {}, "m0:1 0"), journalOf(1, {}, "r0:1 5")), null);
  assert.equal(viewsOf(journalOf(0, "m0:1 0")), null);
});

Deno.test("if members disagree, each version is listed, with the most certain reason", () => {
  const left = (why: "ended" | "silent") => [{ process: 2, why }];
  const views = viewsOf(
    journalOf(0, {}, { number: 2, members: [1, 0], left: left("ended"), since: 5 }),
    journalOf(1, {}, { number: 2, members: [0, 1], left: left("silent"), since: 6 }, "m1:1 7"),
    journalOf(2, {}, { number: 2, members: [2], since: 9 }),
  )!;
  assert.deepEqual(views.map(({ number, members }) => [number, members]), [
    [1, [0, 1, 2]],
    [2, [0, 1]],
    [2, [2]],
  ]);
  assert.deepEqual(views[1]!.left, left("ended"));
});

Deno.test("a process that missed the view that admitted it joins with the next one", () => {
  const left = [{ process: 2, why: "silent" as const }];
  const views = viewsOf(
    journalOf(
      0,
      {},
      { number: 2, members: [0, 1], left, since: 5 },
      { number: 3, since: 10 },
      { number: 4, since: 15, at: 20 },
      "m0:1 21",
    ),
    journalOf(2, {}, "m2:1 1", { number: 4, since: 6, at: 22 }),
  )!;
  assert.deepEqual(views.map(({ joined }) => joined), [[], [], [2], []]);
  assert.deepEqual(
    views[3]!.installations.map(({ isJoiner, stalledSince, at }) => [isJoiner, at - stalledSince]),
    [
      [false, 5],
      [true, 0],
    ],
  );
});
