/**
 * The tests that all simulators share: swarm runs keep the guarantees, a seed reproduces its run,
 * and each planted bug is caught.
 */

import assert from "node:assert/strict";
import { isSampled } from "../../effort.ts";
import { firstSeed } from "../../seeds.ts";

interface Simulation<Result> {
  advance(maxEvents: number): boolean;
  result(): Result;
}

/** Runs a simulation to completion. */
export function finish<Result>(simulation: Simulation<Result>): Result {
  simulation.advance(Infinity);
  return simulation.result();
}

type CountRow = readonly [name: string, count: number];

/** Asserts that no indented row exceeds the row that it is a part of. */
function assertPartsFit(rows: readonly CountRow[], replay = "this run"): void {
  let [wholeName, whole] = rows[0]!;
  for (const [name, count] of rows) {
    if (!name.startsWith(" ")) [wholeName, whole] = [name, count];
    assert.ok(count <= whole, `${replay}: ${whole} ${wholeName}, but ${count} ${name.trim()}`);
  }
}

/** A simulator and its checkers. */
interface Simulator<Options, Result> {
  /** The subcommand of `mpcomm simulate`. */
  readonly name: string;
  /** Draws the swarm options of a seed. */
  draw(seed: number): Options;
  begin(options: Options): Simulation<Result>;
  /** The rows of the run's summary. */
  countRows(result: Result): readonly CountRow[];
  violations(
    options: Options,
    result: Result,
  ): readonly { readonly property: string; readonly witness: string }[];
}

interface PlantedBug {
  readonly name: string;
  readonly caughtBy: string;
}

/** How a bug shows up. */
interface Evidence {
  readonly witness: RegExp;
  /** The first seed to try, for a bug that is rare or whose runs are slow. */
  readonly from?: number;
}

/**
 * A regression run that a campaign found. The options are written out, so that they don't depend on
 * what the swarm draws.
 */
export interface RegressionRun<Options> {
  readonly title: string;
  /** Some seeds that fail without the fix. */
  readonly seeds: readonly number[];
  readonly options: Partial<Options>;
}

export class SimulatorTests<Options, Result extends { traceHash: string; history: unknown }> {
  readonly #simulator: Simulator<Options, Result>;
  readonly #results = new Map<number, Result>();

  constructor(simulator: Simulator<Options, Result>) {
    this.#simulator = simulator;
  }

  /** Simulates a run, and asserts that it has no violations and that its counts add up. */
  runClean(options: Options, replay?: string): Result {
    const result = finish(this.#simulator.begin(options));
    assert.deepEqual(this.#simulator.violations(options, result), [], replay);
    assertPartsFit(this.#simulator.countRows(result), replay);
    return result;
  }

  /**
   * Simulates the swarm run of a seed with the real protocol, and asserts that it has no
   * violations. The result is cached across tests.
   */
  real(seed: number): Result {
    const { name, draw } = this.#simulator;
    const replay = `mpcomm simulate ${name} --swarm --seed ${seed}`;
    return this.#results.getOrInsertComputed(seed, () => this.runClean(draw(seed), replay));
  }

  /** Tests seeds that vary between test runs. */
  testOtherSeeds(runs: number): void {
    Deno.test("varying seeds pass as well", () => {
      const first = firstSeed();
      for (let i = 0; i < runs; i++) this.real((first + i) % 2 ** 32);
    });
  }

  testRepetition(seeds: readonly number[]): void {
    const { draw, begin } = this.#simulator;
    Deno.test("a seed reproduces its run exactly, and another seed doesn't", () => {
      for (const seed of seeds.filter((_, i) => isSampled(true, i === 0))) {
        const first = this.real(seed);
        const second = finish(begin(draw(seed)));
        assert.equal(first.traceHash, second.traceHash);
        assert.deepEqual(first.history, second.history);
        assert.notEqual(first.traceHash, this.real(seed + 1).traceHash);
      }
    });

    Deno.test("splitting a run into slices doesn't change it", () => {
      const simulation = begin(draw(2));
      while (!simulation.advance(7));
      assert.equal(simulation.result().traceHash, this.real(2).traceHash);
    });
  }

  /** @param complete Fills in the remaining options with defaults. */
  testRegressions(
    found: readonly RegressionRun<Options>[],
    complete: (seed: number, options: Partial<Options>) => Options,
  ): void {
    for (const { title, seeds, options } of found) {
      Deno.test(`nothing is violated when ${title}`, () => {
        for (const seed of seeds) this.runClean(complete(seed, options), `seed ${seed}`);
      });
    }
  }

  /**
   * Tests that each bug is caught within `seeds.runs` runs; the command promises 1,000. Below
   * effort 1, only some bugs are tested.
   *
   * @param seeds `from` is the first seed, unless the evidence has its own.
   * @param make Returns the options that plant a bug, on top of those that the seed draws.
   */
  testBugs<Bug extends PlantedBug>(
    bugs: ReadonlyMap<string, Bug>,
    seeds: { readonly from: number; readonly runs: number },
    make: (bug: Bug) => Partial<Options>,
    evidence: Readonly<Record<string, Evidence>>,
  ): void {
    Deno.test("there is a witness for each bug", () => {
      assert.deepEqual([...bugs.keys()].sort(), Object.keys(evidence).sort());
    });

    for (const [i, bug] of [...bugs.values()].entries()) {
      if (!isSampled(true, i % 8 === 0)) continue;
      Deno.test(`${bug.name} is caught by ${bug.caughtBy}, and the real protocol passes`, () => {
        const { witness, from = seeds.from } = evidence[bug.name]!;
        const caught = this.#firstCaught(bug, make(bug), from, from + seeds.runs);
        assert.match(caught.witness, witness);
        this.real(caught.seed);
      });
    }
  }

  #firstCaught(
    { name, caughtBy }: PlantedBug,
    options: Partial<Options>,
    from: number,
    end: number,
  ): { readonly seed: number; readonly witness: string } {
    const { draw, begin, violations } = this.#simulator;
    for (let seed = from; seed < end; seed++) {
      const run = { ...draw(seed), ...options };
      const found = violations(run, finish(begin(run))).find(({ property }) =>
        property === caughtBy
      );
      if (found !== undefined) return { seed, witness: found.witness };
    }
    assert.fail(`${name} is not caught`);
  }
}
