/**
 * The functions through which all child processes are started. Programs other than mpcomm get the
 * user's environment. As PID 1 of a container, this process also reaps orphans.
 */

import { hiddenVariables } from "./environment.ts";
import { libc } from "./libc.ts";
import { withDefaultSigusr1 } from "./sigusr1.ts";

/** The children that Deno waits for. */
const childPids = new Set<number>();

/** Starts a program, as `Deno.Command` does. */
export function startProgram(command: string, options: Deno.CommandOptions): Deno.ChildProcess {
  const env = { ...hiddenVariables(), ...options.env };
  return withDefaultSigusr1(() => startChild(command, { ...options, env }));
}

/** Runs a program without input, and returns its output. */
export async function programOutput(
  command: string,
  options: Deno.CommandOptions,
): Promise<Deno.CommandOutput> {
  const streams = { stdin: "null", stdout: "piped", stderr: "piped" } as const;
  return await startProgram(command, { ...options, ...streams }).output();
}

/** The part of `node:child_process`'s `ChildProcess` that is used here. */
interface NodeChild {
  readonly pid?: number | undefined;
  once(event: "exit", listener: () => void): unknown;
}

/**
 * Calls `start`, which starts a program through `node:child_process`, and tracks the child so that
 * it isn't reaped as an orphan.
 */
export function startNodeChild<Child extends NodeChild>(start: () => Child): Child {
  const child = withDefaultSigusr1(start);
  const { pid } = child;
  if (pid === undefined) return child;
  childPids.add(pid);
  child.once("exit", () => childPids.delete(pid));
  return child;
}

/** Starts a child with nothing added to its environment. */
export function startChild(command: string, options: Deno.CommandOptions): Deno.ChildProcess {
  const child = new Deno.Command(command, options).spawn();
  childPids.add(child.pid);
  const untrack = () => childPids.delete(child.pid);
  child.status.then(untrack, untrack);
  return child;
}

/** Arguments of waitid(2) on Linux. */
const P_ALL = 0;
const P_PID = 1;
const WNOHANG = 1;
const WEXITED = 4;
const WNOWAIT = 0x1000000;

/** The size of `siginfo_t`, and the position of its `si_pid`, in 32-bit words. */
const SIGINFO_WORDS = 32;
const SI_PID = 4;

/**
 * The delay before retrying if waitid, which reports one zombie at a time, reports one that Deno is
 * about to reap.
 */
const REAP_RETRY_MS = 10;

/** Makes this process reap the orphans that it inherits, if it is process 1 of a PID namespace. */
export function reapOrphansAsInit(): void {
  if (Deno.pid !== 1 || Deno.build.os !== "linux") return;
  Deno.addSignalListener("SIGCHLD", reapOrphans);
  reapOrphans();
}

function reapOrphans(): void {
  for (;;) {
    const info = new Int32Array(SIGINFO_WORDS);
    libc("waitid")(P_ALL, 0, info, WEXITED | WNOHANG | WNOWAIT);
    const pid = info[SI_PID]!;
    if (pid === 0) return;
    // Reaping one of Deno's children would steal its exit code.
    if (childPids.has(pid)) return Deno.unrefTimer(setTimeout(reapOrphans, REAP_RETRY_MS));
    libc("waitid")(P_PID, pid, info, WEXITED | WNOHANG);
  }
}
