import assert from "node:assert/strict";
import fc from "fast-check";
import { DELIVER, MULTICAST, RECEIVE } from "../../src/history/journal.ts";
import type { LiveEvents, LiveRunStart } from "../../src/report/live_message.ts";
import { LiveRun } from "../../src/report/live_run.ts";

const ORDER: LiveRunStart = {
  type: "order",
  order: "fifo",
  processes: [{ name: "ada", region: null }, { name: "bob", region: "eu-west-1" }],
  messages: 2,
  maxEvents: 100,
};

/** Builds one process's batch from the kind, sender, sequence number and time of each event. */
function batch(process: number, ...events: readonly (readonly [number, number, number, number])[]) {
  return {
    type: "events",
    process,
    kind: events.map(([kind]) => kind),
    sender: events.map(([, sender]) => sender),
    seq: events.map(([, , seq]) => seq),
    time: events.map(() => null),
    at: events.map(([, , , at]) => at),
  } satisfies LiveEvents;
}

/** The events of a snapshot, as text. */
function eventsOf(run: LiveRun, isSettled: boolean): string[] {
  const { kind, process, sender, seq, at } = run.snapshot(isSettled).events;
  return Array.from(
    kind,
    (each, i) => `${at[i]}: ${process[i]} ${"mrd"[each]} ${sender[i]}:${seq[i]}`,
  );
}

Deno.test("events that are reported late are merged at the correct position", () => {
  const run = new LiveRun(ORDER);
  run.add(batch(1, [RECEIVE, 0, 1, 30], [DELIVER, 0, 1, 30], [MULTICAST, 1, 1, 600]));
  // The newest event is held back, and the multicast of 0:1 is not known yet.
  assert.deepEqual(eventsOf(run, false), ["0: 1 r 0:1", "0: 1 d 0:1"]);
  run.add(batch(0, [MULTICAST, 0, 1, 10], [DELIVER, 0, 1, 10], [RECEIVE, 1, 1, 620]));
  const early = ["0: 0 m 0:1", "0: 0 d 0:1", "20: 1 r 0:1", "20: 1 d 0:1"];
  assert.deepEqual(eventsOf(run, false), early);
  assert.deepEqual(eventsOf(run, true), [...early, "590: 1 m 1:1", "610: 0 r 1:1"]);
  assert.deepEqual(run.counts, [
    { multicast: 1, received: 1, delivered: 1 },
    { multicast: 1, received: 1, delivered: 1 },
  ]);
  assert.equal(run.length, 6);
});

Deno.test("a snapshot lists the processes, and has no verdicts", () => {
  const run = new LiveRun(ORDER);
  run.join({ process: 0, region: "us-east-1", clock: 0 });
  run.join({ process: 1, region: null, clock: 0 });
  assert.equal(run.clockCount, 1);
  run.add(batch(0, [MULTICAST, 0, 1, 10]));
  const { report, events } = run.snapshot(true);
  assert.deepEqual(
    report.processes.map(({ name, region }) => [name, region]),
    [["ada", "us-east-1"], ["bob", "eu-west-1"]],
  );
  assert.equal(report.summary.order, "fifo");
  assert.deepEqual(new Set(Object.values(report.summary.properties)), new Set(["inconclusive"]));
  assert.equal(report.log?.total, events.kind.length);
});

Deno.test("events of an unknown process are ignored", () => {
  const run = new LiveRun(ORDER);
  run.add(batch(2, [MULTICAST, 2, 1, 10]));
  run.join({ process: 7, region: "nowhere", clock: 1 });
  assert.deepEqual(eventsOf(run, true), []);
});

Deno.test("counts come from progress messages once events stop at the limit", () => {
  const run = new LiveRun({ ...ORDER, maxEvents: 5 });
  assert.equal(run.maxEventsPerProcess, 2);
  run.add(batch(0, [MULTICAST, 0, 1, 10]));
  run.updateProgress({ multicast: [1, 0], delivered: [0, 0] });
  run.add(batch(1, [RECEIVE, 0, 1, 30], [DELIVER, 0, 1, 30]));
  assert.deepEqual(run.counts, [
    { multicast: 1, received: 0, delivered: 0 },
    { multicast: 0, received: null, delivered: 1 },
  ]);
  const { report: { processes } } = run.snapshot(true);
  assert.deepEqual(processes.map(({ isComplete }) => isComplete), [true, false]);
  run.updateProgress({ multicast: [2, 1], delivered: [3, 4] });
  run.add(batch(0, [DELIVER, 0, 1, 40]));
  assert.deepEqual(run.counts, [
    { multicast: 2, received: null, delivered: 3 },
    { multicast: 1, received: null, delivered: 4 },
  ]);
});

