/** Waits for the lock, runs a command while holding it, and then releases it. */

import { escapeControls } from "../../cli/quote.ts";
import type { Signals } from "../../cli/signals.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { CommandError } from "../../os/find_command.ts";
import { ignoresHangUp } from "../../os/hang_up.ts";
import { pause } from "../../os/pause.ts";
import { watchSigusr1 } from "../../os/sigusr1.ts";
import { AwakeTimer } from "../host/awake_timer.ts";
import type { GuardedCommand } from "../host/guard/guarded_command.ts";
import type { RingAccess, RingConnector } from "../host/ring_access.ts";
import type { LockListener } from "../host/ring_lock.ts";
import { describeNoQuorum } from "./tokenring_output.ts";
import { TryTimer } from "./try_timer.ts";

/** Signals that are forwarded to the command, in addition to SIGUSR1. */
const FORWARDED_SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT", "SIGUSR2"] as const;

/** The delay before the lock is requested again after the local node has exited. */
const RETRY_DELAY_MS = 20;

export interface LockedRunOptions {
  /** The command to run, which is prepared but not yet started. */
  readonly command: GuardedCommand;
  readonly terminal: Terminal;
  /** These signals cancel the wait. Once the command starts, they are forwarded to it instead. */
  readonly signals: Signals;
  /** Whether to fail instead of waiting if the lock is taken. */
  readonly isTry: boolean;
  /** How long to wait for the lock. */
  readonly timeoutMs: number;
  /** The ring's ID. */
  readonly ring: string;
  readonly connector: RingConnector;
  readonly warn: (reason: string) => void;
}

export type LockedRunResult =
  | { readonly type: "ended"; readonly code: number }
  /** The lock was lost while the command ran. */
  | { readonly type: "lost"; readonly reason: string }
  /** With `--try`: the lock is already held. */
  | { readonly type: "busy"; readonly holder: string; readonly fence: number }
  /** The wait for the lock timed out. The reason may be empty. */
  | { readonly type: "timeout"; readonly reason: string }
  /** A signal arrived before the lock was granted. */
  | { readonly type: "stopped" }
  | { readonly type: "failed"; readonly reason: string; readonly code: number };

/** The outcome of one lock request: a final result, or a retry. */
type AttemptResult = LockedRunResult | { readonly type: "retry" };

export class LockedRun {
  readonly #options: LockedRunOptions;
  readonly #interruption = Promise.withResolvers<LockedRunResult>();
  /**
   * Whether `command.start` was called. From then on, timeouts and signals no longer end the run,
   * unless it turns out that the process was never spawned.
   */
  #isStarted = false;
  /** Why the request is still waiting; empty if unknown. */
  #waitReason = "";

  constructor(options: LockedRunOptions) {
    this.#options = options;
  }

  async run(): Promise<LockedRunResult> {
    const { signals, timeoutMs, terminal, isTry } = this.#options;
    void signals.untilStopped().then(() => this.#interruption.resolve({ type: "stopped" }));
    let connecting = this.#connect();
    await this.#waitForGuard(connecting);
    const timer = new AwakeTimer(timeoutMs, () => {
      this.#interruption.resolve({ type: "timeout", reason: this.#waitReason });
    });
    const tryTimer = isTry
      ? new TryTimer((reason) => this.#interruption.resolve({ type: "failed", reason, code: 1 }))
      : null;
    try {
      for (;;) {
        const accessOrResult = await connecting;
        if (!("type" in accessOrResult)) tryTimer?.allowTakeover(accessOrResult.leaseMs);
        const result = "type" in accessOrResult
          ? accessOrResult
          : await this.#attempt(accessOrResult);
        if (result.type !== "retry") return result;
        await pause(RETRY_DELAY_MS * (1 + Math.random()));
        connecting = this.#connect();
      }
    } finally {
      timer.stop();
      tryTimer?.stop();
      terminal.progress("");
    }
  }

  /**
   * Waits for the command's guard, whose start must count against neither the timeout nor a lease.
   * If the guard fails, undoes the connection that was made meanwhile.
   */
  async #waitForGuard(connecting: Promise<RingAccess | AttemptResult>): Promise<void> {
    const connected = connecting.catch(() => null); // `run` awaits the error.
    try {
      await this.#options.command.ready;
    } catch (error) {
      // A guard that is still starting shares this process's group, and dies of its Ctrl-C.
      if (this.#options.signals.stop.aborted) return;
      this.#interruption.resolve({ type: "stopped" });
      const accessOrResult = await connected;
      if (accessOrResult !== null && !("type" in accessOrResult)) await accessOrResult.leave(null);
      throw error;
    }
  }

  /** Connects to a node or starts one, unless the run is stopped first. */
  async #connect(): Promise<RingAccess | AttemptResult> {
    const connecting = this.#options.connector.connect((reason) => {
      this.#waitReason = reason;
      this.#options.warn(reason);
    }, this.#options.command.ready);
    const accessOrResult = await Promise.race([connecting, this.#interruption.promise]);
    if (accessOrResult === null) return { type: "retry" };
    if ("type" in accessOrResult) {
      connecting.then((lateAccess) => lateAccess?.leave(null), () => {});
    }
    return accessOrResult;
  }

  /** Makes one lock request. */
  async #attempt(access: RingAccess): Promise<AttemptResult> {
    this.#isStarted = false;
    const attempt = Promise.withResolvers<AttemptResult>();
    using forwarding = new DisposableStack();
    const handle = access.lock(this.#createListener(access, attempt.resolve, forwarding));
    void this.#interruption.promise.then((result) => {
      if (!this.#isStarted) attempt.resolve(result);
    });
    try {
      return await attempt.promise;
    } finally {
      await access.leave(handle);
    }
  }

  #startForwardingSignals(forwarding: DisposableStack): void {
    const { command, terminal, signals } = this.#options;
    terminal.progress("");
    forwardSignals(command, forwarding);
    signals[Symbol.dispose]();
    if (signals.caught !== null) command.signal(signals.caught);
  }

