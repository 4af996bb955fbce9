/** Programs with the faults that Maelstrom catches, and with those that only mpcomm rejects. */

import assert from "node:assert/strict";
import { effort } from "../../effort.ts";
import { virtualRun } from "../protocol/virtual_run.ts";
import {
  counter,
  echo,
  ids,
  logs,
  type Program,
  set,
  store,
  storedCounter,
  toVirtualProgram,
  unreplicated,
  withAnswer,
  withBug,
  withFields,
  withPolls,
} from "./maelstrom_programs.ts";

const RULES = ["mpcomm", "maelstrom"];

/** A workload, a program for it, and further options of the run. */
type Example = readonly [workload: string, program: Program, options?: object];

function run([workload, program, options]: Example, rules: string) {
  return virtualRun(toVirtualProgram(program), { workload, rules, timeMs: 3000, ...options });
}

const broadcast = set("messages");
const gSet = set("value");
const isOver = ({ now }: { now: number }) => now > 3000;

const RIGHT: readonly Example[] = [
  ["echo", echo],
  ["unique-ids", ids],
  ["broadcast", broadcast],
  ["g-set", gSet],
  ["g-counter", counter],
  ["pn-counter", counter],
  ["g-counter", storedCounter(true)],
  ["lin-kv", store()],
  ["kafka", logs()],
  ["kafka", logs((index) => 1000 + 3 * index)],
  ["kafka", withPolls((entries) => entries.slice(0, 1))],
  ["kafka", logs(), { keyCount: 1, writesPerKey: 1000 }],
];

Deno.test("right programs pass under both rules, without warnings", () => {
  for (const example of RIGHT) {
    for (const rules of RULES) {
      for (let seed = 1; seed <= effort(2); seed++) {
        const [workload, program, options] = example;
        const { reason, warnings } = run([workload, program, { ...options, seed }], rules);
        assert.deepEqual([reason, warnings], [null, []], `${workload}, ${rules}, seed ${seed}`);
      }
    }
  }
});

/** Logs that acknowledge a message without storing it, if any log has had an equal one. */
const deduplicatingLogs: Program = () => {
  const offsets = new Map<number, unknown>();
  return withBug(
    logs(),
    "send",
    (right, turn) => offsets.getOrInsertComputed(turn.body.msg, () => right(turn)),
  )();
};

/** A store that ignores a write of a value that the key has had before. */
const deduplicatingStore: Program = () => {
  const seen = new Map<string, unknown>();
  return withBug(
    store(),
    "write",
    (right, turn) =>
      seen.getOrInsertComputed(`${turn.body.key} ${turn.body.value}`, () => right(turn)),
  )();
};

/** Logs that store the next message of log 1, which counts from 1, before it is sent. */
const predictingLogs: Program = () => {
  const right = logs()();
  let predicted: unknown;
  return (turn) => {
    if (turn.body.type !== "send" || turn.body.key !== "1") return right(turn);
    const answer = predicted ?? right(turn);
    predicted = turn.body.msg < 10
      ? right(withFields(turn, { msg: turn.body.msg + 1 }))
      : undefined;
    return answer;
  };
};

const refusesButApplies = (program: Program, type: string) =>
  withAnswer(program, type, (answer, _, count) => count % 5 === 0 ? 11 : answer);

