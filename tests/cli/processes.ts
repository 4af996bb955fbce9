/**
 * Real mpcomm processes for tests. They are observed through the events that they print, and are
 * stopped when the test ends, whatever its outcome. Use them to kill or stop a process, give it a
 * terminal, or check its behaviour as a process. For everything else, `run_here.ts` is much
 * cheaper.
 *
 * ```ts
 * import { RunningProcess } from "./processes.ts";
 *
 * async function managerEndsGracefully(): Promise<boolean> {
 *   await using manager = RunningProcess.start(["manager", "--listen", "127.0.0.1:0", "--json"]);
 *   await manager.event("listening");
 *   manager.kill("SIGTERM");
 *   return (await manager.end()).code === 143;
 * }
 * ```
 */

import assert from "node:assert/strict";
import { promisedProperties, type RunSummary } from "../../src/report/run_event.ts";
import { poll, Waiter } from "../waiter.ts";
import { mpcommWords } from "./mpcomm.ts";

/** A line of JSON that a process printed. */
export interface PrintedEvent {
  readonly event: string;
  readonly [key: string]: unknown;
}

/** What a process left behind. */
export interface Ending {
  readonly code: number;
  /** The signal that ended it, if it did not end by itself. */
  readonly signal: Deno.Signal | null;
  readonly stdout: string;
  readonly stderr: string;
  /** The JSON lines of its stdout. */
  readonly events: readonly PrintedEvent[];
}

/** A program that was started with pipes: a process, or as good as one. */
export type Child = Pick<Deno.ChildProcess, "stdin" | "stdout" | "stderr" | "status" | "kill">;

export interface StartOptions {
  readonly cwd?: string;
  readonly env?: Readonly<Record<string, string>>;
  /**
   * A command prefix, such as `ip netns exec NAME`. It must end in an exec, so that signals reach
   * the program.
   */
  readonly prefix?: readonly string[];
  /** The limit of each wait, for a program that is known to need longer than most. */
  readonly boundMs?: number;
}

/**
 * The input and output of a program, wherever it runs. The program is stopped when the test ends.
 */
export class Program implements AsyncDisposable {
  readonly #changed: Waiter;
  readonly #child: Child;
  readonly #last: Deno.Signal;
  readonly #stdin: WritableStreamDefaultWriter<Uint8Array>;
  readonly #events: PrintedEvent[] = [];
  readonly #ended: Promise<Ending>;
  #stdout = "";
  #stderr = "";

