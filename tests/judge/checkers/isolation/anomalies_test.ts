import assert from "node:assert/strict";
import { checkIsolation } from "../../../../src/judge/checkers/isolation/isolation.ts";
import {
  ELLE_MODELS,
  implies,
  ISOLATION_LEVELS,
} from "../../../../src/judge/checkers/isolation/levels.ts";
import { describeStricterRules } from "../../../../src/judge/checkers/isolation/stricter_rules.ts";
import type { MicroOp, Transaction } from "../../../../src/judge/history/transaction.ts";

/**
 * Parses transactions such as "r0=1 w0=2", or "a0=2 r0=1,2" on lists, separated by semicolons. All
 * overlap in time, except that "then" starts a later one, and "next" a later one of the previous
 * client. One with "failed" aborts, and one with "lost" has no response.
 */
function parse(dataType: string, history: string): Transaction[] {
  let start = -1000;
  let client = 0;
  return history.split(";").map((text) => {
    const steps = [...text.matchAll(/([rwa])(\d)=([\d,]*)/g)].map(([, kind, key, value]) =>
      [
        kind === "a" ? "append" : kind,
        Number(key),
        value === ""
          ? null
          : kind === "r" && dataType === "lists"
          ? JSON.parse(`[${value}]`)
          : +value!,
      ] as MicroOp
    );
    if (/then|next/.test(text)) start += 100;
    if (!text.includes("next")) client++;
    const end = text.includes("lost") ? Infinity : start + 50;
    return { client: `c${client}`, steps, start, end, failed: text.includes("failed") };
  });
}

/** Checks each level by itself, and returns the weakest ones that are violated. */
function weakestViolated(transactions, options): string {
  const violated = ISOLATION_LEVELS.filter((level) =>
    checkIsolation(transactions, { ...options, levels: [level] }).anomalies.get(level)
  );
  const implied = ISOLATION_LEVELS.filter((level) => violated.some((v) => implies(level, v)));
  assert.deepEqual(violated, implied);
  return violated.filter((level) => !violated.some((v) => v !== level && implies(level, v)))
    .join(" ");
}

const RU = "read-uncommitted";
const RC = "read-committed";
const CS = "cursor-stability";
const RA = "read-atomic";
const RR = "repeatable-read";
const SI = "snapshot-isolation";
const SESSION_SI = "strong-session-snapshot-isolation";
const STRONG_SI = "strong-snapshot-isolation";
const NONE = "";

/** The weakest levels that forbid it, part of its name, and Elle's levels if they differ. */
type Case = [history: string, levels: string, name: string, elleLevels?: string];

