import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import { checkTransactions } from "../../../src/tester/checkers/transactions.ts";
import { ISOLATION_LEVELS } from "../../../src/judge/checkers/isolation/levels.ts";
import { effort } from "../../effort.ts";
import { Script } from "./scripted.ts";

/** The weakest level that is violated, or "none". */
function weakest(script: Script, data: "registers" | "lists"): string {
  const findings = checkTransactions(script.record, data, "strict-serializable");
  return findings.find(({ outcome }) => outcome === "violated")?.property ?? "none";
}

function asked(steps) {
  return {
    type: "txn",
    txn: steps.map(([kind, key, value]) => [kind, key, kind === "r" ? null : value]),
  };
}

/**
 * Parses transactions such as "r0=1 w0=2", or "a0=2 r0=1,2" on lists. All overlap in time, unless
 * one starts with "then". One that starts with "failed" aborts.
 */
function history(data: string, transactions: readonly string[]): Script {
  const script = new Script();
  let requestedAt = 0;
  for (const text of transactions) {
    const steps = [...text.matchAll(/([rwa])(\d)=([\d,]*)/g)].map(([, kind, key, value]) => [
      kind === "a" ? "append" : kind,
      Number(key),
      value === ""
        ? null
        : kind === "r" && data === "lists"
        ? value!.split(",").map(Number)
        : +value!,
    ]);
    if (text.startsWith("then")) requestedAt += 100;
    const answer = text.startsWith("failed") ? 30 : { txn: steps };
    script.ask(0, asked(steps), answer, { requestedAt, answeredAt: requestedAt + 50 });
  }
  return script;
}

const ANOMALIES: [
  name: string,
  level: string,
  data: "registers" | "lists",
  ...transactions: string[],
][] = [
  ["a value that was never written", "read-uncommitted", "registers", "r0=1"],
  ["a value from the future", "read-uncommitted", "registers", "r0=1", "then w0=1"],
  ["a cycle of writes", "read-uncommitted", "registers", "w0=1 r1=1 w1=2", "w1=1 r0=1 w0=2"],
  ["a cycle of appends", "read-uncommitted", "lists", "a0=1 a1=2", "a1=1 a0=2", "r0=1,2 r1=1,2"],
  ["two orders of a list", "read-uncommitted", "lists", "a0=1", "a0=2", "r0=1,2", "r0=2"],
  ["appends out of their order", "read-uncommitted", "lists", "a0=1 a0=2", "a0=3", "r0=2,1,3"],
  ["an own append from the future", "read-uncommitted", "lists", "r0=1 a0=1"],
  [
    "an own append that is placed later",
    "snapshot-isolation",
    "lists",
    "a0=1 r0=1",
    "a0=2",
    "r0=2,1",
  ],
  ["an element twice", "read-uncommitted", "lists", "a0=1", "r0=1,1"],
  ["an aborted read", "read-committed", "registers", "failed w0=1", "r0=1"],
  ["an intermediate read", "read-committed", "registers", "w0=1 w0=2", "r0=1"],
  ["an intermediate list", "read-committed", "lists", "a0=1 a0=2", "r0=1"],
  ["a circular flow", "read-committed", "registers", "w0=1 r1=1", "w1=1 r0=1"],
  ["a missed own write", "snapshot-isolation", "registers", "w0=1 r0="],
  ["a missed own append", "snapshot-isolation", "lists", "a0=1 r0="],
  ["a fuzzy read", "snapshot-isolation", "registers", "w0=1", "r0= r0=1"],
  ["a lost update", "snapshot-isolation", "registers", "r0= w0=1", "r0= w0=2"],
  ["a read skew", "snapshot-isolation", "registers", "w0=1 w1=1", "r0= r1=1"],
  ["a long fork", "snapshot-isolation", "lists", "a0=1", "a1=1", "r0=1 r1=", "r0= r1=1"],
  ["a write skew", "serializable", "registers", "r0= w1=1", "r1= w0=1"],
  [
    "writes that fit in neither order",
    "serializable",
    "registers",
    "w0=1 w1=1",
    "w0=2 w2=1",
    "r0=1 r2=1",
    "r0=2 r1=1",
  ],
  ["a stale read", "strict-serializable", "registers", "w0=1", "then w0=2", "then r0=1"],
  ["a stale list", "strict-serializable", "lists", "a0=1", "then r0="],
  ["a flip-flop", "strict-serializable", "registers", "w0=1", "w0=2", "then r0=1", "then r0=2"],
  ["a read during a write", "none", "registers", "w0=1", "then w0=2", "r0=1"],
];

for (const [name, level, data, ...transactions] of ANOMALIES) {
  Deno.test(`the weakest level that forbids ${name} is ${level}`, () => {
    assert.equal(weakest(history(data, transactions), data), level);
  });
}

