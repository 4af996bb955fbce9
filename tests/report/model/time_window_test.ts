import assert from "node:assert/strict";
import type { NetworkTrace } from "../../../src/history/network_trace.ts";
import type { EventColumns } from "../../../src/report/event_columns.ts";
import { NONE } from "../../../src/report/model/event_index.ts";
import { createScene, filterScene, type Scene } from "../../../src/report/model/scene.ts";
import { TimeWindow } from "../../../src/report/model/time_window.ts";
import type { MulticastRunReport, ReportedVerdict } from "../../../src/report/report_data.ts";
import type { RunSummary } from "../../../src/report/run_event.ts";
import { columnsOf } from "./columns.ts";

/** The number of events that initially fit on a wide screen. */
const AT_FIRST = 300;
const WIDE = () => 2000;

/** One process that multicasts once a millisecond and delivers at once. */
function steadyRun(messages: number): EventColumns {
  return columnsOf(
    ...Array.from({ length: messages }, (_, i) => [
      `m0:${i + 1}@0 ${i}`,
      `d0:${i + 1}@0 ${i}`,
    ]).flat(),
  );
}

function sceneOf(events: EventColumns, ...verdicts: ReportedVerdict[]): Scene {
  const summary = {
    event: "run",
    order: "none",
    peers: 1,
    messagesPerPeer: 1,
    messages: 1,
    rounds: 1,
    roundsOutOfOrder: 0,
    lost: 0,
    duplicated: 0,
    promised: [],
    latencyMs: null,
    latencyOf: "last-delivery",
    ownLatencyMs: null,
    datagrams: null,
    bytes: null,
    witness: null,
    properties: Object.create(null),
  } as RunSummary;
  const report: MulticastRunReport = {
    summary,
    verdicts,
    log: null,
    matrix: null,
    latency: null,
    trace: null as NetworkTrace | null,
    processes: [{ name: "0", region: null, isComplete: true, hasLog: true }],
  };
  return createScene(report, events);
}

/** The events in a window. */
function seen({ axis: { positions }, viewport: { start, end } }: TimeWindow): number[] {
  return Array.from(positions, (_, e) => e).filter((e) =>
    positions[e]! >= start && positions[e]! <= end
  );
}

Deno.test("a window opens at the start, with about 300 events or as many as fit", () => {
  const scene = sceneOf(steadyRun(1000));
  const wide = seen(new TimeWindow(scene, WIDE));
  assert.equal(wide[0], 0);
  assert.ok(Math.abs(wide.length - AT_FIRST) < 20, String(wide.length));
  const narrow = seen(new TimeWindow(scene, () => 340));
  assert.ok(Math.abs(narrow.length - 100) < 10, String(narrow.length));
  assert.deepEqual(seen(new TimeWindow(sceneOf(steadyRun(5)), WIDE)).length, 10);
});

Deno.test("a window opens around the first violation", () => {
  const verdict = {
    property: "total",
    outcome: "violated" as const,
    isPromised: true,
    sentence: "x",
    reason: null,
    violatingDeliveries: [{ process: 0, position: 700, message: "0:701" }],
  };
  const window = new TimeWindow(sceneOf(steadyRun(1000), verdict), WIDE);
  assert.ok(Math.abs(window.fractionOf(1401) - 0.5) < 0.02);
});

Deno.test("the same events stay in view when the axis changes", () => {
  const scene = sceneOf(steadyRun(1000));
  const window = new TimeWindow(scene, WIDE, "time");
  assert.equal(window.axis.kind, "time");
  window.centre(500);
  const before = seen(window);
  window.setAxis("order", NONE);
  assert.equal(window.axis.kind, "order");
  const after = seen(window);
  assert.ok(
    Math.abs(after[0]! - before[0]!) <= 10 && Math.abs(after.at(-1)! - before.at(-1)!) <= 10,
  );
  window.setAxis("time", 3);
  assert.ok(
    window.fractionOf(3) > 0 && window.fractionOf(3) < 1,
    "what is selected comes into view",
  );
});