const REGISTERS: Record<string, Case> = {
  "an unwritten value": ["r0=1", RU, "unwritten", NONE],
  "a value from a later transaction": ["r0=1; then w0=1", RU, "future", "strong-read-committed"],
  "an own write from the future": ["r0=1 w0=1", RU, "future", NONE],
  "updates in a cycle": ["w0=1 r1=1 w1=2; w1=1 r0=1 w0=2", RU, "(G0)"],
  "cyclic versions": ["r0=2 w0=1; r0=1 w0=2", RU, "(G0)"],
  "writes that overwrite each other": ["w0=1 w1=1 r0=2; w1=2 w0=2 r1=1", RU, "(G0)", RA],
  "three that overwrite each other": [
    "w0=1 w2=2 r0=2; w1=1 w0=2 r1=2; w2=1 w1=2 r2=2",
    RU,
    "(G0)",
    RA,
  ],
  "an overwrite and an update in a cycle": [
    "w0=1 r0=2 r1=1 w1=2; w0=2 w1=1 r1=1",
    RU,
    "(G0)",
    RA,
  ],
  "a cycle through intermediate versions": [
    "w0=1 w0=3 r1=1 w1=2; w1=1 w1=3 r0=1 w0=2",
    RU,
    "(G0)",
    RC,
  ],
  "a cycle through a second read": [
    "w0=1 r1= r1=1 w1=2; w1=1 r0=1 w0=2",
    RU,
    "(G0)",
    RA,
  ],
  "an aborted read": ["failed w0=1; r0=1", RC, "(G1a)"],
  "an intermediate read": ["w0=1 w0=2; r0=1", RC, "(G1b)"],
  "a circular flow": ["w0=1 r1=1; w1=1 r0=1", RC, "(G1c)"],
  "a missed own write": ["w0=1 r0=", `${RA} ${RR}`, "internal", RA],
  "writes that are applied at the commit": [
    "w0=1 w1=1; w0=2 r0=1 r1=1 w1=2",
    `${RA} ${RR}`,
    "internal",
    RA,
  ],
  "a fuzzy read": ["w0=1; r0= r0=1", `${RA} ${RR}`, "internal", RA],
  "reads that go back": ["w0=1; r0=1 w0=2; r0=2 r0=1", `${RA} ${RR}`, "internal", RA],
  "a lost update": ["r0= w0=1; r0= w0=2", CS, "(P4)"],
  "a lost update of an unwritten value": ["r0=0 w0=1; r0=0 w0=2", RU, "unwritten", CS],
  "a fractured read": ["w0=1 w1=1; r0= r1=1", `${RA} ${RR}`, "fractured", `${RR} ${SI}`],
  "reads that mix two writers": [
    "w0=1 w1=1; w0=2 w1=2; r0=1 r1=2",
    `${RA} ${RR}`,
    "fractured",
    NONE,
  ],
  "a read skew": ["w0=1; r0=1 w1=1; r1=1 r0=", `${RR} ${SI}`, "(G-single)"],
  "a read skew over a blind write": [
    "w0=1 w1=1; r1=1 w0=2; r0=2 w2=1; r2=1 r0=1",
    `${RR} ${SI}`,
    "G-single",
    NONE,
  ],
  "a blind write between a read and its update": [
    "r0= w0=1 r1=1; w0=2 w1=1",
    `${RA} ${RR}`,
    "fractured",
    `${RR} ${SI}`,
  ],
  "a long fork": ["w0=1; w1=1; r0=1 r1=; r0= r1=1", `${RR} ${SI}`, "G"],
  "a write skew": ["r0= w1=1; r1= w0=1", RR, "(G2-item)"],
  "writes that fit in neither order": [
    "w0=1 w1=1; w0=2 w2=1; r0=1 r2=1; r0=2 r1=1",
    `${RA} ${RR}`,
    "fractured",
    NONE,
  ],
  "a stale read": ["w0=1; then w0=2; then r0=1", STRONG_SI, "(G-single-realtime)", NONE],
  "a stale read of a client's own write": [
    "w0=1; next w0=2; next r0=1",
    SESSION_SI,
    "-process",
    NONE,
  ],
  "a client that goes back": ["w0=1; w0=2; r0=1; next r0=2; next r0=1", SESSION_SI, "stale", NONE],
  "a flip-flop": ["w0=1; w0=2; then r0=1; then r0=2", STRONG_SI, "stale", NONE],
  "a lost write that comes and goes": ["lost w0=1; r0=1; then r0=", STRONG_SI, "-realtime", NONE],
  "a read during a write": ["w0=1; then w0=2; r0=1", NONE, ""],
  "a late write without a response": ["lost w0=1; then w0=2; then r0=2; then r0=1", NONE, ""],
};

