/**
 * Where the processes of a lab run: on this machine, or on a host behind ssh.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import { startCopy } from "../../core/host/self_command.ts";

/** What happens to a process's output. */
export type OutputMode = "piped" | "inherit";

/** A process that was started with pipes, here or elsewhere. */
export interface LabChild extends Pick<Deno.ChildProcess, "stdin" | "kill"> {
  readonly stdout: ReadableStream<Uint8Array>;
  readonly stderr: ReadableStream<Uint8Array>;
  readonly status: Promise<{ readonly code: number }>;
}

/** A machine on which mpcomm can be started. */
export interface LabPlace {
  /** Starts mpcomm there, in a process group of its own, because Ctrl-C is meant for the lab. */
  spawn(
    args: readonly string[],
    environment: Readonly<Record<string, string>>,
    output: OutputMode,
  ): LabChild;
  /** Called when nobody needs the output of a process any more. */
  letGo?(child: LabChild): void;
  /** Asks a process that was started there to end. */
  askToEnd(child: LabChild): void;
  /** Asks a process to stop its work and print its results. */
  interrupt(child: LabChild): void;
  /** Explains an exit code and the output on stderr if the code isn't the process's own; otherwise
   * null. */
  failure(code: number, said: string): Promise<string | null>;
}

/** This machine. */
export const HERE: LabPlace = {
  spawn(args, environment, output) {
    return startCopy(args, {
      env: environment,
      stdin: "piped",
      stdout: output,
      stderr: output,
      detached: true,
    });
  },
  askToEnd,
  interrupt: askToEnd,
  failure: () => Promise.resolve(null),
};

function askToEnd(child: LabChild): void {
  signalChild(child, "SIGTERM");
  // A suspended process handles no other signal.
  if (Deno.build.os !== "windows") signalChild(child, "SIGCONT");
}

type Input = Pick<LabChild, "stdin">;

/** Sends a signal to a process of ours, if it still runs. */
export function signalChild(child: Pick<LabChild, "kill">, signal: Deno.Signal): void {
  try {
    child.kill(signal);
  } catch {
    // It has ended already.
  }
}

/** Waits for the end of a process, and kills it if that takes longer than this. */
export async function endsWithin(
  child: Pick<LabChild, "kill" | "status">,
  ms: Millis,
  kill = () => signalChild(child, "SIGKILL"),
): Promise<void> {
  const timer = setTimeout(kill, ms);
  await child.status;
  clearTimeout(timer);
}

/** Types into a process's standard input, if it still runs. */
export async function typeInto(child: Input, text: string): Promise<void> {
  await writeInto(child, new TextEncoder().encode(text));
}

/** Writes to a process's standard input, if it still runs. */
export async function writeInto(child: Input, bytes: Uint8Array): Promise<void> {
  await writerOf(child).write(bytes).catch(() => {}); // It has ended.
}

/** Ends a process's standard input. */
export async function closeInput(child: Input): Promise<void> {
  await writerOf(child).close().catch(() => {}); // It has ended, or its input has.
}

/** Several functions may write to the same process, so they share a writer. */
const writers = new WeakMap<Input, WritableStreamDefaultWriter<Uint8Array>>();

function writerOf(child: Input): WritableStreamDefaultWriter<Uint8Array> {
  const writer = writers.get(child) ?? child.stdin.getWriter();
  writers.set(child, writer);
  return writer;
}

/** The character that a terminal sends for Ctrl-C. */
const END_OF_TEXT = "\x03";

/** Passes on Ctrl-C to a process that signals don't reach. */
export function passOnInterrupt(child: LabChild): void {
  void typeInto(child, END_OF_TEXT);
}
