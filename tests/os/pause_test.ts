import assert from "node:assert/strict";
import { pause } from "../../src/os/pause.ts";

const LONG_MS = 20_000;

Deno.test("a pause lasts its full time, unless its signal is aborted", async () => {
  const start = performance.now();
  await Promise.all(Array.from({ length: 200 }, async (_, i) => {
    const ms = 10 + i * 0.13;
    const endsAt = performance.now() + ms;
    await pause(ms);
    assert.ok(performance.now() >= endsAt);
  }));
  const stop = new AbortController();
  const paused = pause(LONG_MS, stop.signal);
  stop.abort();
  await paused;
  await pause(LONG_MS, stop.signal);
  await pause(-1, new AbortController().signal);
  assert.ok(performance.now() - start < LONG_MS);
});
