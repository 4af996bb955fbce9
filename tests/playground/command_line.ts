/** Runs a command that the playground offers for copying. */

import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";

const MAIN = fileURLToPath(new URL("../../main.ts", import.meta.url));

/** Returns the exit code, and the trace hash of the run. */
export async function simulateCommand(command: string) {
  assert.match(command, /^mpcomm simulate [\w ,./@%-]+$/, "the command needs no quoting");
  const args = ["run", "-qA", MAIN, ...command.split(" ").slice(1), "--json", "--each"];
  const { code, stdout, stderr } = await new Deno.Command(Deno.execPath(), { args }).output();
  const decoder = new TextDecoder();
  assert.ok(code === 0 || code === 3 || command.includes("--bug"), decoder.decode(stderr));
  const events = decoder.decode(stdout).trim().split("\n").map((line) => JSON.parse(line));
  return { code, traceHash: events.find((event) => "traceHash" in event).traceHash };
}
