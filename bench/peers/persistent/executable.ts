/** The executable that is measured: it starts the runtime with other flags than the source gets. */

import { fileURLToPath } from "node:url";

const ROOT = new URL("../../../", import.meta.url);

/** Its path. */
export const EXECUTABLE = fileURLToPath(new URL("dist/mpcomm", ROOT));

/** Makes it from the source as it is now, and has it unpack itself. */
export async function compile(): Promise<void> {
  const steps = [[Deno.execPath(), "task", "--quiet", "compile"], [EXECUTABLE, "--version"]];
  for (const [command, ...args] of steps) {
    const { success, stderr } = await new Deno.Command(command!, { args, cwd: ROOT }).output();
    if (!success) throw new Error(new TextDecoder().decode(stderr));
  }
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
