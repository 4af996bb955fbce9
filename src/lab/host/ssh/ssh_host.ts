/**
 * A connection to a host through OpenSSH's `ssh`.
 *
 * All commands are multiplexed over one master connection, and never open a separate connection.
 * The master process runs a remote script that waits until its stdin is closed.
 *
 * `ControlPersist` isn't used, because its connection would outlive the lab.
 */

import { addAbortListener } from "node:events";
import type { Millis } from "../../../base/process.ts";
import { OUTPUT_MARKER, skipPreamble } from "./preamble.ts";
import { pause } from "../../../os/pause.ts";
import { startProgram } from "../../../os/subprocess.ts";
import { extractErrorLine, readLines, readTail } from "../child_output.ts";
import { closeInput, signalChild, waitOrKill } from "../launcher.ts";
import { BATCH_ARGS, configArgs, remoteCommand, SESSION_ARGS } from "./ssh_args.ts";
import { explainSshError, SSH_ERROR_EXIT_CODE, withResolvedHost } from "./ssh_errors.ts";
import { SshPorts } from "./ssh_ports.ts";

export interface SshOptions {
  /** A configuration file to use instead of the user's, if any. */
  readonly config: string | null;
  /** Whether to trust the keys of unknown hosts. */
  readonly acceptNewHostKeys: boolean;
  /** A private folder for control sockets. Socket paths must be short. */
  readonly folder: string;
  /** Extra arguments for ssh, placed before all others. */
  readonly extraArgs?: readonly string[];
  /** The timeout for the remote shell to start; 30 s by default. */
  readonly loginTimeoutMs?: Millis;
}

export interface ScriptInput {
  readonly bytes: Uint8Array;
  /** Called with the size of each chunk sent. */
  readonly onSent?: (byteCount: number) => void;
}

interface HostInfo {
  readonly system: string;
  readonly home: string;
}

const COMMAND_FAILED_ERROR = "a remote command failed";
const CONNECTION_LOST_ERROR = "the connection broke";
/** How long to wait for ssh's error message after a connection has failed. */
const ERROR_WAIT_MS = 500;
const CLOSE_TIMEOUT_MS = 3000;
const LOGIN_TIMEOUT_MS = 30_000;
const INPUT_CHUNK_BYTES = 65_536;
const INFO_LINE_COUNT = 2;
/** Precedes each line of host information, because login shells may print other lines. */
const INFO_LINE_PREFIX = "mpcomm-host ";

/** The remote script that runs for the lifetime of the connection. */
const MASTER_SCRIPT =
  `printf '${INFO_LINE_PREFIX}%s\\n' "$(uname -sm)" "$HOME"\nexec cat >/dev/null`;

export class SshHost {
  /** The destination passed to ssh. */
  readonly name: string;
  /** The ports on the host's loopback interface. */
  readonly ports: SshPorts;
  readonly #options: SshOptions;
  readonly #controlSocket: string;
  readonly #master: Deno.ChildProcess;
  readonly #masterStderr: Promise<string>;
  #info: HostInfo = { system: "", home: "" };
  readonly #children: Deno.ChildProcess[] = [];
  #closeReason: string | null = null;
  #isClosing = false;
  /**
   * Whether `kill` closes ssh's stdin instead of sending a signal, so that the host can distinguish
   * a shutdown from a broken connection.
   */
  closesStdinOnKill = false;

  /**
   * Opens the master connection.
   *
   * @param name `[user@]host`, or an alias from ssh's configuration; it must not start with a
   * hyphen.
   * @param socketId A unique number, used as the name of the control socket.
   * @throws {Error} if the connection fails. The message is one line and omits the host's name.
   */
  static async connect(
    name: string,
    socketId: number,
    options: SshOptions,
    signal: AbortSignal,
  ): Promise<SshHost> {
    const host = new SshHost(name, socketId, options);
    using _abort = addAbortListener(signal, () => host.kill());
    try {
      host.#info = await host.#readHostInfo();
      return host;
    } catch (error) {
      host.kill();
      throw error;
    }
  }

  private constructor(name: string, socketId: number, options: SshOptions) {
    this.name = name;
    this.#options = options;
    this.#controlSocket = `${options.folder}/${socketId}`;
    this.ports = new SshPorts(name, this.#controlSocket);
    const masterArgs = configArgs({
      ControlMaster: "yes",
      ControlPersist: "no",
      ConnectTimeout: 10,
      ServerAliveInterval: 5,
      ServerAliveCountMax: 3,
      ...options.acceptNewHostKeys && { StrictHostKeyChecking: "accept-new" },
    });
    this.#master = this.#spawnSsh(masterArgs, MASTER_SCRIPT);
    this.#masterStderr = readTail(this.#master.stderr);
    void this.#masterStderr.then((text) =>
      this.#closeReason = explainSshError(text) ?? CONNECTION_LOST_ERROR
    );
  }

