/**
 * A host reached by OpenSSH's `ssh`.
 *
 * One connection carries everything. The process that holds it runs a script on the host that waits
 * for the end of its input. All other commands use that connection, never one of their own.
 *
 * @module
 */

import { pause } from "../../../core/host/pause.ts";
import { behindMark, RELAY_MARK } from "../../../core/host/relay_frames.ts";
import type { Millis } from "../../../core/protocol/process.ts";
import { collect, lastLine, readLines } from "../child_output.ts";
import { closeInput, endsWithin, signalChild } from "../lab_place.ts";
import { SshPorts } from "./ssh_ports.ts";
import { reasonOf, SSH_FAILED } from "./ssh_reasons.ts";
import { remoteCommand } from "./ssh_words.ts";
import { startProgram } from "../../../core/host/subprocess.ts";

/** The options for running ssh. */
export interface SshOptions {
  /** A configuration file in place of the user's; null for the user's own. */
  readonly config: string | null;
  /** Whether to trust the keys of unknown hosts. */
  readonly acceptNewHostKeys: boolean;
  /** A folder for sockets, open to this user alone. Paths of sockets must be short. */
  readonly folder: string;
  /** More arguments for ssh, before all others. */
  readonly words?: readonly string[];
  /** How long to wait for a shell there; half a minute by default. */
  readonly patienceMs?: Millis;
}

/** The input of a script. */
export interface ScriptInput {
  readonly bytes: Uint8Array;
  /** Called with the number of bytes that were sent, of each part of them. */
  readonly onSent?: (count: number) => void;
}

/** Facts that a host reports about itself. */
interface Facts {
  readonly system: string;
  readonly home: string;
}

const FAILED = "a command failed there";
const BROKEN = "the connection broke";
/** How long to wait for the reason why a connection has ended. */
const LAST_WORDS_MS = 500;
/** How long a host gets to close its connection. */
const CLOSE_MS = 3000;
/** The longest time that logging in takes. */
const PATIENCE_MS = 30_000;
const PART_BYTES = 65_536;
const FACTS = 2;
/** Before each fact of a host; shells may print other lines. */
const MARK = "mpcomm-host ";

/** The script that runs on the host as long as the connection. */
const ANCHOR = `printf '${MARK}%s\\n' "$(uname -sm)" "$HOME"\nexec cat >/dev/null`;

/** A host, and a connection to it. */
export class SshHost {
  /** The host's name for ssh. */
  readonly name: string;
  /** The ports of its 127.0.0.1. */
  readonly ports: SshPorts;
  readonly #options: SshOptions;
  readonly #socket: string;
  readonly #anchor: Deno.ChildProcess;
  readonly #complaints: Promise<string>;
  #facts: Facts = { system: "", home: "" };
  readonly #children: Deno.ChildProcess[] = [];
  #trouble: string | null = null;
  #isEnding = false;
  /** Whether the host must see the end of what this process tells it, to tell that from a broken
   * connection. */
  endsWithInput = false;