  /**
   * Attaches to a child, which is named by its command line. `last` stops it at the end of the
   * test.
   */
  constructor(command: string, child: Child, last: Deno.Signal = "SIGTERM", boundMs?: number) {
    this.#changed = new Waiter(
      () => `${command}: stdout:\n${this.#stdout}\nstderr:\n${this.#stderr}`,
      boundMs,
    );
    this.#child = child;
    this.#last = last;
    this.#stdin = child.stdin.getWriter();
    this.#ended = this.#follow();
  }

  /** Whether it has exited. */
  get hasEnded(): boolean {
    return this.#changed.isOver;
  }

  /** What it has printed to stdout so far. */
  get stdout(): string {
    return this.#stdout;
  }

  /** What it has printed to stderr so far. */
  get stderr(): string {
    return this.#stderr;
  }

  /** The events of a kind that it has printed so far. */
  events(kind: string): PrintedEvent[] {
    return this.#events.filter(({ event }) => event === kind);
  }

  /** The first event of a kind (and one that matches), as soon as it is printed. */
  async event(
    kind: string,
    matches: (event: PrintedEvent) => boolean = () => true,
  ): Promise<PrintedEvent> {
    return await this.#changed.until(`event "${kind}"`, () => this.events(kind).find(matches));
  }

  /** Resolves when it has printed the given number of events of a kind. */
  async count(kind: string, count: number): Promise<void> {
    const enough = () => this.events(kind).length >= count;
    await this.#changed.until(`${count} events "${kind}"`, enough);
  }

  /** Resolves when its stderr has a text that matches. */
  async complaint(pattern: RegExp): Promise<string> {
    return await this.#changed.until(
      `stderr like ${pattern}`,
      () => pattern.exec(this.#stderr)?.[0],
    );
  }

  /** Resolves when its stdout has a text that matches. */
  async output(pattern: RegExp): Promise<string> {
    return await this.#changed.until(
      `stdout like ${pattern}`,
      () => pattern.exec(this.#stdout)?.[0],
    );
  }

  /** Resolves when all that it has printed to stdout so far satisfies the test. */
  async prints(test: (stdout: string) => boolean): Promise<void> {
    await this.#changed.until("such stdout", () => test(this.#stdout));
  }

  /** Types into its stdin. */
  async type(text: string): Promise<void> {
    await this.#stdin.write(new TextEncoder().encode(text));
  }

  /** Ends its stdin. */
  async closeInput(): Promise<void> {
    await this.#stdin.close().catch(() => {}); // It is closed already, from either side.
  }

  /** Sends it a signal that asks it to stop; nothing happens if it has ended. */
  kill(signal: "SIGHUP" | "SIGINT" | "SIGTERM"): void {
    this.send(signal);
  }

  /** Waits until the program, and every other process that writes to its outputs, has exited. */
  async end(): Promise<Ending> {
    await this.#changed.until("end", () => this.hasEnded);
    return await this.#ended;
  }

  /** Stops it with a signal and waits for its exit. */
  async stop(): Promise<Ending> {
    this.kill("SIGTERM");
    return await this.end();
  }

  /** Ends it if it still runs. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.send(this.#last);
    await this.end();
  }

  /** Sends it any signal. */
  protected send(signal: Deno.Signal): void {
    if (this.hasEnded) return;
    try {
      this.#child.kill(signal);
    } catch (error) {
      // It ended a moment ago.
      if (!(error instanceof TypeError || error instanceof Deno.errors.NotFound)) throw error;
    }
  }

  async #follow(): Promise<Ending> {
    const [{ code, signal }] = await Promise.all([
      this.#child.status,
      this.#followStdout(),
      readText(this.#child.stderr, (text) => {
        this.#stderr += text;
        this.#changed.notify();
      }),
    ]);
    await this.closeInput();
    this.#changed.end();
    return { code, signal, stdout: this.#stdout, stderr: this.#stderr, events: this.#events };
  }

  async #followStdout(): Promise<void> {
    let rest = "";
    await readText(this.#child.stdout, (text) => {
      this.#stdout += text;
      const lines = (rest + text).split("\n");
      rest = lines.pop()!;
      for (const line of lines) {
        const event = parseEvent(line);
        if (event !== null) this.#events.push(event);
      }
      this.#changed.notify();
    });
  }
}

/** An mpcomm process. */
export class RunningProcess extends Program {
  readonly pid: number;

  /** Starts mpcomm with `args`. */
  static start(args: readonly string[], options: StartOptions = {}): RunningProcess {
    return new RunningProcess(args, options);
  }

  private constructor(args: readonly string[], { prefix = [], boundMs, ...options }: StartOptions) {
    const [command, ...words] = [...prefix, ...mpcommWords(), ...args];
    const child = new Deno.Command(command!, {
      args: words,
      ...options,
      stdin: "piped",
      stdout: "piped",
      stderr: "piped",
    }).spawn();
    super(`mpcomm ${args.join(" ")}`, child, "SIGKILL", boundMs);
    this.pid = child.pid;
  }

  /** Sends it any signal; nothing happens if it has ended. */
  override kill(signal: Deno.Signal): void {
    this.send(signal);
  }
}