Deno.test("without times there is no other axis", () => {
  const window = new TimeWindow(sceneOf(columnsOf("m0:1@0", "d0:1@0")), WIDE);
  assert.equal(window.axis.kind, "order");
  window.setAxis("time", NONE);
  assert.equal(window.axis.kind, "order");
});

Deno.test("zooming returns whether anything changed", () => {
  const window = new TimeWindow(sceneOf(steadyRun(1000)), WIDE);
  assert.ok(window.zoom(1000, 0.5));
  assert.deepEqual(window.viewport, window.fullRange);
  assert.ok(!window.zoom(2, 0.5));
  assert.ok(window.zoom(0.001, 0.5));
});

Deno.test("the window can move to the ends of the run and to positions in it", () => {
  const window = new TimeWindow(sceneOf(steadyRun(1000)), WIDE);
  window.goTo("last");
  assert.equal(window.viewport.end, window.fullRange.end);
  assert.equal(seen(window).at(-1), 1999);
  window.goTo("first");
  assert.equal(window.viewport.start, window.fullRange.start);
  window.reveal(1000);
  assert.ok(Math.abs(window.fractionOf(1000) - 0.5) < 0.01);
  window.setViewport(window.fullRange);
  window.reveal(1000);
  assert.ok(seen(window).length < 2 * AT_FIRST, "of the whole run, the part around it is shown");
});

Deno.test("a window that shows the newest events follows them, and any other stays", () => {
  const window = new TimeWindow(sceneOf(steadyRun(10)), WIDE);
  window.grow(sceneOf(steadyRun(50)));
  assert.equal(seen(window).length, 100, "all, as long as there is room");
  window.grow(sceneOf(steadyRun(1000)));
  assert.equal(seen(window).at(-1), 1999);
  assert.ok(seen(window)[0]! > 1600, "then the newest");
  const span = window.viewport.end - window.viewport.start;
  window.grow(sceneOf(steadyRun(1100)));
  assert.equal(seen(window).at(-1), 2199);
  assert.ok(Math.abs(window.viewport.end - window.viewport.start - span) < 1e-6);
  window.pan(-1);
  const { viewport } = window;
  window.grow(sceneOf(steadyRun(1200)));
  assert.deepEqual(window.viewport, viewport);
});

Deno.test("a window keeps showing the whole run until another part is chosen", () => {
  const window = new TimeWindow(sceneOf(steadyRun(1000)), WIDE);
  window.showAll();
  window.grow(sceneOf(steadyRun(2000)));
  assert.equal(seen(window).length, 4000);
  window.zoom(0.5, 1);
  window.grow(sceneOf(steadyRun(3000)));
  assert.ok(seen(window).length < 2100);
});

Deno.test("a run without events still has a window", () => {
  const window = new TimeWindow(sceneOf(columnsOf()), WIDE);
  assert.deepEqual(window.viewport, window.fullRange);
  window.pan(1);
  window.grow(sceneOf(steadyRun(3)));
  assert.equal(seen(window).length, 6);
});

Deno.test("every run opens on the order axis, whatever its times", () => {
  for (const ms of [0, 1, 100]) {
    const events = columnsOf(...Array.from({ length: 20 }, (_, i) => `m0:${i + 1}@0 ${i * ms}`));
    assert.equal(new TimeWindow(sceneOf(events), WIDE).axis.kind, "order");
    assert.equal(new TimeWindow(sceneOf(events), WIDE, "time").axis.kind, "time", "unless chosen");
  }
});

