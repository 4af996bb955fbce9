import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import { computeStaleTimes, SET_SCHEMAS } from "../../../src/tester/checkers/sets.ts";
import { effort } from "../../effort.ts";
import { Script } from "./scripted.ts";

const READ = { type: "read" };
const add = (element: number) => ({ type: "add", element });

Deno.test("a transaction that reads 0 from an empty key gets advice about null", () => {
  const { reason } = new Script()
    .ask(0, { type: "txn", txn: [["r", 3, null]] }, { txn: [["r", 3, 0]] })
    .check("txn-rw-register");
  assert.equal(reason!.sentence, "T1 read 0 from key 3, which no transaction had written");
  assert.match(reason!.advice!, /^A key without a value must be read as null\. /);
});

Deno.test("ids are compared as JSON values", () => {
  const ids = (one: unknown, other: unknown) =>
    new Script().ask(0, { type: "generate" }, { id: one }).ask(1, { type: "generate" }, {
      id: other,
    })
      .verdict("unique-ids");
  assert.equal(ids(1, "1"), "right");
  assert.match(
    ids({ a: 1, b: 2 }, { b: 2, a: 1 }),
    /^uniqueness: n0 issued .* n1 issued it too/,
  );
});

Deno.test("a set may or may not have indeterminate elements, but all nodes must agree", () => {
  const ending = (one: number[], other: number[]) =>
    new Script().ask(0, add(1)).ask(0, add(2), null).ask(0, add(3), 11).finally()
      .ask(0, READ, { value: one }).ask(1, READ, { value: other }).verdict("g-set");
  assert.equal(ending([1], [1]), "right");
  assert.equal(ending([1, 2], [2, 1]), "right");
  assert.match(ending([1, 2], [2, 1, 1]), /^uniqueness: n1 showed 1 twice/);
  assert.match(ending([1], []), /^validity: n0 acknowledged 1 at 0.015 s, but n1 is missing it/);
  assert.match(ending([1, 2], [1]), /^agreement: n0 showed 2 .* but n1 is missing it/);
  assert.match(ending([1, 3], [1, 3]), /^integrity: n0 showed 3 .* refused it with error 11/);
  assert.match(ending([1, 4], [1, 4]), /^integrity: n0 showed 4 .* no client had added/);
});

Deno.test("losing a crashed node's writes is a violation only if the program is uniform", () => {
  const script = new Script().ask(0, add(1)).ask(1, add(2)).crash(0).finally()
    .ask(1, READ, { value: [2] });
  assert.equal(script.verdict("g-set"), "right");
  assert.match(script.verdict("g-set", { uniform: true }), /^validity: n0 acknowledged 1/);
});

Deno.test("a node that answers no final read fails", () => {
  const script = new Script().ask(0, add(1)).finally().ask(0, READ, { value: [1] }).ask(
    1,
    READ,
    null,
  );
  assert.match(script.verdict("g-set"), /^validity: n1 answered no read/);
});

Deno.test("an element is stale until the start of the last read that misses it", () => {
  const { record } = new Script().ask(0, add(1)).ask(1, READ, { value: [] }).ask(0, add(2))
    .ask(0, READ, { value: [1, 2] }).ask(2, READ, { value: [2] }).ask(2, READ, { value: [1, 2] });
  assert.deepEqual(computeStaleTimes(record, SET_SCHEMAS["g-set"]), [35, 0]);
});

Deno.test("a counter may end with exactly the sums that its indeterminate adds allow", () => {
  for (let seed = 0; seed < effort(60); seed++) {
    const random = new Random(seed);
    const open = Array.from({ length: random.below(9) }, () => [-4, 3, 3, 5][random.below(4)]!);
    const sums = open.reduce((all, delta) => all.flatMap((sum) => [sum, sum + delta]), [7]);
    for (let value = -30; value <= 50; value++) {
      const script = new Script().ask(0, { type: "add", delta: 7 }).ask(0, {
        type: "add",
        delta: 1,
      }, 11);
      for (const delta of open) script.ask(1, { type: "add", delta }, null);
      const verdict = script.finally().ask(0, READ, { value }).verdict("pn-counter");
      assert.equal(verdict === "right", sums.includes(value), `${open}: ${value}`);
    }
  }
});

