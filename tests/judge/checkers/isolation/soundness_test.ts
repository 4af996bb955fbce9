import assert from "node:assert/strict";
import { Random } from "../../../../src/base/random.ts";
import { checkIsolation } from "../../../../src/judge/checkers/isolation/isolation.ts";
import {
  implies,
  ISOLATION_LEVELS,
  type IsolationLevel,
} from "../../../../src/judge/checkers/isolation/levels.ts";
import { effort } from "../../../effort.ts";
import {
  apply,
  inPlace,
  isWrite,
  multiversion,
  replicas,
  simulate,
  type Step,
  type Store,
} from "./stores.ts";

/** Checks each level by itself. */
function violatedLevels(history, options): IsolationLevel[] {
  return ISOLATION_LEVELS.filter((level) =>
    checkIsolation(history, { ...options, levels: [level] }).anomalies.get(level)
  );
}

const versioned = (options) => (random) => multiversion(random, options);
const snapshots = (freshness, validates?) => versioned({ hasSnapshot: true, freshness, validates });

/** The level that each store guarantees, and one that it violates. */
const STORES: Record<
  string,
  [create: (random: Random) => Store, holds: IsolationLevel, fails?: IsolationLevel]
> = {
  "write locks": [(random) => inPlace(random, true), "strong-read-uncommitted", "read-committed"],
  "stale reads": [versioned({ freshness: "stale" }), "strong-read-committed", "read-atomic"],
  "hidden own writes": [
    versioned({ freshness: "latest", hidesOwnWrites: true }),
    "strong-read-committed",
    "cursor-stability",
  ],
  "validated updates": [
    versioned({ freshness: "stale", validates: "writes" }),
    "cursor-stability",
    "repeatable-read",
  ],
  "unvalidated snapshots": [snapshots("stale"), "read-atomic", "snapshot-isolation"],
  "stale snapshots": [
    snapshots("stale", "writes"),
    "snapshot-isolation",
    "strong-session-snapshot-isolation",
  ],
  "session snapshots": [
    snapshots("session", "writes"),
    "strong-session-snapshot-isolation",
    "strong-snapshot-isolation",
  ],
  "current snapshots": [snapshots("latest", "writes"), "strong-snapshot-isolation", "serializable"],
  "stale validated reads": [
    snapshots("stale", "all"),
    "serializable",
    "strong-session-serializable",
  ],
  "session validated reads": [
    snapshots("session", "all"),
    "strong-session-serializable",
    "strict-serializable",
  ],
  "current validated reads": [snapshots("latest", "all"), "strict-serializable"],
};

function run(create, dataType: string, count: number, seed: number) {
  const random = new Random(seed);
  return simulate(create(random), dataType, count, random);
}

for (const dataType of ["registers", "lists"]) {
  for (const [name, [create, holds, fails]] of Object.entries(STORES)) {
    Deno.test(`${dataType} with ${name} are ${holds}`, () => {
      const found = new Set<IsolationLevel>();
      for (let seed = 0; seed < effort(12); seed++) {
        // A short history shows less about the store, which must not lead to a wrong guess.
        const history = run(create, dataType, seed % 2 ? 8 : 200, seed);
        for (const level of violatedLevels(history, { dataType })) found.add(level);
      }
      assert.deepEqual([...found].filter((level) => implies(holds, level)), []);
      assert.ok(fails === undefined || found.has(fails));
    });
  }

  Deno.test(`${dataType} without isolation aren't read-uncommitted`, () => {
    const history = run((random) => inPlace(random, false), dataType, 1000, 1);
    assert.ok(violatedLevels(history, { dataType }).includes("read-uncommitted"));
  });
}

for (const [isAtomic, rules] of [[true, "mpcomm"], [true, "elle"], [false, "elle"]] as const) {
  const kind = isAtomic ? "atomically" : "step by step";
  Deno.test(`replicas that execute ${kind} pass the weakest level by the rules of ${rules}`, () => {
    for (let seed = 0; seed < effort(10); seed++) {
      const history = run((random) => replicas(random, isAtomic), "registers", 200, seed);
      const violated = violatedLevels(history, { dataType: "registers", rules });
      if (isAtomic) assert.ok(!violated.includes("read-committed"), `seed ${seed}`);
      else if (violated.includes("read-uncommitted")) assert.ok(hasUpdateCycle(history));
    }
  });
}

/** Whether transactions form a cycle in which each first reads and then replaces another's value. */
function hasUpdateCycle(history): boolean {
  const updates = (a, b) =>
    a !== b &&
    a.steps.some(([kind, key, value], i) =>
      kind === "r" && a.steps.findIndex(([, k]) => k === key) === i &&
      a.steps.some((step) => isWrite(step) && step[1] === key) &&
      b.steps.some((step) => isWrite(step) && step[1] === key && step[2] === value)
    );
  let rest = history;
  for (let length = Infinity; rest.length < length;) {
    length = rest.length;
    rest = rest.filter((a) => rest.some((b) => updates(a, b)));
  }
  return rest.length > 0;
}

/**
 * Deliberately dumb: tries all commit orders, with and without the transactions that had no
 * response, and for each transaction every set of earlier ones that it may see. The axioms are from
 * Cerone, Bernardi and Gotsman 2015.
 */
