/**
 * Each planted bug is caught by the expected property, and the real protocol passes on the same
 * seed.
 */

import assert from "node:assert/strict";
import { promised } from "../../../src/multicast/checkers/check_run.ts";
import { SortAtEndOrdering } from "../../../src/multicast/simulator/buggy_orderings.ts";
import {
  ORDER_BUGS,
  type PlantedBug,
  withGroupFactories,
} from "../../../src/multicast/simulator/order_bugs.ts";
import { simulateOrder } from "../../../src/multicast/simulator/order_simulation.ts";
import {
  FIXED_MEMBERSHIP,
  type MembershipOptions,
  type OrderSimulationResult,
} from "../../../src/multicast/simulator/order_simulation_options.ts";
import { drawOrderRun } from "../../../src/multicast/simulator/order_swarm.ts";
import { VIEW_BUGS } from "../../../src/multicast/simulator/view_bugs.ts";
import type { FoundViolation } from "../../../src/report/simulated_run.ts";
import { effort, IS_NIGHTLY, isSampled, longTest } from "../../effort.ts";
import { actionsOf } from "../checkers/script.ts";
import { findViolations } from "./runs.ts";

/** The expected witness of each bug. */
const OPPOSITE = /^process \d delivered \d:\d+ before (\d:\d+), but process \d delivered \1 first$/;
const EFFECT_FIRST =
  /^process \d delivered (\d):\d+ before \d:\d+, which process \1 had delivered before it multicast \1:\d+$/;
const STUCK = /^process \d didn't finish .* waiting for process(?:es)? \d/;
const WITNESSES: ReadonlyMap<string, RegExp> = new Map([
  ["no-tie-break", OPPOSITE],
  ["clock-never-merged", /^process \d (multicast|received) \d:\d+ at time \d+, (but|then) .* time/],
  ["deliver-without-acks", OPPOSITE],
  ["ack-before-fifo", OPPOSITE],
  ["no-duplicate-check", /^process \d delivered \d:\d+ twice$/],
  ["no-retransmission", STUCK],
  ["third-party-ack-lost", STUCK],
  ["stop-overtakes", /^process \d delivered \d:\d+, but process \d never did$/],
  ["sort-at-end", OPPOSITE],
  ["dependencies-ignored", EFFECT_FIRST],
  ["clock-cut-short", EFFECT_FIRST],
  ["leaves-too-early", STUCK],
  ["numbering-twice", /^process \d delivered \d:\d+ twice$/],
  ["tcp-trusted", STUCK],
  ...VIEW_BUGS.map(({ name }) => [name, /^process \d|^only \d/] as const),
  ["nonce-again", /^two datagrams were sealed with the same key and number/],
  ["replay-across-runs", /^an attacker got a datagram into process \d/],
  ["reflection", /^an attacker got a datagram into process \d/],
]);

/** Each bug is caught by this seed, counting from 1. The rarest shows in about one run in 300. */
const CAUGHT_BY_SEED = 2000;

/** The first seed to try for rare bugs, to save time. */
const SEEN_ON: ReadonlyMap<string, number> = new Map([
  ["proposal-ignored", 24],
  ["proposals-blended", 24],
  ["stale-accept", 95],
  ["cut-not-held", 3],
  ["half-message", 104],
  ["third-party-ack-lost", 16],
  ["stale-promise", 43],
  ["cut-not-delivered", 8],
  ["old-state", 13],
  ["nonce-again", 13],
  ["replay-across-runs", 37],
  ["tcp-trusted", 347],
  ["reflection", 7],
  ["vote-after-restart", 24],
  ["outsider-delivers", 24],
  ["accepted-unseen", 366],
]);

/**
 * Draws the run of a seed. A stuck group is simulated until its deadline, which is slow on the seed
 * of `accepted-unseen`. So there the deadline is shorter, for the real protocol too.
 */
function draw(seed: number, { name, order }: PlantedBug) {
  const drawn = drawOrderRun(seed, order);
  const isShort = name === "accepted-unseen" && seed === SEEN_ON.get(name) && !IS_NIGHTLY;
  return isShort ? { ...drawn, livenessMs: 5000 } : drawn;
}

/** The number of seeds on which no bug may show up as a crash or a malformed datagram. */
const DEFECT_FREE_SEEDS = effort(4);

interface CheckedRun {
  readonly result: OrderSimulationResult;
  readonly violations: readonly FoundViolation[];
}

function simulate(
  seed: number,
  bug: PlantedBug,
  changes: Partial<MembershipOptions> = {},
): CheckedRun {
  const result = simulateOrder({
    ...draw(seed, bug),
    ...changes,
    makeGroup: bug.makeGroup,
    makeCipher: bug.makeCipher,
  });
  return { result, violations: findViolations(bug.order, result) };
}

function simulateReal(seed: number, bug: PlantedBug): CheckedRun {
  const result = simulateOrder(draw(seed, bug));
  return { result, violations: findViolations(bug.order, result) };
}

function findWitness(bug: PlantedBug, violations: readonly FoundViolation[]): string | undefined {
  return violations.find(({ property }) => property === bug.caughtBy)?.witness;
}

