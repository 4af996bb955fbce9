import assert from "node:assert/strict";
import { KnobSet, type OptionValues } from "../../../src/simulation/cli/knobs.ts";
import { shrink, type ShrinkCandidate } from "../../../src/simulation/cli/shrink.ts";
import {
  DELIVERY_KNOBS,
  FAULT_PERIOD_KNOB,
  PROCESS_KNOBS,
} from "../../../src/simulation/simulator/faults.ts";
import { count, range, setting } from "../../../src/simulation/simulator/knob.ts";

const KNOBS = new KnobSet({
  processes: setting("--peers", count(1, 100), 3, "Processes"),
  messages: setting("--messages", count(0, 1000), 50, "Messages"),
  window: setting("--window", count(4, 1000), 256, "Window"),
  interval: range("--interval", { minMs: 5, maxMs: 20 }, "Interval"),
  faultPeriodMs: FAULT_PERIOD_KNOB,
  ...DELIVERY_KNOBS,
  pauses: PROCESS_KNOBS.pauses,
  pauseMaxMs: PROCESS_KNOBS.pauseMaxMs,
});

const SIMPLICITY = {
  knobs: KNOBS,
  shrinkMinimums: { "--peers": 1, "--messages": 1, "--fault-period": 100 },
  defaults: { "--window": 256, "--loss": 0, "--pauses": 0, "--pause-max": 2000 },
};

/** A run with everything that can be taken away. */
const LARGE: OptionValues = {
  "--peers": 8,
  "--messages": 140,
  "--fault-period": 4321,
  "--window": 6,
  "--interval": { minMs: 1.234, maxMs: 56.789 },
  "--delay-min": 21.345,
  "--delay-mean": 87.654,
  "--loss": 0.237,
  "--pauses": 30,
  "--pause-max": 1834,
};

/** The smallest run that is found, and how many runs that took. */
async function smallestThat(
  fails: (turned: OptionValues, seed: number) => boolean,
  seed = 1,
): Promise<ShrinkCandidate & { readonly found: number }> {
  let tried = 0;
  let found = 0;
  const smallest = await shrink({ seed, options: LARGE }, SIMPLICITY, (run) => {
    tried++;
    const hasFailed = fails(run.options, run.seed);
    if (hasFailed) found = tried;
    return Promise.resolve(hasFailed);
  });
  return { ...smallest, found };
}

Deno.test("only what the failure needs is left", async () => {
  const { options, found } = await smallestThat((turned) =>
    Number(turned["--peers"]) >= 3 && Number(turned["--messages"]) >= 7 &&
    Number(turned["--pauses"]) >= 2
  );
  assert.deepEqual(options, {
    "--peers": 3,
    "--messages": 7,
    "--fault-period": 100,
    "--pauses": 2,
  });
  assert.ok(found < 50, `after ${found} runs`);
});

Deno.test("what always fails ends with next to nothing, soon", async () => {
  const { options, found } = await smallestThat(() => true);
  assert.deepEqual(options, { "--peers": 1, "--messages": 1, "--fault-period": 100 });
  assert.equal(found, 4);
});

Deno.test("values become plain where they can't be left out", async () => {
  const { options } = await smallestThat((turned) =>
    Number(turned["--loss"]) > 0.15 && Number(turned["--pause-max"]) >= 1100 &&
    Number(turned["--fault-period"]) > 700 && turned["--interval"] !== undefined
  );
  assert.deepEqual(options, {
    "--peers": 1,
    "--messages": 1,
    "--fault-period": 800,
    "--interval": { minMs: 0, maxMs: 30 },
    "--loss": 0.2,
    "--pause-max": 2000,
  });
});

Deno.test("a count that must differ from its default comes as near as it can", async () => {
  const { options } = await smallestThat(({ "--window": window }) => Number(window) <= 100);
  assert.ok(Number(options["--window"]) > 60, String(options["--window"]));
});

Deno.test("what the checkers allow stays as it is", async () => {
  const run = { seed: 1, options: { "--peers": 3, "--loss": 0.1, "--liveness": 600_000 } };
  const { options } = await shrink(run, SIMPLICITY, () => Promise.resolve(true));
  assert.deepEqual(options, { "--peers": 1, "--liveness": 600_000 });
});

Deno.test("a failure that needs luck is looked for under other seeds", async () => {
  const { seed, options } = await smallestThat(
    ({ "--peers": peers }, seed) => peers === 8 || seed % 5 === 3,
    2 ** 32 - 2,
  );
  assert.equal(options["--peers"], 1);
  assert.equal(seed % 5, 3);
  assert.ok(seed < 2 ** 32, "seeds wrap around where the option ends");
});

Deno.test("where nothing smaller fails, the run stays as it is, and no run is tried twice", async () => {
  const seen = new Set<string>();
  const { options } = await smallestThat((turned, seed) => {
    const run = JSON.stringify([turned, seed]);
    assert.ok(!seen.has(run), run);
    seen.add(run);
    return false;
  });
  assert.equal(options, LARGE);
});

Deno.test("the search ends when the failure test returns null", async () => {
  let asked = 0;
  const { options } = await shrink({ seed: 1, options: LARGE }, SIMPLICITY, ({ options }) => {
    return Promise.resolve(++asked === 4 ? null : options["--loss"] !== undefined);
  });
  assert.equal(asked, 4);
  assert.notEqual(options, LARGE);
});
