import assert from "node:assert/strict";
import type { Rumor } from "../../../src/gossip/protocol/messages.ts";
import { packRumors, RequestedRumors } from "../../../src/gossip/protocol/rumor_packer.ts";

function rumor(seq: number, length: number): Rumor {
  const text = "x".repeat(length);
  return { origin: "ada", run: 1, seq, text, wantsReceipt: true, hops: 1 };
}

/** What is in each message: its type, and the numbers of its rumors. */
function packed(lengths: readonly number[]): string[] {
  const rumors = lengths.map((length, i) => rumor(i + 1, length));
  return packRumors(rumors).map(({ type, rumors }) =>
    `${type} ${rumors.map(({ seq }) => seq).join(" ")}`
  );
}

Deno.test("no rumors make no message", () => {
  assert.deepEqual(packed([]), []);
});

Deno.test("small rumors go together as long as a datagram has room for them", () => {
  assert.deepEqual(packed([10, 10, 10]), ["push 1 2 3"]);
  assert.deepEqual(packed([590, 10, 10]), ["push 1 2 3"]);
  assert.deepEqual(packed([600, 300, 300, 100]), ["push 1", "push 2 3", "push 4"]);
});

Deno.test("a rumor that doesn't fit into a datagram goes alone", () => {
  assert.deepEqual(packed([10, 3000, 10]), ["push 1", "push 2", "push 3"]);
});

Deno.test("large rumors are offered together, without their texts", () => {
  assert.deepEqual(packed([10, 5000, 10, 1_000_000]), ["offer 2 4", "push 1 3"]);
  const [offer] = packRumors([rumor(1, 5000)]);
  assert.deepEqual(offer, { type: "offer", rumors: [{ origin: "ada", run: 1, seq: 1 }] });
});

Deno.test("a hundred offers need several messages", () => {
  const messages = packRumors(Array.from({ length: 100 }, (_, i) => rumor(i, 5000)));
  assert.ok(messages.length > 1 && messages.length < 10);
  assert.equal(messages.flatMap(({ rumors }) => rumors).length, 100);
});

Deno.test("a requested rumor isn't requested again before its timeout", () => {
  const wanted = new RequestedRumors();
  assert.equal(wanted.tryRequest("a", 0), true);
  assert.equal(wanted.tryRequest("a", 2999), false);
  assert.equal(wanted.tryRequest("b", 2999), true);
  assert.equal(wanted.tryRequest("a", 3000), true, "it has not come");
  assert.equal(wanted.tryRequest("a", 5999), false);
  wanted.markReceived("a");
  assert.equal(wanted.tryRequest("a", 5999), true);
});

Deno.test("beyond the limit, the oldest request is forgotten", () => {
  const wanted = new RequestedRumors();
  for (let i = 0; i <= 1000; i++) wanted.tryRequest(String(i), i);
  assert.equal(wanted.tryRequest("1", 1001), false);
  assert.equal(wanted.tryRequest("0", 1001), true);
});
