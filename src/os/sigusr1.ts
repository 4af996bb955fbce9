/**
 * Prevents Deno from handling SIGUSR1, which would open its debugger on port 9229.
 *
 * Deno has no flag to disable that, and a listener doesn't prevent it: half a second after startup,
 * Deno adds its own listener. But Deno installs a native signal handler only for a signal's first
 * listener. So mpcomm adds the first listener and then replaces the handler, after which no
 * listener receives SIGUSR1.
 *
 * A signal handler can't be JavaScript, so functions of the C library serve as handlers.
 */

import { libc, SIG_IGN } from "./libc.ts";
import { commandLineBytes } from "./process_bytes.ts";

const SIGUSR1 = Deno.build.os === "darwin" ? 30 : 10;

/**
 * Deno adds its listener after 500 ms. If startup took longer than this threshold, Deno's listener
 * may have been added before ours.
 */
const SLOW_START_MS = 400;

/** How long a signal that Deno's handler has caught may take to reach its listener. */
const SIGNAL_DELIVERY_MS = 20;

/** How often {@linkcode watchSigusr1} checks for the signal. */
const POLL_MS = 25;

let sigusr1State: "deno" | "ignored" | "watched" = "deno";

/**
 * Ignores SIGUSR1 from now on, and closes the debugger if the signal arrived during a slow start.
 */
export async function ignoreSigusr1(): Promise<void> {
  Deno.addSignalListener("SIGUSR1", () => {});
  libc("signal")(SIGUSR1, SIG_IGN);
  sigusr1State = "ignored";
  if (performance.now() < SLOW_START_MS || mayHaveInspectFlag()) return;
  await new Promise((resolve) => setTimeout(resolve, SIGNAL_DELIVERY_MS));
  const inspector = await import("node:inspector");
  if (inspector.url() !== undefined) inspector.close();
}

/** Whether a developer may have asked for the debugger. Only Linux shows Deno's own flags. */
function mayHaveInspectFlag(): boolean {
  const argv = commandLineBytes();
  if (argv === null) return Deno.mainModule.endsWith(".ts");
  const flags = argv.slice(0, argv.length - Deno.args.length);
  return flags.some((flag) => new TextDecoder().decode(flag).startsWith("--inspect"));
}

/**
 * Calls `spawn` so that its child starts with the default action for SIGUSR1. A child inherits
 * SIG_IGN, but not a handler. Child mpcomm processes are spawned without this function, so that
 * they survive the signal during startup.
 */
export function withDefaultSigusr1<Child>(spawn: () => Child): Child {
  if (sigusr1State !== "ignored") return spawn();
  libc("signal")(SIGUSR1, Deno.UnsafePointer.value(libc("getpid"))); // A handler without effect.
  try {
    return spawn();
  } finally {
    libc("signal")(SIGUSR1, SIG_IGN);
  }
}

/**
 * Calls `listener` shortly after each SIGUSR1, until the result is disposed.
 *
 * The handler is sigignore(3), so receiving the signal changes its action to SIG_IGN. A timer
 * reinstalls the handler, which returns the previous action and so reveals whether the signal
 * arrived.
 */
export function watchSigusr1(listener: () => void): Disposable {
  const handler = Deno.UnsafePointer.value(libc("sigignore"));
  libc("signal")(SIGUSR1, handler);
  sigusr1State = "watched";
  const timer = setInterval(() => {
    if (libc("signal")(SIGUSR1, handler) === SIG_IGN) listener();
  }, POLL_MS);
  return {
    [Symbol.dispose]() {
      clearInterval(timer);
      libc("signal")(SIGUSR1, SIG_IGN);
      sigusr1State = "ignored";
    },
  };
}