Deno.test("a cycle is explained step by step, with its transactions", () => {
  const script = history("registers", ["w0=1", "then w0=2", "then w1=1", "then r0=1"]);
  const { sentence, advice } = script.check("txn-rw-register").reason!;
  assert.equal(
    sentence,
    "no order explains these transactions: T1 had ended before T2 began; " +
      "T2 read 1 from key 0, which T1 replaced with 2",
  );
  assert.match(advice!, /T1 is \[\["w",0,2\]\], sent to n0 at 0.100 s. T2 is \[\["r",0,1\]\]/);
});

function perform(steps, data: Map<number, unknown>) {
  return steps.map(([kind, key, value]) => {
    if (kind === "r") return [kind, key, data.get(key) ?? null];
    data.set(key, kind === "w" ? value : [...data.get(key) as [] ?? [], value]);
    return [kind, key, value];
  });
}

/** Simulates the clients of a database that guarantees exactly one level. Some answers are lost. */
function simulate(level: string, data: string, count: number, random: Random): Script {
  const script = new Script();
  const states = [new Map<number, unknown>()];
  let values = 0;
  for (let i = 0; i < count; i++) {
    const steps = Array.from({ length: 1 + random.below(4) }, () => {
      const key = Math.floor(i / 10) + random.below(2);
      return random.chance(0.5)
        ? ["r", key, null]
        : [data === "lists" ? "append" : "w", key, ++values];
    });
    const writes = steps.filter(([kind]) => kind !== "r");
    const latest = states.at(-1)!;
    const isFresh = level === "strict-serializable" ||
      level === "serializable" && writes.length > 0;
    const past = () => states.at(-1 - (isFresh ? 0 : random.below(Math.min(3, states.length))))!;
    const snapshot = past();
    const done = level === "read-committed"
      ? steps.flatMap((step) => perform([step], new Map(past())))
      : perform(steps, new Map(snapshot));
    const isConflict = level === "snapshot-isolation" &&
      writes.some(([, key]) => snapshot.get(Number(key)) !== latest.get(Number(key)));
    const isLost = random.chance(0.15);
    if (!isConflict && !(isLost && random.chance(0.5))) {
      states.push(new Map(latest));
      perform(writes, states.at(-1)!);
    }
    const times = { requestedAt: 10 * i - random.below(25), answeredAt: 10 * i + random.below(25) };
    const answer = isLost ? null : isConflict ? 30 : { txn: done };
    script.ask(0, asked(steps), answer, { ...times, ...isLost && { answeredAt: Infinity } });
  }
  script.requests.sort((a, b) => a.requestedAt - b.requestedAt);
  return script;
}

for (const data of ["registers", "lists"] as const) {
  for (const [place, level] of [...ISOLATION_LEVELS.entries()].slice(1)) {
    Deno.test(`${data} that are ${level} pass that level, and sometimes fail the next`, () => {
      const seeds = effort(20);
      const found = Array.from(
        { length: seeds },
        (_, seed) => weakest(simulate(level, data, 300, new Random(seed)), data),
      );
      const allowed = [...ISOLATION_LEVELS.slice(place + 1), "none"];
      assert.deepEqual(found.filter((each) => !allowed.includes(each)), []);
      assert.ok(found.includes(allowed[0]!), `${found}`);
    });
  }
}

/** Deliberately dumb: tries all orders, with and without the unanswered transactions. */
function hasOrder(requests, isStrict: boolean, data = new Map()): boolean {
  if (requests.every(({ outcome }) => outcome !== "ok")) return true;
  return requests.some((next) => {
    const rest = requests.filter((other) => other !== next);
    const isEarly = rest.some((other) =>
      other.outcome === "ok" && other.answeredAt < next.requestedAt
    );
    if (next.outcome === "failed" || isStrict && isEarly) return false;
    const after = new Map(data);
    const done = JSON.stringify(perform(next.body.txn, after));
    return (next.answer === null || done === JSON.stringify(next.answer.txn)) &&
      hasOrder(rest, isStrict, after);
  });
}

for (const data of ["registers", "lists"] as const) {
  Deno.test(`on ${data}, no serializable history fails, and few others pass`, () => {
    let wrong = 0;
    let missed = 0;
    for (let seed = 0; seed < effort(400); seed++) {
      const script = simulate(ISOLATION_LEVELS[1 + seed % 3]!, data, 6, new Random(seed));
      const findings = checkTransactions(script.record, data, "strict-serializable");
      for (const isStrict of [false, true]) {
        const holds = findings.at(isStrict ? -1 : -2)!.outcome === "holds";
        if (hasOrder(script.requests, isStrict)) assert.ok(holds, `seed ${seed}`);
        else [wrong, missed] = [wrong + 1, missed + Number(holds)];
      }
    }
    assert.ok(wrong > 100 && missed < 0.02 * wrong, `${missed} of ${wrong}`);
  });
}