  /**
   * Connects.
   *
   * @param name `[user@]host`, or an alias of ssh's configuration; it must not begin with a hyphen.
   * @param index A different one for each host.
   * @throws {Error} if that isn't possible; the message is one line without the host.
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
    this.#anchor = this.#start([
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
    ], ANCHOR);
    this.#complaints = collect(this.#anchor.stderr);
    void this.#complaints.then((text) => this.#trouble = reasonOf(text) ?? BROKEN);
  }

  /** Resolves when the connection has ended by itself, and says why, in a few words. */
  async untilLost(): Promise<string> {
    const complaints = await this.#complaints;
    await this.#anchor.status;
    if (this.#isEnding) await new Promise(() => {});
    return reasonOf(complaints) ?? BROKEN;
  }

  /** The output of `uname -sm` there. */
  get system(): string {
    return this.#facts.system;
  }

  /** The user's home folder there. */
  get home(): string {
    return this.#facts.home;
  }

  /** Why the connection has ended, in a few words; null while it is open. */
  get trouble(): string | null {
    return this.#trouble;
  }

  /** Starts a script of the POSIX shell there, apart from this process's group of processes. Its
   * input stays open until it is closed here. */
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
   * Runs a script there to its end.
   *
   * @returns What it printed. A shell may have printed something before.
   * @throws {Error} if it fails; the one-line message is its last complaint.
   */
  async run(script: string, input: ScriptInput | null = null): Promise<string> {
    const child = this.spawn(script);
    const complaints = collect(child.stderr);
    const printed = collect(child.stdout);
    const [{ code }] = await Promise.all([child.status, feed(child, input)]);
    await this.#check(code, complaints);
    return await printed;
  }

  /**
   * Runs a script there until it ends, and yields its output, however long it is.
   *
   * @throws {Error} if it fails, like {@linkcode SshHost.run}.
   */
  async *read(script: string): AsyncGenerator<Uint8Array> {
    const child = this.spawn(`echo '${RELAY_MARK}'\n${script}`);
    const complaints = collect(child.stderr);
    yield* behindMark(child.stdout);
    await this.#check((await child.status).code, complaints);
  }

  /** Explains an exit code and the output on stderr if ssh itself failed; otherwise null. */
  async failure(code: number, said: string): Promise<string | null> {
    if (code !== SSH_FAILED) return null;
    // If the connection itself has ended, its reason is about to arrive.
    await Promise.race([this.#complaints, pause(LAST_WORDS_MS)]);
    return this.#trouble ?? reasonOf(said) ?? BROKEN;
  }

  /** Ends the connection. */
  async close(): Promise<void> {
    this.#isEnding = true;
    await closeInput(this.#anchor);
    this.endsWithInput = false;
    await endsWithin(this.#anchor, CLOSE_MS, () => this.kill());
  }

  /** Ends the connection at once, with everything that uses it. */
  kill(): void {
    this.#isEnding = true;
    for (const child of this.#children) {
      if (this.endsWithInput) void closeInput(child);
      else signalChild(child, "SIGKILL");
    }
  }

  /** Throws if a script has failed, with the last line of its error output. */
  async #check(code: number, complaints: Promise<string>): Promise<void> {
    if (code === 0) return;
    const said = await complaints;
    throw new Error(await this.failure(code, said) ?? lastLine(said) ?? FAILED);
  }

  async #readFacts(): Promise<Facts> {
    const facts: string[] = [];
    let greeting = "";
    const complete = Promise.withResolvers<void>();
    void readLines(this.#anchor.stdout, (line) => {
      if (facts.length === FACTS) return;
      if (line.startsWith(MARK)) facts.push(line.slice(MARK.length));
      else if (line.trim() !== "") greeting = line.trim();
      if (facts.length === FACTS) complete.resolve();
    }).then(() => complete.resolve());
    const { patienceMs = PATIENCE_MS } = this.#options;
    const tooLong = `its shell doesn't respond: no output for ${patienceMs / 1000} s`;
    const timer = setTimeout(() => complete.reject(new Error(tooLong)), patienceMs);
    await complete.promise.finally(() => clearTimeout(timer));
    const [system, home] = facts;
    if (system !== undefined && home !== undefined) return { system, home };
    const complaints = await this.#complaints;
    const { code } = await this.#anchor.status;
    if (system !== undefined || code === SSH_FAILED && complaints !== "") {
      throw new Error(reasonOf(complaints) ?? BROKEN);
    }
    // Clouds and accounts without a shell say there what is wrong.
    const said = greeting || lastLine(complaints);
    throw new Error(
      said
        ? `its shell ended at once, and said: ${said}`
        : "its shell ended at once: does one of " +
          "its start files exit, such as ~/.bashrc?",
    );
  }

  #start(words: readonly string[], script: string): Deno.ChildProcess {
    const args = [...this.#words(words), remoteCommand(script)];
    const piped = { stdin: "piped", stdout: "piped", stderr: "piped" } as const;
    const child = startProgram("ssh", { args, ...piped, detached: true });
    this.#children.push(child);
    return child;
  }

  #words(more: readonly string[]): string[] {
    const { config, words = [] } = this.#options;
    return [
      ...words,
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

/** Writes a process's input, and closes it. */
async function feed(child: Deno.ChildProcess, input: ScriptInput | null): Promise<void> {
  const writer = child.stdin.getWriter();
  const { bytes, onSent } = input ?? { bytes: new Uint8Array() };
  try {
    for (let from = 0; from < bytes.length; from += PART_BYTES) {
      const part = bytes.subarray(from, from + PART_BYTES);
      await writer.write(part);
      onSent?.(part.length);
    }
    await writer.close();
  } catch {
    // It ended before it read all of its input, and its error output says why.
  }
}
