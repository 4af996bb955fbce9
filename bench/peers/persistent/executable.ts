/** The executable that is measured: it starts the runtime with other flags than the source gets. */

import { fileURLToPath } from "node:url";
import { buildIfStale } from "../../../tests/cli/mpcomm.ts";
import { runTool } from "../measurement.ts";

const ROOT = new URL("../../../", import.meta.url);

/** Its path. */
export const EXECUTABLE = fileURLToPath(new URL("dist/mpcomm", ROOT));

/** Builds it if a source is newer, and has it unpack itself. */
export async function compile(): Promise<void> {
  await runTool(buildIfStale(fileURLToPath(ROOT)), ["--version"]);
}

/**
 * The most memory that a process has had so far, and how much of what it has now is its alone, in MiB.
 * The rest is the runtime's code, which all processes share. Linux only.
 */
export function memoryOf(pid: number): { readonly peak: number; readonly own: number } {
  const status = Deno.readTextFileSync(`/proc/${pid}/status`);
  const read = (name: string) => Number(new RegExp(`${name}:\\s*(\\d+)`).exec(status)![1]) / 1024;
  return { peak: read("VmHWM"), own: read("RssAnon") };
}