const LISTS: Record<string, Case> = {
  "an unwritten element": ["r0=1", RU, "unwritten"],
  "a duplicate element": ["a0=1; r0=1,1", RU, "duplicate"],
  "incompatible orders": ["a0=1; a0=2; r0=1,2; r0=2", RU, "Incompatible", RC],
  "appends out of order": ["a0=1 a0=2; a0=3; r0=2,1,3", RU, "out of order", NONE],
  "a future read": ["r0=1 a0=1", RU, "future", RC],
  "G0": ["a0=1 a1=2; a1=1 a0=2; r0=1,2 r1=1,2", RU, "(G0)"],
  "G0 with unread appends": ["a0=1 a1=2; a1=1 a0=2; r0=1 r1=1", RU, "(G0)"],
  "G0 behind an aborted read": [
    "a0=1 a1=2; a1=1 a0=2; failed a0=3; r0=1,2,3 r1=1,2",
    RU,
    "(G0)",
  ],
  "G1a": ["failed a0=1; r0=1", RC, "(G1a)"],
  "a dirty update": ["failed a0=1; a0=2; r0=1,2", RC, "(G1a)"],
  "an append that is rolled back": ["lost a0=1; a0=2; r0=1; r0=2", RC, "Incompatible"],
  "G1b": ["a0=1 a0=2; r0=1", RC, "(G1b)"],
  "G1c": ["a0=1 r1=1; a1=1 r0=1", RC, "(G1c)"],
  "a missed own append": ["a0=1 r0=", `${RA} ${RR}`, "internal", RA],
  "an own append that is placed later": [
    "a0=1 r0=1; a0=2; r0=2,1",
    `${RR} ${SI}`,
    "Incompatible",
    RC,
  ],
  "a lost update that nobody reads": ["r0= a0=1; r0= a0=2", CS, "(P4)"],
  "a fractured read": ["a0=1 a1=1; r0= r1=1", `${RA} ${RR}`, "fractured", `${RR} ${SI}`],
  "G-single": ["a0=1; r0=1 a1=1; r1=1 r0=", `${RR} ${SI}`, "(G-single)"],
  "G-nonadjacent": ["a0=1; a1=1; r0=1 r1=; r0= r1=1", `${RR} ${SI}`, "(G-nonadjacent)"],
  "G2-item": ["r0= a1=1; r1= a0=1", RR, "(G2-item)"],
  "G0-process": ["a0=1; next a0=2; r0=2,1", "strong-session-read-uncommitted", "(G0-process)"],
  "G0-realtime": ["a0=1; then a0=2; r0=2,1", "strong-read-uncommitted", "(G0-realtime)"],
  "G-single-process": ["a0=1; next r0=", SESSION_SI, "(G-single-process)"],
  "G-single-realtime": ["a0=1; then r0=", STRONG_SI, "(G-single-realtime)"],
};

/** Cases that need transactions to overlap partly: the start and end of each follow the levels. */
const TIMED_LISTS: Record<string, [history: string, level: string, times: number[][]]> = {
  "G1c-process": ["r0=1; next a1=1; r1=1 a0=1", "strong-session-read-committed", [[0, 1], [2, 3], [
    0,
    3,
  ]]],
  "G1c-realtime": ["r0=1; a1=1; r1=1 a0=1", "strong-read-committed", [[0, 1], [2, 3], [0, 3]]],
  "G-nonadjacent-process": ["a0=1; next r1=; a1=1; r1=1 r0=", SESSION_SI, [[0, 1], [2, 3], [0, 3], [
    0,
    3,
  ]]],
  "G-nonadjacent-realtime": ["a0=1; r1=; a1=1; r1=1 r0=", STRONG_SI, [[0, 1], [2, 3], [0, 3], [
    0,
    3,
  ]]],
  "G2-item-process": ["a0=1; next r1=; r0= a1=1", "strong-session-serializable", [[0, 1], [2, 3], [
    0,
    3,
  ]]],
  "G2-item-realtime": ["a0=1; r1=; r0= a1=1", "strict-serializable", [[0, 1], [2, 3], [0, 3]]],
};

