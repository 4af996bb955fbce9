import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import { CubicWindow } from "../../../src/simulation/simulator/cubic_window.ts";
import { NO_FAULTS, zeroFaultCounts } from "../../../src/simulation/simulator/faults.ts";
import { SimulatedNetwork } from "../../../src/simulation/simulator/simulated_network.ts";
import { SEGMENT_BYTES, TcpFlow } from "../../../src/simulation/simulator/tcp_flow.ts";
import { VirtualTime } from "../../../src/simulation/simulator/virtual_time.ts";

/** 20 Mbit/s. */
const RATE = 2_500_000;

/** Connections over a path with a round trip of 40 ms, whose queue holds as much as the path. */
class Path {
  readonly time = new VirtualTime();
  readonly network: SimulatedNetwork;
  /** The bytes that each connection has delivered. */
  readonly bytes: number[];

  constructor(connections: number, lossRate = 0) {
    this.network = new SimulatedNetwork({
      size: 2,
      faults: { ...NO_FAULTS, delayMinMs: 20, delayMeanMs: 20, lossRate },
      links: null,
      capacity: { bytesPerSecond: RATE, queueBytes: RATE / 25, mtuBytes: 1500 },
      random: new Random(1),
      counts: zeroFaultCounts(),
    });
    this.bytes = new Array(connections).fill(0);
    for (let i = 0; i < connections; i++) {
      new TcpFlow({
        time: this.time,
        send: (bytes, arrive) => this.#send(0, 1, bytes, arrive),
        sendAck: (bytes, arrive) => this.#send(1, 0, bytes, arrive),
        onSegment: () => this.bytes[i]! += SEGMENT_BYTES,
      });
    }
  }

  /** Runs for `ms`, and returns the share of the rate that each connection used. */
  run(ms: number): number[] {
    const before = [...this.bytes];
    const end = this.time.nowMs + ms;
    while (this.time.nowMs < end) this.time.step();
    return this.bytes.map((bytes, i) => (bytes - before[i]!) / (RATE * ms / 1000));
  }

  #send(from: number, to: number, bytes: number, arrive: () => void): void {
    const now = Math.round(this.time.nowMs * 1000);
    this.network.transmit(from, to, now, (at) => this.time.at(at / 1000, arrive), 0, bytes);
  }
}

Deno.test("a connection fills a path within a second, and keeps it filled", () => {
  const path = new Path(1);
  path.run(1000);
  const [used] = path.run(20_000);
  assert.ok(used! > 0.97, `${used}`);
});

Deno.test("two connections share a path", () => {
  const path = new Path(2);
  path.run(10_000);
  const [one, other] = path.run(60_000);
  assert.ok(one! > 0.3 && other! > 0.3 && one! + other! > 0.97, `${one} and ${other}`);
});

Deno.test("random loss slows a connection down by the square-root law", () => {
  const path = new Path(1, 0.01);
  const [used] = path.run(60_000);
  // Mathis et al. 1997: 1.22 / sqrt(loss) segments in each round trip.
  const expected = 1.22 / Math.sqrt(0.01) * SEGMENT_BYTES / 0.04 / RATE;
  assert.ok(used! > 0.8 * expected && used! < 1.5 * expected, `${used}, not ${expected}`);
});

Deno.test("a connection recovers after a cut", () => {
  const path = new Path(1);
  path.run(5000);
  path.network.cut(0, 1);
  path.run(3000);
  path.network.restoreLink(0, 1);
  path.run(6000);
  const [used] = path.run(5000);
  assert.ok(used! > 0.9, `${used}`);
});

Deno.test("after a loss, the window recovers as the RFC specifies", () => {
  const window = new CubicWindow();
  while (window.segments < 1000) window.onAck(0, 0.1);
  window.onLoss();
  assert.equal(window.segments, 700);
  /** Acknowledges a window's worth in each round trip. */
  const run = (from: number, to: number) => {
    for (let at = from; at < to; at += 0.1) {
      for (let i = window.segments; i > 0; i--) window.onAck(at, 0.1);
    }
  };
  // K = cbrt(1000 * 0.3 / 0.4) = 9.09 seconds.
  run(0, 4.5);
  assert.ok(window.segments > 940 && window.segments < 980, `${window.segments}`);
  run(4.5, 9.1);
  assert.ok(Math.abs(window.segments - 1000) < 10, `${window.segments}`);
  run(9.1, 14.1);
  assert.ok(window.segments > 1040 && window.segments < 1070, `${window.segments}`);
});