/** Each key here and below is the violated property, a colon, and the fault. */
const WRONG: Readonly<Record<string, readonly Example[]>> = {
  "protocol: bad message": [["echo", withBug(echo, "echo", (_, { send }) => send("nobody", {}))]],
  "protocol: no answer": [
    ["g-set", withBug(gSet, "add", () => null)],
    ["lin-kv", withAnswer(store(), "write", () => ({ in_reply_to: "1" }))],
  ],
  "availability: stats": [
    ["kafka", withBug(logs(), "commit_offsets", () => 10)],
    ["g-counter", withBug(counter, "read", () => 12)],
  ],
  "availability: availability": [
    ["unique-ids", withAnswer(ids, "generate", (answer) => answer.id === 7 ? 11 : answer), {
      availability: 1,
    }],
  ],
  "echo: wrong echo": [["echo", withAnswer(echo, "echo", () => ({ echo: "Please echo 0" }))]],
  "uniqueness: duplicated": [["unique-ids", unreplicated(ids)]],
  "validity: lost": [
    ["broadcast", unreplicated(broadcast)],
    ["g-set", withAnswer(gSet, "read", ({ value }) => ({ value: value.filter(Boolean) }))],
    ["g-set", withAnswer(gSet, "read", (answer, turn) => isOver(turn) ? { value: [] } : answer)],
  ],
  "agreement: lost after a read": [[
    "g-set",
    withAnswer(
      withAnswer(gSet, "add", (answer, { body }) => body.element === 0 ? 13 : answer),
      "read",
      ({ value }, turn) => ({ value: value.slice(isOver(turn) ? 1 : 0) }),
    ),
  ]],
  "validity: wrong sum": [
    ["g-counter", unreplicated(counter)],
    [
      "pn-counter",
      withBug(counter, "add", (right, turn) => turn.body.delta < 0 ? {} : right(turn)),
    ],
    [
      "pn-counter",
      withBug(
        counter,
        "add",
        (right, turn, count) => count === 50 ? right(turn) && right(turn) : right(turn),
      ),
    ],
  ],
  "linearizability: not linearizable": [
    ["lin-kv", unreplicated(store())],
    ["lin-kv", store((old, value) => Math.max(old ?? value, value))],
    ["lin-kv", store((old, value) => value || (old ?? value))],
    ["lin-kv", deduplicatingStore],
    ["lin-kv", refusesButApplies(store(), "write")],
    [
      "lin-kv",
      withBug(store(), "cas", (right, turn) => right(withFields(turn, { type: "write" }))),
    ],
    ["lin-kv", withBug(store(), "read", () => 20)],
    ["lin-kv", withBug(store(), "read", () => ({ value: null }))],
    ["lin-kv", withBug(store(), "cas", () => 22)],
  ],
  "integrity: duplicate": [[
    "kafka",
    withBug(logs(), "send", (right, turn) => right(turn) && right(turn)),
  ]],
  "integrity: G1a": [["kafka", refusesButApplies(logs(), "send")]],
  "integrity: G1c-realtime": [["kafka", predictingLogs, { keyCount: 2 }]],
  "integrity: no-writer-of-value": [
    ["kafka", withPolls((entries) => entries.map(([offset, message]) => [offset, `${message}`]))],
  ],
  "uniqueness: inconsistent-offsets": [["kafka", unreplicated(logs())], [
    "kafka",
    deduplicatingLogs,
  ]],
  "order: int-nonmonotonic-poll": [["kafka", withPolls((entries) => entries.toReversed())]],
  "order: nonmonotonic-poll": [[
    "kafka",
    withBug(logs(), "poll", (right, turn) => {
      const offsets = Object.fromEntries(Object.keys(turn.body.offsets).map((key) => [key, 0]));
      return right(withFields(turn, { offsets }));
    }),
  ]],
  "order: nonmonotonic-send": [["kafka", logs((index) => 1000 - index)]],
  "completeness: int-poll-skip": [["kafka", withPolls((entries) => entries.toSpliced(1, 1))]],
  "completeness: poll-skip": [
    ["kafka", withPolls((entries, { body }, key) => entries.slice(body.offsets[key] > 0 ? 1 : 0))],
  ],
  "completeness: lost-write": [[
    "kafka",
    withPolls((entries) => entries.filter(([offset]) => offset !== 2)),
  ]],
  "validity: unseen": [["kafka", withPolls((entries) => entries.filter(([offset]) => offset < 5))]],
};

const oneNodeFailsAtTheEnd = (program: Program, type: string) =>
  withAnswer(program, type, (answer, turn) => turn.name === "n1" && isOver(turn) ? 11 : answer);