Deno.test("without logs, counts come from progress messages and receipts are unknown", () => {
  const run = new LiveRun({ ...ORDER, maxEvents: 0 });
  run.updateProgress({ multicast: [2], delivered: [3] });
  assert.deepEqual(run.counts, [
    { multicast: 2, received: null, delivered: 3 },
    { multicast: 0, received: null, delivered: 0 },
  ]);
});

Deno.test("distinct clocks are counted", () => {
  const run = new LiveRun(ORDER);
  assert.equal(run.clockCount, 0);
  [3, 3].forEach((clock, process) => run.join({ process, region: null, clock }));
  assert.equal(run.clockCount, 1);
  run.join({ process: 1, region: null, clock: 4 });
  assert.equal(run.clockCount, 2);
});

Deno.test("unknown times are tolerated", () => {
  const run = new LiveRun(ORDER);
  run.add({ ...batch(0, [MULTICAST, 0, 1, 0], [DELIVER, 0, 1, 0]), at: [null, null] });
  run.add({ ...batch(1, [RECEIVE, 0, 1, 0]), at: [null] });
  assert.deepEqual(eventsOf(run, false), ["NaN: 0 m 0:1", "NaN: 0 d 0:1", "NaN: 1 r 0:1"]);
});

Deno.test("the final run doesn't depend on how its events were batched", () => {
  const messages = 20;
  const whole = [
    Array.from({ length: messages }, (_, i) => [MULTICAST, 0, i + 1, 10 * i] as const),
    Array.from({ length: messages }, (_, i) => [RECEIVE, 0, i + 1, 10 * i + 35] as const),
  ];
  const once = new LiveRun(ORDER);
  whole.forEach((events, process) => once.add(batch(process, ...events)));
  const parts = fc.array(fc.tuple(fc.nat(1), fc.integer({ min: 1, max: 7 })), { maxLength: 30 });
  fc.assert(fc.property(parts, (steps) => {
    const run = new LiveRun(ORDER);
    const sent = [0, 0];
    const add = (process: number, count: number) => {
      const from = sent[process]!;
      run.add(batch(process, ...whole[process]!.slice(from, from + count)));
      sent[process] = from + count;
      run.snapshot(false);
    };
    for (const [process, count] of steps) add(process, count);
    add(0, messages);
    add(1, messages);
    assert.deepEqual(eventsOf(run, true), eventsOf(once, true));
  }));
});

Deno.test("installed views and restarted processes appear in the snapshot", () => {
  const run = new LiveRun(ORDER);
  const view = {
    type: "view",
    after: 0,
    restored: 0,
    number: 1,
    members: [0, 1],
    left: [],
  } as const;
  for (const process of [0, 1]) run.recordView({ ...view, process, since: 0, at: 0 });
  run.add(batch(0, [MULTICAST, 0, 1, 10], [DELIVER, 0, 1, 10]));
  assert.equal(run.snapshot(true).report.views, undefined);
  const left = [{ process: 1, why: "ended" }] as const;
  run.recordView({
    ...view,
    process: 0,
    after: 2,
    number: 2,
    members: [0],
    left,
    since: 400,
    at: 500,
  });
  run.add(batch(0, [MULTICAST, 0, 2, 510]));
  assert.equal(run.snapshot(false).report.views, undefined, "it is as new as the newest event");
  assert.deepEqual(run.snapshot(true).report.views!.map(({ members }) => members), [[0, 1], [0]]);

  run.addRestarted({ process: 2, previousIncarnation: 1, name: "bob", region: null });
  run.addRestarted({ process: 7, previousIncarnation: 1, name: "eve", region: null });
  run.add({ ...batch(2, [DELIVER, 0, 1, 0]), at: [null] });
  run.recordView({
    ...view,
    process: 2,
    after: 1,
    restored: 1,
    number: 3,
    members: [0, 2],
    since: 600,
    at: 600,
  });
  const { report, events } = run.snapshot(true);
  assert.deepEqual(
    report.processes.map(({ name, previousIncarnation }) => [name, previousIncarnation]),
    [
      ["ada", undefined],
      ["bob", undefined],
      ["bob", 1],
    ],
  );
  assert.deepEqual(report.views!.at(-1)!.joined, [2]);
  assert.equal(events.at.at(-1), 590);
  assert.equal(run.counts.length, 3);
  assert.deepEqual(run.names, ["ada", "bob", "bob again"]);
});
