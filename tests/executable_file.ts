/**
 * Executable files that tests write and run.
 *
 * A child process briefly inherits all open files of its parent. With tests running concurrently in
 * one process, that may include a file that another test is writing, and the system refuses to run
 * a file that is open for writing ("Text file busy"). So the file is written by a child that starts
 * no processes.
 */

import assert from "node:assert/strict";

/** Writes an executable file, in place of the one that may be there. */
export function writeExecutable(path: string, content: string | Uint8Array): void {
  const bytes = typeof content === "string" ? new TextEncoder().encode(content) : content;
  Deno.writeFileSync(`${path}.draft`, bytes);
  const args = ["-m", "755", `${path}.draft`, path];
  assert.ok(new Deno.Command("install", { args }).outputSync().success, `${path} can't be written`);
  Deno.removeSync(`${path}.draft`);
}
