import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import { frameBody } from "../../../src/codec/framing.ts";
import { CARRIER_COVERAGE } from "../../../src/multicast/protocol/coverage.ts";
import { simulateOrder } from "../../../src/multicast/simulator/order_simulation.ts";
import {
  type ConnectionFate,
  SimulatedConnection,
} from "../../../src/multicast/simulator/simulated_connection.ts";
import { NO_FAULTS } from "../../../src/simulation/simulator/faults.ts";
import { VirtualTime } from "../../../src/simulation/simulator/virtual_time.ts";
import { effort } from "../../effort.ts";
import { CALM, findViolations } from "./runs.ts";

const SENT = Array.from({ length: 20 }, (_, i) => i);

/** Sends `SENT` at 100 ms, over a path whose delay shrinks meanwhile. */
function sendThrough(fate: ConnectionFate, cutUntilMs = 0) {
  const time = new VirtualTime();
  const received: number[] = [];
  let delayMs = 20;
  let lastArrivalMs = 0;
  const connection = new SimulatedConnection(time, new Random([1]), [fate], {
    delayMs: () => delayMs,
    isCut: () => time.nowMs > 100 && time.nowMs < cutUntilMs,
    runAtReceiver: (action) => {
      action();
      return true;
    },
    accept: () => true,
    receive: (datagram) => {
      received.push(datagram[0]!);
      lastArrivalMs = time.nowMs;
    },
  });
  time.at(100, () => {
    for (const i of SENT) {
      connection.send(frameBody(Uint8Array.of(i)));
      delayMs--;
    }
  });
  while (time.step());
  return { state: connection.state, received, lastArrivalMs };
}

Deno.test("an open connection delivers everything in order, even through a partition", () => {
  assert.deepEqual(sendThrough("healthy"), { state: "open", received: SENT, lastArrivalMs: 120 });
  for (const { received, lastArrivalMs } of [sendThrough("healthy", 500), sendThrough("slow")]) {
    assert.deepEqual(received, SENT);
    assert.ok(lastArrivalMs > 500, `${lastArrivalMs}`);
  }
});

Deno.test("a connection that fails delivers a prefix, and only a stalled one stays open", () => {
  for (const fate of ["refused", "unanswered", "stalled", "reset"] as const) {
    const { state, received } = sendThrough(fate);
    assert.equal(state, fate === "stalled" ? "open" : "closed", fate);
    assert.deepEqual(received, SENT.slice(0, Math.min(received.length, 7)), fate);
  }
});

const REACHED_POINTS = {
  healthy: ["tcpChosen"],
  refused: ["tcpFailed"],
  unanswered: [],
  slow: ["tcpTooSlow", "rewound"],
  stalled: ["tcpTooSlow", "rewound"],
  reset: ["tcpFailed", "rewound"],
} as const;

for (const fate of Object.keys(REACHED_POINTS) as ConnectionFate[]) {
  Deno.test(`a backlog is delivered without a view change when connections are ${fate}`, () => {
    const points = REACHED_POINTS[fate].map((name) => CARRIER_COVERAGE[name]);
    const previousHits = points.map(({ hits }) => hits);
    for (let seed = 1; seed <= effort(2); seed++) {
      const result = simulateOrder({
        ...CALM,
        seed,
        messages: 100,
        intervalMaxMs: 0,
        sharedBufferBytes: 256,
        failureTimeoutMs: 200,
        faults: { ...NO_FAULTS, delayMinMs: 15, delayMeanMs: 15 },
        connectionFates: [fate],
      });
      assert.deepEqual(findViolations("lamport", result), [], `seed ${seed}`);
      assert.equal(result.faults.views, 0, `seed ${seed}`);
    }
    for (const [i, { hits, what }] of points.entries()) assert.ok(hits > previousHits[i]!, what);
  });
}

Deno.test("connections don't change a run without a backlog", () => {
  const { traceHash } = simulateOrder({ ...CALM, connectionFates: ["reset"] });
  assert.equal(traceHash, simulateOrder(CALM).traceHash);
});
