import assert from "node:assert/strict";
import { checkTransactions } from "../../../src/tester/checkers/transactions.ts";
import { Script } from "./scripted.ts";

/** One transaction after the other. A number in front is an error code. */
function script(...transactions): Script {
  const script = new Script();
  for (const [index, transaction] of transactions.entries()) {
    const steps = transaction.filter(Array.isArray);
    const txn = steps.map(([kind, key, value]) => [kind, key, kind === "r" ? null : value]);
    const answer = typeof transaction[0] === "number" ? transaction[0] : { txn: steps };
    const times = { requestedAt: 100 * index, answeredAt: 100 * index + 50 };
    script.ask(0, { type: "txn", txn }, answer, times);
  }
  return script;
}

function violated({ record }: Script, rules?): string[] {
  return checkTransactions(record, "registers", "strict-serializable", rules)
    .filter(({ outcome }) => outcome === "violated").map(({ property }) => property);
}

Deno.test("a cycle is explained step by step, with its transactions", () => {
  const { sentence, advice } = script([["w", 0, 1]], [["w", 0, 2]], [["w", 1, 1]], [["r", 0, 1]])
    .check("txn-rw-register").reason!;
  assert.equal(
    sentence,
    "no order explains these transactions: T1 had ended before T2 began; " +
      "T2 read 1 from key 0, which T1 replaced with 2 (T3 wrote 1 and had ended before T1 wrote 2)",
  );
  assert.match(advice!, /T1 is \[\["w",0,2\]\], sent to n0 at 0.100 s. T2 is \[\["r",0,1\]\]/);
});

Deno.test("a definite error is an abort, and an indefinite one may have committed", () => {
  assert.equal(violated(script([30, ["w", 0, 1]], [["r", 0, 1]]))[0], "read-committed");
  assert.deepEqual(violated(script([13, ["w", 0, 1]], [["r", 0, null]], [["r", 0, 1]])), []);
});

Deno.test("a rarer level is listed if it is claimed, and promises only what it implies", () => {
  const findings = checkTransactions(script([["w", 0, 1]]).record, "registers", "repeatable-read");
  assert.deepEqual(findings.map(({ property, isPromised }) => [property, isPromised]), [
    ["read-uncommitted", true],
    ["read-committed", true],
    ["repeatable-read", true],
    ["snapshot-isolation", false],
    ["serializable", false],
    ["strict-serializable", false],
  ]);
});

Deno.test("Maelstrom's rules accept a 0 from an empty key, and still find other anomalies", () => {
  assert.equal(violated(script([["r", 0, 0]]))[0], "read-uncommitted");
  assert.deepEqual(violated(script([["r", 0, 0]]), "maelstrom"), []);
  const aborted = script([30, ["w", 0, 1]], [["r", 1, 0], ["r", 0, 1]]);
  assert.equal(violated(aborted, "maelstrom")[0], "read-committed");
});

Deno.test("a level that holds says what its check left out", () => {
  const { record } = script(...Array.from({ length: 3000 }, (_, key) => [["w", key, 1]]));
  const findings = checkTransactions(record, "registers", "strict-serializable");
  assert.equal(findings[0]!.sentence, null);
  assert.equal(findings.at(-1)!.outcome, "holds");
  assert.match(findings.at(-1)!.sentence!, /only between nearby transactions/);
});
