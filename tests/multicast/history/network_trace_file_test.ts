import assert from "node:assert/strict";
import { MAX_FLIGHTS, type NetworkTrace } from "../../../src/history/network_trace.ts";
import {
  formatNetworkTrace,
  readNetworkTrace,
} from "../../../src/multicast/history/network_trace_file.ts";
import { NetworkRecorder } from "../../../src/multicast/simulator/network_recorder.ts";
import { simulateOrder } from "../../../src/multicast/simulator/order_simulation.ts";
import { drawOrderRun } from "../../../src/multicast/simulator/order_swarm.ts";
import { effort, longTest } from "../../effort.ts";

const TRACE: NetworkTrace = {
  flights: [
    {
      from: 0,
      to: 1,
      sender: 0,
      seq: 1,
      sentAt: 12.5,
      arrivedAt: 17.25,
      outcome: "arrived",
      isRetransmission: false,
      isDuplicate: false,
    },
    {
      from: 1,
      to: 2,
      sender: 0,
      seq: 1,
      sentAt: 13,
      arrivedAt: null,
      outcome: "lost",
      isRetransmission: true,
      isDuplicate: true,
    },
  ],
  left: 7,
  faults: [
    { kind: "crash", process: 2, links: [], at: 20, end: null },
    { kind: "partition", process: null, links: [{ from: 0, to: 1 }], at: 30, end: 40.5 },
  ],
  healedAt: null,
};

function write(trace: NetworkTrace): string {
  return [...formatNetworkTrace(trace)].join("");
}

Deno.test("a trace is written with a line for each fault and flight, omitting defaults", () => {
  assert.equal(
    write(TRACE),
    `{"healedAt":null,"left":7,"faults":[
{"kind":"crash","process":2,"at":20},
{"kind":"partition","links":[[0,1]],"at":30,"end":40.5}
],"flights":[
{"from":0,"to":1,"seq":1,"sentAt":12.5,"arrivedAt":17.25},
{"from":1,"to":2,"sender":0,"seq":1,"sentAt":13,"fate":"lost","isRetransmission":true,"isDuplicate":true}
]}
`,
  );
});

longTest("traces round-trip, with all kinds of faults", () => {
  assert.deepEqual(readNetworkTrace(write(TRACE), 3), TRACE);
  let length = 0;
  for (let seed = 0; seed < 8 && (seed < effort(8) || length <= 200_000); seed++) {
    const options = { ...drawOrderRun(seed, "lamport"), messages: 100 };
    const recorder = new NetworkRecorder(options);
    const { run } = simulateOrder(options, recorder);
    const trace = recorder.trace();
    assert.deepEqual(readNetworkTrace(write(trace), run.processes), trace);
    length = Math.max(length, write(trace).length);
  }
  assert.ok(length > 200_000, "one of them is written in several chunks");
});

Deno.test("a trace from another program needs only flights, in any order", () => {
  const text = `{"flights":[{"from":0,"to":1,"seq":2,"sentAt":9,"arrivedAt":9,"speed":3},
    {"from":0,"to":1,"seq":1,"sentAt":4,"fate":"underway"}]}`;
  const { flights, ...rest } = readNetworkTrace(text);
  assert.deepEqual(flights.map(({ seq, sender, outcome }) => [seq, sender, outcome]), [
    [1, 0, "underway"],
    [2, 0, "arrived"],
  ]);
  assert.deepEqual(rest, { left: 0, faults: [], healedAt: null });
});

const FLIGHT = { from: 0, to: 1, seq: 1, sentAt: 5, arrivedAt: 6 };
const PAUSE = { kind: "pause", process: 1, at: 3, end: 4 };
const CLOG = { kind: "clog", links: [[0, 1]], at: 3, end: 4 };
const FLIGHTS = `Entry 1 of "flights"`;
const FAULTS = `Entry 1 of "faults"`;
const A_PROCESS = "the number of a process below 3";

