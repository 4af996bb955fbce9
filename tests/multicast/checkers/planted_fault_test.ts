import assert from "node:assert/strict";
import type { Run } from "../../../src/history/run.ts";
import {
  checkRun,
  firstViolatedVerdict,
  promised,
} from "../../../src/multicast/checkers/check_run.ts";
import {
  PROPERTIES,
  type Property,
  type Verdict,
} from "../../../src/multicast/checkers/verdict.ts";
import { type Action, cleanRun, runOf, runOfActions } from "./script.ts";
import { assertProof } from "./witness.ts";

const PROCESSES = 4;
const LAST = PROCESSES - 1;

/** Changes the deliveries of one process; each position keeps its times. */
function editDeliveries(
  actions: Action[][],
  process: number,
  edit: (log: Action[]) => Action[],
): void {
  const processActions = actions[process]!;
  const indexes = [...processActions.keys()].filter((i) => processActions[i]!.kind === "deliver");
  const edited = edit(indexes.map((i) => processActions[i]!));
  const last = processActions[indexes.at(-1)!]!;
  indexes.forEach((index, k) => {
    const { time, at } = processActions[index]!;
    if (k < edited.length) processActions[index] = { ...edited[k]!, time, at };
  });
  for (const extra of edited.slice(indexes.length)) {
    processActions.push({ ...extra, time: last.time, at: last.at });
  }
  const dropped = new Set(indexes.slice(edited.length));
  actions[process] = processActions.filter((_, i) => !dropped.has(i));
}

/** Removes one delivery of one process. */
function dropDelivery(actions: Action[][], process: number, position: number): void {
  const processActions = actions[process]!;
  const indexes = [...processActions.keys()].filter((i) => processActions[i]!.kind === "deliver");
  processActions.splice(indexes[position]!, 1);
}

/** Returns the violated properties, and validates each witness. */
function violatedProperties(run: Run): Property[] {
  const { verdicts } = checkRun(run);
  return PROPERTIES.filter((property) => {
    const { witness } = verdicts[property];
    if (witness !== null) assertProof(run, witness);
    return verdicts[property].outcome === "violated";
  });
}

function explanation(verdict: Verdict): string | undefined {
  return verdict.witness?.sentence ?? verdict.reason ?? undefined;
}

Deno.test("a clean run in total order satisfies every property, and every measure of disorder is 0", () => {
  const run = runOfActions(cleanRun());
  const { verdicts, measures } = checkRun(run);
  for (const property of PROPERTIES) assert.equal(verdicts[property].outcome, "holds", property);
  assert.deepEqual(measures, {
    compared: PROCESSES,
    messages: 40,
    rounds: 40,
    roundsOutOfOrder: 0,
    lost: 0,
    pending: 0,
    duplicated: 0,
    moved: 0,
    inversions: 0,
  });
});

for (const position of [0, 17, 38]) {
  for (let process = 0; process < PROCESSES; process++) {
    Deno.test(`two deliveries swapped at ${position} of process ${process} break total order`, () => {
      const actions = cleanRun();
      editDeliveries(actions, process, (log) => {
        return log.toSpliced(position, 2, log[position + 1]!, log[position]!);
      });
      const run = runOfActions(actions);
      const found = violatedProperties(run);
      assert.ok(found.includes("total") && found.includes("prefix"), found.join());
      assert.ok(!found.includes("agreement") && !found.includes("integrity"), found.join());
      const { roundsOutOfOrder, inversions, moved, lost } = checkRun(run).measures;
      // Process 0 is the reference log. If it has the swap, all three others differ from it.
      const others = process === 0 ? LAST : 1;
      assert.deepEqual([roundsOutOfOrder, inversions, moved, lost], [2, others, others, 0]);
    });

    Deno.test(`a message lost at ${position} of process ${process} breaks agreement, not order`, () => {
      const actions = cleanRun();
      dropDelivery(actions, process, position);
      const run = runOfActions(actions);
      const found = violatedProperties(run);
      assert.ok(found.includes("agreement") && found.includes("prefix"), found.join());
      // Position 38 holds the last message of its sender: no later one shows the gap.
      assert.equal(found.includes("fifo"), position < 38);
      assert.ok(!found.includes("total") && !found.includes("integrity"), found.join());
      const { roundsOutOfOrder, inversions, moved, lost } = checkRun(run).measures;
      assert.deepEqual([roundsOutOfOrder, inversions, moved, lost], [40 - position, 0, 0, 1]);
    });

    Deno.test(`a message delivered twice at ${position} of process ${process} breaks integrity`, () => {
      const actions = cleanRun();
      editDeliveries(actions, process, (log) => log.toSpliced(position + 1, 0, log[position]!));
      const run = runOfActions(actions);
      assert.deepEqual(violatedProperties(run), ["integrity", "prefix"]);
      assert.equal(checkRun(run).measures.duplicated, 1);
    });
  }
}

