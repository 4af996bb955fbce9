/**
 * A connection to a host through OpenSSH's `ssh`.
 *
 * All commands are multiplexed over one master connection and never open their own. The master
 * process runs a remote script that waits for the end of its input.
 */

import type { Millis } from "../../../base/process.ts";
import { RELAY_MARK, skipPreamble } from "../../../net/relay_frames.ts";
import { pause } from "../../../os/pause.ts";
import { startProgram } from "../../../os/subprocess.ts";
import { collect, lastLine, readLines } from "../child_output.ts";
import { closeInput, signalChild, waitOrKill } from "../launcher.ts";
import { remoteCommand } from "./ssh_args.ts";
import { explainSshError, SSH_FAILED } from "./ssh_errors.ts";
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
  readonly onSent?: (count: number) => void;
}

/** Facts that a host reports about itself. */
interface Facts {
  readonly system: string;
  readonly home: string;
}

const FAILED = "a command failed there";
const BROKEN = "the connection broke";
/** How long to wait for ssh's error message after a connection has failed. */
const ERROR_WAIT_MS = 500;
/** The timeout for closing a connection. */
const CLOSE_TIMEOUT_MS = 3000;
const LOGIN_TIMEOUT_MS = 30_000;
const CHUNK_BYTES = 65_536;
const FACT_COUNT = 2;
/** Precedes each fact, because login shells may print other lines. */
const MARK = "mpcomm-host ";

/** The remote script that runs for the lifetime of the connection. */
const MASTER_SCRIPT = `printf '${MARK}%s\\n' "$(uname -sm)" "$HOME"\nexec cat >/dev/null`;

export class SshHost {
  /** The host's name for ssh. */
  readonly name: string;
  /** The ports on the host's loopback interface. */
  readonly ports: SshPorts;
  readonly #options: SshOptions;
  readonly #socket: string;
  readonly #master: Deno.ChildProcess;
  readonly #stderr: Promise<string>;
  #facts: Facts = { system: "", home: "" };
  readonly #children: Deno.ChildProcess[] = [];
  #closeReason: string | null = null;
  #isEnding = false;
  /**
   * Whether to close stdin instead of killing ssh, so that the host can distinguish a shutdown from
   * a broken connection.
   */
  endsWithInput = false;

  /**
   * Opens the master connection.
   *
   * @param name `[user@]host`, or an alias from ssh's configuration; it must not start with a
   * hyphen.
   * @param index A unique number, which names the control socket.
   * @throws {Error} with a one-line message that omits the host, if the connection fails.
   */
  static async connect(
    name: string,
    index: number,
    options: SshOptions,
    signal: AbortSignal,
  ): Promise<SshHost> {
    const host = new SshHost(name, index, options);
    const stop = () => host.kill();
    signal.addEventListener("abort", stop);
    if (signal.aborted) stop();
    try {
      host.#facts = await host.#readFacts();
      return host;
    } catch (error) {
      host.kill();
      throw error;
    } finally {
      signal.removeEventListener("abort", stop);
    }
  }

