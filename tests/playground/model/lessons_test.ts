/** Checks the lessons' texts against what a phone has room to draw. */

import assert from "node:assert/strict";
import { computeBalance } from "../../../src/playground/model/account.ts";
import { hasHadFault } from "../../../src/playground/model/faults.ts";
import { exerciseScenario } from "../../../src/playground/model/guidance.ts";
import { overlap } from "../../../src/playground/model/label_placement.ts";
import { LessonTutor } from "../../../src/playground/model/lesson_tutor.ts";
import { LESSONS } from "../../../src/playground/model/lessons.ts";
import { choosePseudocode } from "../../../src/playground/model/pseudocode.ts";
import { parseScenario, SCENES } from "../../../src/playground/model/scenario.ts";
import { placeShapes } from "../../../src/playground/model/space_time.ts";
import { placeLabels } from "../../../src/playground/model/space_time_labels.ts";
import { GossipRun } from "../../../src/playground/worker/gossip_run.ts";
import { OrderRun } from "../../../src/playground/worker/order_run.ts";
import { PersistentRun } from "../../../src/playground/worker/persistent_run.ts";
import { Replay } from "../../../src/playground/worker/replay.ts";
import { RingRun } from "../../../src/playground/worker/ring_run.ts";
import { ioTest } from "../../permissions.ts";

const RUNS = { order: OrderRun, tokenring: RingRun, gossip: GossipRun, persistent: PersistentRun };

/** The diagram on a phone: the width of the lesson's range, and the room around it. */
const PHONE = { widthPx: 260, leftPx: 26, rightPx: 44 };

/** The numbers and names of events that a text may cite. */
const CITATION = new RegExp(
  [
    /(?:ack )?\b[nt]=\d/,
    /\[\d,\d,\d\]/,
    /#\d/,
    /(?:position|view|epoch) \d/,
    /\b1\d\d0\b/,
    /timeout|suspect|state transfer|duplicate|promise(?=d)|resend\?|known|no quorum/,
  ].map(({ source }) => source).join("|"),
  "gi",
);

function findLesson(id: string) {
  return LESSONS.find((lesson) => lesson.id === id)!;
}

/** Follows a lesson, and returns the state in which each of its texts first appears. */
function listScreens(id: string, tutor = new LessonTutor(findLesson(id))) {
  const lesson = findLesson(id);
  let scenario = exerciseScenario(lesson);
  let timeMs = SCENES[scenario.scene].startMs;
  const screens: ReturnType<typeof draw>[] = [];
  for (;;) {
    const guidance = tutor.guide(scenario, timeMs);
    const { text, layout, choices, button, limitMs, pauseAtMs, isFinished } = guidance;
    timeMs = pauseAtMs ?? timeMs;
    if (text !== screens.at(-1)?.text) screens.push(draw(text, scenario, timeMs, layout!));
    if (isFinished) return screens;
    if (choices) choices[0].choose();
    else if (button) scenario = { ...scenario, ...button.change };
    else timeMs = limitMs!;
  }
}

function draw(text: string, scenario, timeMs: number, { range, focus }) {
  const replay = new Replay(scenario, RUNS[scenario.scene]);
  const timeline = replay.timeline();
  const snapshot = replay.snapshot(timeMs);
  const { processes } = snapshot;
  const { widthPx, leftPx, rightPx } = PHONE;
  const isBesideLargePanel = focus.panels.includes("map") || focus.panels.includes("code");
  const laneHeightPx = isBesideLargePanel ? 40 : 70;
  const pxPerMs = widthPx / (range.untilMs - range.fromMs);
  const bounds = {
    minX: range.fromMs * pxPerMs - leftPx,
    maxX: range.untilMs * pxPerMs + rightPx,
    height: laneHeightPx * processes.length,
  };
  const isAfterFault = hasHadFault(scenario, timeMs);
  const geometry = placeShapes(scenario, timeline, { pxPerMs, laneHeightPx }, isAfterFault);
  const labels = placeLabels(geometry, laneHeightPx, bounds)
    .filter(({ anchor }) => bounds.minX <= anchor.x && anchor.x <= timeMs * pxPerMs);
  const { facts = [], queue = [], countdown = null } = processes[focus.card] ?? {};
  const panels = {
    map: [replay.flights(timeMs).map(({ chip }) => chip), processes.map(({ badge }) => badge)],
    logs: processes.map(({ log }) => [log, computeBalance(log)]),
    inside: [facts.map((fact) => fact.join(" ")), queue, countdown],
  };
  const shown = JSON.stringify([
    labels.map(({ text }) => text),
    focus.panels.map((panel) => panels[panel]),
  ]);
  return { text, scenario, timeMs, timeline, snapshot, labels, bounds, shown };
}

