import assert from "node:assert/strict";
import fc from "fast-check";
import type { Departure, ViewRecord } from "../../../src/base/view_record.ts";
import type { Run } from "../../../src/history/run.ts";
import { checkRun, promised } from "../../../src/multicast/checkers/check_run.ts";
import { effort } from "../../effort.ts";
import { type Action, runOf } from "./script.ts";
import {
  describeHistory,
  type Member,
  runOfHistory,
  viewHistories,
  type ViewHistory,
} from "./view_runs.ts";
import { assertProof } from "./witness.ts";

/** Asserts that a run satisfies all properties that its order requires. */
function assertRequiredProperties(order: string, run: Run, history: ViewHistory): void {
  const { verdicts } = checkRun(run, { order });
  for (const property of promised(order)) {
    const { outcome, witness, reason } = verdicts[property];
    const explanation = witness?.sentence ?? reason;
    if (outcome !== "holds") {
      assert.fail(`${property}: ${explanation}\n${describeHistory(history)}`);
    }
  }
  assert.notEqual(verdicts.clock.outcome, "violated");
}

for (const order of ["lamport", "fifo"]) {
  Deno.test(`${order} satisfies its properties while members join and leave`, () => {
    fc.assert(
      fc.property(viewHistories(order === "lamport"), (history) => {
        assertRequiredProperties(order, runOfHistory(history), history);
      }),
      { numRuns: effort(800) },
    );
  });
}

Deno.test("events that a killed process couldn't write don't make a verdict inconclusive", () => {
  fc.assert(
    fc.property(viewHistories(true), fc.nat(30), fc.boolean(), (history, length, isLost) => {
      const { members, incomplete } = history;
      const last = Math.max(...members.map(({ views }) => views.at(-1)!.number));
      const killed = incomplete.filter((p) => members[p]!.views.at(-1)!.number < last);
      const written = members.map(({ actions, views }, p) =>
        !killed.includes(p) ? { actions, views } : {
          actions: actions.slice(0, length),
          views: views.filter(({ after }) => after <= length),
        }
      );
      const run = runOfHistory({ ...history, members: written });
      const journals = new Map([...run.journals].filter(([p]) => !isLost || !killed.includes(p)));
      fc.pre(journals.size > 1);
      assertRequiredProperties("lamport", { ...run, journals, cut: new Set(killed) }, history);
    }),
    { numRuns: effort(400) },
  );
});

/** The members that continued to this view from the previous one. */
function survivors({ members }: ViewHistory, number: number): Member[] {
  const ofView = members.flatMap(({ views }) => views.filter((view) => view.number === number));
  const departed = ofView.flatMap(({ left }) => left.map(({ process }) => process));
  return members.filter(({ views }, process) => {
    const i = views.findIndex((view) => view.number === number);
    return views[i - 1]?.number === number - 1 && !departed.includes(process);
  });
}

/** Moves the start of a view, and of all later ones. */
function shiftViewStarts({ views }: Member, first: number, offset: number): void {
  for (let i = first; i < views.length; i++) {
    views[i] = { ...views[i]!, after: views[i]!.after + offset };
  }
}

/** Plants a violation. Returns false if this history has no place for it. */
type Fault = (history: ViewHistory) => boolean;

