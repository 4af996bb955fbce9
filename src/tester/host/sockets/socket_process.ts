/** One copy of a socket program: its process, its terminal and its log. */

import { Buffer } from "node:buffer";
import { sum } from "../../../base/sum.ts";
import type { Millis } from "../../../base/process.ts";
import { userEnvironment, type Variables } from "../../../os/environment.ts";
import {
  countPackets,
  hasBoundPort,
  isPortBound,
  isPortUsed,
  isRunnable,
} from "../../../os/open_files.ts";
import { PseudoTerminal } from "../../../os/pseudo_terminal.ts";
import type { NodeAction } from "../../protocol/node_lifecycle.ts";
import type { Instance } from "../../protocol/sockets/scenario.ts";
import type { TextSource } from "../../protocol/sockets/script.ts";
import type { EntryCount } from "../../protocol/sockets/socket_run.ts";
import type { Reaper } from "../reaper.ts";
import {
  describeExit,
  EXIT_127_ADVICE,
  signalOf,
  SupervisedProcess,
} from "../supervised_process.ts";
import {
  type ErrorListener,
  FileLog,
  type LogContent,
  type ProgramLog,
  StreamLog,
} from "./program_log.ts";
import type { VirtualNetwork } from "./virtual_network.ts";

export type OutputStream = "stdout" | "stderr";

export interface ProcessContext {
  readonly network: VirtualNetwork;
  readonly reaper: Reaper;
  readonly folder: string;
  readonly memoryBytes: number;
  /** Null if the number of entries doesn't matter. */
  readonly countEntries: ((log: Uint8Array) => EntryCount) | null;
  /** Returns the part of a log that a script's checks see. */
  readonly selectText: (log: Uint8Array) => string;
  /** Whether the script checks this program's output. */
  readonly keepsOutput: boolean;
  now(): Millis;
}

export interface ProcessListener {
  /** The process is on its host, and waits for the action `start`. */
  onSpawned(): void;
  onReady(): void;
  onOutput(stream: OutputStream, bytes: Buffer): void;
  onLogGrowth(): void;
  onEntryCount(count: EntryCount): void;
  /** The program has exited with code 0. */
  onExit(): void;
  readonly onError: ErrorListener;
  /** Reports an error that wasn't caused by the program. */
  onFailure(error: Error): void;
}

/**
 * Reports that it runs, waits for a line, and becomes the program, with the terminal `$1` as stdin
 * and stdout. The shell doesn't interpret the program's arguments.
 */
const LAUNCH_SCRIPT = 'exec 3<>"$1" && shift && echo && read -r _ && exec "$@" <&3 >&3 3>&-';

/** The limit on stdout and stderr together. */
const MAX_OUTPUT_BYTES = 256 * 2 ** 20;

/** A longer log is counted less often, so that counting takes a bounded share of the time. */
const COUNTED_BYTES_PER_MS = 4096;

/** How much of each stream's end is kept: to quote stdout, and to search stderr for an error. */
const TAIL_BYTES = { stdout: 200, stderr: 32 * 1024 } as const;

export class SocketProcess {
  readonly #instance: Instance;
  readonly #context: ProcessContext;
  readonly #listener: ProcessListener;
  readonly #terminal: PseudoTerminal;
  readonly #process: SupervisedProcess;
  readonly #log: ProgramLog | null;
  /** Stdout and stderr together, if the script checks them. */
  readonly #output: StreamLog | null;
  readonly #tails: Record<OutputStream, Buffer> = { stdout: Buffer.of(), stderr: Buffer.of() };
  /** The end of each stream, where the ready text may have begun. */
  readonly #overlaps: Record<OutputStream, Buffer> = { stdout: Buffer.of(), stderr: Buffer.of() };
  readonly #spawnedAt = new Date();
  #state: "launching" | "running" | "ended" = "launching";
  #launchErrors = "";
  #packetCount = 0;
  #isReady = false;
  #outputBytes = 0;
  #logBytes = 0;
  #countedBytes = 0;
  #nextCountAt: Millis = 0;
  #wasKilledWithOpenLog = false;

