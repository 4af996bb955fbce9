/**
 * Standard input as a lab's control channel, and the check for running in the background.
 *
 * A lab has a pipe to the stdin of each of its processes, which closes when the lab exits for any
 * reason. The lab forwards Enter and Ctrl-C through that pipe, since signals don't reach other
 * machines.
 */

import { ownVariable } from "../../os/environment.ts";
import { isInBackground as isOneInBackground, listProcesses } from "../../os/process_table.ts";

/** A lab sets this variable for its processes. */
export const LAB_VARIABLE = "MPCOMM_LAB";

/** The value of {@linkcode LAB_VARIABLE} if the lab forwards Enter. */
export const LAB_FORWARDS_ENTER = "typed";

/**
 * Overrides the command name in error messages. A lab sets it for its processes, because the user
 * typed only the lab's command.
 */
export const TITLE_VARIABLE = "MPCOMM_TITLE";

/** The bytes that a terminal sends for Ctrl-C and Enter. */
const CTRL_C = 3;
const LINE_FEED = 10;

const enterPressed = Promise.withResolvers<void>();

/** Whether a lab started this process in its own console, so that Ctrl-C reaches both. */
export function sharesConsoleWithLab(): boolean {
  return Deno.build.os === "windows" && ownVariable(LAB_VARIABLE) !== undefined;
}

/**
 * Resolves at the end of standard input if a lab started this process, and otherwise never.
 *
 * @param onInterrupt Called when the lab forwards Ctrl-C.
 */
export async function waitForEndOfLabInput(onInterrupt = () => {}): Promise<void> {
  if (ownVariable(LAB_VARIABLE) === undefined) await new Promise(() => {});
  const buffer = new Uint8Array(64);
  try {
    for (;;) {
      const bytesRead = await Deno.stdin.read(buffer);
      if (bytesRead === null) return;
      const bytes = buffer.subarray(0, bytesRead);
      if (bytes.includes(CTRL_C)) onInterrupt();
      if (bytes.includes(LINE_FEED)) enterPressed.resolve();
    }
  } catch {
    // Treat a read error as the end of the input.
  }
}

/**
 * Resolves when Enter is pressed at the parent lab. Returns null if no lab forwards Enter. Requires
 * a pending call of {@linkcode waitForEndOfLabInput}.
 */
export function waitForLabEnter(): Promise<void> | null {
  return Deno.env.get(LAB_VARIABLE) === LAB_FORWARDS_ENTER ? enterPressed.promise : null;
}

/**
 * Whether this process was started with `&`, so that reading the terminal would suspend it. False
 * if unknown.
 */
export async function isInBackground(): Promise<boolean> {
  try {
    return isOneInBackground(await listProcesses(), Deno.pid);
  } catch {
    return false; // Neither /proc nor ps is available.
  }
}
