/**
 * A host whose processes keep running while the lab reconnects to it. See `supervisor.ts` for the
 * remote side.
 */

import { assert } from "../../../base/assert.ts";
import type { Millis } from "../../../base/process.ts";
import { OWN_HOST_VARIABLE } from "../../../net/tcp_client.ts";
import { pause, waitAtMost } from "../../../os/pause.ts";
import { collect, findLine, lastLine } from "../child_output.ts";
import { closeInput, forwardInterrupt, writeText } from "../launcher.ts";
import { execScript, type RemoteLauncher, SECRET_OPTION } from "../remote_launcher.ts";
import {
  type ConnectionSource,
  type SupervisedConnection,
  SupervisedProcess,
} from "./supervised_process.ts";
import { FOLDER_MARK, followScript, INPUT_FDS, resumeScript, startScript } from "./supervisor.ts";

/**
 * The heartbeat interval. It is shortened if fewer than `MIN_HEARTBEATS` would fit in the timeout.
 */
const HEARTBEAT_S = 5;
const MIN_HEARTBEATS = 4;
const RETRY_MS: Millis = 2000;
/** The timeout for a host to stop its processes. */
const STOP_TIMEOUT_MS: Millis = 5000;

export interface SupervisionOptions {
  /** The line of the group's secret. */
  readonly secret: string;
  /** The host stops all processes after this long without a heartbeat. */
  readonly orphanTimeoutMs: Millis;
  /**
   * Opens a new connection.
   *
   * @throws if the host is still unreachable.
   */
  readonly connect: () => Promise<SupervisedConnection>;
  /** Cancels attempts to reconnect. */
  readonly stop: AbortSignal;
  /**
   * Called when the connection is lost, with the time until which the host keeps the processes
   * running.
   */
  readonly onLost: (until: Date) => void;
  /** Called after a reconnect. */
  readonly onReconnected: (ssh: SupervisedConnection) => void | Promise<void>;
}

export class SupervisedHost implements ConnectionSource {
  readonly #options: SupervisionOptions;
  readonly #heartbeatS: number;
  readonly #ticks: number;
  #ssh: SupervisedConnection;
  /** The session that forwards commands to the supervisor; null until the supervisor is started. */
  #control: Deno.ChildProcess | null = null;
  #folder = "";
  #processes = 0;
  readonly #inputs = [...INPUT_FDS];
  /** Resolves when the current connection has been lost and reconnecting has started. */
  #lost: Promise<void> = Promise.resolve();
  #connected: Promise<SupervisedConnection>;
  #until: Date | null = null;
  readonly #closed = new AbortController();

  constructor(ssh: SupervisedConnection, options: SupervisionOptions) {
    this.#ssh = ssh;
    this.#connected = Promise.resolve(ssh);
    this.#options = options;
    const maxHeartbeatS = Math.floor(options.orphanTimeoutMs / 1000 / MIN_HEARTBEATS);
    this.#heartbeatS = Math.max(Math.min(HEARTBEAT_S, maxHeartbeatS), 1);
    this.#ticks = Math.ceil(options.orphanTimeoutMs / 1000 / this.#heartbeatS);
  }

  /**
   * While the host is unreachable, the time at which it will stop the processes; otherwise null.
   */
  get until(): Date | null {
    return this.#control === null ? null : this.#until;
  }

  /**
   * Returns a launcher for supervised processes.
   *
   * @param file The path of mpcomm on the host.
   * @param address The host's advertised address, which the host itself may be unable to reach.
   */
  createLauncher(file: string, address: string): RemoteLauncher {
    const environment: Record<string, string> = { [OWN_HOST_VARIABLE]: address };
    return {
      file,
      environment,
      prepare: async () => {
        const { secret } = this.#options;
        await this.#attach(this.#ssh, startScript(this.#ticks, this.#heartbeatS), `${secret}\n`);
        environment.TMPDIR = this.#folder;
      },
      spawn: (args, extraEnvironment) => {
        const n = ++this.#processes;
        const input = this.#inputs.shift();
        assert(input !== undefined, "a host has a free input descriptor");
        const fullArgs = [...args, SECRET_OPTION, `${this.#folder}/secret`];
        const script = execScript({ file, environment }, fullArgs, extraEnvironment);
        const follow = (from: number) => followScript(this.#folder, n, input, script, from);
        const child = new SupervisedProcess(this, follow);
        void child.ended.then(() => this.#inputs.push(input));
        return child;
      },
      release: (child) => void closeInput(child),
      terminate: (child) => void closeInput(child),
      interrupt: forwardInterrupt,
      failure: (code, errorOutput) => this.#ssh.failure(code, errorOutput),
    };
  }

  async connection(broken: SupervisedConnection | null): Promise<SupervisedConnection> {
    if (broken === this.#ssh) await this.#lost;
    return await this.#connected;
  }

  /** Stops all processes on the host, if it is reachable. */
  async close(): Promise<void> {
    if (this.#control === null) return;
    // A reconnect may be about to succeed.
    if (this.#until !== null) await waitAtMost(STOP_TIMEOUT_MS, this.#connected.catch(() => {}));
    this.#closed.abort();
    if (this.#until !== null) return;
    const control = this.#control;
    await writeText(control, "end\n");
    let hasEnded = false;
    await waitAtMost(STOP_TIMEOUT_MS, control.status.then(() => hasEnded = true));
    if (!hasEnded) this.#until = this.#orphanDeadline();
  }

  /**
   * Attaches to the supervisor by running `script`, which reads `input` and prints the supervisor's
   * folder.
   */
  async #attach(ssh: SupervisedConnection, script: string, input = ""): Promise<void> {
    const control = ssh.spawn(script);
    ssh.endsWithInput = true;
    if (input !== "") void writeText(control, input);
    const stderr = collect(control.stderr);
    const folder = await findLine(
      control.stdout,
      (text) => text.startsWith(FOLDER_MARK) ? text.slice(FOLDER_MARK.length) : null,
    );
    if (folder === null) {
      const errorOutput = await stderr;
      const { code } = await control.status;
      throw new Error(
        await ssh.failure(code, errorOutput) ?? lastLine(errorOutput) ?? "its shell has ended",
      );
    }
    const timer = setInterval(() => void writeText(control, "alive\n"), this.#heartbeatS * 1000);
    void control.status.then(() => clearInterval(timer));
    this.#folder = folder;
    this.#control = control;
    this.#ssh = ssh;
    this.#until = null;
    this.#lost = ssh.untilLost().then(() => {
      this.#until = this.#orphanDeadline();
      this.#options.onLost(this.#until);
      this.#connected = this.#reconnect();
      this.#connected.catch(() => {}); // Callers of `connection()` get the error.
    });
  }

  async #reconnect(): Promise<SupervisedConnection> {
    const { connect, onReconnected } = this.#options;
    const stop = AbortSignal.any([this.#options.stop, this.#closed.signal]);
    const until = this.#until!;
    for (;;) {
      let ssh: SupervisedConnection | null = null;
      try {
        ssh = await connect();
        await this.#attach(ssh, resumeScript(this.#folder));
        await onReconnected(ssh);
        return ssh;
      } catch (error) {
        // If the host is reachable but the supervisor is gone, retrying is pointless.
        const isSupervisorGone = ssh !== null && ssh.closeReason === null;
        if (isSupervisorGone) this.#control = null;
        if (isSupervisorGone || stop.aborted || Date.now() > until.getTime()) throw error;
      }
      await pause(RETRY_MS, stop);
    }
  }

  #orphanDeadline(): Date {
    return new Date(Date.now() + this.#options.orphanTimeoutMs);
  }
}
