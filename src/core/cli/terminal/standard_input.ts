/**
 * Whether this process may read its standard input, and what the end of it means.
 *
 * The processes of a lab notice by it that the lab has ended, for whatever reason: the pipe from the
 * lab closes. Until then, the lab can pass on Enter and Ctrl-C through it, since signals don't reach
 * other machines.
 *
 * @module
 */

import { isInBackground as isOneInBackground, listProcesses } from "../../host/process_table.ts";
import { ownVariable } from "../../host/environment.ts";

/** The variable with which a lab starts its processes. */
export const LAB_VARIABLE = "MPCOMM_LAB";

/** Its value if the lab passes on Enter. */
export const LAB_TYPED = "typed";

/** The variable with which a lab sets the command name in the error messages of its processes: the
 * user typed only the lab's command. */
export const TITLE_VARIABLE = "MPCOMM_TITLE";

/** The bytes that a terminal sends for Ctrl-C and Enter. */
const END_OF_TEXT = 3;
const LINE_FEED = 10;

const enter = Promise.withResolvers<void>();

/** If a lab started this process, resolves at the end of standard input; otherwise never.
 *
 * @param onInterrupt Called when the lab passes on Ctrl-C. */
export async function stopAtEndOfInput(onInterrupt = () => {}): Promise<void> {
  if (ownVariable(LAB_VARIABLE) === undefined) await new Promise(() => {});
  const buffer = new Uint8Array(64);
  try {
    for (;;) {
      const count = await Deno.stdin.read(buffer);
      if (count === null) return;
      const bytes = buffer.subarray(0, count);
      if (bytes.includes(END_OF_TEXT)) onInterrupt();
      if (bytes.includes(LINE_FEED)) enter.resolve();
    }
  } catch {
    // A pipe that can't be read has ended too.
  }
}

/** Resolves when Enter is pressed at the lab that started this process; null if no lab passes that
 * on. {@linkcode stopAtEndOfInput} must be waiting. */
export function labEnter(): Promise<void> | null {
  return Deno.env.get(LAB_VARIABLE) === LAB_TYPED ? enter.promise : null;
}

/** Whether another process group is using the terminal: this process was started with `&`, and
 * reading would suspend it. False if that is unknown. */
export async function isInBackground(): Promise<boolean> {
  try {
    return isOneInBackground(await listProcesses(), Deno.pid);
  } catch {
    return false; // There is neither /proc nor ps.
  }
}