Deno.test("only the last process diverges, only in its last two deliveries", () => {
  const actions = cleanRun();
  editDeliveries(actions, LAST, (log) => [...log.slice(0, -2), log.at(-1)!, log.at(-2)!]);
  const { verdicts } = checkRun(runOfActions(actions));
  assert.match(
    explanation(verdicts.total)!,
    /^process 0 delivered .*, but process 3 delivered \S+ first$/,
  );
  assert.equal(explanation(verdicts.prefix)!.slice(0, 14), "delivery 39 is");
});

Deno.test("logs of different lengths are a loss, and no disorder", () => {
  const actions = cleanRun();
  editDeliveries(actions, 1, (log) => log.slice(0, 25));
  editDeliveries(actions, LAST, (log) => log.slice(0, 39));
  const run = runOfActions(actions);
  const found = violatedProperties(run);
  assert.ok(found.includes("agreement"));
  for (const property of ["total", "prefix", "fifo", "causal"] as const) {
    assert.ok(!found.includes(property), property);
  }
  const { rounds, roundsOutOfOrder, lost } = checkRun(run).measures;
  assert.deepEqual([rounds, roundsOutOfOrder, lost], [40, 0, 16]);
});

Deno.test("an empty log of a finished process violates agreement", () => {
  const actions = cleanRun();
  actions[2] = [];
  assert.ok(violatedProperties(runOfActions(actions)).includes("agreement"));
});

Deno.test("the cycle p: 1 2, q: 2 3, r: 3 1 passes every pair and is found", () => {
  const run = runOf(["m1 0:1 1:1", "m1 1:1 2:1", "m1 2:1 0:1"]);
  const { verdicts } = checkRun(run);
  assert.equal(
    explanation(verdicts.total),
    "process 0 delivered 0:1 before 1:1, process 1 delivered 1:1 before 2:1, " +
      "process 2 delivered 2:1 before 0:1",
  );
  assertProof(run, verdicts.total.witness!);
});

Deno.test("a cycle is found between a clean beginning and a clean end", () => {
  const run = runOf([
    "m1 m2 3:1 0:1 1:1 0:2 4:1",
    "m1 3:1 1:1 2:1 4:1",
    "m1 3:1 2:1 0:1 4:1",
    "m1 3:1 4:1",
    "m1 3:1 4:1",
  ]);
  const { witness } = checkRun(run).verdicts.total;
  assert.equal(witness?.processes.length, 6);
  assertProof(run, witness);
});

Deno.test("messages that only wait behind a cycle are not part of the witness", () => {
  const run = runOf(["m1 0:1", "m1 1:1 2:1 0:1", "m1 2:1 3:1", "m1 3:1 1:1"]);
  const { witness } = checkRun(run).verdicts.total;
  assert.ok(!witness!.messages.includes("0:1") && witness!.messages.length === 6);
  assertProof(run, witness!);
});

Deno.test("the witness of an opposite pair names both processes and both messages", () => {
  const run = runOf(["m1 0:1 1:1", "m1 1:1 0:1"]);
  assert.equal(
    explanation(checkRun(run).verdicts.total),
    "process 0 delivered 0:1 before 1:1, but process 1 delivered 1:1 first",
  );
});

