import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import { createServices } from "../../../src/tester/protocol/services.ts";

const services = (seed = 1) => createServices(new Random(seed));

Deno.test("lin-kv reads, writes and compares, with any JSON for keys and values", () => {
  const store = services()["lin-kv"];
  const ask = (body) => store(body, "n0");
  const key = { a: 1, b: [2] };
  assert.equal(ask({ type: "read", key }).code, 20);
  assert.equal(ask({ type: "cas", key, from: 1, to: 2 }).code, 20);
  const create = { type: "cas", key, from: 0, to: { x: 1, y: 2 }, create_if_not_exists: true };
  assert.equal(ask(create).type, "cas_ok");
  assert.equal(ask(create).code, 22);
  assert.equal(ask({ type: "cas", key, from: { y: 2, x: 1 }, to: null }).type, "cas_ok");
  assert.deepEqual(ask({ type: "read", key: { b: [2], a: 1 } }), { type: "read_ok", value: null });
  assert.equal(ask({ type: "write", key: 1, value: 5 }).type, "write_ok");
  assert.equal(ask({ type: "read", key: "1" }).code, 20);
  assert.equal(ask({ type: "delete", key }).code, 10);
});

Deno.test("seq-kv may be stale, but no node goes back, on any key, or misses its own write", () => {
  const store = services()["seq-kv"];
  const random = new Random(2);
  // Write i has the value i, so a read gives a lower bound on how many writes the node has seen.
  const keyOf = [-1];
  const reached = [0, 0, 0];
  let stale = 0;
  for (let i = 0; i < 5000; i++) {
    const node = random.below(3);
    const key = random.below(3);
    if (random.chance(0.3)) {
      store({ type: "write", key, value: reached[node] = keyOf.push(key) - 1 }, `n${node}`);
      continue;
    }
    const value = (store({ type: "read", key }, `n${node}`).value ?? 0) as number;
    assert.ok(value === 0 || keyOf[value] === key);
    assert.ok(value >= keyOf.lastIndexOf(key, reached[node]), `step ${i}`);
    if (value < keyOf.lastIndexOf(key)) stale++;
    reached[node] = Math.max(reached[node]!, value);
  }
  assert.ok(stale > 100, `${stale}`);
});

Deno.test("a cas of seq-kv that changes something compares with the latest value", () => {
  for (let seed = 0; seed < 50; seed++) {
    const store = services(seed)["seq-kv"];
    for (const value of [1, 2]) store({ type: "write", key: 0, value }, "n0");
    assert.equal(store({ type: "cas", key: 0, from: 1, to: 3 }, "n1").type, "error");
  }
});

Deno.test("lww-kv may miss even a node's own write, but ends with the last one", () => {
  const store = services()["lww-kv"];
  const read = () => store({ type: "read", key: 0 }, "n0").value;
  let missed = 0;
  for (let value = 1; value <= 100; value++) {
    store({ type: "write", key: 0, value }, "n0");
    if (read() !== value) missed++;
  }
  assert.ok(missed > 10);
  assert.deepEqual(new Set(Array.from({ length: 200 }, read).slice(100)), new Set([100]));
});
