/** Tests programs in Python with the real `mpcomm test`. */

import { fileURLToPath } from "node:url";
import { runToEnd } from "../../cli/processes.ts";
import { has, testWith } from "../../requirements.ts";

/** The folder of the example's programs. */
export const PROGRAMS = fileURLToPath(new URL("../../../examples/16_test", import.meta.url));

/** The path of Python; empty if there is none. */
const PATH = has("a POSIX shell") ? findPython() : "";

function findPython(): string {
  const args = ["-c", "PATH=/usr/bin:$PATH command -v python3"];
  return new TextDecoder().decode(new Deno.Command("sh", { args }).outputSync().stdout).trim();
}

/** Ignores environment variables, which may disable buffering, and writes no byte code. */
export const PYTHON = [PATH, "-E", "-B"];

/** Long enough for a busy machine. */
export const LONG_TIMEOUT = "--timeout 60s";

/** A test that needs Python. */
export function pythonTest(name: string, fn: () => Promise<void>): void {
  testWith("Python on Unix", PATH !== "")(name, fn);
}

/** Runs `mpcomm test` with --json. `verdict` is its final event. */
export async function test(options: string, ...command: string[]) {
  const ending = await runToEnd(["test", ...options.split(" "), "--json", "--", ...command]);
  // deno-lint-ignore no-explicit-any
  const verdict: any = ending.events.find(({ event }) => event === "verdict");
  return { ...ending, verdict, message: `${verdict?.sentence}. ${verdict?.advice}` };
}
