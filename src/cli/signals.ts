/**
 * Signal handling: the first signal stops the program gracefully, and the second one exits
 * immediately.
 */

import { ignoresHangUp } from "../os/hang_up.ts";
import { HANG_UP } from "./terminal/output.ts";
import type { Terminal } from "./terminal/terminal.ts";

const NUMBERS = { SIGHUP: 1, SIGINT: 2, SIGPIPE: 13, SIGTERM: 15 } as const;

/** A signal that asks the program to stop. */
export type StopSignal = keyof typeof NUMBERS;

export interface SignalOptions {
  /**
   * A closed output of this terminal counts as SIGPIPE, which Deno never delivers, and a closed
   * window counts as SIGHUP.
   */
  readonly terminal?: Terminal;
  /**
   * Called on the second signal, just before the exit, to stop anything that must not outlive the
   * program.
   */
  readonly onSecond?: () => void;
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
  readonly #stop = new AbortController();
  readonly #listeners = new Map<Deno.Signal, () => void>();
  readonly #terminal: Terminal | undefined;
  readonly #closed: AbortSignal | undefined;
  readonly #onClosed = () => {
    if (this.#closed?.reason !== HANG_UP) this.#receive("SIGPIPE");
    else if (!ignoresHangUp()) this.#receive("SIGHUP");
  };
  readonly #onSecond: (() => void) | undefined;
  #caught: StopSignal | null = null;

  constructor(options: SignalOptions = {}) {
    this.#onSecond = options.onSecond;
    for (const signal of stopSignals()) {
      const listener = () => this.#receive(signal);
      this.#listeners.set(signal, listener);
      Deno.addSignalListener(signal, listener);
    }
    this.#terminal = options.terminal;
    this.#closed = options.terminal?.closed;
    this.#closed?.addEventListener("abort", this.#onClosed);
    if (this.#closed?.aborted) this.#onClosed();
  }

  /** Aborted by the first signal. */
  get stop(): AbortSignal {
    return this.#stop.signal;
  }

  /** The first signal, or null if none has arrived. */
  get caught(): StopSignal | null {
    return this.#caught;
  }

  async untilStopped(): Promise<void> {
    await untilAborted(this.stop);
  }

  /** Handles Ctrl-C if it arrives as a key and not as a signal. */
  interrupt(): void {
    this.#receive("SIGINT");
  }

  /** Returns 128 + n if signal n stopped the program, or else `code`. */
  exitCode(code: number): number {
    return this.#caught === null ? code : 128 + NUMBERS[this.#caught];
  }

  /** Restores the default handling of the signals. */
  [Symbol.dispose](): void {
    for (const [signal, listener] of this.#listeners) Deno.removeSignalListener(signal, listener);
    this.#listeners.clear();
    this.#closed?.removeEventListener("abort", this.#onClosed);
  }

  #receive(signal: StopSignal): void {
    if (this.#caught === null) {
      this.#caught = signal;
      this.#stop.abort();
    } else if (signal === "SIGINT" || signal === "SIGTERM") {
      // A second SIGHUP doesn't force an exit, because the kernel and the shell both send one when
      // a window closes.
      this.#onSecond?.();
      const code = 128 + NUMBERS[signal];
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

/** Ignores SIGXFSZ, so that a write beyond `ulimit -f` fails instead of killing the process. */
export function surviveFileSizeLimit(): Disposable | null {
  if (Deno.build.os === "windows") return null;
  const ignore = () => {};
  Deno.addSignalListener("SIGXFSZ", ignore);
  return { [Symbol.dispose]: () => Deno.removeSignalListener("SIGXFSZ", ignore) };
}

/** Windows has no SIGTERM. */
function stopSignals(): readonly ("SIGINT" | "SIGTERM" | "SIGHUP")[] {
  if (Deno.build.os === "windows") return ["SIGINT", "SIGHUP"];
  return ignoresHangUp() ? ["SIGINT", "SIGTERM"] : ["SIGINT", "SIGTERM", "SIGHUP"];
}
