/**
 * What the tests of all simulators have in common: what a swarm draws keeps what is promised, a seed
 * repeats its run, and each deliberate mistake is caught.
 *
 * @module
 */

import assert from "node:assert/strict";
import { firstSeed } from "../../seeds.ts";

/** A simulation that can be interrupted. */
interface Simulation<Result> {
  advance(maxEvents: number): boolean;
  result(): Result;
}

/** Runs a simulation to its end. */
export function finish<Result>(simulation: Simulation<Result>): Result {
  simulation.advance(Infinity);
  return simulation.result();
}

/** A simulator, and how its runs are judged. */
interface Simulator<Options, Result> {
  /** What it is called behind `mpcomm simulate`. */
  readonly name: string;
  /** What a swarm draws of a seed. */
  draw(seed: number): Options;
  begin(options: Options): Simulation<Result>;
  violations(
    options: Options,
    result: Result,
  ): readonly { readonly property: string; readonly witness: string }[];
}

/** A deliberate mistake. */
interface Mistake {
  readonly name: string;
  readonly caughtBy: string;
}

/** How a mistake shows. */
interface Evidence {
  readonly witness: RegExp;
  /** With which seed to begin, for one that shows seldom, or sooner in a run that takes long. */
  readonly from?: number;
}

/** A run that a campaign has found: it failed before its fix. The options are written out, so that a
 * change in what a swarm draws doesn't take their meaning away. */
export interface FoundRun<Options> {
  readonly story: string;
  /** Some of those that fail without the fix. */
  readonly seeds: readonly number[];
  readonly options: Partial<Options>;
}

/** Tests of one simulator. */
export class SimulatorTests<Options, Result extends { traceHash: string; history: unknown }> {
  readonly #simulator: Simulator<Options, Result>;
  readonly #known = new Map<number, Result>();

  constructor(simulator: Simulator<Options, Result>) {
    this.#simulator = simulator;
  }

  /** Runs it, and sees to it that nothing is wrong. */
  keep(options: Options, replay?: string): Result {
    const result = finish(this.#simulator.begin(options));
    assert.deepEqual(this.#simulator.violations(options, result), [], replay);
    return result;
  }

  /** What a swarm draws of a seed, with the real protocol: nothing is wrong. It is simulated once however
   * many tests look at it. */
  real(seed: number): Result {
    const { name, draw } = this.#simulator;
    const replay = `mpcomm simulate ${name} --swarm --seed ${seed}`;
    return this.#known.getOrInsertComputed(seed, () => this.keep(draw(seed), replay));
  }

  /** Seeds that are not the same each time. */
  testOtherSeeds(runs: number): void {
    Deno.test("so do some of other seeds, which are printed where they don't", () => {
      const first = firstSeed();
      for (let i = 0; i < runs; i++) this.real((first + i) % 2 ** 32);
    });
  }

  testRepetition(seeds: readonly number[]): void {
    const { draw, begin } = this.#simulator;
    Deno.test("a seed repeats its run to the last event, and another one doesn't", () => {
      for (const seed of seeds) {
        const one = this.real(seed);
        const other = finish(begin(draw(seed)));
        assert.equal(one.traceHash, other.traceHash);
        assert.deepEqual(one.history, other.history);
        assert.notEqual(one.traceHash, this.real(seed + 1).traceHash);
      }
    });

    Deno.test("how a run is cut into slices makes no difference", () => {
      const simulation = begin(draw(2));
      while (!simulation.advance(7));
      assert.equal(simulation.result().traceHash, this.real(2).traceHash);
    });
  }

  /** @param complete What a run is whose other options are the plain ones. */
  testFoundRuns(
    found: readonly FoundRun<Options>[],
    complete: (seed: number, options: Partial<Options>) => Options,
  ): void {
    for (const { story, seeds, options } of found) {
      Deno.test(`all is kept where ${story}`, () => {
        for (const seed of seeds) this.keep(complete(seed, options), `seed ${seed}`);
      });
    }
  }

  /** Each mistake is caught within so many runs; the command promises 1,000.
   *
   * @param seeds With which run to begin, where the evidence doesn't say.
   * @param make The options of a run with a mistake, beside those that its seed draws. */
  testMistakes<Bug extends Mistake>(
    bugs: ReadonlyMap<string, Bug>,
    seeds: { readonly from: number; readonly runs: number },
    make: (bug: Bug) => Partial<Options>,
    evidence: Readonly<Record<string, Evidence>>,
  ): void {
    Deno.test("there is a witness for each mistake", () => {
      assert.deepEqual([...bugs.keys()].sort(), Object.keys(evidence).sort());
    });

    for (const bug of bugs.values()) {
      Deno.test(`${bug.name} is caught by ${bug.caughtBy}, and the real protocol keeps it`, () => {
        const { witness, from = seeds.from } = evidence[bug.name]!;
        const caught = this.#firstCaught(bug, make(bug), from, from + seeds.runs);
        assert.match(caught.witness, witness);
        this.real(caught.seed);
      });
    }
  }

  #firstCaught(
    { name, caughtBy }: Mistake,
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
