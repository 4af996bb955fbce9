/** Runs a command that the playground offers for copying. */

import assert from "node:assert/strict";
import { runHere } from "../cli/run_here.ts";

/** Returns the exit code, and the trace hash of the run. */
export async function simulateCommand(command: string) {
  assert.match(command, /^mpcomm simulate [\w ,./@%-]+$/, "the command needs no quoting");
  const args = [...command.split(" ").slice(1), "--json", "--each"];
  const { code, stdout, stderr } = await runHere(args);
  assert.ok(code === 0 || code === 3 || command.includes("--bug"), stderr);
  const events = stdout.trim().split("\n").map((line) => JSON.parse(line));
  return { code, traceHash: events.find((event) => "traceHash" in event).traceHash };
}