const FAULTS: Readonly<Record<string, Fault>> = {
  "a process installs a view without being in it": ({ members }) => {
    const { views } = members[0]!;
    views[0] = { ...views[0]!, members: views[0]!.members.filter((p) => p !== 0) };
    return true;
  },
  "a process goes back to an earlier view": ({ members }) => {
    const member = members.find(({ views }) => views.length > 1);
    member?.views.reverse();
    return member !== undefined;
  },
  "two views have the same number": (history) => {
    const member = survivors(history, 2)[1];
    if (member === undefined) return false;
    const i = member.views.findIndex(({ number }) => number === 2);
    const view = member.views[i]!;
    member.views[i] = { ...view, members: [...view.members, history.members.length] };
    return true;
  },
  "a delivery comes after the view that it belongs to": (history) => {
    const all = survivors(history, 2);
    const i = all[0]?.views.findIndex(({ number }) => number === 2) ?? -1;
    if (all.length < 2) return false;
    const { after } = all[0]!.views[i]!;
    if (all[0]!.actions[after - 1]?.kind !== "deliver") return false;
    shiftViewStarts(all[0]!, i, -1);
    return true;
  },
  "a survivor is missing a delivery": (history) => {
    const [survivor, other] = survivors(history, 2);
    if (survivor === undefined || other === undefined) return false;
    const i = survivor.views.findIndex(({ number }) => number === 2);
    const index = survivor.actions.findLastIndex(({ kind }, index) =>
      kind === "deliver" && index < survivor.views[i]!.after &&
      index >= survivor.views[i - 1]!.after
    );
    if (index === -1) return false;
    survivor.actions.splice(index, 1);
    shiftViewStarts(survivor, i, -1);
    return true;
  },
  "a joiner's state is incomplete": ({ members }) => {
    const member = members.find(({ views }) => views[0]!.restored > 0);
    if (member === undefined) return false;
    const [first] = member.views;
    member.actions.splice(first!.after - 1, 1);
    member.views[0] = { ...first!, restored: first!.restored - 1 };
    shiftViewStarts(member, 0, -1);
    return true;
  },
  "a joiner's state includes a message of its own view": ({ members }) => {
    const isNext = ({ views: [first] }: Member) => ({ kind }: Action, index: number) =>
      kind === "deliver" && index >= first!.after;
    const member = members.find((candidate) =>
      candidate.views[0]!.number > 1 && candidate.actions.some(isNext(candidate))
    );
    if (member === undefined) return false;
    const [first] = member.views;
    const [delivery] = member.actions.splice(member.actions.findIndex(isNext(member)), 1);
    member.actions.splice(first!.after, 0, delivery!);
    member.views[0] = { ...first!, after: first!.after + 1, restored: first!.restored + 1 };
    return true;
  },
};

for (const [name, plant] of Object.entries(FAULTS)) {
  Deno.test(`views are violated if ${name}`, () => {
    let planted = 0;
    fc.assert(
      fc.property(viewHistories(true), (history) => {
        if (!plant(history)) return;
        planted++;
        const run = runOfHistory(history);
        const { outcome, witness } = checkRun(run).verdicts.views;
        assert.equal(outcome, "violated", describeHistory(history));
        assertProof(run, witness!);
      }),
      { numRuns: effort(200) },
    );
    assert.ok(planted >= effort(200) / 20, `only ${planted} times`);
  });
}

/** Builds a run from scripts. Each view is installed after the given number of events. */
function runWithViews(
  scripts: readonly string[],
  views: readonly (readonly (readonly [after: number, view: Partial<ViewRecord>])[])[],
  incomplete: number[],
): Run {
  const run = runOf(scripts, incomplete);
  for (const [process, records] of views.entries()) {
    for (const [after, view] of records) {
      const baseline = { restored: 0, number: 1, members: [0, 1, 2], left: [], since: 0, at: 0 };
      run.journals.get(process)!.recordView({ ...baseline, after, ...view });
    }
  }
  return run;
}

const CRASHED = { number: 2, members: [0, 1], left: [{ process: 2, why: "ended" }] } as const;

Deno.test("a crashed process's deliveries bind the others only in a uniform order", () => {
  const run = runWithViews(
    ["m1 0:1", "0:1", "m1 2:1"],
    [[[0, {}], [0, CRASHED]], [[0, {}], [0, CRASHED]], [[0, {}]]],
    [2],
  );
  const { agreement } = checkRun(run, { order: "lamport" }).verdicts;
  assert.equal(
    agreement.witness?.sentence,
    "process 2 delivered 2:1, but process 0 never did",
  );
  for (const order of ["fifo", "causal"]) {
    const { verdicts } = checkRun(run, { order });
    for (const property of promised(order)) assert.equal(verdicts[property].outcome, "holds");
  }
});