function hasExecution(level: IsolationLevel, rest, committed): boolean {
  const hasSucceeded = ({ end, failed }) => end < Infinity && !failed;
  if (!rest.some(hasSucceeded)) return true;
  const mustPrecede = (a, b) =>
    hasSucceeded(a) && a.end < b.start &&
    (implies(level, "strong-read-uncommitted") ||
      implies(level, "strong-session-read-uncommitted") && a.client === b.client);
  const conflicts = (a, b) =>
    a.steps.filter(isWrite).some(([, key]) => b.steps.filter(isWrite).some(([, k]) => k === key));
  return rest.some((next) => {
    const others = rest.filter((other) => other !== next);
    if (next.failed || others.some((other) => mustPrecede(other, next))) return false;
    const isRequired = (other) =>
      implies(level, "repeatable-read") ||
      implies(level, "snapshot-isolation") && (conflicts(other, next) || mustPrecede(other, next));
    const views = level === "read-atomic"
      ? committed.reduce((sets, one) => sets.flatMap((set) => [set, [...set, one]]), [[]])
      : [...committed.keys(), committed.length].map((length) => committed.slice(0, length));
    const isExplained = !hasSucceeded(next) ||
      views.some((view) =>
        committed.filter(isRequired).every((other) => view.includes(other)) &&
        returnsSameReads(view, next)
      );
    return isExplained && hasExecution(level, others, [...committed, next]);
  });
}

function returnsSameReads(view, { steps }): boolean {
  const state = new Map();
  for (const write of view.flatMap(({ steps }) => steps.filter(isWrite))) apply(state, write);
  return steps.every((step) => {
    const copy = [...step] as Step;
    apply(state, copy);
    return JSON.stringify(copy) === JSON.stringify(step);
  });
}

/**
 * Equally dumb, for registers at the two weakest levels: is there an order in which each write
 * follows the values read before it, and precedes those read after it? If no transaction sees its
 * own writes, they may instead follow all its reads.
 */
function hasWriteOrder(isReadCommitted: boolean, history): boolean {
  const writerOf = ([, key, value]: Step) =>
    history.find(({ steps }) => steps.some((s) => isWrite(s) && s[1] === key && s[2] === value));
  const succeeded = history.filter(({ end, failed }) => end < Infinity && !failed);
  const showsOwnWrites = succeeded.some((reader) =>
    reader.steps.some((step) => !isWrite(step) && writerOf(step) === reader)
  );
  return [true, showsOwnWrites].some((writesInPlace) => {
    const pairs = succeeded.flatMap((reader) =>
      reader.steps.flatMap((step, i) => {
        const writer = isWrite(step) ? undefined : writerOf(step);
        if (writer === reader || !succeeded.includes(writer)) return [];
        const writesKey = (steps) => steps.some((own) => isWrite(own) && own[1] === step[1]);
        const isBefore = isReadCommitted || writesKey(reader.steps.slice(writesInPlace ? i : 0));
        const isAfter = writesInPlace && writesKey(reader.steps.slice(0, i));
        return [...isBefore ? [[writer, reader]] : [], ...isAfter ? [[reader, writer]] : []];
      })
    );
    const canOrder = (rest) =>
      rest.length === 0 ||
      rest.some((next) =>
        !pairs.some(([a, b]) => b === next && rest.includes(a)) &&
        canOrder(rest.filter((other) => other !== next))
      );
    return canOrder(succeeded);
  });
}

const ALL_STORES = [
  ...Object.values(STORES).map(([create]) => create),
  (random) => inPlace(random, false),
  (random) => replicas(random, true),
];

for (const dataType of ["registers", "lists"]) {
  Deno.test(`on ${dataType}, no history with an execution fails, and few others pass`, () => {
    const levels = ISOLATION_LEVELS.filter((level) =>
      implies(level, "read-atomic") || level === "repeatable-read"
    );
    let wrong = 0;
    let missed = 0;
    for (let seed = 0; seed < effort(260, 260); seed++) {
      const history = run(ALL_STORES[seed % ALL_STORES.length], dataType, 6, seed);
      const violated = violatedLevels(history, { dataType });
      const implied = ISOLATION_LEVELS.filter((level) => violated.some((v) => implies(level, v)));
      assert.deepEqual(violated, implied, `seed ${seed}`);
      for (const level of levels) {
        // The axioms let a list skip elements at this level, which no level here allows.
        if (dataType === "lists" && level === "read-atomic") continue;
        const holds = !violated.includes(level);
        if (hasExecution(level, history, [])) assert.ok(holds, `seed ${seed}, ${level}`);
        else [wrong, missed] = [wrong + 1, missed + Number(holds)];
      }
    }
    assert.ok(wrong > 100 && missed < 0.02 * wrong, `${missed} of ${wrong}`);
  });
}

Deno.test("the two weakest levels report a cycle only if no order of the writes fits", () => {
  let cycles = 0;
  for (let seed = 0; seed < effort(1000); seed++) {
    const create = seed % 2 ? ALL_STORES[seed % 3] : (random) => inPlace(random, false);
    const history = run(create, "registers", 7, seed);
    const levels = ["read-uncommitted", "read-committed"] as const;
    const { anomalies } = checkIsolation(history, { dataType: "registers", levels });
    for (const [level, anomaly] of anomalies) {
      if (!anomaly?.sentence.startsWith("no order")) continue;
      const asSucceeded = history.map((each) => ({ ...each, end: 0 }));
      const isReadCommitted = level === "read-committed";
      assert.ok(
        !hasWriteOrder(isReadCommitted, isReadCommitted ? asSucceeded : history),
        `seed ${seed}`,
      );
      cycles++;
    }
  }
  assert.ok(cycles > 20, `${cycles}`);
});
