import assert from "node:assert/strict";
import type { Rumor } from "../../../src/gossip/protocol/messages.ts";
import { RumorStore, toRumorKey } from "../../../src/gossip/protocol/rumor_store.ts";

function rumor(seq: number, text = "word"): Rumor {
  return { origin: "ada", run: 1, seq, text, wantsReceipt: false, hops: 1 };
}

Deno.test("rumors are stored in order of arrival", () => {
  const store = new RumorStore(10, 1_000_000);
  for (const seq of [3, 1, 2]) assert.deepEqual(store.add(rumor(seq)), []);
  assert.deepEqual([...store.all].map(({ seq }) => seq), [3, 1, 2]);
  assert.equal(store.get(toRumorKey(rumor(1)))?.text, "word");
  assert.equal(store.get(toRumorKey(rumor(9))), undefined);
});

Deno.test("beyond the count limit, the oldest rumors are evicted", () => {
  const store = new RumorStore(3, 1_000_000);
  for (const seq of [1, 2, 3]) store.add(rumor(seq));
  assert.deepEqual(store.add(rumor(4)), [toRumorKey(rumor(1))]);
  assert.deepEqual([...store.all].map(({ seq }) => seq), [2, 3, 4]);
  assert.equal(store.size, 3);
});

Deno.test("beyond the byte limit, the oldest rumors are evicted and their bytes are freed", () => {
  const store = new RumorStore(1000, 3000);
  for (const seq of [1, 2, 3, 4]) store.add(rumor(seq));
  const large = rumor(5, "x".repeat(1000));
  assert.deepEqual(store.add(large), [toRumorKey(rumor(1))]);
  for (let seq = 6; seq < 30; seq++) store.add(rumor(seq));
  assert.equal(store.get(toRumorKey(large)), undefined);
  assert.ok(store.size >= 10);
});

Deno.test("a rumor larger than the whole store isn't stored", () => {
  const store = new RumorStore(10, 1000);
  assert.deepEqual(store.add(rumor(1, "x".repeat(1000))), [toRumorKey(rumor(1))]);
  assert.equal(store.size, 0);
});

Deno.test("beyond the process limit, the least recently heard process loses all its rumors", () => {
  const store = new RumorStore(100, 1_000_000, 3);
  const of = (run: number, seq: number) => ({ ...rumor(seq), run });
  for (const [run, seq] of [[1, 1], [2, 1], [2, 2], [3, 1], [1, 2]]) store.add(of(run!, seq!));
  assert.deepEqual(store.add(of(4, 1)), [toRumorKey(of(2, 1)), toRumorKey(of(2, 2))]);
  assert.deepEqual([...store.all].map(({ run, seq }) => `${run}:${seq}`), [
    "1:1",
    "3:1",
    "1:2",
    "4:1",
  ]);
  // A process without stored rumors no longer counts.
  const small = new RumorStore(2, 1_000_000, 2);
  for (const run of [1, 2, 3]) small.add(of(run, 1));
  assert.deepEqual([...small.all].map(({ run }) => run), [2, 3]);
});

Deno.test("a rumor that replaces one with its ID takes no further room", () => {
  const store = new RumorStore(10, 300);
  store.add(rumor(1, "forged"));
  assert.deepEqual(store.add(rumor(1)), []);
  assert.equal(store.get(toRumorKey(rumor(1)))?.text, "word");
});