  /** Resolves when the connection is lost. Never resolves after a deliberate close. */
  async untilLost(): Promise<void> {
    await this.#masterStderr;
    await this.#master.status;
    if (this.#isClosing) await new Promise(() => {});
  }

  /** The output of `uname -sm` on the host. */
  get system(): string {
    return this.#info.system;
  }

  /** The user's home folder on the host. */
  get home(): string {
    return this.#info.home;
  }

  /** A short description of why the connection has ended; null while the connection is open. */
  get closeReason(): string | null {
    return this.#closeReason;
  }

  /**
   * Starts a POSIX shell script on the host. The local ssh process is detached from this process
   * group. The script's stdin stays open until the caller closes it.
   */
  spawn(script: string): Deno.ChildProcess {
    return this.#spawnSsh(SESSION_ARGS, script);
  }

  /**
   * Runs a script on the host to completion.
   *
   * @returns The script's stdout, possibly preceded by output from the login shell.
   * @throws {Error} with the last line of the script's stderr, if the script fails.
   */
  async run(script: string, input: ScriptInput | null = null): Promise<string> {
    const child = this.spawn(script);
    const stderr = readTail(child.stderr);
    const stdout = readTail(child.stdout);
    const [{ code }] = await Promise.all([child.status, writeInput(child, input)]);
    await this.#checkExitCode(code, stderr);
    return await stdout;
  }

  /**
   * Runs a script on the host, and streams its output without a size limit.
   *
   * @throws {Error} if it fails, like {@linkcode SshHost.run}.
   */
  async *read(script: string): AsyncGenerator<Uint8Array> {
    const child = this.spawn(`echo '${OUTPUT_MARKER}'\n${script}`);
    const stderr = readTail(child.stderr);
    yield* skipPreamble(child.stdout);
    await this.#checkExitCode((await child.status).code, stderr);
  }

  /**
   * Returns an error message if the exit code means that ssh itself failed; otherwise returns null.
   */
  async explainTransportError(code: number, errorOutput: string): Promise<string | null> {
    if (code !== SSH_ERROR_EXIT_CODE) return null;
    // If the master connection has failed, its error message is about to arrive.
    await Promise.race([this.#masterStderr, pause(ERROR_WAIT_MS)]);
    return this.#closeReason ?? explainSshError(errorOutput) ?? CONNECTION_LOST_ERROR;
  }

  async close(): Promise<void> {
    this.#isClosing = true;
    await closeInput(this.#master);
    this.closesStdinOnKill = false;
    await waitOrKill(this.#master, CLOSE_TIMEOUT_MS, () => this.kill());
  }

  /** Kills the connection and all its sessions. */
  kill(): void {
    this.#isClosing = true;
    for (const child of this.#children) {
      if (this.closesStdinOnKill) void closeInput(child);
      else signalChild(child, "SIGKILL");
    }
  }

  /** Throws if a script has failed, with the last line of its error output. */
  async #checkExitCode(code: number, stderr: Promise<string>): Promise<void> {
    if (code === 0) return;
    const errorOutput = await stderr;
    throw new Error(
      await this.explainTransportError(code, errorOutput) ?? extractErrorLine(errorOutput) ??
        COMMAND_FAILED_ERROR,
    );
  }

  async #readHostInfo(): Promise<HostInfo> {
    const infoLines: string[] = [];
    let banner = "";
    const infoRead = Promise.withResolvers<void>();
    void readLines(this.#master.stdout, (line) => {
      if (infoLines.length === INFO_LINE_COUNT) return;
      if (line.startsWith(INFO_LINE_PREFIX)) infoLines.push(line.slice(INFO_LINE_PREFIX.length));
      else if (line.trim() !== "") banner = line.trim();
      if (infoLines.length === INFO_LINE_COUNT) infoRead.resolve();
    }).then(() => infoRead.resolve());
    const { loginTimeoutMs = LOGIN_TIMEOUT_MS } = this.#options;
    const timeoutMessage = `its shell doesn't respond: no output for ${loginTimeoutMs / 1000} s`;
    const timer = setTimeout(() => infoRead.reject(new Error(timeoutMessage)), loginTimeoutMs);
    await infoRead.promise.finally(() => clearTimeout(timer));
    const [system, home] = infoLines;
    if (system !== undefined && home !== undefined) return { system, home };
    const stderr = await this.#masterStderr;
    const { code } = await this.#master.status;
    if (system !== undefined || code === SSH_ERROR_EXIT_CODE && stderr !== "") {
      throw new Error(await withResolvedHost(explainSshError(stderr) ?? CONNECTION_LOST_ERROR));
    }
    // Cloud images, and accounts without a shell, print the reason as a login banner.
    const message = banner || extractErrorLine(stderr);
    throw new Error(
      message
        ? `its shell exited immediately with the message: ${message}`
        : "its shell exited immediately: does one of its startup files exit, such as ~/.bashrc?",
    );
  }

  #spawnSsh(sshArgs: readonly string[], script: string): Deno.ChildProcess {
    const args = [...this.#buildArgs(sshArgs), remoteCommand(script)];
    const piped = { stdin: "piped", stdout: "piped", stderr: "piped" } as const;
    const child = startProgram("ssh", { args, ...piped, detached: true });
    this.#children.push(child);
    return child;
  }

  #buildArgs(sshArgs: readonly string[]): string[] {
    const { config, extraArgs = [] } = this.#options;
    return [
      ...extraArgs,
      "-a",
      "-x",
      "-T",
      "-S",
      this.#controlSocket,
      ...(config === null ? [] : ["-F", config]),
      ...BATCH_ARGS,
      ...configArgs({ RemoteCommand: "none", ClearAllForwardings: "yes" }),
      ...sshArgs,
      "--",
      this.name,
    ];
  }
}

/** Writes the input to a process's stdin, and closes it. */
async function writeInput(child: Deno.ChildProcess, input: ScriptInput | null): Promise<void> {
  const writer = child.stdin.getWriter();
  const { bytes, onSent } = input ?? { bytes: new Uint8Array() };
  try {
    for (let offset = 0; offset < bytes.length; offset += INPUT_CHUNK_BYTES) {
      const chunk = bytes.subarray(offset, offset + INPUT_CHUNK_BYTES);
      await writer.write(chunk);
      onSent?.(chunk.length);
    }
    await writer.close();
  } catch {
    // The process exited before reading all its input; its stderr has the reason.
  }
}
