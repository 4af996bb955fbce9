/**
 * Preloaded by the test tasks: a `Deno.test` gets no permissions, and only an `ioTest` keeps them.
 * So whatever passes there also passes in plain `deno test`, and CI needn't run it twice.
 *
 * These tests have no `timeout`, because Deno 2.9 panics after one that had its own permissions has
 * timed out. If one hangs, the runner's watchdog names it.
 */

import { testWithDefaults } from "./default_timeout.ts";

Object.assign(Deno, { test: testWithDefaults({ permissions: "none" }) });