  constructor(instance: Instance, context: ProcessContext, listener: ProcessListener) {
    this.#instance = instance;
    this.#context = context;
    this.#listener = listener;
    const { log, host, command, environment } = instance;
    this.#log = log?.kind === "file"
      ? new FileLog(context.folder, log.path, listener.onError)
      : log && new StreamLog(listener.onError);
    this.#output = context.keepsOutput ? new StreamLog(listener.onError) : null;
    this.#terminal = new PseudoTerminal(
      context.network.root,
      (bytes) => this.#handleOutput("stdout", bytes),
      listener.onFailure,
    );
    const launcher = ["/bin/sh", "-c", LAUNCH_SCRIPT, "sh", this.#terminal.path, ...command];
    // A variable such as LD_PRELOAD must not affect the wrappers, which start outside the sandbox.
    const variables = Object.entries(environment).map(([name, value]) => `${name}=${value}`);
    this.#process = new SupervisedProcess(
      context.network.wrap(host, ["/usr/bin/env", "--", ...variables, ...launcher], context.folder),
      defaultEnvironment(),
      context.reaper,
    );
    const { child } = this.#process;
    child.on("error", (error) => this.#failToLaunch(error.message));
    child.on("exit", (code, signal) => {
      this.#handleExit(code, signal ?? signalOf(code)).catch(listener.onFailure);
    });
    if (!this.#process.isSpawned) return;
    child.stdout.on("data", () => listener.onSpawned());
    child.stderr.on("data", (bytes: Buffer) => this.#handleOutput("stderr", bytes));
  }

  /** The end of stdout, which may be a prompt without a line break. */
  get stdoutTail(): string {
    return this.#tails.stdout.toString().trim();
  }

  get stderrTail(): string {
    return this.#tails.stderr.toString();
  }

  isPortOpen(port: number): boolean {
    return this.#state === "running" && isPortBound(this.#process.child.pid!, port);
  }

  isPortUsed(port: number): boolean {
    return this.#state === "running" && isPortUsed(this.#process.child.pid!, port);
  }

  type(line: string): void {
    this.#terminal.type([line]);
  }

  hasUnreadInput(): boolean {
    return this.#terminal.hasUnreadInput();
  }

  isRunnable(): boolean {
    return this.#state === "running" && this.#process.pids.some(isRunnable);
  }

  /** Counts the packets of its host, including those to itself, for as long as it runs. */
  countPackets(): number {
    const counts = this.#state === "running" ? countPackets(this.#process.child.pid!) : null;
    if (counts !== null) this.#packetCount = sum(counts.values());
    return this.#packetCount;
  }

  /** Returns what a script's checks see, including an unterminated last line. */
  readText(source: TextSource): string {
    if (source === "log") return this.#context.selectText(this.#log!.read(false).bytes);
    return new TextDecoder().decode(this.#output!.read(false).bytes);
  }

  control(action: NodeAction): void {
    if (this.#state === "ended") return;
    if (action === "start") return this.#start();
    if (action === "kill") {
      this.freeze();
      this.#process.kill();
      return this.#process.killDaemons();
    }
    this.#process.signal(action === "stop" ? "SIGSTOP" : "SIGCONT");
  }

  /** Checks what no event reports: the port, the memory and the log. */
  inspect(): void {
    if (this.#state === "launching" || this.#state === "ended") return;
    const excess = this.#process.checkMemory(this.#context.memoryBytes);
    if (excess !== null) return this.#listener.onError("excess", excess);
    this.#checkPort();
    this.#checkLogGrowth();
    this.#countEntries();
  }

  /**
   * Stops the program for good. Its parent continues, in order to reap it when the network closes:
   * an orphan would delay that until the machine's init process reaps it.
   */
  freeze(): void {
    if (this.#state === "ended") return;
    this.#state = "ended";
    this.#process.signal("SIGSTOP");
    this.#wasKilledWithOpenLog = this.#log?.isOpen() ?? false;
    this.#process.resumeLeader();
  }

  /** Kills a frozen process, and reads the rest of its output. */
  async close(): Promise<void> {
    this.#process.kill();
    await this.#process.close();
    this.#terminal.close();
    this.#checkLogGrowth();
  }

  /** Returns the log of a closed process. */
  readLog(): LogContent | null {
    return this.#log?.read(this.#wasKilledWithOpenLog) ?? null;
  }

  findSubstituteLog(): string | undefined {
    return this.#log instanceof FileLog ? this.#log.findSubstitute(this.#spawnedAt) : undefined;
  }

  #start(): void {
    this.#state = "running";
    this.#process.child.stdin.write("\n");
    this.#terminal.type(this.#instance.input);
  }

  #handleOutput(stream: OutputStream, bytes: Buffer): void {
    if (this.#state === "launching") this.#launchErrors += bytes.toString();
    if ((this.#outputBytes += bytes.length) > MAX_OUTPUT_BYTES) {
      return this.#listener.onError("excess", {
        sentence: `printed more than ${MAX_OUTPUT_BYTES / 2 ** 20} MiB`,
        advice: "Look for a loop that keeps printing",
      });
    }
    this.#listener.onOutput(stream, bytes);
    this.#output?.append(bytes, this.#context.now());
    this.#tails[stream] = Buffer.concat([this.#tails[stream], bytes]).subarray(-TAIL_BYTES[stream]);
    if (this.#log instanceof StreamLog && this.#instance.log?.kind === stream) {
      this.#log.append(bytes, this.#context.now());
      this.#checkLogGrowth();
    }
    this.#checkReadyText(stream, bytes);
  }

  #checkReadyText(stream: OutputStream, bytes: Buffer): void {
    const { ready } = this.#instance;
    if (this.#isReady || ready.kind !== "text") return;
    const output = Buffer.concat([this.#overlaps[stream], bytes]);
    this.#overlaps[stream] = output.subarray(-Buffer.byteLength(ready.text));
    this.#isReady = output.includes(ready.text);
    if (this.#isReady) this.#listener.onReady();
  }

  /** Doesn't connect to the port, because an empty request crashes many a simple server. */
  #checkPort(): void {
    const { ready } = this.#instance;
    if (this.#isReady || ready.kind !== "port") return;
    this.#isReady = ready.port === "any"
      ? this.#process.pids.some(hasBoundPort)
      : this.isPortOpen(ready.port);
    if (this.#isReady) this.#listener.onReady();
  }

  #checkLogGrowth(): void {
    const sizeBytes = this.#log?.sizeBytes() ?? 0;
    if (sizeBytes === this.#logBytes) return;
    this.#logBytes = sizeBytes;
    this.#listener.onLogGrowth();
  }

  #countEntries(): void {
    const { countEntries, now } = this.#context;
    if (this.#log === null || countEntries === null || now() < this.#nextCountAt) return;
    if (this.#countedBytes === this.#logBytes) return;
    let { bytes } = this.#log.read(true);
    // `isOpen` is slow, and only matters to an unterminated line.
    if (bytes.length < this.#logBytes && !this.#log.isOpen()) bytes = this.#log.read(false).bytes;
    this.#listener.onEntryCount(countEntries(bytes));
    this.#countedBytes = bytes.length;
    this.#nextCountAt = now() + this.#logBytes / COUNTED_BYTES_PER_MS;
  }

  async #handleExit(code: number | null, signal: string | null): Promise<void> {
    if (this.#state === "ended") return;
    const sentence = describeExit(code, signal);
    this.#process.kill(); // Its children may be holding its streams open.
    if (this.#state === "launching") {
      await this.#process.drain();
      return this.#failToLaunch(this.#launchErrors.trim() || `its launcher ${sentence}`);
    }
    this.#state = "ended";
    this.#wasKilledWithOpenLog = signal !== null && this.#log instanceof StreamLog;
    this.#terminal.drain();
    if (code === 127) return this.#listener.onError("setUp", { sentence, advice: EXIT_127_ADVICE });
    if (code !== 0) {
      const advice = "A program must exit with code 0, or keep running";
      return this.#listener.onError("end", { sentence, advice });
    }
    // The ready text may still be in the pipe of stderr.
    if (this.#instance.ready.kind === "text" && !this.#isReady) await this.#process.drain();
    this.#checkLogGrowth();
    this.#listener.onExit();
  }

  #failToLaunch(reason: string): void {
    this.#listener.onFailure(new Error(`Can't start ${this.#instance.label}: ${reason}`));
  }
}

/** Turns off colors, which would end up in logs, and proxies, which no host can reach. */
function defaultEnvironment(): Variables {
  const proxyNames = Object.keys(userEnvironment()).filter((name) => /_proxy$/i.test(name));
  return {
    ...Object.fromEntries(proxyNames.map((name) => [name, ""])),
    no_proxy: "*",
    NO_PROXY: "*",
    TERM: "dumb",
    NO_COLOR: "1",
  };
}
