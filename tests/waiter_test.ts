import assert from "node:assert/strict";
import { inTime, poll, Waiter } from "./waiter.ts";

Deno.test("a waiter checks immediately, and then after each event", async () => {
  const waiter = new Waiter();
  assert.equal(await waiter.until("a number", () => 0), 0);
  let count = 0;
  const seen: number[] = [];
  const found = waiter.until("five", () => (seen.push(count), count >= 5 ? "five" : null));
  for (const more of [2, 1, 2]) {
    // What happens at once is looked at once, when it has happened.
    for (let i = 0; i < more; i++) (count++, waiter.notify());
    await Promise.resolve();
  }
  assert.equal(await found, "five");
  assert.deepEqual(seen, [0, 2, 3, 5]);
});

Deno.test("a failed wait reports the actual state", async () => {
  const waiter = new Waiter(() => "There is bread", 1);
  await assert.rejects(waiter.until("cake", () => false), {
    message: "After 1 ms there is no cake. There is bread",
  });
  const waiting = new Waiter(() => "There is bread");
  const found = waiting.until("cake", () => undefined);
  waiting.end();
  await assert.rejects(found, { message: "It ended without cake. There is bread" });
  await assert.rejects(waiting.until("tea", () => null), /It ended without tea/);
  assert.equal(await waiting.until("bread", () => true), true);
});

Deno.test("a timeout names what was awaited, and the line that waits", async () => {
  async function waitForCake() {
    await inTime(new Promise(() => {}), "cake", 1);
  }
  await assert.rejects(waitForCake, { message: /no cake$/, stack: /waitForCake/ });
  assert.equal(await inTime(Promise.resolve(undefined), "cake"), undefined);
  await assert.rejects(inTime(Promise.reject(new Error("burnt")), "cake"), /burnt/);
});

Deno.test("polling returns what it finds, and stops at its deadline", async () => {
  let calls = 0;
  assert.equal(await poll("a third call", () => ++calls === 3 && 0), 0);
  const never = () => void calls++;
  await assert.rejects(poll(() => `cake in ${calls} calls`, never, 0, 5), /no cake in \d+ calls/);
  const callsAtTimeout = calls;
  await assert.rejects(poll("answer", () => new Promise(() => {}), 0, 5), /no answer/);
  assert.equal(calls, callsAtTimeout);
});
