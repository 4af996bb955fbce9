/** Small and large timelines for the tests of the layout and the page. */

import type { Timeline, TimelineOperation } from "../../../src/judge/history/timeline.ts";

export function operation(client, label, start, end, failed = false): TimelineOperation {
  return { client, label, description: `${client} ${label} from ${start}`, start, end, failed };
}

export function timeline(fields: Partial<Timeline>): Timeline {
  return {
    key: "x",
    explanation: null,
    operations: [],
    omittedCount: 0,
    order: [],
    initialState: null,
    blocked: null,
    witness: [],
    ...fields,
  };
}

/** c2 reads 1 after c1 has overwritten it. */
export const STALE_READ = timeline({
  explanation: "c2 read x = 1, but c1 had written 2 before.",
  operations: [
    operation("c1", "write 1", 1, 4),
    operation("c2", "read 1", 2, 5),
    operation("c10", "write 3", 3, null),
    operation("c1", "write 2", 6, 8),
    operation("c3", "cas 4 → 5", 7, 9, true),
    operation("c2", "read 1", 10, 5000),
  ],
  omittedCount: 1200,
  order: [{ operation: 0, state: "1" }, { operation: 1, state: "1" }, { operation: 3, state: "2" }],
  initialState: "null",
  blocked: 5,
  witness: [3, 5],
});

/** Each client writes, and then times out on a read. Then another one reads a stale value. */
export function manyClients(count: number): Timeline {
  const writes = Array.from({ length: count }, (_, i) => i);
  return timeline({
    explanation: "reader read x = 0, which was overwritten long before.",
    operations: [
      ...writes.flatMap((i) => [
        operation(`p${i}`, `write ${i}`, 10 * i, 10 * i + 12),
        operation(`p${i}`, "read", 10 * i + 13, null),
      ]),
      operation("reader", "read 0", 10 * count + 10, 10 * count + 11),
    ].sort((a, b) => a.start - b.start),
    order: writes.map((i) => ({ operation: Math.max(0, 2 * i - 1), state: `${i}` })),
    initialState: "null",
    blocked: 2 * count,
    witness: [0, 2 * count - 3, 2 * count],
  });
}