Deno.test("sorting at the end looks ordered, but the clock shows it", () => {
  const actions = cleanRun();
  // Each process delivers on arrival, and sorts its log afterwards.
  for (const [process, processActions] of actions.entries()) {
    const nonDeliveries = processActions.filter(({ kind }) => kind !== "deliver");
    const log = nonDeliveries.map((action): Action => ({ ...action, kind: "deliver" }));
    const arrival = log.toReversed(); // What arrived last was sorted to the front.
    const sorted = log.map((action, i) => ({ ...action, time: arrival[i]!.time }));
    actions[process] = [...nonDeliveries, ...sorted];
  }
  const found = violatedProperties(runOfActions(actions));
  assert.deepEqual(found, ["clock"]);
});

Deno.test("sorted by sender at the end: total and FIFO order hold, causal order does not", () => {
  const actions = cleanRun();
  for (const process of actions.keys()) {
    editDeliveries(
      actions,
      process,
      (log) => log.toSorted((a, b) => a.sender - b.sender || a.seq - b.seq),
    );
  }
  const found = violatedProperties(runOfActions(actions));
  assert.ok(found.includes("causal"), found.join());
  assert.ok(!found.includes("total") && !found.includes("fifo"), found.join());
});

Deno.test("FIFO distinguishes a gap from a late arrival", () => {
  const late = runOf(["m1 m2 m3 0:1 0:2 0:3", "0:1 0:3 0:2"]);
  const gap = runOf(["m1 m2 m3 0:1 0:2 0:3", "0:1 0:3"]);
  const lateVerdict = checkRun(late).verdicts.fifo;
  const gapVerdict = checkRun(gap).verdicts.fifo;
  const earlier = "which process 0 multicast earlier";
  assert.equal(explanation(lateVerdict), `process 1 delivered 0:3 before 0:2, ${earlier}`);
  assert.equal(explanation(gapVerdict), `process 1 delivered 0:3 but never 0:2, ${earlier}`);
  assertProof(late, lateVerdict.witness!);
  assertProof(gap, gapVerdict.witness!);
});

Deno.test("causal order is broken where an answer is delivered before its question", () => {
  const run = runOf(["m1 0:1 1:1", "0:1 m1 1:1", "1:1 0:1"]);
  assert.deepEqual(violatedProperties(run), ["causal", "total", "prefix"]);
  assert.equal(
    explanation(checkRun(run).verdicts.causal),
    "process 2 delivered 1:1 before 0:1, which process 1 had delivered before it multicast 1:1",
  );
});

Deno.test("an answer without its question breaks causal order and no FIFO order", () => {
  const run = runOf(["m1 0:1 1:1", "0:1 m1 1:1", "1:1"]);
  assert.deepEqual(violatedProperties(run), ["agreement", "causal", "prefix"]);
});

Deno.test("a sender's journal defines its multicast order, even against the numbers", () => {
  for (const [deliveries, fault] of [["0:1", "but never"], ["0:1 0:2", "before"]]) {
    const { fifo, causal } = checkRun(runOf(["m2 m1", deliveries!], [0])).verdicts;
    assert.deepEqual([fifo.outcome, causal.outcome], ["violated", "violated"]);
    assert.equal(
      explanation(fifo),
      `process 1 delivered 0:1 ${fault} 0:2, which process 0 multicast earlier`,
    );
  }
  const inSequence = checkRun(runOf(["m2 m1", "0:2 0:1"], [0])).verdicts;
  assert.deepEqual([inSequence.fifo.outcome, inSequence.causal.outcome], ["holds", "holds"]);
});

Deno.test("a message that was received but held back is not a dependency", () => {
  const run = runOf(["m1 0:1 1:1", "r0:1 m1 1:1 0:1", "1:1 0:1"]);
  assert.equal(checkRun(run).verdicts.causal.outcome, "holds");
});

Deno.test("a message that was never multicast violates integrity, whichever sender it names", () => {
  const [known, unknown] = [
    runOf(["m1 0:1", "0:1 0:2"]),
    runOf(["m1 0:1", "0:1 7:1"]),
  ];
  assert.equal(
    explanation(checkRun(known).verdicts.integrity),
    "process 1 delivered 0:2, which process 0 never multicast",
  );
  assert.equal(
    explanation(checkRun(unknown).verdicts.integrity),
    "process 1 delivered 7:1, but the group has no process 7",
  );
});

