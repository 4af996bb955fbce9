/**
 * Signal handling: the first signal stops the program gracefully, and the second one exits
 * immediately.
 */

import { ignoresHangUp } from "../os/hang_up.ts";
import { HANG_UP } from "./terminal/output.ts";
import type { Terminal } from "./terminal/terminal.ts";

const SIGNAL_NUMBERS = { SIGHUP: 1, SIGINT: 2, SIGPIPE: 13, SIGTERM: 15 } as const;

/** A signal that asks the program to stop. */
export type StopSignal = keyof typeof SIGNAL_NUMBERS;

export interface SignalOptions {
  /**
   * The terminal to watch. If its output loses its reader, that is treated as SIGPIPE, which Deno
   * never delivers. If its window is closed, that is treated as SIGHUP.
   */
  readonly terminal?: Terminal;
  /**
   * Called on the second signal, just before the exit, to stop anything that must not outlive the
   * program.
   */
  readonly onForcedExit?: () => void;
  /** Set if the parent process forwards Ctrl-C, which would otherwise count twice. */
  readonly ignoresSigint?: boolean;
}

/**
 * Catches SIGINT, SIGTERM and SIGHUP until it is disposed. A process that was started with SIGHUP
 * ignored, as by `nohup`, keeps ignoring it, and survives when its terminal closes.
 *
 * ```ts
 * import { catchSignals } from "./signals.ts";
 *
 * async function serve(): Promise<number> {
 *   using signals = catchSignals();
 *   await signals.untilStopped();
 *   return signals.exitCode(0);
 * }
 * ```
 */
export class Signals implements Disposable {
  readonly #stopController = new AbortController();
  readonly #listeners = new Map<Deno.Signal, () => void>();
  readonly #terminal: Terminal | undefined;
  readonly #outputClosed: AbortSignal | undefined;
  readonly #onOutputClosed = () => {
    if (this.#outputClosed?.reason !== HANG_UP) this.#handleSignal("SIGPIPE");
    else if (!ignoresHangUp()) this.#handleSignal("SIGHUP");
  };
  readonly #onForcedExit: (() => void) | undefined;
  #firstSignal: StopSignal | null = null;

  constructor(options: SignalOptions = {}) {
    this.#onForcedExit = options.onForcedExit;
    for (const signal of stopSignals()) {
      const isIgnored = signal === "SIGINT" && options.ignoresSigint;
      const listener = isIgnored ? () => {} : () => this.#handleSignal(signal);
      this.#listeners.set(signal, listener);
      Deno.addSignalListener(signal, listener);
    }
    this.#terminal = options.terminal;
    this.#outputClosed = options.terminal?.closed;
    this.#outputClosed?.addEventListener("abort", this.#onOutputClosed);
    if (this.#outputClosed?.aborted) this.#onOutputClosed();
  }

  /** Aborted by the first signal. */
  get stop(): AbortSignal {
    return this.#stopController.signal;
  }

  /** The first signal, or null if none has arrived. */
  get caught(): StopSignal | null {
    return this.#firstSignal;
  }

  async untilStopped(): Promise<void> {
    await untilAborted(this.stop);
  }

  /** Handles a Ctrl-C that arrived as a keypress rather than as a signal. */
  interrupt(): void {
    this.#handleSignal("SIGINT");
  }

  /** Returns 128 + n if signal n stopped the program, or else `code`. */
  exitCode(code: number): number {
    return this.#firstSignal === null ? code : 128 + SIGNAL_NUMBERS[this.#firstSignal];
  }

  /** Restores the default handling of the signals. */
  [Symbol.dispose](): void {
    for (const [signal, listener] of this.#listeners) Deno.removeSignalListener(signal, listener);
    this.#listeners.clear();
    this.#outputClosed?.removeEventListener("abort", this.#onOutputClosed);
  }

  #handleSignal(signal: StopSignal): void {
    if (this.#firstSignal === null) {
      this.#firstSignal = signal;
      this.#stopController.abort();
    } else if (signal === "SIGINT" || signal === "SIGTERM") {
      // A second SIGHUP doesn't force an exit, because the kernel and the shell both send one when
      // a window closes.
      this.#onForcedExit?.();
      const code = 128 + SIGNAL_NUMBERS[signal];
      if (this.#terminal === undefined) Deno.exit(code);
      void this.#terminal.exit(code);
    }
  }
}

export async function untilAborted(signal: AbortSignal): Promise<void> {
  if (signal.aborted) return;
  await new Promise((resolve) => signal.addEventListener("abort", resolve, { once: true }));
}

/** Starts catching signals. Dispose of the result when the work is done. */
export function catchSignals(options: SignalOptions = {}): Signals {
  return new Signals(options);
}

/** Returns the signals to catch. On Windows they stand for Ctrl-C, a shutdown and a closed console. */
function stopSignals(): readonly ("SIGINT" | "SIGTERM" | "SIGHUP")[] {
  return ignoresHangUp() ? ["SIGINT", "SIGTERM"] : ["SIGINT", "SIGTERM", "SIGHUP"];
}
