/** What every scene must keep, checked on random sequences of a visitor's actions. */

import assert from "node:assert/strict";
import { BrokenInvariant } from "../../../src/base/assert.ts";
import { Random } from "../../../src/base/random.ts";
import {
  listDropActions,
  listLinkActions,
  listLinks,
  listMachineActions,
} from "../../../src/playground/model/actions.ts";
import { choosePseudocode } from "../../../src/playground/model/pseudocode.ts";
import {
  countMachines,
  formatScenario,
  lookUpRegions,
  MAX_PEERS,
  MIN_PEERS,
  parseScenario,
  REGION_NAMES,
  type Scenario,
  SCENES,
} from "../../../src/playground/model/scenario.ts";
import { Replay, type SceneRunClass } from "../../../src/playground/worker/replay.ts";
import { effort } from "../../effort.ts";
import { ioTest } from "../../permissions.ts";
import { simulateCommand } from "../command_line.ts";

const VISITS = effort(2);
const ACTIONS_PER_VISIT = Math.min(10, effort(10, 4));

/** Yields each action of a visit: when it was taken, and the scenario before and after it. */
function* visit(opening: Scenario, Run: SceneRunClass, seed: number) {
  const random = new Random([seed]);
  const pick = <T>(list: readonly T[]) => list[random.below(list.length)];
  const peers = MIN_PEERS + random.below(MAX_PEERS - MIN_PEERS + 1);
  let scenario: Scenario = seed === 1 ? opening : {
    ...parseScenario(opening.scene),
    order: opening.order,
    seed,
    peers,
    regions: lookUpRegions(Array.from({ length: peers }, () => pick(REGION_NAMES))),
    lossRate: pick([0, 0, 0.05, 0.3]),
    hasWorkload: random.chance(0.7),
  };
  const hasRestarts = scenario.scene !== "order" || scenario.order !== "none";
  for (let i = 0; i < ACTIONS_PER_VISIT; i++) {
    const nowMs = Math.floor(random.between(0, SCENES[scenario.scene].faultPeriodMs - 2)) + 0.5;
    const inFlight = new Replay(scenario, Run).flights(nowMs);
    const action = pick([
      ...listMachineActions(scenario, random.below(countMachines(scenario)), nowMs),
      ...listLinkActions(scenario, pick(listLinks(scenario)), nowMs),
      ...inFlight.flatMap((sent) => listDropActions(scenario, sent, nowMs)).slice(-1),
    ].filter(({ label }) => hasRestarts || label !== "Restart"));
    const before = scenario;
    scenario = parseScenario(formatScenario({ ...scenario, ...action.change }));
    // A drop also takes what was sent at the same instant, which may be slightly ahead.
    const dropped = action.change.dropPlan?.find((drop) => !before.dropPlan.includes(drop));
    const run = new Run(before);
    run.simulation.advanceTo(nowMs);
    const companions = run.transmissions.filter(({ from, to, sentAtMs }) =>
      from === dropped?.from && to === dropped.to && sentAtMs === dropped.atMs
    );
    const arrivals = companions.map(({ arrivesAtMs }) => (arrivesAtMs ?? Infinity) - 0.001);
    yield { nowMs: Math.min(nowMs, ...arrivals), before, after: scenario };
  }
}

/** Lists what a visitor sees in flight during the first 15 seconds, in sending order. */
export function listFlights(replay: Replay) {
  const flights = Array.from({ length: 1500 }, (_, i) => replay.flights(10 * i)).flat();
  return [...new Map(flights.map((flight) => [flight.id, flight])).values()];
}

export function testSceneContract(name: string, opening: Scenario, Run: SceneRunClass): void {
  Deno.test(`${name}: no action changes the past, or violates a promised property`, () => {
    for (let seed = 1; seed <= VISITS; seed++) {
      for (const { nowMs, before, after } of visit(opening, Run, seed)) {
        const context = `at ${nowMs} ms of ${formatScenario(after)}`;
        const replay = new Replay(after, Run);
        const snapshot = replay.snapshot(nowMs);
        assert.deepEqual(snapshot, new Replay(before, Run).snapshot(nowMs), context);
        assert.equal(snapshot.processes.length, countMachines(after), context);
        for (
          const { verdicts } of [snapshot, replay.snapshot(nowMs + 300), replay.snapshot(Infinity)]
        ) {
          const violation = verdicts.find(({ isPromised, outcome }) =>
            isPromised && outcome === "violated"
          );
          assert.equal(violation, undefined, `${violation?.witness}, ${context}`);
        }
      }
    }
  });

  Deno.test(`${name}: looking at a run doesn't change it, and going back shows the same state`, async () => {
    const { after: scenario } = [...visit(opening, Run, 1)].at(-1)!;
    const replay = new Replay(scenario, Run);
    const { durationMs, traceHash, steps } = structuredClone(replay.timeline());
    assert.ok(steps.length > 0);
    const times = Array.from({ length: 10 }, (_, i) => i * durationMs / 10);
    const run = new Run(scenario);
    const forwards = times.map((timeMs) => {
      run.simulation.advanceTo(timeMs);
      return structuredClone(run.snapshot(timeMs, false));
    });
    run.simulation.advance(Infinity);
    assert.equal(run.simulation.traceHash, traceHash);
    assert.deepEqual(
      times.toReversed().map((timeMs) => replay.snapshot(timeMs)),
      forwards.toReversed(),
    );
    assert.equal(Object.keys(structuredClone(await replay.diagram())).length, 1);
  });

  Deno.test(`${name}: each line of the pseudocode is the current one at some step`, () => {
    const scenario = { ...opening, lossRate: 0.1 };
    const { steps } = new Replay(scenario, Run).timeline();
    const rules = new Set(steps.flatMap((step) => "rule" in step ? step.rule : []));
    assert.deepEqual(choosePseudocode(scenario, 0).lines.filter(([rule]) => !rules.has(rule)), []);
  });

  ioTest(`${name}: the command line gives the same trace hash`, async () => {
    for (const seed of [1, 2]) {
      const { after } = [...visit(opening, Run, seed)].at(-1)!;
      const { command, traceHash } = new Replay(after, Run).timeline();
      assert.deepEqual(await simulateCommand(command), { code: 0, traceHash }, command);
    }
  });

  Deno.test(`${name}: a broken invariant is shown from then on, and the run can be replayed`, () => {
    class BrokenRun extends Run {
      constructor(scenario: Scenario) {
        super(scenario);
        this.simulation.time.at(1000, () => {
          throw new BrokenInvariant("the test's invariant holds");
        });
      }
    }
    const replay = new Replay(opening, BrokenRun);
    const violatedAt = (timeMs: number) =>
      replay.snapshot(timeMs).verdicts
        .filter(({ isPromised, outcome }) => isPromised && outcome === "violated")
        .map(({ property }) => property);
    assert.deepEqual([999, 1001, Infinity].map(violatedAt), [[], ["defect"], ["defect"]]);
    assert.match(replay.timeline().command, /^mpcomm simulate .* --seed \d+$/);
  });
}