for (const { id, title } of LESSONS) {
  Deno.test(`"${title}" draws what its texts cite, in labels that are whole and apart`, () => {
    for (const { text, shown, labels, bounds } of listScreens(id)) {
      const cited = text.toLowerCase().match(CITATION) ?? [];
      assert.deepEqual(cited.filter((citation) => !shown.includes(citation)), [], text);
      for (const [i, label] of labels.entries()) {
        const { x, width } = label;
        const context = `${label.text}, in: ${text}`;
        const inner = { ...label, width: width - 1 };
        assert.ok(x - width / 2 > bounds.minX - 1 && x + width / 2 < bounds.maxX + 1, context);
        assert.ok(!labels.slice(0, i).some((other) => overlap(inner, other)), context);
      }
    }
  });
}

Deno.test("going back from a lesson's end visits each text in the state in which it appeared", () => {
  for (const lesson of LESSONS) {
    const tutor = new LessonTutor(lesson);
    const [last, ...earlier] = listScreens(lesson.id, tutor).toReversed();
    let guidance = tutor.guide(last.scenario, last.timeMs);
    for (const screen of earlier) {
      const { scenario, timeMs } = guidance.goBack!();
      guidance = tutor.guide(scenario, timeMs);
      assert.deepEqual(
        [guidance.text, scenario, guidance.pauseAtMs ?? timeMs],
        [screen.text, screen.scenario, screen.timeMs],
      );
    }
    assert.equal(guidance.goBack, undefined);
  }
});

Deno.test("a task that asks for a click on a process shows the map", () => {
  const tasks = LESSONS.flatMap(({ tasks }) => tasks)
    .filter(({ moves }) => moves.some((move) => "machine" in move));
  assert.deepEqual(tasks.filter(({ panels }) => !panels.includes("map")), []);
});

for (const [id, machine] of [["fifo", 1], ["causal", 2]] as const) {
  Deno.test(`${id}: the diagram marks the one message that is held back`, () => {
    const { labels, bounds, snapshot } = listScreens(id)
      .findLast(({ snapshot }) => snapshot.processes[machine].queue.length > 0)!;
    const laneHeightPx = bounds.height / snapshot.processes.length;
    const held = labels.filter(({ text }) => text === "held");
    assert.deepEqual(held.map(({ anchor }) => Math.floor(anchor.y / laneHeightPx)), [machine]);
  });
}

for (const id of ["crash", "partition"]) {
  Deno.test(`${id}: a timeout of about a second lies between the fault and the new view`, () => {
    const { steps, timers, transmissions } = listScreens(id).at(-1)!.timeline;
    const faultAt = steps.find((step) => !("rule" in step))!.at;
    const viewAt = steps.find((step) => "rule" in step && step.rule === "install-view")!.at;
    assert.ok(timers.some(({ process }) => process === 0));
    for (const { fromMs, untilMs } of timers) {
      assert.ok(Math.abs(fromMs - faultAt) < 150 && untilMs < viewAt);
      assert.equal(Math.round((untilMs - fromMs) / 1000), 1);
    }
    const transfers = transmissions.filter(({ description }) => description === "state transfer");
    assert.deepEqual(transfers.map(({ from, to }) => [from, to]), [[0, 2]]);
  });

  Deno.test(`${id}: one drawn round trip and its decision lead from the suspicion to the view`, () => {
    const { steps, transmissions } = listScreens(id).at(-1)!.timeline;
    const findTime = (rule: string, machine: number) =>
      steps.find((step) => "rule" in step && step.rule === rule && step.machine === machine)!.at;
    const viewTimes = [findTime("install-view", 0), findTime("install-view", 1)];
    const votes = transmissions.filter(({ to, sentAtMs, arrivesAtMs, chip }) =>
      chip!.process === null && to !== 2 && sentAtMs >= findTime("suspect", 0) &&
      (arrivesAtMs ?? Infinity) <= viewTimes[1]
    );
    assert.deepEqual(votes.map(({ from, to }) => [from, to]), [[0, 1], [1, 0], [0, 1]]);
    assert.deepEqual(votes.slice(1).map(({ arrivesAtMs }) => arrivesAtMs), viewTimes);
  });
}

Deno.test("the lesson on waiting hides its retransmissions, and no delivery needs one", () => {
  for (const { timeline: { steps, transmissions } } of listScreens("waiting")) {
    assert.deepEqual(transmissions.filter(({ isRepair }) => isRepair), []);
    const ruleSteps = steps.filter((step) => "rule" in step);
    assert.deepEqual(ruleSteps.filter(({ rule }) => rule === "discard"), []);
    for (const { at, machine, text } of ruleSteps.filter(({ rule }) => rule === "deliver")) {
      const hasCause = transmissions.some(({ from, to, sentAtMs, arrivesAtMs }) =>
        to === machine && arrivesAtMs === at || from === machine && sentAtMs === at
      );
      assert.ok(hasCause, text);
    }
  }
});

