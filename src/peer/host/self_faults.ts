/** Faults that a peer injects into itself on request: a crash or a pause. */

import type { Millis } from "../../base/process.ts";
import { startProgram } from "../../os/subprocess.ts";

/** Kills this process immediately, like `kill -9`. Only the kernel closes its connections. */
export function crashSelf(): void {
  Deno.kill(Deno.pid, "SIGKILL");
}

/**
 * Pauses this process for `ms`, starting a moment later. The kernel keeps queueing datagrams and
 * connections meanwhile.
 *
 * A helper shell stops and continues the process. On Windows, or if the user's shell would take the
 * terminal from a stopped process, the thread is blocked instead, which looks the same to others.
 */
export function pauseSelf(ms: Millis): void {
  if (Deno.build.os === "windows" || Deno.stdin.isTerminal()) return block(ms);
  const script = 'kill -STOP "$1"; sleep "$0"; kill -CONT "$1"';
  const args = ["-c", script, (ms / 1000).toFixed(3), `${Deno.pid}`];
  try {
    startProgram("sh", { args, stdin: "null", stdout: "null", stderr: "null" }).unref();
  } catch {
    block(ms); // There is no shell.
  }
}

function block(ms: Millis): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}