Deno.test("a message that its sender delivers before it multicasts it breaks integrity", () => {
  const run = runOf(["m1 0:1 0:2 m2", "0:1 0:2"]);
  assert.deepEqual(violatedProperties(run), ["integrity"]);
});

Deno.test("a sender that forgets its own message breaks validity", () => {
  const run = runOf(["m1", "m1 1:1"]);
  assert.deepEqual(violatedProperties(run), ["validity", "agreement"]);
  assert.equal(
    explanation(checkRun(run).verdicts.validity),
    "process 0 multicast 0:1 and never delivered it",
  );
});

Deno.test("a crashed process's deliveries bind the others, but its missing ones don't", () => {
  const delivered = runOf(["m1 0:1", "", "r0:1"], [0]);
  assert.equal(
    explanation(checkRun(delivered).verdicts.agreement),
    "process 0 delivered 0:1, but process 1 never did",
  );
  const silent = checkRun(runOf(["m1 0:1", "0:1", null])).verdicts;
  assert.equal(silent.agreement.outcome, "inconclusive");
  assert.equal(silent.agreement.reason, "there are no events of process 2");
  assert.equal(silent.total.outcome, "inconclusive", "it may have delivered them in another order");
});

Deno.test("messages from a sender without a log aren't reported as never multicast", () => {
  const { verdicts } = checkRun(runOf([null, "0:1", "0:1"]));
  for (const property of PROPERTIES) {
    assert.equal(verdicts[property].outcome, "inconclusive", property);
  }
});

Deno.test("a truncated log proves what it has, and rules nothing out", () => {
  const truncated = { ...runOf(["m1 m2 0:1 0:2", "0:1"], [1]), cut: new Set([1]) };
  const { verdicts } = checkRun(truncated);
  for (const property of promised("lamport")) {
    assert.equal(verdicts[property].outcome, "inconclusive", property);
  }
  assert.equal(verdicts.total.reason, "process 1's log is truncated");
  const gap = { ...runOf(["m1 m2 0:1 0:2", "0:2"], [1]), cut: new Set([1]) };
  assert.equal(checkRun(gap).verdicts.fifo.outcome, "violated");
});

Deno.test("numbers may start at 0 and skip some, if the sender's log says so", () => {
  const logged = runOf(["m0 m3 m4 0:0 0:3 0:4 1:1", "m1 0:0 0:3 0:4 1:1"]);
  assert.equal(checkRun(logged).verdicts.fifo.outcome, "holds");
  const skipped = runOf(["m0 m3 m4 0:0 0:3 0:4", "0:0 0:4"]);
  assert.equal(
    explanation(checkRun(skipped).verdicts.fifo),
    "process 1 delivered 0:4 but never 0:3, which process 0 multicast earlier",
  );
});

Deno.test("if only deliveries are logged, a message that no process delivered is no violation", () => {
  assert.equal(checkRun(runOf(["0:1 0:2", "0:1 0:2"])).verdicts.fifo.outcome, "holds");
  assert.equal(checkRun(runOf(["0:0 0:1", "0:0 0:1"])).verdicts.fifo.outcome, "holds");
  assert.equal(
    explanation(checkRun(runOf(["0:3 0:7", "0:3 0:7"])).verdicts.fifo),
    "nobody delivered 0:1, and no log says whether process 0 multicast it",
  );
  assert.equal(checkRun(runOf(["0:1 0:2", "0:2"])).verdicts.fifo.outcome, "violated");
});