const INVALID_TRACES: readonly (readonly [value: unknown, message: string])[] = [
  [[], "Not a JSON object"],
  [{}, `The trace: "flights" is not a list`],
  [{ flights: [], healedAt: "never" }, `The trace: "healedAt" is not a finite number >= 0`],
  [{ flights: [], left: -1 }, `The trace: "left" is not a count`],
  [{ flights: [], faults: {} }, `The trace: "faults" is not a list`],
  [{ flights: [7] }, `${FLIGHTS} is not an object`],
  [{ flights: [{ ...FLIGHT, from: 3 }] }, `${FLIGHTS}: "from" is not ${A_PROCESS}`],
  [{ flights: [{ ...FLIGHT, to: "1" }] }, `${FLIGHTS}: "to" is not ${A_PROCESS}`],
  [{ flights: [{ ...FLIGHT, sender: -1 }] }, `${FLIGHTS}: "sender" is not ${A_PROCESS}`],
  [
    { flights: [{ ...FLIGHT, seq: 0 }] },
    `${FLIGHTS}: "seq" is not a whole number from 1 to 4294967295`,
  ],
  [{ flights: [{ ...FLIGHT, sentAt: null }] }, `${FLIGHTS}: "sentAt" is not a finite number >= 0`],
  [
    { flights: [{ ...FLIGHT, fate: "eaten" }] },
    `${FLIGHTS}: "fate" is not one of arrived, lost, cut, overflowed, unheard, underway`,
  ],
  ...[{ arrivedAt: 4 }, { arrivedAt: null }, { fate: "lost" }].map((change) =>
    [
      { flights: [{ ...FLIGHT, ...change }] },
      `${FLIGHTS}: "arrivedAt" doesn't fit "sentAt" and "fate"`,
    ] as const
  ),
  [
    { flights: [], faults: [{ ...PAUSE, kind: "flood" }] },
    `${FAULTS}: "kind" is not one of pause, crash, slow, clog, partition`,
  ],
  [{ flights: [], faults: [{ ...PAUSE, at: -1 }] }, `${FAULTS}: "at" is not a finite number >= 0`],
  [{ flights: [], faults: [{ ...PAUSE, end: 2 }] }, `${FAULTS}: "end" is not a time >= "at"`],
  [{ flights: [], faults: [{ ...PAUSE, process: 3 }] }, `${FAULTS}: "process" is not ${A_PROCESS}`],
  [{ flights: [], faults: [{ ...CLOG, links: 1 }] }, `${FAULTS}: "links" is not a list`],
  ...[[[0, 3]], [[0]], [[0, 1, 2]], [0]].map((links) =>
    [
      { flights: [], faults: [{ ...CLOG, links }] },
      `${FAULTS}: "links" is not a list of pairs of processes below 3`,
    ] as const
  ),
  [
    { flights: Array.from({ length: MAX_FLIGHTS + 1 }, () => FLIGHT) },
    `"flights" has more than 100000 entries`,
  ],
];

Deno.test("an invalid trace is refused in one line", () => {
  readNetworkTrace(JSON.stringify({ flights: [FLIGHT], faults: [PAUSE, CLOG] }), 3);
  for (const [value, message] of INVALID_TRACES) {
    assert.throws(() => readNetworkTrace(JSON.stringify(value), 3), { message });
  }
  assert.throws(() => readNetworkTrace("{", 3), new SyntaxError("Not JSON"));
});

longTest("more links than any simulation cuts are refused", () => {
  const clog = (links: number) =>
    `{"kind":"clog","at":1,"links":[${"[0,1],".repeat(links - 1)}[0,1]]}`;
  const text = `{"flights":[],"faults":[${clog(1_000_000)},${clog(1_000_001)}]}`;
  assert.throws(() => readNetworkTrace(text, 3), { message: "There are more than 2000000 links" });
});