for (const [dataType, cases] of [["registers", REGISTERS], ["lists", LISTS]] as const) {
  for (const [title, [history, levels, name, elleLevels = levels]] of Object.entries(cases)) {
    Deno.test(`on ${dataType}, the weakest levels that forbid ${title} are: ${levels || "none"}`, () => {
      const transactions = parse(dataType, history);
      assert.equal(weakestViolated(transactions, { dataType }), levels);
      assert.equal(weakestViolated(transactions, { dataType, rules: "elle" }), elleLevels);
      const anomaly = checkIsolation(transactions, { dataType }).anomalies.values().find(Boolean);
      assert.ok((anomaly?.name ?? "").includes(name), anomaly?.name);
      const names = new Set(anomaly?.sentence.match(/T\d+/g));
      assert.equal(names.size, new Set(anomaly?.transactions).size);
    });
  }
}

for (const [name, [history, level, times]] of Object.entries(TIMED_LISTS)) {
  Deno.test(`on lists, the weakest level that forbids ${name} is ${level}`, () => {
    const transactions = parse("lists", history)
      .map((transaction, i) => ({ ...transaction, start: times[i]![0], end: times[i]![1] }));
    assert.equal(weakestViolated(transactions, { dataType: "lists" }), level);
    assert.equal(weakestViolated(transactions, { dataType: "lists", rules: "elle" }), level);
    const anomaly = checkIsolation(transactions, { dataType: "lists" }).anomalies.values().find(
      Boolean,
    );
    assert.ok(anomaly!.name.includes(`(${name})`), anomaly!.name);
  });
}

function stricterRules(dataType, history: string, level): string {
  const anomaly = checkIsolation(parse(dataType, history), { dataType }).anomalies.get(level);
  return describeStricterRules(anomaly!.stricterRules, level).join(" ");
}

Deno.test("each anomaly that Elle's rules don't find names a stricter rule", () => {
  for (const [dataType, cases] of [["registers", REGISTERS], ["lists", LISTS]] as const) {
    for (const [title, [history]] of Object.entries(cases)) {
      const check = (rules) =>
        checkIsolation(parse(dataType, history), { dataType, rules }).anomalies;
      const [ours, elles] = [check("mpcomm"), check("elle")];
      for (const level of ISOLATION_LEVELS.filter((each) => ours.get(each) && !elles.get(each))) {
        assert.match(stricterRules(dataType, history, level), /^Stricter/, `${title}, ${level}`);
      }
    }
  }
});

Deno.test("a stricter rule is named only where the anomaly relies on it, and Elle lacks it", () => {
  const cases = [
    ["lists", "r0=1; then a0=1", SI, /writer must begin before its reader ends/],
    ["lists", "r0=1; then a0=1", STRONG_SI, /^$/],
    ["lists", "a0=1; r0=1 a0=2; r0=1 a0=3", CS, /^$/],
    ["lists", "a0=1; r0= r0=1 a0=2; r0=1 a0=3", CS, /every read counts/],
    ["registers", "w0=1 r1=1; w1=1 r0=1", RC, /^$/],
    ["registers", "w0=1 r1= r1=1; w1=1 r0=1", RC, /every read counts/],
    ["registers", "lost w0=1 w1=1; r0=1 r1=", SI, /without an answer has committed/],
    ["registers", "r0= w0=1 w1=1; w0=2 r1=", SI, /no write may come between/],
    ["registers", "w0=1; then w0=2; then r0=1", STRONG_SI, /without :linearizable-keys\?/],
  ] as const;
  for (const [dataType, history, level, rule] of cases) {
    assert.match(stricterRules(dataType, history, level), rule, history);
  }
});

const REGISTER = { dataType: "registers" } as const;

function sequence(...transactions) {
  return transactions.map((steps, i) => ({ client: "c", steps, start: 2 * i, end: 2 * i + 1 }));
}

Deno.test("values are compared by content, and keys by type too", () => {
  const transactions = sequence(
    [["w", "1", { a: 1, b: [2] }], ["w", 1, "2"]],
    [["r", "1", { b: [2], a: 1 }], ["r", 1, "2"]],
  );
  assert.equal(weakestViolated(transactions.toReversed(), REGISTER), NONE);
  assert.equal(weakestViolated(sequence([["w", 1, "2"]], [["r", 1, 2]]), REGISTER), RU);
});

