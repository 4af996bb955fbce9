/** Lets a signal stop or end this process, although Deno has a handler for it. */

import { libc, SIGACTION_WORDS } from "./libc.ts";

const SIGNAL_NUMBERS = { SIGINT: 2, SIGTSTP: Deno.build.os === "darwin" ? 18 : 20 } as const;
const SIG_DFL = 0n;

/**
 * Raises a signal with its default action. For SIGTSTP, this returns when the process is continued,
 * or at once if its group is orphaned.
 */
export function raiseWithDefaultAction(signal: keyof typeof SIGNAL_NUMBERS): void {
  const number = SIGNAL_NUMBERS[signal];
  const action = new BigUint64Array(SIGACTION_WORDS);
  libc("sigaction")(number, null, action);
  libc("signal")(number, SIG_DFL);
  libc("raise")(number);
  libc("sigaction")(number, action, null);
}
