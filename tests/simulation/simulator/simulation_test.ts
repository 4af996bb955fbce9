import assert from "node:assert/strict";
import { assert as invariant } from "../../../src/base/assert.ts";
import { Simulation } from "../../../src/simulation/simulator/simulation.ts";

/** Runs one action in each millisecond, from 1 ms on. */
class Script extends Simulation {
  constructor(...actions) {
    super();
    actions.forEach((action, i) => this.time.at(i + 1, action));
  }

  protected get isOver() {
    return this.time.nextDue === Infinity;
  }
}

Deno.test("A broken invariant ends a simulated run as its defect, however the run is advanced", () => {
  for (const advance of [(run) => run.advance(Infinity), (run) => run.advanceTo(10)]) {
    const run = new Script(() => {}, () => invariant(false, "ballots never decrease"), () => {});
    advance(run);
    assert.deepEqual(run.defect, "invariant violated: ballots never decrease");
    assert.deepEqual([run.advance(1), run.virtualMs], [true, 2]);
  }
});

Deno.test("A simulated run keeps its first defect", () => {
  const run = new Script(() => {
    run.reportDefect("the cause");
    invariant(false, "a consequence");
  });
  run.advance(Infinity);
  assert.deepEqual(run.defect, "the cause");
});

Deno.test("The event loop of a simulation passes other errors on", () => {
  assert.throws(() => new Script(() => new Array(-1)).advance(1), RangeError);
});
