import { assertEquals, assertThrows } from "@std/assert";
import { assert } from "../../../src/base/assert.ts";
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
    const run = new Script(() => {}, () => assert(false, "ballots never decrease"), () => {});
    advance(run);
    assertEquals(run.defect, "invariant violated: ballots never decrease");
    assertEquals([run.advance(1), run.virtualMs], [true, 2]);
  }
});

Deno.test("A simulated run keeps its first defect", () => {
  const run = new Script(() => {
    run.reportDefect("the cause");
    assert(false, "a consequence");
  });
  run.advance(Infinity);
  assertEquals(run.defect, "the cause");
});

Deno.test("The event loop of a simulation passes other errors on", () => {
  assertThrows(() => new Script(() => new Array(-1)).advance(1), RangeError);
});
