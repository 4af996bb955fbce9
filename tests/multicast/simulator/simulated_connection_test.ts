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
function sendThrough(fate: ConnectionFate, cutUntilMs = 0, datagramBytes = 1) {
  const time = new VirtualTime();
  const received: number[] = [];
  let delayMs = 20;
  let lastArrivalMs = 0;
  const send = (_bytes, arrive) => {
    if (time.nowMs < 500 || time.nowMs >= cutUntilMs) time.after(delayMs, arrive);
  };
  const connection = new SimulatedConnection(time, new Random([1]), [fate], {
    delayMs: () => delayMs,
    send,
    sendAck: send,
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
  time.at(500, () => {
    for (const i of SENT) {
      connection.send(frameBody(new Uint8Array(datagramBytes).fill(i)));
      delayMs--;
    }
  });
  while (time.nowMs < 60_000 && time.step());
  return { state: connection.state, received, lastArrivalMs };
}

Deno.test("an open connection delivers everything in order, even through a partition", () => {
  const { state, received, lastArrivalMs } = sendThrough("healthy");
  assert.deepEqual({ state, received }, { state: "open", received: SENT });
  assert.ok(lastArrivalMs <= 520, `${lastArrivalMs}`);
  for (const { received, lastArrivalMs } of [sendThrough("healthy", 900), sendThrough("slow")]) {
    assert.deepEqual(received, SENT);
    assert.ok(lastArrivalMs > 900, `${lastArrivalMs}`);
  }
});

Deno.test("a connection that fails delivers a prefix, and only a stalled one stays open", () => {
  for (const fate of ["refused", "unanswered", "stalled", "reset"] as const) {
    const { state, received } = sendThrough(fate);
    assert.equal(state, fate === "stalled" ? "open" : "closed", fate);
    assert.deepEqual(received, SENT.slice(0, Math.min(received.length, 7)), fate);
  }
});

Deno.test("a black hole passes small packets, and stalls a connection with a full one", () => {
  assert.deepEqual(sendThrough("black-hole").received, SENT);
  assert.deepEqual(sendThrough("healthy", 0, 2000).received, SENT);
  const { state, received } = sendThrough("black-hole", 0, 2000);
  assert.deepEqual({ state, received }, { state: "open", received: [] });
});

Deno.test("a connection is no faster than its link, with a queue or a policer", () => {
  for (const isPoliced of [false, true]) {
    const { hits } = CARRIER_COVERAGE.tcpChosen;
    const result = simulateOrder({
      ...CALM,
      processes: 2,
      messages: 500,
      payloadBytes: 1000,
      intervalMaxMs: 0,
      bytesPerSecond: 200_000,
      isPoliced,
      connectionFates: ["healthy"],
    });
    assert.deepEqual(findViolations("lamport", result), []);
    assert.ok(CARRIER_COVERAGE.tcpChosen.hits > hits);
    assert.ok(result.virtualMs > 2200, `${result.virtualMs} ms`);
  }
});

const REACHED_POINTS = {
  healthy: ["tcpChosen"],
  refused: ["tcpFailed"],
  unanswered: [],
  slow: ["tcpTooSlow", "rewound"],
  stalled: ["tcpTooSlow", "rewound"],
  reset: ["tcpFailed", "rewound"],
  "black-hole": ["tcpTooSlow", "rewound"],
} as const;

for (const fate of Object.keys(REACHED_POINTS) as ConnectionFate[]) {
  Deno.test(`a backlog is delivered without a view change when connections are ${fate}`, () => {
    const points = REACHED_POINTS[fate].map((name) => CARRIER_COVERAGE[name]);
    const previousHits = points.map(({ hits }) => hits);
    for (let seed = 1; seed <= effort(2); seed++) {
      const result = simulateOrder({
        ...CALM,
        seed,
        messages: 300,
        intervalMaxMs: 0,
        payloadBytes: 1300,
        sharedBufferBytes: 16_384,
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