  /**
   * Waits until the command has exited, or until it is known that the process was never spawned.
   *
   * @param lossReason Returns why the lock was lost during the wait, or null.
   */
  async #waitForCommand(
    command: GuardedCommand,
    lossReason: () => string | null,
  ): Promise<AttemptResult> {
    const { launched, exited } = command;
    try {
      const { code, terminatedBy } = await exited;
      if (!await launched) return { type: "retry" };
      const reason = lossReason() ??
        (terminatedBy === "lease" ? "its lease wasn't extended in time" : null);
      return reason === null ? { type: "ended", code } : { type: "lost", reason };
    } catch (error) {
      const code = error instanceof CommandError ? error.exitCode : 1;
      return { type: "failed", reason: (error as Error).message, code };
    }
  }

  #createListener(
    { leaseMs }: RingAccess,
    resolve: (result: AttemptResult) => void,
    forwarding: DisposableStack,
  ): LockListener {
    const { command, terminal, isTry, signals, ring, warn } = this.#options;
    let lossReason: string | null = null;
    return {
      granted: (fence, until) => {
        if (signals.stop.aborted) return;
        const now = performance.now();
        // This process was suspended, and the lease has already expired.
        if (until <= now) return resolve({ type: "retry" });
        this.#isStarted = true;
        command.start({ ring, fence, leaseMs, remainingMs: until - now, countedFrom: now });
        void command.launched.then((wasLaunched) =>
          wasLaunched && this.#startForwardingSignals(forwarding)
        );
        this.#waitForCommand(command, () => lossReason).then(resolve);
      },
      extended: (until) => {
        const now = performance.now();
        if (this.#isStarted) command.extend(until - now, now);
      },
      lost: (reason) => {
        if (!this.#isStarted) return resolve({ type: "retry" });
        lossReason = reason;
        command.handleLockLost();
      },
      refused: (reason) => {
        if (!this.#isStarted) resolve({ type: "failed", reason, code: 1 });
      },
      busy: (holder, fence) => {
        if (this.#isStarted) return;
        if (isTry) return resolve({ type: "busy", holder, fence });
        this.#waitReason = `${escapeControls(holder)} has it (fence ${fence})`;
        terminal.progress(`Waiting for the lock: ${this.#waitReason}`);
      },
      quorum: (report) => {
        const waitReason = report.hasQuorum ? "" : describeNoQuorum(report);
        if (waitReason === this.#waitReason || this.#isStarted) return;
        this.#waitReason = waitReason;
        if (report.hasQuorum) return;
        if (isTry) resolve({ type: "failed", reason: waitReason, code: 1 });
        else warn(waitReason);
      },
    };
  }
}

/** Forwards signals to the command until `forwarding` is disposed of. */
function forwardSignals(command: GuardedCommand, forwarding: DisposableStack): void {
  forwarding.use(watchSigusr1(() => command.signal("SIGUSR1")));
  for (const signal of FORWARDED_SIGNALS) {
    if (signal === "SIGHUP" && ignoresHangUp()) continue;
    const listener = () => command.signal(signal);
    Deno.addSignalListener(signal, listener);
    forwarding.defer(() => Deno.removeSignalListener(signal, listener));
  }
}