Deno.test("the lesson on waiting shows the retransmission of a message that the visitor drops", () => {
  const scenario = exerciseScenario(findLesson("waiting"));
  const dropPlan = [{ from: 0, to: 2, atMs: scenario.sendPlan[0].atMs }];
  const { transmissions } = new Replay({ ...scenario, dropPlan }, OrderRun).timeline();
  const repairs = transmissions.filter(({ isRepair }) => isRepair);
  assert.deepEqual(repairs.map(({ from, to }) => [from, to]), [[0, 2]]);
});

Deno.test("the ring's lesson draws promises before the grant, and none to the crashed holder", () => {
  const { steps, timers, transmissions, outages } = listScreens("ring").at(-1)!.timeline;
  const grantAt = steps.find((step) => "rule" in step && step.rule === "grant")!.at;
  const promisers = timers.filter(({ fromMs }) => fromMs < grantAt).map(({ process }) => process);
  assert.deepEqual(new Set(promisers), new Set([0, 1]));
  const promises = transmissions.filter(({ description, to }) =>
    description === "promise" && to === 2
  );
  assert.ok(promises.some(({ arrivesAtMs }) => arrivesAtMs === grantAt));
  assert.deepEqual(promises.filter(({ sentAtMs }) => sentAtMs >= outages[0].fromMs), []);
});

Deno.test("the ring's lesson stops where its texts say who has the token or the lock", () => {
  const holders = listScreens("ring").map(({ snapshot: { processes } }) =>
    processes.flatMap(({ name, badge }) => badge === null ? [] : `${name} ${badge}`).join()
  );
  assert.deepEqual(
    holders,
    ["p0 token", "p0 token", "p2 lock", "p2 lock", "p2 lock", "p0 token", "p0 lock"],
  );
});

Deno.test("the ring's lesson ends with a fencing number that is visibly higher", () => {
  const { processes } = listScreens("ring").at(-1)!.snapshot;
  const [later, , earlier] = processes.map(({ log }) => log.map(({ text }) => text).join());
  assert.match(`${earlier} ${later}`, /^number \d{3},\d{3} number \d{3},\d{3}$/);
  assert.ok(earlier < later);
});

Deno.test("the sequencer's lesson cites its own cost and that of Lamport's order", () => {
  const { text, snapshot } = listScreens("sequencer").find(({ text }) => /\d ms/.test(text))!;
  const own = new Map(snapshot.measures);
  const lamport = new Map(listScreens("ties").at(-1)!.snapshot.measures);
  assert.deepEqual(text.match(/\d+ ms/g), [own, lamport].map((cost) => cost.get("median latency")));
  assert.deepEqual(
    text.match(/\d+(?= order| acks)/g),
    [own.get("order messages"), lamport.get("acks")],
  );
  assert.ok(Number(own.get("order messages")) < Number(lamport.get("acks")));
});

Deno.test("the lesson's rumor branches at two nodes, and needs anti-entropy for one", () => {
  const { infections } = listScreens("rumor").at(-1)!.snapshot;
  const pushes = infections!.filter(({ isRepair }) => !isRepair);
  const children = [...Map.groupBy(pushes, ({ from }) => from).values()];
  assert.equal(children.filter(({ length }) => length > 1).length, 2);
  assert.equal(infections!.length - pushes.length, 1);
});

Deno.test("the gossip lesson names each infection by a push, at the stop that follows it", () => {
  let previousCount = 0;
  for (const { text, snapshot } of listScreens("rumor")) {
    const pushes = (snapshot.infections ?? []).filter(({ isRepair }) => !isRepair);
    const added = pushes.slice(previousCount).map(({ from, to }) => `${from}>${to}`);
    const named = Array.from(text.matchAll(/p(\d) \w+ p(\d)/g), ([, from, to]) => `${from}>${to}`);
    assert.deepEqual(new Set(named), new Set(added), text);
    previousCount = pushes.length;
  }
});

Deno.test("when the lesson asks what a member will get, the last td holds the answer", () => {
  const screens = listScreens("td");
  const listShaded = ({ timeline, timeMs }) =>
    timeline.steps
      .filter(({ rule, at }) => rule === "store" && at <= timeMs)
      .filter(({ at }) => at >= timeMs - SCENES.persistent.tdMs!)
      .map(({ mark }) => mark.text);
  assert.deepEqual([screens[1], screens[3]].map(listShaded), [["#1"], ["#3"]]);
});

ioTest("the pseudocode has the td rule and the rumor's stopping rule of the concepts", async () => {
  const page = await Deno.readTextFile(new URL("../../../docs/concepts.md", import.meta.url));
  const concepts = page.replaceAll(/\s+/g, " ");
  const listLines = (scene: string, wantedRule: string) =>
    choosePseudocode(parseScenario(scene), 0).lines
      .filter(([rule]) => rule === wantedRule)
      .map(([, text]) => text.trim());
  const tdRule = listLines("persistent", "reconnect").join(" ");
  const stoppingRule = listLines("gossip", "receive-known").at(-1)!;
  assert.deepEqual([tdRule, stoppingRule].filter((rule) => !concepts.includes(rule)), []);
});