/** Finds a seed on which the bug is caught, and its witness. */
function findCaught(bug: PlantedBug): CheckedRun & { seed: number; witness: string } {
  const all = Array.from({ length: CAUGHT_BY_SEED }, (_, i) => i + 1);
  for (const seed of [SEEN_ON.get(bug.name) ?? 1, ...all]) {
    const checked = simulate(seed, bug);
    const witness = findWitness(bug, checked.violations);
    if (witness !== undefined) return { ...checked, seed, witness };
  }
  assert.fail(`${bug.name}: ${bug.caughtBy} holds on the seeds 1 to ${CAUGHT_BY_SEED}`);
}

function bugNamed(name: string): PlantedBug {
  const bug = ORDER_BUGS.get(name);
  assert.ok(bug, `there is a bug ${name}`);
  return bug;
}

function countDeliveries({ run }: OrderSimulationResult, process: number): number {
  return actionsOf(run.journals.get(process)!).filter(({ kind }) => kind === "deliver").length;
}

Deno.test("there is a witness for each bug", () => {
  assert.deepEqual([...ORDER_BUGS.keys()], [...WITNESSES.keys()]);
});

Deno.test("every bug has its own explanation and violates a guarantee", () => {
  for (const { name, order, caughtBy } of ORDER_BUGS.values()) {
    assert.ok(
      [...promised(order), "clock", "liveness", "paxos", "defect"].includes(caughtBy),
      name,
    );
  }
  const explanations = new Set([...ORDER_BUGS.values()].map(({ explanation }) => explanation));
  assert.equal(explanations.size, ORDER_BUGS.size);
});

for (const [i, bug] of [...ORDER_BUGS.values()].entries()) {
  if (!isSampled(true, i % 8 === 1)) continue;
  Deno.test(`${bug.name} reproducibly violates ${bug.caughtBy}, and the real protocol doesn't`, () => {
    const { seed, witness, violations, result } = findCaught(bug);
    assert.match(witness, WITNESSES.get(bug.name)!);
    const again = simulate(seed, bug);
    assert.deepEqual(again.violations, violations);
    assert.equal(again.result.traceHash, result.traceHash);
    const real = simulateReal(seed, bug);
    assert.deepEqual(real.violations, [], `the real protocol on seed ${seed}`);
    // A defect may leave the rest of the run unchanged.
    if (bug.caughtBy !== "defect") assert.notEqual(real.result.traceHash, result.traceHash);
  });
}

longTest(
  "with fixed membership, no bug shows up as a malformed datagram or a broken invariant",
  () => {
    for (const bug of ORDER_BUGS.values()) {
      for (let seed = 1; seed <= DEFECT_FREE_SEEDS; seed++) {
        // A broken invariant would be thrown.
        const defects = simulate(seed, bug, FIXED_MEMBERSHIP).result.defects;
        // A bug in the cipher is meant to be reported as a defect.
        const unexpected = defects.filter((defect) =>
          bug.makeCipher === undefined || !WITNESSES.get(bug.name)!.test(defect)
        );
        assert.deepEqual(unexpected, [], `${bug.name}, seed ${seed}`);
      }
    }
  },
);

Deno.test("sort-at-end leaves equal logs behind although the deliveries differ", () => {
  class LoggingOrdering extends SortAtEndOrdering {
    readonly log: { time: number; sender: number; payload: Uint8Array }[] = [];

    constructor(readonly context) {
      super(context);
    }

    override multicast(kind, payload) {
      super.multicast(kind, payload);
      this.log.push({ time: this.time, sender: this.context.self, payload });
    }

    override accept(sender, seq, time, kind, payload) {
      super.accept(sender, seq, time, kind, payload);
      this.log.push({ time, sender, payload });
    }
  }
  const orderings: LoggingOrdering[] = [];
  const makeGroup = withGroupFactories({
    makeOrdering: (_, context) => {
      const ordering = new LoggingOrdering(context);
      orderings.push(ordering);
      return ordering;
    },
  });
  const bug = { ...bugNamed("sort-at-end"), makeGroup };
  for (let seed = 1; seed <= CAUGHT_BY_SEED; seed++) {
    orderings.length = 0;
    const { violations, result } = simulate(seed, bug);
    if (findWitness(bug, violations) === undefined || result.run.incomplete.size > 0) continue;
    const [first, ...others] = orderings.map(({ log }) =>
      log.toSorted((a, b) => a.time - b.time || a.sender - b.sender)
    );
    assert.ok(first!.length > 0 && others.length > 0);
    for (const other of others) assert.deepEqual(other, first);
    return;
  }
  assert.fail("No complete run");
});

Deno.test("third-party-ack-lost keeps a process from delivering what others have", () => {
  const { result, witness } = findCaught(bugNamed("third-party-ack-lost"));
  const stuck = Number(witness.match(/^process (\d+)/)![1]);
  const own = countDeliveries(result, stuck);
  const others = [...result.run.journals.keys()].map((p) => countDeliveries(result, p));
  assert.ok(own < Math.max(...others), `process ${stuck} delivered ${own} of ${others}`);
});
