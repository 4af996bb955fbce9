/**
 * How tests start the real program: `dist/mpcomm`, which is built if it is missing or out of date.
 * The variable MPCOMM names another executable, and `MPCOMM=source` runs the sources, which is the
 * default on Windows.
 */

import assert from "node:assert/strict";
import { existsSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { optionalEnv } from "../permissions.ts";

const ROOT = fileURLToPath(new URL("../../", import.meta.url));

/** The files and folders that the executable is built from. */
const SOURCES = ["main.ts", "deno.json", "deno.lock", "src", "scripts"];

/** On Windows, building needs the network. */
const DEFAULT = Deno.build.os === "windows" ? "source" : undefined;

/** Whether the tests run the sources instead of an executable. */
export const IS_FROM_SOURCE = (optionalEnv("MPCOMM") ?? DEFAULT) === "source";

let built: string | undefined;

/** The command that starts the program, before its own arguments. */
export function mpcommWords(): readonly [program: string, ...words: string[]] {
  if (IS_FROM_SOURCE) {
    return [Deno.execPath(), "run", "--quiet", "--allow-all", join(ROOT, "main.ts")];
  }
  const given = Deno.env.get("MPCOMM");
  if (given === undefined) return [built ??= buildIfStale(ROOT)];
  if (existsSync(given)) return [given];
  throw new Error(`${given} does not exist: unset MPCOMM, or set MPCOMM=source`);
}

/** Returns the executable of the project in `root`, after building it if a source is newer. */
export function buildIfStale(root: string): string {
  const executable = join(root, "dist", "mpcomm");
  Deno.mkdirSync(join(root, "dist"), { recursive: true });
  // Test modules run in parallel. One builds, and the others wait for it.
  using lock = Deno.openSync(join(root, "dist"));
  lock.lockSync(true);
  const builtAtMs = statSync(executable, { throwIfNoEntry: false })?.mtimeMs ?? 0;
  if (SOURCES.some((source) => isNewer(join(root, source), builtAtMs))) {
    const args = ["task", "--quiet", "compile"];
    const { success, stderr } = new Deno.Command(Deno.execPath(), { args, cwd: root }).outputSync();
    assert.ok(success, `deno task compile failed: ${new TextDecoder().decode(stderr)}`);
  }
  return executable;
}

/** Whether a file, or a folder or anything in it, has changed since `timeMs`. */
function isNewer(path: string, timeMs: number): boolean {
  const status = statSync(path);
  if (status.mtimeMs > timeMs) return true;
  return status.isDirectory() &&
    readdirSync(path).some((name) => isNewer(join(path, name), timeMs));
}
