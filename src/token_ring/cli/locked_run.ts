/**
 * A command that waits for a lock, runs while it has it, and then releases it.
 *
 * @module
 */

import { CommandError } from "../../core/host/find_command.ts";
import type { GuardedCommand } from "../host/guard/guarded_command.ts";
import { ignoresHangUp } from "../../core/host/hang_up.ts";
import { pause } from "../../core/host/pause.ts";
import { AwakeTimer } from "../host/awake_timer.ts";
import type { LockListener } from "../host/ring_lock.ts";
import { printable } from "../../core/cli/quote.ts";
import type { Signals } from "../../core/cli/signals.ts";
import type { Terminal } from "../../core/cli/terminal/terminal.ts";
import { describeMinority } from "./tokenring_output.ts";
import type { RingEntry } from "../host/ring_entry.ts";
import { watchSigusr1 } from "../../core/host/sigusr1.ts";

/** These reach the command while it runs, and so does SIGUSR1. */
const PASSED_ON = ["SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT", "SIGUSR2"] as const;

/** Before it asks again, after the node through which it waited has ended, in milliseconds. */
const ASK_AGAIN_MS = 20;

/** What a run needs. */
export interface LockedRunOptions {
  /** Prepared, and not started. */
  readonly command: GuardedCommand;
  readonly terminal: Terminal;
  /** Stop the waiting. They are let go when the command starts: then it is its turn. */
  readonly signals: Signals;
  /** Whether to give up if somebody else has the lock. */
  readonly isTry: boolean;
  /** How long to wait for the lock. */
  readonly timeoutMs: number;
  /** Finds a way to the lock. */
  readonly enter: () => Promise<RingEntry>;
}

/** How it has ended. */
export type LockedRunEnd =
  | { readonly type: "ended"; readonly code: number }
  /** The lock was lost while the command ran. */
  | { readonly type: "lost"; readonly reason: string }
  /** It was only tried, and somebody else had the lock. */
  | { readonly type: "busy"; readonly holder: string; readonly fence: number }
  /** The reason may be empty. */
  | { readonly type: "timeout"; readonly reason: string }
  /** A signal came before the lock. */
  | { readonly type: "stopped" }
  /** With the exit code that says why. */
  | { readonly type: "failed"; readonly reason: string; readonly code: number };

/** Who only tries waits no longer for an answer: whether somebody has the lock is known much sooner,
 * unless the node through which it was asked stands still. */
const TRY_MS = 5000;

const NO_ANSWER: LockedRunEnd = {
  type: "failed",
  reason: "didn't get the lock within 5 s, and nobody is known to have it",
  code: 1,
};

/** What happens to a wish for the lock: it has ended, or must be made again elsewhere. */
type WishEnd = LockedRunEnd | { readonly type: "again" };

/** Waits for the lock, runs the command, and releases the lock. */
export class LockedRun {
  readonly #options: LockedRunOptions;
  readonly #stop = Promise.withResolvers<LockedRunEnd>();
  /** Whether the command was told to start: then nothing else ends this, unless it never runs. */
  #isStarted = false;
  /** Why nobody gets the lock, if that is so. */
  #obstacle = "";

  constructor(options: LockedRunOptions) {
    this.#options = options;
  }