Deno.test("a gap in a damaged journal is not a violation, but a late delivery is", () => {
  const damaged = new Set([1]);
  const { verdicts: gapVerdicts, measures } = checkRun(
    runOf(["m1 m2 0:1 0:2", "0:2"]),
    { damaged },
  );
  const { compared, roundsOutOfOrder, lost } = measures;
  assert.deepEqual([compared, roundsOutOfOrder, lost], [1, 0, 0], "nor is it a loss");
  const outcomes = PROPERTIES.filter((property) => gapVerdicts[property].outcome === "violated");
  assert.deepEqual(outcomes, []);
  assert.equal(gapVerdicts.fifo.outcome, "inconclusive");
  const late = checkRun(runOf(["m1 m2 0:1 0:2", "0:2 0:1"]), { damaged }).verdicts;
  assert.equal(late.fifo.outcome, "violated");
});

Deno.test(
  "the clock condition: a clock that is never merged, one that doesn't advance, one that runs " +
    "back",
  () => {
    const cases: [string, string[]][] = [
      ["process 1 received 0:1 at time 1, but process 0 multicast it at time 5", [
        "m1@5 d0:1@5",
        "r0:1@1 d0:1@9",
      ]],
      ["process 1 delivered 0:1 at time 4, but process 0 multicast it at time 5", [
        "m1@5 d0:1@5",
        "d0:1@4",
      ]],
      ["process 0 multicast 0:1 at time 5, then multicast 0:2 at time 5", ["m1@5 m2@5"]],
      ["process 0 delivered 0:1 at time 7, then delivered 0:2 at time 6", [
        "m1@1 m2@2 d0:1@7 d0:2@6",
      ]],
    ];
    for (const [expected, scripts] of cases) {
      const run = runOf(scripts);
      const { clock } = checkRun(run).verdicts;
      assert.equal(explanation(clock), expected);
      assertProof(run, clock.witness!);
    }
  },
);

Deno.test("deliveries do not tick the clock", () => {
  const run = runOf(["m1@1 d0:1@1 m2@2 r1:1@4 d0:2@4 d1:1@4", "r0:1@2 m1@3 d0:1@3 d1:1@3"]);
  assert.equal(checkRun(run).verdicts.clock.outcome, "holds");
});

Deno.test("without a clock the clock condition is inconclusive", () => {
  assert.equal(
    explanation(checkRun(runOf(["m1 d0:1"])).verdicts.clock),
    "no log records a logical clock",
  );
});

Deno.test("a single process satisfies every property, and an empty run proves nothing", () => {
  for (const script of ["", "m1@1 d0:1@1 m2@2 d0:2@2"]) {
    const { verdicts } = checkRun(runOf([script]));
    for (const property of promised("lamport")) assert.equal(verdicts[property].outcome, "holds");
  }
  for (const run of [runOf([]), runOf([null, null])]) {
    const { verdicts, measures, latencyMs, deliveredPerSecond } = checkRun(run);
    for (const property of PROPERTIES) assert.equal(verdicts[property].outcome, "inconclusive");
    assert.equal(measures.rounds, 0);
    assert.deepEqual([latencyMs, deliveredPerSecond], [null, null]);
  }
});

Deno.test("a run without messages satisfies all required properties", () => {
  const { verdicts } = checkRun(runOf(["", "", ""]));
  for (const property of promised("lamport")) assert.equal(verdicts[property].outcome, "holds");
});

Deno.test("sequence numbers of four billion cost no memory and hide nothing", () => {
  const first = "m1 0:1 0:4294967295";
  const second = "0:1 0:4294967295 4294967295:4294967295";
  const run = runOf([first, second]);
  const { verdicts } = checkRun(run);
  for (const property of ["integrity", "agreement"] as const) {
    assert.equal(verdicts[property].outcome, "violated", property);
  }
  assert.equal(verdicts.total.outcome, "holds");
});

Deno.test("the first violated verdict is chosen among the required properties", () => {
  const result = checkRun(runOf(["m1 0:1 1:1", "m1 1:1 0:1"]));
  assert.equal(firstViolatedVerdict(promised("lamport"), result)?.property, "total");
  assert.equal(firstViolatedVerdict(promised("fifo"), result), null);
});

Deno.test("an unknown order is rejected", () => {
  assert.throws(() => promised("fastest"), {
    name: "RangeError",
    message: 'There is no order "fastest"; there are none, fifo, causal, lamport, sequencer',
  });
});