Deno.test("an answer may precede its question if only an excluded process had delivered the question", () => {
  const all = [0, 1, 2, 3, 4];
  const verdictIf = (deliveredBefore: number) => {
    const left = [3, 4].map((process) => ({ process, why: "silent" as const }));
    const staying: [number, Partial<ViewRecord>][] = [
      [0, { members: all }],
      [deliveredBefore, { number: 2, members: [0, 1, 2], left }],
      [deliveredBefore, { number: 3, members: [0, 1, 2, 4] }],
      [Math.max(deliveredBefore, 1), { number: 4, members: all }],
    ];
    const run = runWithViews(
      ["4:1 3:1", "4:1 3:1", "4:1 3:1", "m1 3:1 4:1", "3:1 m1 4:1"],
      [
        staying,
        staying,
        staying,
        [[0, { members: all }], [3, { number: 4, members: all, restored: 1 }]],
        [[0, { members: all }], [3, { number: 3, members: [0, 1, 2, 4] }], [3, {
          number: 4,
          members: all,
        }]],
      ],
      [],
    );
    return checkRun(run, { order: "causal" }).verdicts.causal;
  };
  assert.equal(verdictIf(0).outcome, "holds");
  assert.equal(
    verdictIf(2).witness?.sentence,
    "process 0 delivered 4:1 before 3:1, which process 4 had delivered before it multicast 4:1",
  );
});

/**
 * Processes 3 and 4 are excluded in view 1, where they may have delivered 3:1. Process 4 rejoins,
 * and process 5 joins with a state that has 3:1. If process 3 rejoins too, the group delivers 3:1.
 */
function runWithEarlyState(isDeliveredEarly: boolean, isSenderBack: boolean, provider = 4): Run {
  const silent = (process: number) => ({ process, why: "silent" as const });
  const [first, second, third, fourth, fifth, sixth] = [
    { number: 1, members: [0, 1, 2, 3, 4] },
    { number: 2, members: [0, 1, 2], left: [silent(3), silent(4)] },
    { number: 3, members: [0, 1, 2, 4] },
    { number: 4, members: [...new Set([provider, 0, 1, 2, 4, 5])] },
    { number: 5, members: [0, 1, 2, 4, 5, 3] },
    { number: 6, members: [0, 1, 2, 4, 5], left: [silent(3)] },
  ];
  const early = Number(isDeliveredEarly);
  const ending = (after: number) => isSenderBack ? [[after, fifth], [1, sixth]] as const : [];
  const staying = [[0, first], [0, second], [0, third], [0, fourth], ...ending(0)] as const;
  const late = isSenderBack ? "3:1" : "";
  return runWithViews(
    [late, late, late, "m1 3:1", "3:1", "3:1"],
    [
      staying,
      staying,
      staying,
      isSenderBack ? [[0, first], [1 + early, fifth]] : [[0, first]],
      [[0, first], [early, third], [early, fourth], ...ending(early)],
      [[1, { ...fourth, restored: 1 }], ...ending(1)],
    ],
    [3],
  );
}

for (const order of ["fifo", "causal"]) {
  Deno.test(`${order}: a joiner's state is ahead of the group only by an excluded process's deliveries`, () => {
    for (const isSenderBack of [true, false]) {
      const { verdicts } = checkRun(runWithEarlyState(true, isSenderBack), { order });
      for (const property of promised(order)) {
        assert.equal(verdicts[property].outcome, "holds", verdicts[property].witness?.sentence);
      }
    }
    assert.equal(
      checkRun(runWithEarlyState(false, true), { order }).verdicts.views.witness?.sentence,
      "process 0 delivered 3:1 in view 5, but process 5 didn't, and both continued to view 6",
    );
    // Process 0 can't have provided what it never had.
    const { views, agreement } = checkRun(runWithEarlyState(true, false, 0), { order }).verdicts;
    assert.deepEqual([views.outcome, agreement.outcome], ["violated", "violated"]);
  });
}

