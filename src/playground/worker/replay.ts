/**
 * Shows a run at any time. The simulation is deterministic and takes milliseconds, so going back
 * means simulating again from the start, and no state is ever copied.
 */

import type { Millis } from "../../base/process.ts";
import { sortByTime } from "../../report/model/steps/step.ts";
import type { DiagramData, Snapshot, Timeline } from "../model/run_state.ts";
import { type Scenario, SCENES } from "../model/scenario.ts";
import type { SceneRun } from "./scene_run.ts";

/** Far more than a run within the scenario's limits needs, unless a planted bug floods it. */
const MAX_EVENTS = 1_000_000;

export type SceneRunClass = new (scenario: Scenario) => SceneRun;

export class Replay {
  readonly #scenario: Scenario;
  readonly #Run: SceneRunClass;
  /** The run up to `#timeMs`. */
  #currentRun: SceneRun;
  #timeMs: Millis = 0;
  #finishedRun: SceneRun | null = null;

  constructor(scenario: Scenario, Run: SceneRunClass) {
    this.#scenario = scenario;
    this.#Run = Run;
    this.#currentRun = new Run(scenario);
  }

  /** @param timeMs Infinity for the end of the run. */
  snapshot(timeMs: Millis): Snapshot {
    if (timeMs === Infinity) {
      const run = this.#finish();
      return run.snapshot(run.simulation.virtualMs, true);
    }
    if (timeMs < this.#timeMs) this.#currentRun = new this.#Run(this.#scenario);
    this.#timeMs = timeMs;
    this.#currentRun.simulation.advanceTo(timeMs);
    return this.#currentRun.snapshot(timeMs, false);
  }

  timeline(): Timeline {
    const { scene, seed, bug } = this.#scenario;
    const run = this.#finish();
    const steps = sortByTime(run.listSteps());
    const durationMs = Math.floor(Math.max(SCENES[scene].faultPeriodMs, steps.at(-1)?.at ?? 0)) + 1;
    // No value needs quoting: each is a known name, or has been formatted from numbers.
    const args = [...run.args, ...(bug === null ? [] : ["--bug", bug]), "--seed", seed];
    return {
      durationMs,
      transmissions: run.transmissions.filter(({ sentAtMs }) => sentAtMs < durationMs),
      steps,
      command: `mpcomm simulate ${scene} ${args.join(" ")}`,
      traceHash: run.simulation.traceHash,
      bugExplanation: run.bugExplanation,
    };
  }

  async diagram(): Promise<DiagramData> {
    return await this.#finish().buildDiagram();
  }

  #finish(): SceneRun {
    if (this.#finishedRun !== null) return this.#finishedRun;
    const run = new this.#Run(this.#scenario);
    if (!run.simulation.advance(MAX_EVENTS)) {
      throw new RangeError("The run has more than a million events, which is too many for a page");
    }
    return this.#finishedRun = run;
  }
}
