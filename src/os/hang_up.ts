/**
 * Preserves an ignored SIGHUP, so that a process under `nohup` survives when its terminal closes.
 */

import { libc, SIG_IGN } from "./libc.ts";

const SIGHUP = 1;

/**
 * A buffer size that exceeds `struct sigaction` on Linux and macOS. The handler is its first field.
 */
const SIGACTION_WORDS = 32;

let isSighupIgnored = false;

/** Whether SIGHUP was ignored when this process started, as by `nohup`. */
export function ignoresHangUp(): boolean {
  return isSighupIgnored;
}

/**
 * Keeps SIGHUP ignored if it is. Call this before adding any signal listener: with the first one,
 * Deno handles SIGHUP too, and that signal would then terminate the process.
 */
export function keepIgnoringHangUp(): void {
  const action = new BigUint64Array(SIGACTION_WORDS);
  isSighupIgnored = libc("sigaction")(SIGHUP, null, action) === 0 && action[0] === SIG_IGN;
  if (isSighupIgnored) Deno.addSignalListener("SIGHUP", () => {});
}