  /** Does it all. */
  async finished(): Promise<LockedRunEnd> {
    const { signals, timeoutMs, terminal, isTry } = this.#options;
    const timers = [
      new AwakeTimer(timeoutMs, () => {
        this.#stop.resolve({ type: "timeout", reason: this.#obstacle });
      }),
      new AwakeTimer(isTry ? TRY_MS : Infinity, () => this.#stop.resolve(NO_ANSWER)),
    ];
    void signals.untilStopped().then(() => this.#stop.resolve({ type: "stopped" }));
    try {
      for (;;) {
        const entry = await this.#enter();
        if ("type" in entry) return entry;
        const end = await this.#wish(entry);
        if (end.type !== "again") return end;
        await pause(ASK_AGAIN_MS * (1 + Math.random()));
      }
    } finally {
      for (const timer of timers) timer.stop();
      terminal.progress("");
    }
  }

  /** Finds a way to the lock, unless it is stopped before that. */
  async #enter(): Promise<RingEntry | LockedRunEnd> {
    const entering = this.#options.enter();
    const entry = await Promise.race([entering, this.#stop.promise]);
    if ("type" in entry) entering.then((late) => late.leave(null), () => {});
    return entry;
  }

  /** Wants the lock at one place. */
  async #wish(entry: RingEntry): Promise<WishEnd> {
    this.#isStarted = false;
    const wish = Promise.withResolvers<WishEnd>();
    using passing = new DisposableStack();
    const handle = entry.lock(this.#listener(wish.resolve, passing));
    void this.#stop.promise.then((end) => {
      if (!this.#isStarted) wish.resolve(end);
    });
    try {
      return await wish.promise;
    } finally {
      await entry.leave(handle);
    }
  }

  /** The command runs: signals are for it from now on. */
  #hasBegun(passing: DisposableStack): void {
    const { command, terminal, signals } = this.#options;
    terminal.progress("");
    passSignals(command, passing);
    signals[Symbol.dispose]();
    if (signals.caught !== null) command.signal(signals.caught);
  }

  /** Waits until the command has ended, or turns out never to have run.
   *
   * @param whyLost Why the lock was lost meanwhile, or null. */
  async #endOf(command: GuardedCommand, whyLost: () => string | null): Promise<WishEnd> {
    const { begun, ended } = command;
    try {
      const { code, wasEnded } = await ended;
      if (!await begun) return { type: "again" };
      const reason = whyLost() ??
        (wasEnded === "lease" ? "its lease wasn't extended in time" : null);
      return reason === null ? { type: "ended", code } : { type: "lost", reason };
    } catch (error) {
      const code = error instanceof CommandError ? error.exitCode : 1;
      return { type: "failed", reason: (error as Error).message, code };
    }
  }

  #listener(end: (end: WishEnd) => void, passing: DisposableStack): LockListener {
    const { command, terminal, isTry, signals } = this.#options;
    let lost: string | null = null;
    return {
      granted: (fence, until) => {
        if (signals.stop.aborted) return;
        const now = performance.now();
        // This process was suspended, and somebody else has the lock by now.
        if (until <= now) return end({ type: "again" });
        this.#isStarted = true;
        command.start({ fence, remainingMs: until - now, countedFrom: now });
        void command.begun.then((hasBegun) => hasBegun && this.#hasBegun(passing));
        this.#endOf(command, () => lost).then(end);
      },
      extended: (until) => {
        const now = performance.now();
        if (this.#isStarted) command.extend(until - now, now);
      },
      lost: (why) => {
        if (!this.#isStarted) return end({ type: "again" });
        lost = why;
        command.lose();
      },
      refused: (why) => {
        if (!this.#isStarted) end({ type: "failed", reason: why, code: 1 });
      },
      unanswered: (why) => {
        this.#obstacle = why;
        terminal.warn(why);
      },
      busy: (holder, fence) => {
        if (this.#isStarted) return;
        if (isTry) return end({ type: "busy", holder, fence });
        this.#obstacle = `${printable(holder)} has it (fence ${fence})`;
        terminal.progress(`Waiting for the lock: ${this.#obstacle}`);
      },
      quorum: (hasQuorum, reached, machines, waitsFor) => {
        const obstacle = hasQuorum ? "" : describeMinority(reached, machines, waitsFor);
        if (obstacle === this.#obstacle || this.#isStarted) return;
        this.#obstacle = obstacle;
        if (hasQuorum) return;
        if (isTry) end({ type: "failed", reason: obstacle, code: 1 });
        else terminal.warn(obstacle);
      },
    };
  }
}

/** Passes signals on to the command until `passing` is disposed of. */
function passSignals(command: GuardedCommand, passing: DisposableStack): void {
  passing.use(watchSigusr1(() => command.signal("SIGUSR1")));
  for (const signal of PASSED_ON) {
    if (signal === "SIGHUP" && ignoresHangUp()) continue;
    const listener = () => command.signal(signal);
    Deno.addSignalListener(signal, listener);
    passing.defer(() => Deno.removeSignalListener(signal, listener));
  }
}
