/** Waits for SIGSTOP. On a busy machine, a process's other threads run on for some milliseconds. */

import assert from "node:assert/strict";
import { BOUND_MS } from "../waiter.ts";

/** Blocks until every thread of the process has stopped or ended. Only Linux reports that. */
export function waitUntilStopped(pid: number): void {
  if (Deno.build.os !== "linux") return;
  const deadline = performance.now() + BOUND_MS;
  const sleeper = new Int32Array(new SharedArrayBuffer(4));
  while (hasRunningThread(pid)) {
    assert.ok(performance.now() < deadline, `process ${pid} doesn't stop`);
    Atomics.wait(sleeper, 0, 0, 1);
  }
}

function hasRunningThread(pid: number): boolean {
  try {
    return [...Deno.readDirSync(`/proc/${pid}/task`)].some(({ name }) =>
      /^State:\s+[RSD]/m.test(Deno.readTextFileSync(`/proc/${pid}/task/${name}/status`))
    );
  } catch {
    return false; // The process is ending.
  }
}
