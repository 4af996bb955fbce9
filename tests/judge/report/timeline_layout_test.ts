import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import {
  blockedText,
  chooseScrollOffset,
  layOutTimeline,
  POINT_RADIUS_PX,
  ROW_HEIGHT_PX,
} from "../../../src/judge/report/timeline_layout.ts";
import { manyClients, operation, STALE_READ, timeline } from "./example_timelines.ts";

const measure = (text) => 7 * text.length;
const layOut = (example) => layOutTimeline(example, measure);
const clientsOf = (example) => layOut(example).lanes.map(({ client }) => client);

/** Returns a timeline with a valid order. Many times are equal, and some intervals are empty. */
function randomTimeline(random) {
  const planned = Array.from({ length: 1 + random.below(25) }, () => {
    const at = random.below(20);
    const end = random.below(6) === 0 ? null : at + random.below(3);
    return {
      at,
      ...operation(`c${random.below(4)}`, "x".repeat(random.below(20)), at - random.below(3), end),
    };
  });
  const operations = planned.sort((a, b) => a.start - b.start);
  const order = [...operations.keys()].sort((a, b) => operations[a].at - operations[b].at)
    .map((index) => ({ operation: index, state: "s".repeat(1 + 10 * random.below(3)) }));
  return timeline({ operations, blocked: order.pop()!.operation, order, initialState: "s" });
}

function forRandomTimelines(check) {
  const random = new Random(1);
  for (let i = 0; i < 200; i++) {
    const example = randomTimeline(random);
    check(example, layOut(example));
  }
}

Deno.test("a bar is left of another exactly if its operation ended before the other started", () => {
  forRandomTimelines(({ operations }, { bars }) => {
    for (const [a, { end }] of operations.entries()) {
      for (const [b, { start }] of operations.entries()) {
        const precedes = end !== null && end < start;
        assert.equal(bars[a].right <= bars[b].left, precedes);
        if (a < b && !precedes) assert.notEqual(bars[a].top, bars[b].top);
      }
    }
  });
});

Deno.test("the points run from left to right, each in its bar and after the label", () => {
  forRandomTimelines(({ operations, order, blocked }, { bars, points, blockedPoint }) => {
    const indices = [...order.map((entry) => entry.operation), blocked];
    let previous = 0;
    for (const [i, { x, y }] of [...points, blockedPoint].entries()) {
      const { left, right, top } = bars[indices[i]];
      assert.ok(x - previous >= 2 * POINT_RADIUS_PX);
      assert.ok(x - POINT_RADIUS_PX > left + measure(operations[indices[i]].label));
      assert.ok(x + POINT_RADIUS_PX <= right);
      assert.equal(y, top + ROW_HEIGHT_PX / 2);
      previous = x;
    }
  });
});

Deno.test("every label, state and time has room, and every bar is in its client's lane", () => {
  forRandomTimelines((example, { bars, lanes, states, ticks, blockedPoint, width }) => {
    for (const [i, { client, label }] of example.operations.entries()) {
      const { top, height } = lanes.find((lane) => lane.client === client);
      assert.ok(bars[i].top >= top && bars[i].top + ROW_HEIGHT_PX <= top + height);
      assert.ok(bars[i].right - bars[i].left > measure(label));
    }
    assert.ok(bars[example.blocked].right - blockedPoint.x > measure(blockedText(example)));
    for (const { state, left, right } of states) assert.ok(right - left > measure(state));
    for (const [i, { time, x }] of ticks.entries()) {
      assert.ok((ticks[i + 1]?.x ?? width) - x > measure(String(time)));
    }
  });
});

Deno.test("a state lasts from the point that sets it to the point that changes it", () => {
  const { states, points, width } = layOut(STALE_READ);
  assert.deepEqual(states, [
    { state: "null", left: 0, right: points[0].x },
    { state: "1", left: points[0].x, right: points[2].x },
    { state: "2", left: points[2].x, right: width },
  ]);
  assert.equal(blockedText(STALE_READ), "can't follow state 2");
  assert.equal(blockedText({ ...STALE_READ, order: [] }), "can't follow state null");
});

Deno.test("a long duration takes no more room than a short one", () => {
  const operations = [operation("a", "read", 0, 1e-6), operation("a", "read", 1, 1e12)];
  const [short, long] = layOut(timeline({ operations })).bars;
  assert.equal(short.right - short.left, long.right - long.left);
});

Deno.test("a few lanes are sorted by name; many start with the violation and the latest", () => {
  assert.deepEqual(clientsOf(STALE_READ), ["c1", "c2", "c3", "c10"]);
  const many = manyClients(100);
  assert.deepEqual(clientsOf(many).slice(0, 5), ["reader", "p99", "p0", "p98", "p97"]);
  const operations = [...many.operations, operation("latecomer", "read", 5000, 5001)];
  assert.deepEqual(clientsOf({ ...many, operations }), [...clientsOf(many), "latecomer"]);
  assert.deepEqual(clientsOf({ ...many, blocked: null, witness: [] }).slice(0, 2), ["p0", "p1"]);
});

Deno.test("a timeline may have no order, and no operations", () => {
  const { bars, points, blockedPoint, states } = layOut(
    timeline({ operations: STALE_READ.operations }),
  );
  assert.deepEqual([bars.length, points, blockedPoint, states], [6, [], null, []]);
  assert.deepEqual(layOut(timeline({})).lanes, []);
});

Deno.test("scrolling centres the first range, with the others that fit", () => {
  assert.equal(chooseScrollOffset([], 100), 0);
  assert.equal(chooseScrollOffset([[500, 520]], 100), 460);
  assert.equal(chooseScrollOffset([[500, 520], [900, 920], [440, 460]], 100), 430);
  assert.equal(chooseScrollOffset([[500, 520], [0, 20]], 100), 436);
  assert.equal(chooseScrollOffset([[500, 900]], 100), 500);
});
