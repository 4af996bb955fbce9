import assert from "node:assert/strict";
import { EMPTY_FAULT_PLAN } from "../../../src/base/fault_plan.ts";
import { formatHistory } from "../../../src/tester/host/jepsen_history.ts";
import type { Message } from "../../../src/tester/protocol/messages.ts";
import { parseLine } from "../../../src/tester/wire/node_lines.ts";
import { Script } from "../checkers/scripted.ts";

/** Returns the history's lines without their index, time and node. */
function lines({ record }, workload): string[] {
  return [...formatHistory(record, workload)].join("").trimEnd().split("\n").map((line, index) => {
    assert.match(line, RegExp(`^\\{:index ${index}, :time \\d+, :type .*\\}$`));
    return line.replace(/^.*?:type /, "").replace(/, :node "n\d"/, "").slice(0, -1);
  });
}

Deno.test("lin-kv's values are pairs, and a missing key is read as nil", () => {
  const script = new Script()
    .ask(0, { type: "read", key: 1 }, 20, { outcome: "ok" })
    .ask(0, { type: "write", key: 1, value: 0 })
    .ask(0, { type: "cas", key: 1, from: 2, to: 3 }, 22, { outcome: "ok" })
    .ask(0, { type: "read", key: 1 }, { value: 0 })
    .ask(0, { type: "read", key: 1 }, 13);
  assert.deepEqual(lines(script, "lin-kv").filter((_, i) => i % 2 === 1), [
    ":ok, :process 0, :f :read, :value [1 nil]",
    ":ok, :process 0, :f :write, :value [1 0]",
    ":fail, :process 0, :f :cas, :value [1 [2 3]], :error [:precondition-failed nil]",
    ":ok, :process 0, :f :read, :value [1 0]",
    ":fail, :process 0, :f :read, :value [1 nil], :error [:crash nil]",
  ]);
});

Deno.test("a client continues as a new process after a timeout, and a late answer counts", () => {
  const add = (element) => ({ type: "add", element });
  const script = new Script().ask(0, add(1), {}, { answeredAt: 37 }).ask(0, add(2), null)
    .ask(0, add(3), 13).finally().ask(0, { type: "read" }, { value: null });
  assert.deepEqual(lines(script, "g-set"), [
    ":invoke, :process 0, :f :add, :value 1",
    ":invoke, :process 1, :f :add, :value 2",
    ":info, :process 1, :f :add, :value 2, :error :net-timeout",
    ":invoke, :process 2, :f :add, :value 3",
    ":info, :process 2, :f :add, :value 3, :error [:crash nil]",
    ":ok, :process 0, :f :add, :value 1",
    ":invoke, :process 3, :f :read, :value nil, :final? true",
    ":ok, :process 3, :f :read, :value [], :final? true",
  ]);
});

Deno.test("operations at the same instant don't overlap in one process", () => {
  const generate = { type: "generate" };
  const script = new Script().ask(0, generate, { id: 1 }, { answeredAt: 20 })
    .ask(0, generate, { id: 2 }, { answeredAt: 20 })
    .ask(0, generate, { id: 3 }, { requestedAt: 20 });
  assert.deepEqual(
    lines(script, "unique-ids").map((line) => line.split(",")[0]),
    [":invoke", ":ok", ":invoke", ":ok", ":invoke", ":ok"],
  );
});

Deno.test("transactions and kafka have Jepsen's micro-operations", () => {
  const txn = new Script().ask(0, { type: "txn", txn: [["r", 1, null], ["append", 1, 2]] }, {
    txn: [["r", 1, [1]], ["append", 1, 2]],
  });
  assert.deepEqual(lines(txn, "txn-list-append"), [
    ":invoke, :process 0, :f :txn, :value [[:r 1 nil] [:append 1 2]]",
    ":ok, :process 0, :f :txn, :value [[:r 1 [1]] [:append 1 2]]",
  ]);
  const kafka = new Script().ask(0, { type: "send", key: "4", msg: 7 }, { offset: 2 })
    .ask(0, { type: "list_committed_offsets", keys: ["4"] }, { offsets: null })
    .finally().ask(0, { type: "poll", offsets: { 4: 0 } }, { msgs: { 4: [[2, 7]] } });
  assert.deepEqual(lines(kafka, "kafka"), [
    ':invoke, :process 0, :f :send, :value [[:send "4" 7]]',
    ':ok, :process 0, :f :send, :value [[:send "4" [2 7]]]',
    ':invoke, :process 1, :f :assign, :value ["4"]',
    ':ok, :process 1, :f :assign, :value ["4"], :offsets {}',
    ":invoke, :process 2, :f :poll, :value [[:poll]], :final? true",
    ':ok, :process 2, :f :poll, :value [[:poll {"4" [[2 7]]}]], :final? true',
  ]);
});

Deno.test("a program's values stay data, and long integers keep their digits", () => {
  const id = '{"sym": "}\\n{", "a b": 9007199254740993, "rawJSON": "x", "big": 1e999}';
  const { body } = parseLine(`{"src": "n0", "dest": "c0", "body": {"id": ${id}}}`) as Message;
  assert.equal(
    lines(new Script().ask(0, { type: "generate" }, body), "unique-ids")[1],
    ':ok, :process 0, :f :generate, :value {:sym "}\\n{" "a b" 9007199254740993 :rawJSON "x" ' +
      ":big ##Inf}",
  );
});

Deno.test("the network is healed only when all overlapping cuts have ended", () => {
  const cuts = [
    { parts: [[0], [1]], fromMs: 0, untilMs: 4 },
    { parts: [[0], [2]], fromMs: 2, untilMs: 6 },
  ];
  const plan = { ...EMPTY_FAULT_PLAN, cuts, crashes: [{ process: 1, atMs: 8 }] };
  const results = lines({ record: { ...new Script().record, plan } }, "echo")
    .filter((_, i) => i % 2 === 1).map((line) => line.replace(":info, :process :nemesis, :f ", ""));
  assert.deepEqual(results, [
    ':start-partition, :value [:isolated {"n1" #{"n0"} "n0" #{"n1"}}]',
    ':start-partition, :value [:isolated {"n1" #{"n0"} "n0" #{"n1" "n2"} "n2" #{"n0"}}]',
    ':start-partition, :value [:isolated {"n2" #{"n0"} "n0" #{"n2"}}]',
    ":stop-partition, :value :network-healed",
    ':kill, :value ["n1"]',
  ]);
});
