/**
 * Executable files that tests write and run.
 *
 * Whoever starts a process lends it all open files for a moment. While tests run beside each other in
 * one process, that may be the file that another test is just writing, and the system runs no file that
 * anybody has open for writing ("Text file busy"). So a child writes it, which starts nobody.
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
