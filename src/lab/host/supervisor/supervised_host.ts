/**
 * A host whose processes keep running while the lab reconnects to it. See `supervisor.ts` for the
 * remote side.
 */

import { assert } from "../../../base/assert.ts";
import type { Millis } from "../../../base/process.ts";
import { OWN_HOST_VARIABLE } from "../../../net/own_addresses.ts";
import { pause, waitAtMost } from "../../../os/pause.ts";
import { extractErrorLine, findLine, readTail } from "../child_output.ts";
import { closeInput, forwardInterrupt, writeText } from "../launcher.ts";
import { buildExecScript, type RemoteLauncher, SECRET_OPTION } from "../remote_launcher.ts";
import {
  type ConnectionSource,
  type SupervisedConnection,
  SupervisedProcess,
} from "./supervised_process.ts";
import { FOLDER_PREFIX, followScript, INPUT_FDS, resumeScript, startScript } from "./supervisor.ts";

/**
 * The interval between heartbeats. It is shortened if fewer than `MIN_HEARTBEATS_PER_TIMEOUT`
 * heartbeats would fit in the orphan timeout.
 */
const HEARTBEAT_INTERVAL_S = 5;
const MIN_HEARTBEATS_PER_TIMEOUT = 4;
const RETRY_DELAY_MS: Millis = 2000;
/** The timeout for a host to stop its processes. */
const STOP_TIMEOUT_MS: Millis = 5000;

export interface SupervisionOptions {
  /** The group's secret, as a line of a secret file; null if the group is open. */
  readonly secret: string | null;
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
   * Called when the connection is lost. `deadline` is the time at which the host will stop the
   * processes.
   */
  readonly onLost: (deadline: Date) => void;
  readonly onReconnected: (ssh: SupervisedConnection) => void | Promise<void>;
}

export class SupervisedHost implements ConnectionSource {
  readonly #options: SupervisionOptions;
  readonly #heartbeatIntervalS: number;
  readonly #maxMissedHeartbeats: number;
  #ssh: SupervisedConnection;
  /** The session that forwards commands to the supervisor; null until the supervisor is started. */
  #controlSession: Deno.ChildProcess | null = null;
  #folder = "";
  #processCount = 0;
  readonly #freeInputFds = [...INPUT_FDS];
  /** Resolves when the current connection has been lost and reconnecting has started. */
  #connectionLost: Promise<void> = Promise.resolve();
  #nextConnection: Promise<SupervisedConnection>;
  #orphanDeadline: Date | null = null;
  readonly #closeController = new AbortController();

