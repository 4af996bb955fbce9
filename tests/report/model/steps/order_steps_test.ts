import assert from "node:assert/strict";
import type { Flight, TracedFault } from "../../../../src/history/network_trace.ts";
import { createScene } from "../../../../src/report/model/scene.ts";
import { buildOrderSteps } from "../../../../src/report/model/steps/order_steps.ts";
import type { MulticastRunReport, ReportedVerdict } from "../../../../src/report/report_data.ts";
import { columnsOf } from "../columns.ts";

const EVENTS = columnsOf(
  "m0:1@0 0",
  "d0:1@0 0",
  "r0:1@1 5",
  "d0:1@1 5",
  "m1:1@1 8",
  "r1:1@2 12",
  "r0:1@2 30",
  "d0:1@2 30",
  "d1:1@2 30",
);

function flight(change: Partial<Flight>): Flight {
  return {
    from: 0,
    to: 2,
    sender: 0,
    seq: 1,
    sentAt: 0,
    arrivedAt: null,
    outcome: "lost" as const,
    isRetransmission: false,
    isDuplicate: false,
    ...change,
  };
}

const arrived = { outcome: "arrived" } as const;
const flights = [
  flight({ ...arrived, to: 1, arrivedAt: 5 }),
  flight({}),
  flight({ ...arrived, from: 1, sender: 1, sentAt: 8, arrivedAt: 12 }),
  flight({ ...arrived, sentAt: 20, arrivedAt: 30, isRetransmission: true }),
  flight({ ...arrived, sentAt: 21, arrivedAt: 31, isRetransmission: true }),
];
const pause: TracedFault = { kind: "pause", process: 2, links: [], at: 13, end: 30 };
const total: ReportedVerdict = {
  property: "total",
  outcome: "violated",
  isPromised: true,
  sentence: "so it was",
  reason: null,
  violatingDeliveries: [{ process: 2, position: 0, message: "0:1" }],
};

const scene = createScene(
  {
    processes: [0, 1, 2].map((p) => ({ name: `p${p}` })),
    verdicts: [total, { ...total, property: "liveness", violatingDeliveries: [] }],
    summary: { order: "none", latencyOf: "last-delivery", messages: 2 },
    log: { total: 9, startAt: 0 },
    trace: { flights, left: 0, faults: [pause], healedAt: 30 },
  } as unknown as MulticastRunReport,
  EVENTS,
);

Deno.test("the steps of a run include the fates of messages, and faults", () => {
  const isShown = new Uint8Array(scene.index.messages).fill(1);
  const steps = buildOrderSteps({ scene, isShown, layout: { shownProcesses: [0, 1, 2] } });
  assert.deepEqual(steps.map(({ at, text }) => `${at} ${text}`), [
    "0 p0 multicast 0:1, and delivered it to itself",
    "0 p0 sent 0:1 to p2: it was lost",
    "5 p1 received 0:1, and delivered it",
    "8 p1 multicast 1:1",
    "12 p2 received 1:1, and held it back",
    "13 p2 was paused",
    "20 p0 sent 0:1 to p2 again",
    "21 p0 sent 0:1 to p2 again",
    "30 p2 resumed",
    "30 the network healed",
    "30 p2 received 0:1, and delivered it",
    "30 ✗ total order was violated: so it was",
    "30 p2 delivered 1:1, held back for 18.0 ms",
    "30 ✗ liveness was violated: so it was",
    "31 p2 received 0:1 again, and ignored it",
  ]);
});

Deno.test("copies between hidden processes, and of hidden messages, are no steps", () => {
  const { index } = scene;
  const all = new Uint8Array(index.messages).fill(1);
  const others = all.with(index.find(0, 1), 0);
  const copies = (isShown: Uint8Array, shownProcesses: number[]) =>
    buildOrderSteps({ scene, isShown, layout: { shownProcesses } }).filter((step) =>
      step.flight !== null
    ).length;
  assert.equal(copies(all, [0, 1, 2]), 4);
  assert.equal(copies(all, [0, 1]), 0);
  assert.equal(copies(others, [0, 1, 2]), 0);
});

Deno.test("a violation's step follows the last event of its witness", () => {
  const violatingDeliveries = [
    { process: 0, position: 0, message: "0:1" },
    { process: 2, position: 1, message: "1:1" },
    { process: 1, position: 0, message: "0:1" },
  ];
  const report = { ...scene.report, verdicts: [{ ...total, violatingDeliveries }] };
  const steps = buildOrderSteps({
    scene: createScene(report, EVENTS),
    isShown: new Uint8Array(scene.index.messages).fill(1),
    layout: { shownProcesses: [0, 1, 2] },
  });
  const position = steps.findIndex(({ kind }) => kind === "violation");
  const lastEvent = scene.index.deliveryAt(2, 1);
  assert.deepEqual([steps[position - 1].events, steps[position].events], [[lastEvent], [
    lastEvent,
  ]]);
});