Deno.test("in a total order, an excluded process must have delivered a prefix", () => {
  const run = runWithViews(
    ["m1 m2 0:1 0:2", "0:1 0:2", "0:2"],
    [[[0, {}], [4, CRASHED]], [[0, {}], [2, CRASHED]], [[0, {}]]],
    [2],
  );
  assert.equal(
    checkRun(run, { order: "lamport" }).verdicts.views.witness?.sentence,
    "process 2, which was left behind in view 1, delivered 0:2 where process 0 delivered 0:1",
  );
});

Deno.test("without a majority, only one of two continues, and only if the other has crashed", () => {
  const run = (members: number[], explanation: Departure, size: number) => {
    const all = [0, 1, 2, 3].slice(0, size);
    const left = all.filter((p) => !members.includes(p)).map((process) => ({
      process,
      why: explanation,
    }));
    const records: [number, Partial<ViewRecord>][] = [
      [0, { members: all }],
      [0, { number: 2, members, left }],
    ];
    return runWithViews(
      all.map(() => ""),
      members.map(() => records),
      left.map(({ process }) => process),
    );
  };
  const witnessOf = (members: number[], explanation: Departure, size = 4) =>
    checkRun(run(members, explanation, size)).verdicts.views.witness?.sentence;
  assert.equal(witnessOf([0, 1, 2], "silent"), undefined);
  assert.equal(witnessOf([0], "ended", 2), undefined);
  assert.equal(
    witnessOf([0], "silent", 2),
    "only 1 of the 2 members of view 1 followed to view 2: process 0",
  );
  assert.equal(
    witnessOf([0, 1], "ended"),
    "only 2 of the 4 members of view 1 followed to view 2: process 0, process 1",
  );
});

Deno.test("a process that is killed before and after each rejoin is tracked to its last incarnation", () => {
  const silent = (process: number) => [{ process, why: "silent" }] as const;
  const run = runWithViews(["", "", "", "", ""], [
    [],
    [
      [0, { members: [0, 1] }],
      [0, { number: 2, members: [1], left: silent(0) }],
      [0, { number: 3, members: [1, 3] }],
      [0, { number: 4, members: [1, 4], left: silent(3) }],
      [0, { number: 5, members: [1], left: silent(4) }],
      [0, { number: 6, members: [1, 4] }],
    ],
  ], [0, 2, 3]);
  const returns = new Map([[2, 0], [3, 2], [4, 3]]);
  const { views } = checkRun({ ...run, returns }, { exited: new Set([0, 2, 4]) });
  assert.deepEqual(views?.departures, [
    { process: 0, why: "ended", view: 2, returned: 3 },
    { process: 3, why: "silent", view: 4, returned: 4 },
    { process: 4, why: "silent", view: 5, returned: 4 },
  ]);
});

Deno.test("neither a crashed process nor a joiner's state distorts the measures", () => {
  const run = runWithViews(
    ["m1+0 m2+10 0:1+2 0:2+12", "0:1+2 0:2+12", "0:1+3 m1+4", "0:1 0:2+13"],
    [
      [[0, {}], [3, { ...CRASHED, members: [0, 1, 3] }]],
      [[0, {}], [1, { ...CRASHED, members: [0, 1, 3] }]],
      [[0, {}]],
      [[1, { number: 2, members: [0, 1, 3], restored: 1 }]],
    ],
    [2],
  );
  const { measures, latencyMs, deliveredPerSecond, views } = checkRun(run);
  const interrupted = checkRun({ ...run, incomplete: new Set([0, 1, 2, 3]) });
  assert.deepEqual(interrupted.latencyMs, latencyMs);
  assert.equal(interrupted.latencyMessageCount, 2);
  const { compared, messages, roundsOutOfOrder, lost, pending } = measures;
  assert.deepEqual([compared, messages, roundsOutOfOrder, lost, pending], [3, 3, 0, 0, 0]);
  assert.deepEqual(latencyMs, { p50: 3, p99: 3, max: 3 });
  assert.equal(deliveredPerSecond, 100);
  assert.deepEqual(views?.departures, [{ process: 2, why: "ended", view: 2, returned: null }]);
});
