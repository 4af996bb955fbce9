/**
 * What a process does to itself if an experiment wants it: ends like one that crashes, or stands still.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import { startProgram } from "../../core/host/subprocess.ts";

/** Ends this process at once, as `kill -9` does: nothing is sent or closed, except by the system. */
export function crash(): void {
  Deno.kill(Deno.pid, "SIGKILL");
}

/**
 * Stands still for this long, from a moment later: nothing is read, answered or sent, while the system
 * goes on taking in datagrams and connections.
 *
 * A shell stops this process and wakes it again. Where there are no signals, or where the shell of the
 * user would take the terminal from a stopped process, its thread is blocked instead. Others see no
 * difference.
 */
export function standStill(ms: Millis): void {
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
