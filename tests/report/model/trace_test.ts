import assert from "node:assert/strict";
import type { Flight, NetworkTrace, TracedFault } from "../../../src/history/network_trace.ts";
import { buildOrderAxis } from "../../../src/report/model/axis.ts";
import { EventIndex, NONE } from "../../../src/report/model/event_index.ts";
import {
  buildFaultBands,
  countFaultRows,
  describeFault,
} from "../../../src/report/model/fault_bands.ts";
import {
  buildFlightLines,
  isStub,
  lineEnd,
  lineStart,
} from "../../../src/report/model/flight_lines.ts";
import { columnsOf } from "./columns.ts";

const START_AT = 1000;
const NAMES = ["p0", "p1", "p2"];

function flight(change: Partial<Flight>): Flight {
  return {
    from: 0,
    to: 1,
    sender: 0,
    seq: 1,
    sentAt: START_AT,
    arrivedAt: START_AT + 20,
    outcome: "arrived" as const,
    isRetransmission: false,
    isDuplicate: false,
    ...change,
  };
}

function trace(flights: Flight[], faults: TracedFault[] = []): NetworkTrace {
  return { flights, left: 0, faults, healedAt: null };
}

function fault(change: Partial<TracedFault>): TracedFault {
  return { kind: "partition", process: null, links: [], at: START_AT, end: null, ...change };
}

/** All links from the processes of one list to those of another one. */
function links(from: readonly number[], to: readonly number[]): TracedFault["links"] {
  return from.flatMap((p) => to.map((q) => ({ from: p, to: q })));
}

Deno.test("a copy starts at its multicast and ends at its receipt, if it caused them", () => {
  const index = new EventIndex(columnsOf("m0:1@0 0", "r0:1@1 20", "r0:1@2 30"), 3);
  const axis = buildOrderAxis(index);
  const [first, again] = buildFlightLines(
    index,
    trace([
      flight({}),
      flight({
        to: 2,
        sentAt: START_AT + 10,
        arrivedAt: START_AT + 25,
        isRetransmission: true,
      }),
    ]),
    START_AT,
  );
  assert.deepEqual([first!.sendEvent, first!.arrivalEvent, first!.style], [0, 1, "message"]);
  assert.deepEqual([lineStart(first!, axis), lineEnd(first!, axis)], [0, 1]);
  assert.deepEqual([again!.sendEvent, again!.arrivalEvent, again!.style], [
    NONE,
    NONE,
    "retransmission",
  ]);
  assert.deepEqual([again!.sentAt, again!.dueAt], [10, 25]);
  assert.equal(lineStart(again!, axis), 0.5);
});

Deno.test("each fate has its style, and a lost copy ends where it would have arrived", () => {
  const index = new EventIndex(columnsOf("m0:1@0 0"), 3);
  const fates = ["lost", "cut", "overflowed", "unheard", "underway"] as const;
  const lines = buildFlightLines(
    index,
    trace([
      flight({}),
      flight({ isDuplicate: true, arrivedAt: START_AT + 22 }),
      ...fates.map((outcome) => flight({ outcome, arrivedAt: null })),
      flight({ seq: 9 }),
    ]),
    START_AT,
  );
  assert.deepEqual(lines.map(({ style }) => style), [
    "message",
    "duplicate",
    ...fates,
    "message",
  ]);
  assert.deepEqual(lines.filter(isStub).map(({ style }) => style), [
    "lost",
    "cut",
    "underway",
  ]);
  assert.equal(lines[2]!.dueAt, 20, "quick copies took so long");
  assert.equal(lines.at(-1)!.message, -1);
});

Deno.test("a lost copy ends after the typical delay, or with the partition that dropped it", () => {
  const index = new EventIndex(columnsOf("m0:1@0 0"), 3);
  const cut = { outcome: "cut" as const, arrivedAt: null };
  const late = (sentAt: number) => flight({ sentAt, arrivedAt: START_AT + 900 });
  const lines = buildFlightLines(
    index,
    trace(
      [
        late(START_AT),
        late(START_AT + 50),
        flight({}),
        late(START_AT + 90),
        flight({ from: 2, arrivedAt: START_AT + 300 }),
        flight({ outcome: "lost", arrivedAt: null }),
        flight({ ...cut, sentAt: START_AT + 95 }),
        flight({ ...cut, sentAt: START_AT + 75 }),
        flight({ ...cut, from: 2 }),
      ],
      [
        fault({ links: links([0], [1]), at: START_AT + 70, end: START_AT + 100 }),
        fault({ links: links([1], [0]), end: START_AT + 80 }),
      ],
    ),
    START_AT,
  );
  assert.deepEqual(lines.slice(5).map(({ dueAt }) => dueAt), [20, 100, 95, 300]);
});

Deno.test("copies that arrived without causing an event are marked as ignored", () => {
  const index = new EventIndex(columnsOf("m0:1@0 0", "r0:1@1 20"), 2);
  const flights = trace([
    flight({}),
    flight({ arrivedAt: START_AT + 10 }),
    flight({ arrivedAt: START_AT + 30 }),
    flight({ outcome: "lost", arrivedAt: null }),
    flight({ seq: 9 }),
  ]);
  const unnoted = (isPart: boolean) =>
    buildFlightLines(index, flights, START_AT, isPart).map(({ isIgnored }) => isIgnored);
  assert.deepEqual(unnoted(false), [false, true, true, false, false]);
  assert.deepEqual(unnoted(true), [false, true, false, false, false], "later events are unknown");
});

Deno.test("a partition is labelled by its sides, and other faults by process and kind", () => {
  const labelOf = (change: Partial<TracedFault>) =>
    buildFaultBands(trace([], [fault(change)]), START_AT, NAMES)[0]!.label;
  assert.equal(
    labelOf({ links: [...links([0, 2], [1]), ...links([1], [0, 2])] }),
    "p0, p2 | p1 cut",
  );
  assert.equal(labelOf({ links: links([0], [1, 2]) }), "p0 → p1, p2 cut");
  assert.equal(labelOf({ kind: "clog", links: links([2], [0]) }), "p2 → p0 slow");
  assert.equal(
    labelOf({ kind: "clog", links: [...links([0], [1]), ...links([1], [2])] }),
    "2 links slow",
  );
  assert.equal(labelOf({ kind: "pause", process: 1 }), "p1 paused");
  assert.equal(labelOf({ kind: "crash", process: 2 }), "p2 crashed");
});

Deno.test("overlapping link faults get separate rows", () => {
  const bands = buildFaultBands(
    trace([], [
      fault({ at: START_AT + 5, end: START_AT + 9 }),
      fault({ end: START_AT + 6 }),
      fault({ kind: "pause", process: 0 }),
      fault({ at: START_AT + 7, end: START_AT + 8 }),
    ]),
    START_AT,
    NAMES,
  );
  assert.deepEqual(
    bands.filter(({ fault }) => fault.process === null).map(({ from, row }) => [from, row]),
    [[0, 0], [5, 1], [7, 0]],
  );
  assert.equal(countFaultRows(bands), 2);
  assert.equal(countFaultRows([]), 0);
});

Deno.test("faults are described with their times", () => {
  const [pause, crash] = buildFaultBands(
    trace([], [
      fault({ kind: "pause", process: 0, end: START_AT + 250 }),
      fault({ kind: "crash", process: 1, at: START_AT + 5 }),
    ]),
    START_AT,
    NAMES,
  );
  assert.equal(describeFault(pause!), "p0 paused from 0.00 ms to 250 ms");
  assert.equal(describeFault(crash!), "p1 crashed at 5.0 ms");
});