Deno.test("if a violation's events coincide in time, the order axis is shown", () => {
  const run = (ms: number) =>
    columnsOf(
      ...Array.from({ length: 20 }, (_, i) => `m0:${i + 1}@0 ${i * 10}`),
      "d0:2@0 250",
      `d0:1@0 ${250 + ms}`,
      "d0:3@0 400",
    );
  const apart = new TimeWindow(sceneOf(run(20), outOfTurn(0, 1)), WIDE, "time");
  apart.revealViolation(20);
  assert.equal(apart.axis.kind, "time");

  const merged = new TimeWindow(sceneOf(run(1), outOfTurn(0, 1)), WIDE, "time");
  merged.reveal(20);
  assert.equal(merged.axis.kind, "time", "moving along a lane keeps the axis");
  merged.revealViolation(20);
  assert.equal(merged.axis.kind, "order");
  assert.ok(merged.fractionOf(20) > 0 && merged.fractionOf(20) < 1);
});

/** The second message was delivered before the first, at these positions. */
function outOfTurn(...positions: readonly [number, number]): ReportedVerdict {
  return {
    property: "fifo",
    outcome: "violated",
    isPromised: true,
    sentence: "x",
    reason: null,
    violatingDeliveries: positions.map((position, i) => ({
      process: 0,
      position,
      message: `0:${2 - i}`,
    })),
  };
}

Deno.test("all events of a violation are in the window, however far apart", () => {
  const events = columnsOf(
    "m0:1@0",
    "m0:2@0",
    "d0:2@0",
    ...Array.from({ length: 2000 }, (_, i) => `m0:${i + 3}@0`),
    "d0:1@0",
  );
  const isSeen = (window: TimeWindow) =>
    [2, 2003].every((event) => window.fractionOf(event) > 0 && window.fractionOf(event) < 1);
  const window = new TimeWindow(sceneOf(events, outOfTurn(0, 1)), WIDE);
  assert.ok(isSeen(window), "at first");
  window.goTo("last");
  window.zoom(0.1, 1);
  window.revealViolation(2003);
  assert.ok(isSeen(window), "when it is gone to");
});

Deno.test("a violation's multicasts are in the window, unless its deliveries would overlap", () => {
  const events = columnsOf(
    "m0:1@0",
    "m0:2@0",
    ...Array.from({ length: 400 }, (_, i) => `m0:${i + 3}@0`),
    "d0:2@0",
    ...Array.from({ length: 10 }, (_, i) => `m0:${i + 403}@0`),
    "d0:1@0",
  );
  const seenAt = (widthPx: number) => {
    const window = new TimeWindow(sceneOf(events, outOfTurn(0, 1)), () => widthPx);
    return [0, 1, 402, 413].filter((e) => window.fractionOf(e) > 0 && window.fractionOf(e) < 1);
  };
  assert.deepEqual(seenAt(2000), [0, 1, 402, 413]);
  assert.deepEqual(seenAt(200), [402, 413]);
});

Deno.test("a window opens close enough to tell a violation's deliveries apart", () => {
  const later = Array.from({ length: 400 }, (_, i) => `m0:${i + 3}@0`);
  const events = columnsOf("m0:1@0", "m0:2@0", "d0:2@0", "d0:1@0", ...later);
  const window = new TimeWindow(sceneOf(events, outOfTurn(0, 1)), () => 1000);
  assert.ok((window.fractionOf(3) - window.fractionOf(2)) * 1000 >= 12);
  assert.ok(window.fractionOf(0) > 0);
});

Deno.test("filtering keeps the window's position and fills it with visible events", () => {
  const scene = sceneOf(steadyRun(2000));
  const window = new TimeWindow(scene, WIDE);
  window.reveal(2000);
  window.refilter(filterScene(scene, (event) => event % 20 === 0));
  assert.ok(seen(window).filter((event) => event % 20 === 0).length >= 200, "all fit");
  window.refilter(scene);
  assert.ok(seen(window).length < 1.1 * AT_FIRST);
  assert.ok(window.fractionOf(2000) > 0 && window.fractionOf(2000) < 1);
});
