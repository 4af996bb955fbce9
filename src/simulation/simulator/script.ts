/** Scenarios of several steps, written as generators so that they read from top to bottom. */

import type { Millis } from "../../base/process.ts";
import type { VirtualTime } from "./virtual_time.ts";

/** A sequence of steps in virtual time. `yield ms` sleeps, and `yield*` calls another script. */
export type Script<Result = void> = Generator<Millis, Result, void>;

/** Runs a script until its first sleep, and schedules the rest. */
export function runScript(script: Script, time: VirtualTime): void {
  const step = script.next();
  if (!step.done) time.after(step.value, () => runScript(script, time));
}
