/** Elle's short forms get the verdicts that they can show, and no others. */

import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import { ISOLATION_LEVELS } from "../../../src/judge/checkers/isolation/levels.ts";
import { judgeHistory } from "../../../src/judge/checkers/judgement.ts";
import { parseEdn } from "../../../src/judge/history/edn.ts";
import { readJepsenHistory } from "../../../src/judge/history/history.ts";
import { detectFormat } from "../../../src/judge/history/history_format.ts";
import { effort } from "../../effort.ts";
import { multiversion, simulate } from "./isolation/stores.ts";

async function judge(text: string, isolation?, model?) {
  const format = detectFormat(text);
  assert.ok(format !== "operations", text);
  const history = await readJepsenHistory(new Blob([text]).stream(), format, "f");
  return { ...judgeHistory(history, { isolation, model }), problems: history.problems };
}

const event = (process: number, type: string, steps: string) =>
  `{:process ${process} :type :${type} :f :txn :value [${steps}]}\n`;
const call = (process: number, steps: string, type = "ok") =>
  event(process, "invoke", steps.replace(/(:r :\w) (\d+|\[\])/g, "$1 nil")) +
  event(process, type, steps);

const onlyCompletions = (text: string) => text.replace(/.*:invoke.*\n/g, "");
const withoutProcesses = (text: string) => text.replace(/:process \d+ /g, "");

/** Returns a history in every combination of the forms. */
function allForms(full: string): string[] {
  const changes = [
    onlyCompletions,
    withoutProcesses,
    (text: string) => text.replaceAll(" nil]", "]"),
    (text: string) => text.replaceAll(":f :txn ", ""),
  ];
  return changes.reduce((texts, change) => [...texts, ...texts.map(change)], [full])
    .flatMap((text) => [text, `[${text}]`, JSON.stringify(parseEdn(`[${text}]`))]);
}

Deno.test("a write skew has the same verdicts in every form", async () => {
  for (const write of [":w", ":append"]) {
    const [a, b] = [`[:r :a nil] [${write} [:b 1] 5]`, `[:r [:b 1] nil] [${write} :a 6]`];
    for (const text of allForms(event(0, "invoke", a) + call(1, b) + event(0, "ok", a))) {
      assert.equal((await judge(text, "snapshot-isolation")).outcome, "holds", text);
      for (const level of [undefined, "serializable", "strict-serializable"]) {
        assert.match((await judge(text, level)).violations[0]!.sentence, /G2-item/, text);
      }
    }
  }
});

Deno.test("failed and unanswered transactions keep their meaning in every form", async () => {
  for (const [type, outcome] of [["fail", "violated"], ["info", "holds"]]) {
    for (const text of allForms(call(0, "[:w :a 5]", type) + call(1, "[:r :a 5]"))) {
      assert.equal((await judge(text)).outcome, outcome, text);
    }
  }
});

