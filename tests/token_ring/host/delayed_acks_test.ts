import assert from "node:assert/strict";
import { ackDelayMs, DelayedAcks } from "../../../src/token_ring/host/delayed_acks.ts";
import type { TokenAck } from "../../../src/token_ring/protocol/messages.ts";
import { Waiter } from "../../waiter.ts";

/** Delayed acks, and the ones that were sent. */
class Acks implements Disposable {
  readonly sent: string[] = [];
  readonly #changed = new Waiter(() => `So far: ${this.sent}`);
  readonly acks = new DelayedAcks((to, { sequence }) => {
    this.sent.push(`${sequence} to ${to}`);
    this.#changed.notify();
  });

  /** Receives a token from `to`. */
  add(to: number, sequence: number): void {
    const ack: TokenAck = { type: "ack", epoch: 1, sequence };
    this.acks.add(to, ack, performance.now());
  }

  /** Resolves when the sent acks satisfy the condition. */
  async until(test: () => boolean): Promise<void> {
    await this.#changed.until(String(test), test);
  }

  [Symbol.dispose](): void {
    this.acks.close();
  }
}

Deno.test("of tokens that follow one another only the last is acknowledged", async () => {
  using all = new Acks();
  for (let sequence = 1; sequence <= 10; sequence++) all.add(2, sequence);
  assert.deepEqual(all.sent, []);
  await all.until(() => all.sent.length > 0);
  assert.deepEqual(all.sent, ["10 to 2"]);
  all.add(2, 11);
  await all.until(() => all.sent.length > 1);
  assert.deepEqual(all.sent, ["10 to 2", "11 to 2"]);
});

Deno.test("a node that sends no more tokens gets its ack while another node's tokens keep arriving", async () => {
  using all = new Acks();
  all.add(1, 5);
  // Another node replaces it as the predecessor, and is never silent.
  let sequence = 6;
  all.add(2, sequence++);
  const timer = setInterval(() => all.add(2, sequence++), 0);
  // If the machine stalls briefly, the other node gets some acks too.
  await all.until(() => all.sent.includes("5 to 1"));
  clearInterval(timer);
  await all.until(() => all.sent.includes(`${sequence - 1} to 2`));
  assert.equal(all.sent.filter((ack) => ack.endsWith(" to 1")).length, 1);
});

Deno.test("flushing sends all pending acks immediately", () => {
  using all = new Acks();
  all.add(1, 5);
  all.add(2, 7);
  all.acks.flush();
  assert.deepEqual(all.sent, ["5 to 1", "7 to 2"]);
  all.acks.flush();
  assert.equal(all.sent.length, 2);
});

Deno.test("an ack waits longer only if the token is likely to return before it is retransmitted", () => {
  assert.deepEqual([1, 19, 20, Infinity].map(ackDelayMs), [10, 10, 5, 5]);
});
