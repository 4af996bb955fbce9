import assert from "node:assert/strict";
import { layOutGroup } from "../../../src/report/model/group_layout.ts";
import { CHANGED, journalOf, sceneOf } from "../changed_group.ts";

const scene = sceneOf(CHANGED);

Deno.test("on the time axis, bands and stalls have their real durations", () => {
  const { bands, installations, lanes } = layOutGroup(scene, scene.axes.time!)!;
  assert.deepEqual(bands.map(({ from, to }) => [from, to]), [
    [-Infinity, 60],
    [60, 100],
    [100, Infinity],
  ]);
  assert.deepEqual(
    installations.map((
      { installation, from, to },
    ) => [installation.process, installation.isJoiner, from, to]),
    [[0, false, 40, 60], [1, false, 42, 62], [0, false, 95, 100], [1, false, 96, 101], [
      3,
      true,
      105,
      105,
    ]],
  );
  assert.deepEqual(lanes[0], {
    segments: [{ from: -Infinity, to: Infinity, isMember: true }],
    end: null,
  });
  assert.deepEqual(lanes[2], {
    segments: [{ from: -Infinity, to: 35, isMember: true }],
    end: { at: 35, reason: "crashed" },
  });
  assert.deepEqual(lanes[3]!.segments, [{ from: 105, to: Infinity, isMember: true }]);
});

Deno.test("the order axis leaves a gap for a stall", () => {
  const axis = scene.axes.order!;
  const { installations } = layOutGroup(scene, axis)!;
  for (const { installation, from, to, at } of installations) {
    const [before, after] = [installation.eventBefore, installation.eventAfter].map((event) =>
      axis.positions[event]!
    );
    assert.ok(installation.isJoiner ? from === to : to - from >= 1, `${from} to ${to}`);
    assert.ok(at >= to && at <= after!, `${at} is before ${after}`);
    assert.ok(at >= before!, `${at} is after ${before}`);
  }
});

Deno.test("a process that is excluded and rejoins is a non-member in between", () => {
  const silent = [{ process: 2, why: "silent" as const }];
  const run = {
    processes: 3,
    incomplete: new Set<number>(),
    journals: new Map([
      journalOf(
        0,
        {},
        "m0:1 0",
        {
          number: 2,
          members: [0, 1],
          left: silent,
          since: 20,
          at: 30,
        },
        "m0:2 35",
        { number: 3, since: 50, at: 55 },
        "m0:3 60",
      ),
      journalOf(2, {}, "r0:1 5", { number: 3, since: 40, at: 57 }, "r0:3 65"),
    ].map((journal) => [journal.process, journal])),
  };
  const scene = sceneOf(run);
  const { lanes } = layOutGroup(scene, scene.axes.time!)!;
  assert.deepEqual(lanes[2], {
    segments: [
      { from: -Infinity, to: 30, isMember: true },
      { from: 30, to: 57, isMember: false },
      { from: 57, to: Infinity, isMember: true },
    ],
    end: null,
  });
  assert.ok(scene.group!.wasExcluded(2));
});

Deno.test("a group with fixed membership has no layout", () => {
  const journals = new Map([[0, journalOf(0, {}, "m0:1 0")]]);
  const scene = sceneOf({ processes: 1, incomplete: new Set(), journals });
  assert.equal(layOutGroup(scene, scene.axes.order!), null);
});
