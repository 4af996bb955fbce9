import assert from "node:assert/strict";
import { RateLimit } from "../../../../src/multicast/protocol/transport/rate_limit.ts";

/** A sender that offers 5,000 bytes per millisecond, and retransmits what is lost. */
class Sender {
  limit = new RateLimit();
  now = 0;
  deliveredBytes = 0;

  /** Returns the bytes sent. `carry` says how many of a millisecond's bytes arrive. */
  run(ms: number, carry: (bytes: number) => number) {
    let sentBytes = 0;
    for (let i = 0; i < ms; i++) {
      const bytes = Math.min(5000, this.limit.rate);
      sentBytes += bytes;
      this.deliveredBytes += carry(bytes);
      this.limit.onRetransmitted(bytes - carry(bytes), ++this.now);
      this.limit.onLoss(bytes - carry(bytes));
      this.limit.onAcked(this.deliveredBytes);
      this.limit.update(this.deliveredBytes, 0.2, this.now);
    }
    return sentBytes;
  }
}

Deno.test("a sender follows a bottleneck, and is unlimited again soon after it has gone", () => {
  const sender = new Sender();
  const sentBytes = sender.run(10_000, (bytes) => Math.min(bytes, 100));
  assert.ok(
    sender.deliveredBytes > 950_000 && sentBytes < 2 * sender.deliveredBytes,
    `${sentBytes}`,
  );
  sender.run(2000, (bytes) => bytes);
  assert.equal(sender.limit.rate, Infinity);
});

Deno.test("a random loss of 30% sets no limit", () => {
  assert.equal(new Sender().run(1000, (bytes) => 0.7 * bytes), 5_000_000);
});

Deno.test("a single burst of retransmissions after an outage on a long path sets no limit", () => {
  const limit = new RateLimit();
  limit.onLoss(48_000);
  limit.onRetransmitted(48_000, 10_000);
  limit.update(0, 100, 10_000);
  assert.equal(limit.rate, Infinity);
});

Deno.test("a limit expires while the sender is idle", () => {
  const sender = new Sender();
  sender.run(1000, (bytes) => Math.min(bytes, 10));
  assert.ok(sender.limit.isActive);
  sender.limit.update(sender.deliveredBytes, 0.2, 60_000);
  assert.ok(!sender.limit.isActive);
});
