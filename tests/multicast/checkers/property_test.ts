import assert from "node:assert/strict";
import fc from "fast-check";
import { checkRun } from "../../../src/multicast/checkers/check_run.ts";
import { effort } from "../../effort.ts";
import { describeSample, samples } from "./random_runs.ts";
import { DELIVERY_PROPERTIES, REFERENCE, referenceMeasures, ReferenceRun } from "./reference.ts";
import { assertProof } from "./witness.ts";

Deno.test("each checker matches its reference definition, and its witness is valid", () => {
  fc.assert(
    fc.property(samples, (sample) => {
      const { run, damaged } = sample;
      const { verdicts, measures } = checkRun(run, { damaged });
      const reference = new ReferenceRun(run, damaged);
      for (const property of DELIVERY_PROPERTIES) {
        const verdict = verdicts[property];
        const expected = REFERENCE[property](reference);
        if (verdict.outcome !== expected) {
          assert.fail(`${property} ${expected}: ${describeSample(sample)}`);
        }
        assert.equal(verdict.property, property);
        assert.equal(verdict.witness !== null, verdict.outcome === "violated");
        assert.equal(verdict.reason !== null, verdict.outcome === "inconclusive");
        if (verdict.witness !== null) assertProof(run, verdict.witness, damaged);
      }
      assert.deepEqual(measures, referenceMeasures(reference));
    }),
    { numRuns: effort(800) },
  );
});

const DRAWN = fc.sample(samples, { seed: 7, numRuns: 600 });

Deno.test("the random runs produce all three outcomes of each property", () => {
  const references = DRAWN.map(({ run, damaged }) => new ReferenceRun(run, damaged));
  for (const property of DELIVERY_PROPERTIES) {
    const outcomes = references.map((reference) => REFERENCE[property](reference));
    for (const outcome of ["holds", "violated", "inconclusive"] as const) {
      const count = outcomes.filter((other) => other === outcome).length;
      assert.ok(count >= 10, `${property}: ${outcome} only ${count} times`);
    }
  }
});

Deno.test("the random runs produce cycles that no pair of processes shows", () => {
  const sizes = DRAWN.map(({ run }) => checkRun(run).verdicts.total.witness?.processes.length ?? 0);
  assert.ok(sizes.filter((size) => size >= 6).length >= 5);
});
