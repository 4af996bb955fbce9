import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import { DELIVER, MULTICAST, RECEIVE } from "../../../src/history/journal.ts";
import type { EventColumns } from "../../../src/report/event_columns.ts";
import {
  CONCURRENT,
  findCausalCones,
  FUTURE,
  PAST,
  SELECTED,
} from "../../../src/report/model/causal_cones.ts";
import { EventIndex } from "../../../src/report/model/event_index.ts";
import { effort } from "../../effort.ts";
import { columnsOf, eventName, randomColumns } from "./columns.ts";

/** Finds the direct happened-before edges by comparing all pairs of events. */
function directEdges(columns: EventColumns): boolean[][] {
  const { kind, process, sender, seq } = columns;
  const all = Array.from(kind, (_, e) => e);
  const isSameMessage = (a: number, b: number) => sender[a] === sender[b] && seq[a] === seq[b];
  const wasReceivedBefore = (b: number) =>
    all.some((e) =>
      e < b && kind[e] === RECEIVE && process[e] === process[b] && isSameMessage(e, b)
    );
  return all.map((a) =>
    all.map((b) => {
      if (process[a] === process[b]) return a < b;
      if (kind[a] !== MULTICAST || !isSameMessage(a, b) || a > b) return false;
      return kind[b] === RECEIVE || (kind[b] === DELIVER && !wasReceivedBefore(b));
    })
  );
}

/** Warshall's algorithm: in time O(E³), and simple. */
function happenedBefore(columns: EventColumns): boolean[][] {
  const before = directEdges(columns);
  const all = before.map((_, e) => e);
  for (const via of all) {
    for (const a of all) {
      for (const b of all) {
        if (before[a]![via]! && before[via]![b]!) before[a]![b] = true;
      }
    }
  }
  return before;
}

Deno.test("the causal past and future match the definition of happened-before", () => {
  for (let seed = 1; seed <= effort(25); seed++) {
    const random = new Random(seed);
    const columns = randomColumns(random, 1 + random.below(5), 60);
    const index = new EventIndex(columns, 5);
    const before = happenedBefore(columns);
    for (let event = 0; event < 60; event++) {
      const { relations, counts } = findCausalCones(index, event);
      const expected = before.map((row, other) =>
        other === event ? SELECTED : row[event] ? PAST : before[event]![other] ? FUTURE : CONCURRENT
      );
      assert.deepEqual([...relations], expected, `seed ${seed}, ${eventName(columns, event)}`);
      assert.equal(counts[PAST], expected.filter((relation) => relation === PAST).length);
      assert.equal(counts.reduce((sum, count) => sum + count), 60);
    }
  }
});

Deno.test("a receipt without a delivery still causes the receiver's next multicast", () => {
  const index = new EventIndex(columnsOf("m0:1@0", "r0:1@1", "m1:1@1", "m0:2@0"), 2);
  assert.deepEqual([...findCausalCones(index, 2).relations], [PAST, PAST, SELECTED, CONCURRENT]);
  assert.deepEqual([...findCausalCones(index, 0).relations], [SELECTED, FUTURE, FUTURE, FUTURE]);
});