  private constructor(name: string, index: number, options: SshOptions) {
    this.name = name;
    this.#options = options;
    this.#socket = `${options.folder}/${index}`;
    this.ports = new SshPorts(name, this.#socket);
    this.#master = this.#start([
      "-o",
      "ControlMaster=yes",
      "-o",
      "ControlPersist=no",
      "-o",
      "ConnectTimeout=10",
      "-o",
      "ServerAliveInterval=5",
      "-o",
      "ServerAliveCountMax=3",
      "-o",
      "ClearAllForwardings=yes",
      ...(options.acceptNewHostKeys ? ["-o", "StrictHostKeyChecking=accept-new"] : []),
    ], MASTER_SCRIPT);
    this.#stderr = collect(this.#master.stderr);
    void this.#stderr.then((text) => this.#closeReason = explainSshError(text) ?? BROKEN);
  }

  /**
   * Resolves to a short reason when the connection is lost. Never resolves after a deliberate
   * close.
   */
  async untilLost(): Promise<string> {
    const stderr = await this.#stderr;
    await this.#master.status;
    if (this.#isEnding) await new Promise(() => {});
    return explainSshError(stderr) ?? BROKEN;
  }

  /** The output of `uname -sm` on the host. */
  get system(): string {
    return this.#facts.system;
  }

  /** The user's home folder on the host. */
  get home(): string {
    return this.#facts.home;
  }

  /** A short reason why the connection has ended; null while it is open. */
  get closeReason(): string | null {
    return this.#closeReason;
  }

  /**
   * Starts a POSIX shell script on the host, detached from this process group. Its stdin stays open
   * until the caller closes it.
   */
  spawn(script: string): Deno.ChildProcess {
    return this.#start([
      // If the connection has ended, ssh must not open a new one.
      "-o",
      "ControlMaster=no",
      "-o",
      "ProxyCommand=false",
      "-o",
      "ClearAllForwardings=yes",
    ], script);
  }

  /**
   * Runs a script on the host to completion.
   *
   * @returns Its stdout, possibly preceded by output from the login shell.
   * @throws {Error} with the last line of its stderr, if it fails.
   */
  async run(script: string, input: ScriptInput | null = null): Promise<string> {
    const child = this.spawn(script);
    const stderr = collect(child.stderr);
    const printed = collect(child.stdout);
    const [{ code }] = await Promise.all([child.status, feed(child, input)]);
    await this.#check(code, stderr);
    return await printed;
  }

  /**
   * Runs a script on the host, and streams its output without a size limit.
   *
   * @throws {Error} if it fails, like {@linkcode SshHost.run}.
   */
  async *read(script: string): AsyncGenerator<Uint8Array> {
    const child = this.spawn(`echo '${RELAY_MARK}'\n${script}`);
    const stderr = collect(child.stderr);
    yield* skipPreamble(child.stdout);
    await this.#check((await child.status).code, stderr);
  }

  /** Returns the error if the exit code means that ssh itself failed; otherwise null. */
  async failure(code: number, message: string): Promise<string | null> {
    if (code !== SSH_FAILED) return null;
    // If the master connection has failed, its error message is about to arrive.
    await Promise.race([this.#stderr, pause(ERROR_WAIT_MS)]);
    return this.#closeReason ?? explainSshError(message) ?? BROKEN;
  }

  async close(): Promise<void> {
    this.#isEnding = true;
    await closeInput(this.#master);
    this.endsWithInput = false;
    await waitOrKill(this.#master, CLOSE_TIMEOUT_MS, () => this.kill());
  }

  /** Kills the connection and all its sessions. */
  kill(): void {
    this.#isEnding = true;
    for (const child of this.#children) {
      if (this.endsWithInput) void closeInput(child);
      else signalChild(child, "SIGKILL");
    }
  }

  /** Throws if a script has failed, with the last line of its error output. */
  async #check(code: number, stderr: Promise<string>): Promise<void> {
    if (code === 0) return;
    const message = await stderr;
    throw new Error(await this.failure(code, message) ?? lastLine(message) ?? FAILED);
  }

  async #readFacts(): Promise<Facts> {
    const facts: string[] = [];
    let greeting = "";
    const complete = Promise.withResolvers<void>();
    void readLines(this.#master.stdout, (line) => {
      if (facts.length === FACT_COUNT) return;
      if (line.startsWith(MARK)) facts.push(line.slice(MARK.length));
      else if (line.trim() !== "") greeting = line.trim();
      if (facts.length === FACT_COUNT) complete.resolve();
    }).then(() => complete.resolve());
    const { loginTimeoutMs = LOGIN_TIMEOUT_MS } = this.#options;
    const tooLong = `its shell doesn't respond: no output for ${loginTimeoutMs / 1000} s`;
    const timer = setTimeout(() => complete.reject(new Error(tooLong)), loginTimeoutMs);
    await complete.promise.finally(() => clearTimeout(timer));
    const [system, home] = facts;
    if (system !== undefined && home !== undefined) return { system, home };
    const stderr = await this.#stderr;
    const { code } = await this.#master.status;
    if (system !== undefined || code === SSH_FAILED && stderr !== "") {
      throw new Error(explainSshError(stderr) ?? BROKEN);
    }
    // Cloud images and accounts without a shell print the reason as a greeting.
    const message = greeting || lastLine(stderr);
    throw new Error(
      message
        ? `its shell exited immediately with the message: ${message}`
        : "its shell exited immediately: does one of its startup files exit, such as ~/.bashrc?",
    );
  }

  #start(options: readonly string[], script: string): Deno.ChildProcess {
    const args = [...this.#args(options), remoteCommand(script)];
    const piped = { stdin: "piped", stdout: "piped", stderr: "piped" } as const;
    const child = startProgram("ssh", { args, ...piped, detached: true });
    this.#children.push(child);
    return child;
  }

  #args(more: readonly string[]): string[] {
    const { config, extraArgs = [] } = this.#options;
    return [
      ...extraArgs,
      "-a",
      "-x",
      "-T",
      "-S",
      this.#socket,
      ...(config === null ? [] : ["-F", config]),
      "-o",
      "BatchMode=yes",
      "-o",
      "LogLevel=ERROR",
      "-o",
      "RemoteCommand=none",
      ...more,
      "--",
      this.name,
    ];
  }
}

/** Writes the input to a process's stdin, and closes it. */
async function feed(child: Deno.ChildProcess, input: ScriptInput | null): Promise<void> {
  const writer = child.stdin.getWriter();
  const { bytes, onSent } = input ?? { bytes: new Uint8Array() };
  try {
    for (let from = 0; from < bytes.length; from += CHUNK_BYTES) {
      const part = bytes.subarray(from, from + CHUNK_BYTES);
      await writer.write(part);
      onSent?.(part.length);
    }
    await writer.close();
  } catch {
    // The process exited before reading all its input; its stderr has the reason.
  }
}