Deno.test("a register may have an initial value", () => {
  const options = { ...REGISTER, initial: 0 };
  assert.equal(weakestViolated(parse("registers", "r0=0 w0=1"), options), NONE);
  assert.equal(weakestViolated(parse("registers", "w0=1; then r0=0"), options), STRONG_SI);
  assert.equal(weakestViolated(parse("registers", "r0="), options), RU);
});

Deno.test("a repeated value leaves the levels undecided, but other keys are still checked", () => {
  for (const history of ["w0=1; then w0=2; then w0=1; then r0=1", "w0=1; then w0=; then r0="]) {
    const { anomalies, undecided } = checkIsolation(parse("registers", history), REGISTER);
    assert.match(undecided!, /^key 0 gets the value (1|null) more than once/);
    assert.ok(anomalies.values().every((anomaly) => anomaly === null));
  }
  assert.equal(weakestViolated(parse("registers", "w0=1 r1= w1=1; w0=1 r1= w1=2"), REGISTER), CS);
});

Deno.test("ignoring unwritten values keeps all other inferences", () => {
  const options = { ...REGISTER, ignoresUnwrittenReads: true };
  assert.equal(weakestViolated(parse("registers", "w0=2; next r0=3; next r0=2"), options), NONE);
  const stale = parse("registers", "w0=1; then w0=2; then r1=0 r0=1");
  assert.equal(weakestViolated(stale, options), STRONG_SI);
});

Deno.test("each level comes after those it implies, and has its name in Elle", () => {
  for (const [index, level] of ISOLATION_LEVELS.entries()) {
    assert.ok(ISOLATION_LEVELS.slice(index + 1).every((later) => !implies(level, later)));
    assert.deepEqual(ELLE_MODELS.get(level), { level, isExact: true });
  }
});

Deno.test("a stale read is found across many writes to one key, and a limit is reported", () => {
  const count = 10_000;
  const reads = Array.from({ length: count }, () => [["r", 0, null]]);
  const writes = Array.from({ length: count }, (_, i) => [["w", 0, i]]);
  const options = { ...REGISTER, levels: ["strict-serializable", RC] } as const;
  const right = checkIsolation(sequence(...reads, ...writes), options);
  assert.equal(right.anomalies.get("strict-serializable"), null);
  assert.deepEqual([...right.limits.keys()], ["strict-serializable"]);
  const wrong = checkIsolation(sequence(...writes, [["r", 0, 5]]), options);
  assert.equal(wrong.anomalies.get("strict-serializable")!.transactions.length, 3);
});

Deno.test("a cycle along a long list names few transactions", () => {
  const list = Array.from({ length: 10_000 }, (_, i) => i);
  const appends = list.map((i) => [["append", 0, i]]);
  appends[0]!.push(["append", 1, 2]);
  appends.at(-1)!.push(["append", 1, 1]);
  const transactions = sequence(...appends, [["r", 0, list], ["r", 1, [1, 2]]]);
  const { anomalies } = checkIsolation(transactions, { dataType: "lists", levels: [RU] });
  assert.equal(anomalies.get(RU)!.transactions.length, 3);
});

Deno.test("many long transactions on the same keys reach a limit, which is reported", () => {
  const keys = Array.from({ length: 120 }, (_, key) => key);
  const writers = keys.map((first) => keys.slice(first).map((key) => ["w", key, first]));
  const readers = keys.map(() => keys.map((key) => ["r", key, key]));
  const options = { ...REGISTER, levels: [RA] } as const;
  const { anomalies, limits } = checkIsolation(sequence(...writers, ...readers), options);
  assert.equal(anomalies.get(RA), null);
  assert.match(limits.get(RA)!, /fractured reads/);
});