Deno.test("counters that end with different possible sums don't agree", () => {
  const script = new Script().ask(0, { type: "add", delta: 1 }).ask(
    0,
    { type: "add", delta: 2 },
    13,
  )
    .finally().ask(0, READ, { value: 3 }).ask(1, READ, { value: 1 });
  assert.match(script.verdict("g-counter"), /^agreement: .* n0 shows 3, and n1 shows 1$/);
});

const send = (msg: number) => ({ type: "send", key: "0", msg });
const poll = (from: number) => ({ type: "poll", offsets: { 0: from } });
const msgs = (...entries: number[][]) => ({ msgs: { 0: entries } });

/** The messages 1 and 2 are at the offsets 10 and 20; 3 may be somewhere, and 4 isn't. */
function log(): Script {
  return new Script().ask(0, send(1), { offset: 10 }).ask(0, send(2), { offset: 20 })
    .ask(1, send(3), null).ask(1, send(4), 30);
}

Deno.test("a log may have gaps in its offsets, and polls may be short and stale", () => {
  const script = log().ask(1, poll(0), { msgs: null }).ask(1, poll(0), msgs([10, 1]))
    .ask(2, poll(11), msgs([20, 2], [21, 3])).finally()
    .ask(0, poll(0), msgs([10, 1], [20, 2])).ask(0, poll(21), msgs([21, 3]));
  assert.equal(script.verdict("kafka"), "right");
});

const LIST = { type: "list_committed_offsets", keys: ["0"] };
const COMMIT = { type: "commit_offsets", offsets: { 0: 10 } };

const WRONG_LOGS: [script: Script, verdict: RegExp][] = [
  [log().ask(1, poll(21), msgs([21, 9])), /^integrity: .* no client sent it there/],
  [log().ask(1, poll(21), msgs([21, 4])), /^integrity: .* refused it with error 30/],
  [log().ask(1, poll(21), msgs([21, 2])), /^integrity: one message has two offsets/],
  [log().ask(1, poll(20), msgs([20, 3])), /^uniqueness: one offset has two messages/],
  [log().ask(1, poll(0), msgs([20, 2], [10, 1])), /^order: .* after offset 20/],
  [log().ask(1, poll(11), msgs([10, 1])), /^order: .* asked to start at 11/],
  [log().ask(0, send(5), { offset: 15 }), /^order: .* next message at 15/],
  [log().ask(0, send(5), null).ask(1, poll(11), msgs([16, 5])), /^order: .* next message at 16/],
  [
    log().ask(1, { type: "poll", offsets: {} }, msgs([10, 1], [21, 3])),
    /^completeness: n0 put 2 at offset 20/,
  ],
  [log().ask(1, poll(0), msgs([20, 2])), /^completeness: n0 put 1 at offset 10 .* n1 omitted it/],
  [
    log().ask(1, COMMIT).ask(2, LIST, { offsets: { 0: 21 } }),
    /^resumption: .* committed offset 20/,
  ],
  [
    log().finally().ask(1, poll(0), msgs([10, 1])),
    /^validity: n0 put 2 .* no poll of n1 returns it/,
  ],
];

for (const [script, verdict] of WRONG_LOGS) {
  Deno.test(`a log is caught with ${verdict.source}`, () => {
    assert.match(script.verdict("kafka"), verdict);
  });
}

Deno.test("a committed offset may be the last one that was processed, or the next one", () => {
  for (const listed of [0, 10, 11, 20]) {
    const script = log().ask(1, COMMIT).ask(2, LIST, { offsets: { 0: listed } });
    assert.equal(script.verdict("kafka"), "right");
  }
});