const ONLY_MPCOMM_REJECTS: Readonly<Record<string, readonly Example[]>> = {
  "protocol: malformed answer": [
    ["unique-ids", withAnswer(ids, "generate", (answer) => answer.id === 7 ? {} : answer)],
    [
      "g-set",
      withAnswer(gSet, "add", (answer, _, count) => count === 3 ? { type: "error" } : answer),
    ],
    [
      "g-set",
      withAnswer(gSet, "add", (answer, _, count) => count === 3 ? { in_reply_to: 0 } : answer),
    ],
  ],
  "availability: few successes": [
    ["unique-ids", withAnswer(ids, "generate", (answer) => answer.id < 3 ? answer : 11)],
    ["lin-kv", store(), { rate: 0 }],
  ],
  "validity: no final answer": [
    ["g-set", oneNodeFailsAtTheEnd(gSet, "read")],
    ["g-counter", oneNodeFailsAtTheEnd(counter, "read")],
    ["kafka", oneNodeFailsAtTheEnd(logs(), "poll")],
  ],
  "uniqueness: repeated element": [
    ["broadcast", withBug(broadcast, "broadcast", (right, turn) => right(turn) && right(turn))],
    [
      "g-set",
      withAnswer(
        gSet,
        "read",
        ({ value }, _, count) => ({ value: count === 20 ? [...value, value[0]] : value }),
      ),
    ],
  ],
  "integrity: unexpected element": [
    ["g-set", withAnswer(gSet, "read", ({ value }) => ({ value: [...value, -1] }))],
    ["broadcast", refusesButApplies(broadcast, "broadcast")],
  ],
  "integrity: impossible value": [
    [
      "g-counter",
      withAnswer(counter, "read", (answer, _, count) => count === 2 ? { value: -1 } : answer),
    ],
    ["g-counter", refusesButApplies(counter, "add")],
  ],
  "agreement: unequal counters": [[
    "g-counter",
    withAnswer(
      withBug(counter, "add", (right, turn) => turn.body.delta === 1 ? 13 : right(turn)),
      "read",
      ({ value }, turn) => ({ value: turn.name === "n1" && isOver(turn) ? value + 1 : value }),
    ),
  ]],
  "linearizability: wrong refusal": [
    [
      "lin-kv",
      withBug(store(), "read", (right, turn, count) => count % 5 === 0 ? 20 : right(turn)),
    ],
    [
      "lin-kv",
      withAnswer(store(), "read", (answer, _, count) => count % 5 === 0 ? { value: null } : answer),
    ],
    ["lin-kv", withBug(store(), "cas", (right, turn, count) => count % 2 === 0 ? 22 : right(turn))],
  ],
  "completeness: skip in a first poll": [[
    "kafka",
    withPolls((entries, turn, key) =>
      entries.slice(turn.body.offsets[key] === 0 && !isOver(turn) ? 1 : 0)
    ),
  ]],
  "validity: message missing at a node": [[
    "kafka",
    withPolls((entries, { name }) => name === "n1" ? [] : entries),
  ]],
  "resumption: wrong committed offset": [
    ["kafka", withAnswer(logs(), "list_committed_offsets", () => ({ offsets: { 0: 1000 } }))],
  ],
};

for (const [name, examples] of Object.entries(WRONG)) {
  Deno.test(`both rules catch what Maelstrom catches: ${name}`, () => {
    for (const [index, example] of examples.entries()) {
      for (const rules of RULES) {
        const { verdict, findings } = run(example, rules);
        const finding = findings.find(({ property }) => property === name.split(":")[0]);
        assert.deepEqual(
          [verdict, finding?.outcome, finding?.isPromised],
          ["wrong", "violated", true],
          `program ${index}, ${rules}`,
        );
      }
    }
  });
}

for (const [name, examples] of Object.entries(ONLY_MPCOMM_REJECTS)) {
  Deno.test(`Maelstrom's rules only warn: ${name}`, () => {
    const [property] = name.split(":");
    for (const [index, example] of examples.entries()) {
      const strict = run(example, "mpcomm");
      assert.deepEqual(
        [strict.reason?.property, strict.warnings],
        [property, []],
        `program ${index}`,
      );
      const { reason, warnings } = run(example, "maelstrom");
      assert.equal(reason, null, `program ${index}`);
      assert.ok(warnings.some((warning) => warning.property === property), `program ${index}`);
    }
  });
}

Deno.test("a fault that is only a warning doesn't hide a violation", () => {
  const hidden: [Example, string][] = [
    [
      ["g-set", withAnswer(gSet, "read", ({ value }) => ({ value: [-1, -1, ...value.slice(1)] }))],
      "validity",
    ],
    [["g-set", oneNodeFailsAtTheEnd(unreplicated(gSet), "read")], "validity"],
    [["g-counter", withAnswer(counter, "read", ({ value }) => ({ value: value + 1 }))], "validity"],
    [
      ["g-counter", withAnswer(counter, "read", (answer, turn) => isOver(turn) ? 11 : answer)],
      "validity",
    ],
    [[
      "lin-kv",
      withBug(unreplicated(store()), "cas", (right, turn, count) => count % 2 ? 22 : right(turn)),
    ], "linearizability"],
    [[
      "unique-ids",
      withAnswer(unreplicated(ids), "generate", (answer) => answer.id === 0 ? {} : answer),
    ], "uniqueness"],
  ];
  for (const [example, property] of hidden) {
    const { verdict, reason } = run(example, "maelstrom");
    assert.deepEqual([verdict, reason?.property], ["wrong", property]);
  }
});