Deno.test("completions show no real time, and the verdict says so", async () => {
  const text = event(0, "ok", "[:r :a 5]") + event(1, "ok", "[:w :a 5]") +
    event(2, "ok", "[:r :a]");
  const { outcome, isolation, caveats } = await judge(text);
  assert.deepEqual([outcome, isolation], ["holds", "strong-session-serializable"]);
  assert.match(caveats[0]!, /no invocations.*strict-serializable can't be checked/);
  const strong = await judge(text, "strong-read-committed");
  assert.equal(strong.outcome, "inconclusive");
  assert.match(strong.reason!, /satisfies strong-session-read-committed, but has no invocations/);
  assert.match((await judge(text, undefined, "multi-register")).reason!, /linearizability can't/);
});

Deno.test("only processes show sessions, but real time includes them", async () => {
  const stale = call(0, "[:w :a 5]") + call(0, "[:r :a nil]");
  const fresh = call(0, "[:w :a 5]") + call(0, "[:r :a 5]");
  const cases = [
    [onlyCompletions(stale), "violated"],
    [withoutProcesses(stale), "inconclusive"],
    [stale.replaceAll(":process 0", ":process nil"), "inconclusive"],
    [withoutProcesses(fresh), "holds"],
    [withoutProcesses(onlyCompletions(fresh)), "inconclusive"],
  ] as const;
  for (const [text, outcome] of cases) {
    assert.equal((await judge(text, "strong-session-serializable")).outcome, outcome, text);
  }
  assert.match((await judge(withoutProcesses(stale))).violations[0]!.sentence, /-realtime/);
});

Deno.test("without real time, a value that is read after an own write may be older", async () => {
  const full = call(0, "[:w :a 1] [:w :b 1] [:r :b 1]") + call(1, "[:w :a 2] [:r :a 1]");
  const reordered = onlyCompletions(full).split("\n").reverse().join("\n");
  assert.equal((await judge(reordered, "read-committed")).outcome, "holds");
});

Deno.test("a history that lost an invocation is refused", async () => {
  const full = call(0, "[:w :a 1]") + call(1, "[:w :a 2]") + call(0, "[:r :a 2]");
  for (const text of [full, withoutProcesses(full)]) {
    for (const index of [0, 2, 4]) {
      const { outcome, problems } = await judge(text.split("\n").toSpliced(index, 1).join("\n"));
      assert.deepEqual([outcome, problems.map(({ line }) => line)], ["inconclusive", [index + 1]]);
      assert.match(problems[0]!.reason, /all invocations, or none$/);
    }
  }
});

Deno.test("what no short form explains is refused, for one true reason", async () => {
  const around = (inner: string) =>
    event(0, "invoke", "[:r :a]") + inner + event(0, "ok", "[:r :a]");
  const cases = [
    [around(call(0, "[:w :a 1]")), /only one open call$/],
    [withoutProcesses(around(call(1, "[:r :a]"))), /same steps: give each a process/],
    [event(0, "ok", "[:w :a]"), /isn't \[r\|w\|append KEY VALUE\]/],
    ["{:type :info :f :txn}", /not a list of steps/],
    ["{:process 0 :type :ok :f :read :value 1}", /didn't invoke$/],
  ] as const;
  for (const [text, reason] of cases) {
    const { outcome, problems } = await judge(text);
    assert.deepEqual([outcome, problems.length], ["inconclusive", 1], text);
    assert.match(problems[0]!.reason, reason);
  }
});

Deno.test("a completion that is cut off may be the write that explains a read", async () => {
  const { outcome } = await judge(event(0, "ok", "[:r :a 5]") + "{:process 1 :ty");
  assert.equal(outcome, "inconclusive");
});

Deno.test("an empty list isn't an unwritten value, even if nobody appends", async () => {
  const { outcome, model } = await judge(call(0, "[:r :a []]"));
  assert.deepEqual([outcome, model!.name], ["holds", "list-append"]);
});

function simulateEvents(seed: number) {
  const random = new Random(seed);
  const store = multiversion(random, {
    hasSnapshot: random.chance(0.7),
    freshness: (["stale", "session", "latest"] as const)[random.below(3)]!,
    validates: random.chance(0.5) ? "all" : "writes",
  });
  const transactions = simulate(store, seed % 2 ? "lists" : "registers", 20, random);
  return transactions.flatMap(({ client: process, steps: value, start, end, failed }) => [
    { process, value, type: "invoke", time: start },
    end === Infinity
      ? { process, value, type: "info", time: start }
      : { process, value, type: failed ? "fail" : "ok", time: end },
  ]).sort((a, b) => a.time - b.time);
}

Deno.test("no short form contradicts the verdict of its full history", async () => {
  const anonymize = (events) => events.map(({ type, value }) => ({ type, value }));
  for (let seed = 0; seed < effort(16); seed++) {
    const events = simulateEvents(seed);
    const completions = events.filter(({ type }) => type !== "invoke");
    for (const level of ISOLATION_LEVELS) {
      const full = await judge(JSON.stringify(events), level);
      assert.notEqual(full.outcome, "inconclusive");
      for (const short of [completions, anonymize(events), anonymize(completions).reverse()]) {
        const { outcome } = await judge(JSON.stringify(short), level);
        assert.ok([full.outcome, "inconclusive"].includes(outcome), `seed ${seed}, ${level}`);
      }
    }
  }
});

Deno.test("a transaction without a process doesn't hide another session's violation", async () => {
  const stale = call(0, "[:w :a 5]") + call(0, "[:r :a nil]");
  const text = stale + withoutProcesses(call(1, "[:r :a 5]"));
  assert.equal((await judge(text, "strong-session-serializable")).outcome, "violated");
  const { outcome, isolation } = await judge(onlyCompletions(text));
  assert.deepEqual([outcome, isolation], ["violated", "strong-session-serializable"]);
  const unnamedStale = withoutProcesses(stale) + call(1, "[:r :a 5]");
  assert.equal((await judge(onlyCompletions(unnamedStale))).outcome, "holds");
});
