/**
 * Preserves an ignored SIGHUP, so that a process under `nohup` survives when its terminal closes.
 */

import { libc, SIG_IGN } from "./libc.ts";

const SIGHUP = 1;

/**
 * A buffer size, in 64-bit words, that exceeds `struct sigaction` on Linux and macOS. The handler
 * is the struct's first field.
 */
const SIGACTION_WORDS = 32;

let isSighupIgnored = false;

/** Whether SIGHUP was ignored when this process started, as by `nohup`. */
export function ignoresHangUp(): boolean {
  return isSighupIgnored;
}

/**
 * If SIGHUP is currently ignored, keeps it ignored. Call this before adding any signal listener:
 * once the first listener is added, Deno handles SIGHUP too, and that signal would then terminate
 * the process.
 */
export function keepIgnoringHangUp(): void {
  const action = new BigUint64Array(SIGACTION_WORDS);
  isSighupIgnored = libc("sigaction")(SIGHUP, null, action) === 0 && action[0] === SIG_IGN;
  if (isSighupIgnored) Deno.addSignalListener("SIGHUP", () => {});
}
