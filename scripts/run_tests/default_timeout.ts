/**
 * Gives every test that is declared after this import a `timeout`, for which Deno has no default.
 *
 * Deno then fails a test that waits or computes for too long, and goes on with the next. It doesn't
 * run that test's clean-up, but kills its child processes on exit.
 */

import { TEST_TIMEOUT_MS } from "./time_limits.ts";

type TestOptions = Partial<Deno.TestDefinition>;

const denoTest = Deno.test;

/** Returns a replacement for `Deno.test`, whose tests have these options unless they set their own. */
export function testWithDefaults(defaults: TestOptions): Deno.DenoTest {
  function test(...args: (string | TestOptions | Deno.TestDefinition["fn"])[]): void {
    const definition = { ...defaults } as Deno.TestDefinition;
    for (const arg of args) {
      if (typeof arg === "string") definition.name = arg;
      else if (typeof arg === "function") definition.fn = arg;
      else Object.assign(definition, arg);
    }
    // Otherwise Deno would report every failure at this file.
    const caller = new Error().stack?.split("\n")[2]?.match(/file:.*:\d+:\d+/)?.[0];
    Object.assign(definition.fn, { [Symbol.for("Deno.test.location")]: caller });
    denoTest(definition);
  }
  return Object.assign(test, denoTest);
}

export const testWithTimeout: Deno.DenoTest = testWithDefaults({ timeout: TEST_TIMEOUT_MS });

Object.assign(Deno, { test: testWithTimeout });
