/** The foreground process group of this process's controlling terminal, and its Ctrl-C, on Linux and macOS. */

import { libc } from "./libc.ts";

const TERMINAL_PATH = new TextEncoder().encode("/dev/tty\0");
const O_RDONLY = 0;
const SIGINT = 2;
const SIGTTOU = 22;
const SIG_DFL = 0n;

/** Returns the terminal's foreground group; null without a controlling terminal. */
export function foregroundGroup(): number | null {
  const fd = libc("open")(TERMINAL_PATH, O_RDONLY);
  if (fd < 0) return null;
  const group = libc("tcgetpgrp")(fd);
  libc("close")(fd);
  return group > 0 ? group : null;
}

/**
 * Makes `to` the foreground group if `from` is, so that the terminal isn't taken from a shell.
 * Returns whether it did.
 */
export function passTerminal(from: number, to: number): boolean {
  if (foregroundGroup() !== from) return false;
  const fd = libc("open")(TERMINAL_PATH, O_RDONLY);
  // A background process gets SIGTTOU from this call, unless it blocks the signal.
  libc("sighold")(SIGTTOU);
  const result = libc("tcsetpgrp")(fd, to);
  libc("sigrelse")(SIGTTOU);
  libc("close")(fd);
  return result === 0;
}

/** Ends this process as Ctrl-C would, although Deno has a handler for it. */
export function dieOfInterrupt(): void {
  libc("signal")(SIGINT, SIG_DFL);
  libc("raise")(SIGINT);
}
