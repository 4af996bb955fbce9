/**
 * Preserves an ignored SIGHUP, so that a process under `nohup` survives when its terminal closes.
 */

import { libc, SIG_IGN } from "./libc.ts";

const SIGHUP = 1;

/** Larger than `struct sigaction`, whose first field is the handler, on Linux and macOS. */
const SIGACTION_WORDS = 32;

let isIgnored = false;

/** Whether SIGHUP was ignored when this process started, as by `nohup`. */
export function ignoresHangUp(): boolean {
  return isIgnored;
}

/**
 * Keeps SIGHUP ignored if it is. Call this before adding any signal listener: with the first one,
 * Deno handles SIGHUP too, and that signal would then terminate the process.
 */
export function keepIgnoringHangUp(): void {
  const action = new BigUint64Array(SIGACTION_WORDS);
  isIgnored = libc("sigaction")(SIGHUP, null, action) === 0 && action[0] === SIG_IGN;
  if (isIgnored) Deno.addSignalListener("SIGHUP", () => {});
}
