import assert from "node:assert/strict";
import { type Frame, FrameKind } from "../../../../src/multicast/protocol/frame.ts";
import { ReceiveRateLimiter } from "../../../../src/multicast/protocol/transport/flow_control.ts";

const SELF = 0;

/**
 * Simulates a process whose receive buffer delays datagrams by `waitMs`, with the given senders'
 * bytes per millisecond. Returns the limits that it advertised, in bytes per millisecond.
 */
function simulate(waitMs: number, rates: readonly number[], ms = 2000): number[] {
  const advertised: number[] = [];
  let answerAt = Infinity;
  let now = 0;
  const limiter = new ReceiveRateLimiter(SELF, rates.length, {
    send(to: number, { kind, probeTarget }: Frame) {
      assert.deepEqual([to, kind, probeTarget], [SELF, FrameKind.mtuProbe, SELF]);
      answerAt = now + 2 * waitMs;
    },
    multicast({ kind, bytesPerSecond }: Frame) {
      assert.equal(kind, FrameKind.rateLimit);
      advertised.push(bytesPerSecond / 1000);
    },
  });
  for (; now < ms; now++) {
    for (const [q, rate] of rates.entries()) {
      if (rate > 0) limiter.add(q, [new Uint8Array(Math.max(0, rate - 16))]);
    }
    if (now >= answerAt) {
      answerAt = Infinity;
      limiter.receiveProbe(now);
    }
    limiter.tick(now);
  }
  return advertised;
}

Deno.test("a busy process limits senders to one and a half times the average rate", () => {
  const advertised = simulate(20, [0, 8000, 1000, 3000]);
  assert.ok(advertised.length > 10);
  assert.ok(Math.abs(advertised.at(-1)! - 1.5 * 4000) < 200, `${advertised.at(-1)}`);
});

Deno.test("nearly idle senders aren't counted, and a single sender is never limited", () => {
  assert.ok(simulate(20, [0, 8000, 100]).at(-1)! > 11_000);
});

Deno.test("a process without queueing delay sets no limit", () => {
  assert.deepEqual(simulate(1, [0, 8000, 1000]), []);
  assert.deepEqual(simulate(20, [0, 5, 5]), [], "too little to measure");
});
