/** Starts a lab's processes on this machine, and controls child processes. */

import type { Millis } from "../../base/process.ts";
import { spawnSelf } from "../../os/self_command.ts";

export type OutputMode = "piped" | "inherit";

/** Starts mpcomm processes. It is an object so that tests can replace `spawn`. */
export const LOCAL_LAUNCHER = {
  /** Starts mpcomm in such a way that only the lab handles Ctrl-C. */
  spawn(
    args: readonly string[],
    environment: Readonly<Record<string, string>>,
    output: OutputMode,
  ): Deno.ChildProcess {
    return spawnSelf(args, {
      env: environment,
      stdin: "piped",
      stdout: output,
      stderr: output,
      // On Windows, a detached process has no console to print to. The one that prints ignores Ctrl-C.
      detached: Deno.build.os !== "windows" || output === "piped",
    });
  },
};

/** Asks a process to stop its work and print its results. */
export function interruptChild(child: Deno.ChildProcess): void {
  // On Windows, any signal to another process kills it, so Ctrl-C goes through stdin.
  if (Deno.build.os === "windows") void writeText(child, END_OF_TEXT);
  else terminateChild(child);
}

/** Asks a process to exit. */
export function terminateChild(child: Deno.ChildProcess): void {
  signalChild(child, "SIGTERM");
  // A suspended process can't handle SIGTERM until it is continued.
  if (Deno.build.os !== "windows") signalChild(child, "SIGCONT");
}

/** Sends a signal to a child process, if it is still running. */
export function signalChild(child: Deno.ChildProcess, signal: Deno.Signal): void {
  try {
    child.kill(signal);
  } catch {
    // The process has already exited.
  }
}

/** Waits for a process to exit, and kills it after `timeoutMs`. */
export async function waitOrKill(
  child: Deno.ChildProcess,
  timeoutMs: Millis,
  kill = () => signalChild(child, "SIGKILL"),
): Promise<void> {
  const timer = setTimeout(kill, timeoutMs);
  await child.status;
  clearTimeout(timer);
}

/** Writes text to a process's stdin. Does nothing if the process has exited. */
export async function writeText(child: Deno.ChildProcess, text: string): Promise<void> {
  await stdinWriter(child).write(new TextEncoder().encode(text)).catch(() => {});
}

export async function closeInput(child: Deno.ChildProcess): Promise<void> {
  await stdinWriter(child).close().catch(() => {}); // The process has exited, or its stdin is already closed.
}

/**
 * The stdin writer of each process. Several functions may write to the same process, so they share
 * one writer.
 */
const writers = new WeakMap<Deno.ChildProcess, WritableStreamDefaultWriter<Uint8Array>>();

function stdinWriter(child: Deno.ChildProcess): WritableStreamDefaultWriter<Uint8Array> {
  return writers.getOrInsertComputed(child, () => child.stdin.getWriter());
}

/** The character that a terminal sends for Ctrl-C. */
export const END_OF_TEXT = "\x03";
