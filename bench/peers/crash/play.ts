/** Lets a group meet its fate. */

import { pause } from "../../../src/os/pause.ts";
import { end, Machines } from "../machines/machines.ts";
import { within } from "../measurement.ts";
import { combine, type Contender, type Course, type Outcome } from "./measurement.ts";

/** All members are in full flow by then. */
const BEFORE_FAULT_MS = 3000;
/** Nobody takes longer to start, or to come to an end after the last multicast. */
const FAILURE_TIMEOUT_MS = 60_000;

/**
 * Plays a course with a system.
 *
 * @throws {Error} if not all survivors come to an end.
 */
export async function play(
  contender: Contender,
  course: Course,
  folder: string,
): Promise<Outcome> {
  const { members, fault, victim, delayMs, seconds } = course;
  // One more than the number of members, for systems that need a process to start and observe the
  // run.
  await using machines = await Machines.start(folder, members + 1, () => ({ delayMs }));
  const group = await within(FAILURE_TIMEOUT_MS, contender.start(machines, folder, course));
  await using _load = fault === "busy" ? new Load() : undefined;
  await pause(BEFORE_FAULT_MS);
  const faultAtMs = Date.now();
  if (fault === "kill") group.kill(victim!);
  if (fault === "unplug") await machines.unplug(victim!);
  const reports = await within(seconds * 1000 + FAILURE_TIMEOUT_MS, group.reports(victim));
  return combine(reports, victim, faultAtMs);
}

/** Keeps every processor busy. */
class Load implements AsyncDisposable {
  readonly #processes = Array.from(
    { length: navigator.hardwareConcurrency },
    () => new Deno.Command("sh", { args: ["-c", "while :; do :; done"] }).spawn(),
  );

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#processes.map(end));
  }
}
