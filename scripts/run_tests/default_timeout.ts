/**
 * Gives every test that is declared after this import a `timeout`, for which Deno has no default.
 *
 * Deno then fails a test that waits or computes for too long, and goes on with the next. It doesn't
 * run that test's clean-up, but kills its child processes on exit.
 */

import { TEST_TIMEOUT_MS } from "./time_limits.ts";

const denoTest = Deno.test;

function test(...args: (string | Partial<Deno.TestDefinition> | Deno.TestDefinition["fn"])[]) {
  const definition = { timeout: TEST_TIMEOUT_MS } as Deno.TestDefinition;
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

Object.assign(Deno, { test: Object.assign(test, denoTest) });
