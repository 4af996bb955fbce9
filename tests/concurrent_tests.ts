/** Runs independent tests that mostly wait at the same time, as the steps of one test. */

import { setTimeout as delay } from "node:timers/promises";
import { ioTest } from "./permissions.ts";

/** The time between the first steps, so that their processes don't all start at once. */
const STAGGER_MS = 2000;

/** Deno runs steps concurrently only without these checks. */
const UNSANITIZED = { sanitizeOps: false, sanitizeResources: false, sanitizeExit: false };

/**
 * Declares a test, and returns a function that adds a step to it. Steps start in the order in which
 * they were added, so add the slowest first.
 *
 * @param jobs How many steps run at a time.
 * @param test Declares the test, for example the result of `testWith`.
 */
export function concurrentTests(
  name: string,
  jobs: number,
  test: (name: string, fn: (t: Deno.TestContext) => Promise<void>) => void = ioTest,
): (name: string, fn: () => Promise<void>) => void {
  const steps: Deno.TestStepDefinition[] = [];
  test(name, async (t) => {
    await Promise.all(Array.from({ length: jobs }, async (_, job) => {
      await delay(job * STAGGER_MS);
      while (steps.length > 0) await t.step(steps.shift()!);
    }));
  });
  return (name, fn) => void steps.push({ name, fn, ...UNSANITIZED });
}