/** Runs mpcomm to completion, with `stdin` as its input. */
export async function runToEnd(
  args: readonly string[],
  options: StartOptions & { readonly stdin?: string } = {},
): Promise<Ending> {
  await using running = RunningProcess.start(args, options);
  // A process that rejects its arguments doesn't read its input.
  await running.type(options.stdin ?? "").catch(() => {});
  await running.closeInput();
  return await running.end();
}

/** The runs that `compare` or `lab` reported with `--json`. */
export function runsOf({ events }: Pick<Ending, "events">): RunSummary[] {
  return events.filter(({ event }) => event === "run") as unknown as RunSummary[];
}

/** Asserts that a run met all guarantees of its order, in all rounds. */
export function assertClean(
  run: RunSummary | undefined,
  rounds: number,
): asserts run is RunSummary {
  assert.ok(run !== undefined, "there is no such run");
  const { lost, duplicated, properties, promised } = run;
  const broken = promisedProperties(run).filter((property) => properties[property] !== "holds");
  const transcript = JSON.stringify(run);
  assert.deepEqual(broken, [], transcript);
  // Best-effort messages aren't retransmitted, and a busy machine loses some.
  if (!promised.includes("agreement")) {
    assert.ok(run.rounds <= rounds && duplicated === 0, transcript);
  } else {
    assert.deepEqual({ rounds: run.rounds, lost, duplicated }, { rounds, lost: 0, duplicated: 0 });
  }
  if (promised.includes("total")) assert.equal(run.roundsOutOfOrder, 0, transcript);
}

/** Asserts that mpcomm failed with a one-line error and no other output. */
export function assertRefused(ending: Ending, code: number, line: string | RegExp): void {
  const { stdout, stderr } = ending;
  assert.equal(stdout, "");
  if (typeof line === "string") assert.equal(stderr, `${line}\n`);
  else {
    assert.match(stderr, line);
    assert.match(stderr, /^[^\n]+\n$/, "one line");
  }
  assert.equal(ending.code, code);
}

/** An environment variable's value that identifies the processes that inherit it. */
export class ProcessTag {
  readonly #value = crypto.randomUUID();

  /** The environment to start a process with. */
  get env(): Record<string, string> {
    return { MPCOMM_TEST_TAG: this.#value };
  }

  /** The numbers of the processes with this tag, those that they started included. */
  async processes(): Promise<number[]> {
    const { stdout } = await new Deno.Command("sh", {
      args: ["-c", 'exec grep -lzs "$0" /proc/[0-9]*/environ', `MPCOMM_TEST_TAG=${this.#value}`],
    }).output();
    const files = new TextDecoder().decode(stdout).split("\n");
    return files.flatMap((file) => Number(/\/(\d+)\//.exec(file)?.[1] ?? NaN) || []);
  }

  /**
   * Resolves when exactly `count` processes have this tag. It polls, because only a parent is
   * notified of an exit.
   */
  async settle(count: number): Promise<void> {
    let found: number[] = [];
    await poll(
      () => `count of ${count} processes, but of ${found.length}`,
      async () => (found = await this.processes()).length === count,
    );
  }
}

async function readText(
  stream: ReadableStream<Uint8Array>,
  onText: (text: string) => void,
): Promise<void> {
  const decoder = new TextDecoder("utf-8", { ignoreBOM: true });
  for await (const bytes of stream) onText(decoder.decode(bytes, { stream: true }));
}

function parseEvent(line: string): PrintedEvent | null {
  if (!line.startsWith("{")) return null; // An exception for each line of text would be slow.
  try {
    const value = JSON.parse(line);
    return typeof value?.event === "string" ? value : null;
  } catch {
    return null; // Human-readable text, if the process was started without --json.
  }
}

/** Matches a command's error about a port in use, with the hint that follows it. */
export function portInUse(prefix: string, port: number | string, suffix = ""): RegExp {
  const start = RegExp.escape(`${prefix}: Port ${port} on 127.0.0.1 is already in use${suffix}`);
  return new RegExp(`^${start}\\. (This process has it|.*, run: )`);
}