Deno.test("a missing key or a failed precondition is checked like any other answer", () => {
  const written = () => new Script().ask(0, { type: "write", key: 0, value: 1 });
  const result = { outcome: "ok" };
  assert.match(
    written().ask(1, { type: "read", key: 0 }, 20, result).verdict("lin-kv"),
    /^linearizability: c1@n1 found nothing at key:0 .* but c0@n0 had written 1/,
  );
  const cas = (from: number) => written().ask(1, { type: "cas", key: 0, from, to: 2 }, 22, result);
  assert.equal(cas(5).verdict("lin-kv"), "right");
  assert.match(cas(1).verdict("lin-kv"), /^linearizability: .* c1@n1 found that key:0 isn't 1/);
});

const multicast = (message: string) => ({ type: "multicast", message });

Deno.test("an order is checked only if it is claimed", () => {
  const script = new Script().ask(0, multicast("n0:1")).ask(0, multicast("n0:2"));
  for (const node of [0, 1, 2]) script.deliver(node, "n0:2", "n0:1");
  assert.match(script.verdict("multicast", { order: ["total"] }), /^total: no two nodes/);
  assert.equal(
    script.verdict("multicast", { order: ["causal", "total"] }),
    "fifo: n0 delivered n0:2 before n0:1, which n0 multicast earlier",
  );
});

Deno.test("only deliveries before a multicast's request are its causes", () => {
  const ending = (script: Script) =>
    script.deliver(0, "n0:1", "n1:1").deliver(1, "n1:1").deliver(2, "n1:1", "n0:1")
      .verdict("multicast", { order: ["causal"] });
  const begun = () => new Script().ask(0, multicast("n0:1"));
  assert.equal(ending(begun().ask(1, multicast("n1:1")).deliver(1, "n0:1")), "right");
  assert.match(
    ending(begun().deliver(1, "n0:1").ask(1, multicast("n1:1"))),
    /^causal: n2 delivered/,
  );
});

Deno.test("what a crashed node delivered binds the others only if the order is uniform", () => {
  const begun = () => new Script().ask(0, multicast("n0:1")).ask(1, multicast("n1:1"));
  const alone = begun().deliver(0, "n0:1").crash(0).deliver(1, "n1:1").deliver(2, "n1:1");
  const other = begun().deliver(0, "n0:1", "n1:1").crash(0)
    .deliver(1, "n1:1", "n0:1").deliver(2, "n1:1", "n0:1");
  for (const [script, property] of [[alone, /^agreement: /], [other, /^total: /]] as const) {
    assert.equal(script.verdict("multicast"), "right");
    assert.match(script.verdict("multicast", { uniform: true }), property);
  }
  const twice = begun().deliver(0, "n0:1", "n0:1").crash(0);
  assert.equal(twice.verdict("multicast"), "integrity: n0 delivered n0:1 twice");
});

Deno.test("a multicast that was refused is no gap, and must not be delivered", () => {
  const script = new Script().ask(0, multicast("n0:1"), 11).ask(0, multicast("n0:2"), 13)
    .ask(0, multicast("n0:3"));
  for (const node of [0, 1, 2]) script.deliver(node, "n0:3");
  assert.equal(script.verdict("multicast", { order: ["fifo"] }), "right");
  assert.match(script.deliver(1, "n0:1").verdict("multicast"), /^integrity: .* n0 never multicast/);
  assert.match(script.deliver(1, 7).verdict("multicast"), /^integrity: n1 delivered 7 /);
});

Deno.test("a cas that finds no key is checked like a read", () => {
  const script = new Script().ask(0, { type: "write", key: 0, value: 1 })
    .ask(1, { type: "cas", key: 0, from: 5, to: 2 }, 20, { outcome: "ok" });
  assert.match(script.verdict("lin-kv"), /^linearizability: c1@n1 found nothing at key:0/);
});

Deno.test("log entries that only a crashed node returned may be lost", () => {
  const script = new Script().ask(0, send(1), null).ask(0, poll(0), msgs([5, 1])).crash(0)
    .ask(1, send(2), { offset: 0 }).finally().ask(1, poll(0), msgs([0, 2], [1, 1]));
  assert.equal(script.verdict("kafka"), "right");
  assert.match(
    script.verdict("kafka", { uniform: true }),
    /^integrity: one message has two offsets/,
  );
});

Deno.test("a crashed node's last send may take the place of its lost ones", () => {
  const script = new Script().ask(0, send(1), { offset: 5 }).ask(0, send(2), null).crash(0)
    .finally().ask(1, poll(0), msgs([0, 2]));
  assert.equal(script.verdict("kafka"), "right");
});

Deno.test("a crashed node's delivery proves no multicast, but is a cause of its own messages", () => {
  const unsure = new Script().ask(0, multicast("n0:1"), 13).deliver(1, "n0:1").crash(1)
    .ask(0, multicast("n0:2")).deliver(0, "n0:2").deliver(2, "n0:2");
  assert.equal(unsure.verdict("multicast", { order: ["causal"] }), "right");
  const answer = new Script().ask(0, multicast("n0:1")).deliver(1, "n0:1").ask(1, multicast("n1:1"))
    .crash(1).deliver(0, "n0:1", "n1:1").deliver(2, "n1:1", "n0:1");
  assert.match(
    answer.verdict("multicast", { order: ["causal"] }),
    /^causal: n2 delivered n1:1 before/,
  );
});

Deno.test("without faults, a request may fail only in a conflict", () => {
  const write = (key) => ({ type: "write", key, value: 1 });
  const overlapping = (otherKey) =>
    new Script().ask(0, write(1)).ask(0, write(1), 11, { answeredAt: 35 }).ask(1, write(otherKey))
      .verdict("lin-kv", { availability: null });
  assert.equal(overlapping(1), "right");
  assert.match(overlapping(2), /^availability: 1 of 3/);
  const txn = { type: "txn", txn: [["r", 1, null]] };
  // The first transaction is answered at 15 ms.
  const aborting = (code, requestedAt) =>
    new Script().ask(0, txn, txn).ask(0, txn, code, { requestedAt, answeredAt: requestedAt + 1 })
      .verdict("txn-rw-register", { availability: null });
  assert.equal(aborting(30, 20), "right");
  assert.match(aborting(11, 20), /^availability: 1 of 2/);
  assert.match(aborting(30, 100), /^availability: 1 of 2/);
});

Deno.test("without faults, only one short outage that ends may be an election", () => {
  // Each letter is a request: one that succeeds, is refused, or is queued and succeeds late.
  const verdictOf = (...outcomesByNode) => {
    const script = new Script();
    for (const [node, outcomes] of outcomesByNode.entries()) {
      for (const [key, outcome] of [...outcomes].entries()) {
        const more = outcome === "q" ? { answeredAt: 1000 } : {};
        script.ask(node, { type: "write", key, value: 1 }, outcome === "r" ? 11 : {}, more);
      }
    }
    return script.check("lin-kv", { availability: null }).verdict;
  };
  assert.equal(verdictOf("ssrrss", "srs"), "inconclusive");
  assert.equal(verdictOf("ssrqrs"), "inconclusive");
  assert.equal(verdictOf("srsrss"), "wrong");
  assert.equal(verdictOf("ssssrr"), "wrong");
  assert.equal(verdictOf("sr" + "s".repeat(600), "srs"), "wrong");
});

Deno.test("a set's later checks see late answers and late refusals", () => {
  const script = new Script().ask(0, { type: "add", element: 1 }, null)
    .ask(0, { type: "add", element: 2 }).ask(1, { type: "read" }, null)
    .ask(0, { type: "read" }, { value: [1, 2] });
  assert.equal(script.verdict("g-set"), "right");
  Object.assign(script.requests[2], { outcome: "ok", answer: { value: [2, 2] }, answeredAt: 50 });
  assert.match(script.verdict("g-set"), /^uniqueness: n1 showed 2 twice/);
  Object.assign(script.requests[0], { outcome: "failed", answer: { code: 11 }, answeredAt: 60 });
  assert.match(script.verdict("g-set"), /^integrity: n0 showed 1 .* refused/);
});