Deno.test("a fault that is only a warning doesn't end the wait for slow nodes", () => {
  const slow = withAnswer(
    gSet,
    "read",
    ({ value }, { now }) => ({ value: now < 8000 ? [-1, -1] : value }),
  );
  const { verdict, warnings } = run(["g-set", slow], "maelstrom");
  assert.deepEqual([verdict, ...warnings.map(({ property }) => property)], [
    "right",
    "integrity",
    "uniqueness",
  ]);
  const lagging = withPolls((entries, { name, now }) => name === "n1" && now < 8000 ? [] : entries);
  assert.deepEqual(run(["kafka", lagging], "maelstrom").warnings, []);
});

Deno.test("under Maelstrom's rules, a type of request that never succeeds is a violation", () => {
  const refusing: Example = ["g-set", withBug(gSet, "add", () => 11)];
  assert.deepEqual(RULES.map((rules) => run(refusing, rules).verdict), ["inconclusive", "wrong"]);
  const { reason } = run(["g-set", withAnswer(gSet, "read", () => ({ value: 1 }))], "maelstrom");
  assert.match(reason!.sentence!, /^no read succeeded; .* n\d answered \{"type":"read"\} with /);
  assert.equal(reason!.advice, '"read_ok" needs a field "value" with a list');
  const late = { link: { delayMs: 300 }, timeoutMs: 500 };
  assert.match(
    run(["g-counter", storedCounter(true), late], "maelstrom").reason!.sentence!,
    /^no read succeeded/,
  );
});

Deno.test("under Maelstrom's rules, every echo must be answered", () => {
  const refusing = withAnswer(echo, "echo", (answer, _, count) => count === 5 ? 11 : answer);
  const { reason } = run(["echo", refusing, { availability: 0.5 }], "maelstrom");
  assert.match(reason!.sentence!, /^1 of \d+ requests didn't succeed in time, but 100% must/);
});

Deno.test("under Maelstrom's rules, a counter must force fresh reads from seq-kv", () => {
  const stale: Example = ["g-counter", storedCounter(false), { nodes: 10 }];
  assert.equal(run(stale, "mpcomm").verdict, "right");
  const { reason } = run(stale, "maelstrom");
  assert.equal(reason!.property, "validity");
  assert.match(reason!.advice!, /^Each node was read once/);
});

Deno.test("an extra field, which Maelstrom rejects, is a warning under its rules", () => {
  const example: Example = ["g-set", withAnswer(gSet, "add", () => ({ msg_id: 1, value: [] }))];
  const { verdict, warnings } = run(example, "maelstrom");
  assert.equal(verdict, "right");
  assert.match(warnings[0]!.sentence!, /^n\d answered add with the extra field "value"/);
});

Deno.test("a set to which nothing was added is inconclusive", () => {
  for (const rules of RULES) {
    assert.equal(run(["g-set", gSet, { rate: 0 }], rules).verdict, "inconclusive");
  }
});

Deno.test("under Maelstrom's rules, transactions use ten keys, some far more than others", () => {
  const requestedSteps = (options: object) =>
    run(["txn-list-append", () => () => 30, options], "maelstrom").record.requests
      .map(({ body }) => body.txn as unknown[][]);
  const byKey = Map.groupBy(requestedSteps({ writesPerKey: 10_000 }).flat(), ([, key]) => key);
  assert.ok(byKey.size > 4 && byKey.size <= 10);
  assert.ok(byKey.get(0)!.length > 4 * byKey.get(3)!.length);
  const small = requestedSteps({ keyCount: 1, writesPerKey: 2, maxTransactionSteps: 1 });
  assert.ok(small.every((steps) => steps.length === 1 && Number(steps[0]![2]) <= 2));
});