  constructor(ssh: SupervisedConnection, options: SupervisionOptions) {
    this.#ssh = ssh;
    this.#nextConnection = Promise.resolve(ssh);
    this.#options = options;
    const maxIntervalS = Math.floor(options.orphanTimeoutMs / 1000 / MIN_HEARTBEATS_PER_TIMEOUT);
    this.#heartbeatIntervalS = Math.max(Math.min(HEARTBEAT_INTERVAL_S, maxIntervalS), 1);
    this.#maxMissedHeartbeats = Math.ceil(
      options.orphanTimeoutMs / 1000 / this.#heartbeatIntervalS,
    );
  }

  /**
   * The time at which the unreachable host will stop the processes; null while the host is
   * reachable.
   */
  get orphanDeadline(): Date | null {
    return this.#controlSession === null ? null : this.#orphanDeadline;
  }

  /**
   * Returns a launcher for supervised processes.
   *
   * @param file The path of mpcomm on the host.
   * @param address The host's advertised address, which the host itself may be unable to reach.
   */
  createLauncher(file: string, address: string): RemoteLauncher {
    const { secret } = this.#options;
    const environment: Record<string, string> = { [OWN_HOST_VARIABLE]: address };
    return {
      file,
      environment,
      prepare: async () => {
        await this.#attach(
          this.#ssh,
          startScript(this.#maxMissedHeartbeats, this.#heartbeatIntervalS),
          `${secret ?? ""}\n`,
        );
        environment.TMPDIR = this.#folder;
      },
      spawn: (args, extraEnvironment) => {
        const processNumber = ++this.#processCount;
        const inputFd = this.#freeInputFds.shift();
        assert(inputFd !== undefined, "a host has a free input descriptor");
        const secretFile = secret === null ? "none" : `${this.#folder}/secret`;
        const fullArgs = [...args, SECRET_OPTION, secretFile];
        const script = buildExecScript({ file, environment }, fullArgs, extraEnvironment);
        const buildFollowScript = (offset: number) =>
          followScript(this.#folder, processNumber, inputFd, script, offset);
        const child = new SupervisedProcess(this, buildFollowScript);
        void child.exited.then(() => this.#freeInputFds.push(inputFd));
        return child;
      },
      release: (child) => void closeInput(child),
      terminate: (child) => void closeInput(child),
      interrupt: forwardInterrupt,
      explainTransportError: (code, errorOutput) =>
        this.#ssh.explainTransportError(code, errorOutput),
    };
  }

  async getConnection(
    broken: SupervisedConnection | null,
  ): Promise<SupervisedConnection> {
    if (broken === this.#ssh) await this.#connectionLost;
    return await this.#nextConnection;
  }

  /** Stops all processes on the host, if it is reachable. */
  async close(): Promise<void> {
    if (this.#controlSession === null) return;
    // A reconnect may be about to succeed.
    if (this.#orphanDeadline !== null) {
      await waitAtMost(STOP_TIMEOUT_MS, this.#nextConnection.catch(() => {}));
    }
    this.#closeController.abort();
    if (this.#orphanDeadline !== null) return;
    const session = this.#controlSession;
    await writeText(session, "end\n");
    let hasExited = false;
    await waitAtMost(STOP_TIMEOUT_MS, session.status.then(() => hasExited = true));
    if (!hasExited) this.#orphanDeadline = this.#computeOrphanDeadline();
  }

  /**
   * Attaches to the supervisor by running `script`, which reads `input` and prints the supervisor's
   * folder.
   */
  async #attach(ssh: SupervisedConnection, script: string, input = ""): Promise<void> {
    const session = ssh.spawn(script);
    ssh.closesStdinOnKill = true;
    if (input !== "") void writeText(session, input);
    const stderr = readTail(session.stderr);
    const folder = await findLine(
      session.stdout,
      (text) => text.startsWith(FOLDER_PREFIX) ? text.slice(FOLDER_PREFIX.length) : null,
    );
    if (folder === null) {
      const errorOutput = await stderr;
      const { code } = await session.status;
      throw new Error(
        await ssh.explainTransportError(code, errorOutput) ?? extractErrorLine(errorOutput) ??
          "its shell has exited",
      );
    }
    const timer = setInterval(
      () => void writeText(session, "alive\n"),
      this.#heartbeatIntervalS * 1000,
    );
    void session.status.then(() => clearInterval(timer));
    this.#folder = folder;
    this.#controlSession = session;
    this.#ssh = ssh;
    this.#orphanDeadline = null;
    this.#connectionLost = ssh.untilLost().then(() => {
      this.#orphanDeadline = this.#computeOrphanDeadline();
      this.#options.onLost(this.#orphanDeadline);
      this.#nextConnection = this.#reconnect();
      this.#nextConnection.catch(() => {}); // Callers of `getConnection()` get the error.
    });
  }

  async #reconnect(): Promise<SupervisedConnection> {
    const { connect, onReconnected } = this.#options;
    const stop = AbortSignal.any([this.#options.stop, this.#closeController.signal]);
    const orphanDeadline = this.#orphanDeadline!;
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
        if (isSupervisorGone) this.#controlSession = null;
        if (isSupervisorGone || stop.aborted || Date.now() > orphanDeadline.getTime()) throw error;
      }
      await pause(RETRY_DELAY_MS, stop);
    }
  }

  #computeOrphanDeadline(): Date {
    return new Date(Date.now() + this.#options.orphanTimeoutMs);
  }
}
