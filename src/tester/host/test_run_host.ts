/** Executes a test run with real processes, in real time. */

import { addAbortListener } from "node:events";
import { EMPTY_FAULT_PLAN } from "../../base/fault_plan.ts";
import type { Millis } from "../../base/process.ts";
import { WakeUpTimer } from "../../os/wake_up_timer.ts";
import type { TranscriptData } from "../history/run_history.ts";
import type { NodeError, RunRecord } from "../protocol/run_record.ts";
import { type Phase, TestRun, type TestRunSettings } from "../protocol/test_run.ts";
import { type NodeListener, NodeProcess, type Program } from "./node_process.ts";
import type { NodeSandbox } from "./node_sandbox.ts";
import { Reaper } from "./reaper.ts";
import { RunClock } from "./run_clock.ts";
import { receivedRequest } from "./sandbox_plan.ts";
import { type StderrExcerpt, Transcript, type TranscriptListener } from "./transcript.ts";

export type { Program, TranscriptListener };

/** Controls and observes a test run. */
export interface RunHooks {
  /** Ends the run early. */
  readonly stop: AbortSignal;
  /** Whether messages and stderr are kept. */
  readonly isTranscribed: boolean;
  /**
   * Creates a listener that receives messages and stderr lines as they occur. `toRunTime` converts
   * a time on the host's clock to the time since the load phase started, and returns null before
   * that phase.
   */
  readonly createListener?:
    | ((toRunTime: (at: Millis) => Millis | null) => TranscriptListener)
    | undefined;
  /** Receives everything that the nodes write to stderr. */
  readonly onStderr?: ((node: number, bytes: Uint8Array) => void) | undefined;
  /** Receives the history so far, if the run is stopped after it has started. */
  readonly onStopped?: ((record: RunRecord) => void) | undefined;
  /** Called four times a second. */
  readonly onProgress?: ((phase: Phase, record: RunRecord) => void) | undefined;
}

/** A finished test run. */
export interface RunResult {
  readonly record: RunRecord;
  readonly transcript: TranscriptData;
  readonly stderrExcerpt: StderrExcerpt | null;
}

/** Executes a test run, and leaves no process behind. Returns null if it was stopped. */
export async function executeRun(
  settings: TestRunSettings,
  program: Program,
  hooks: RunHooks,
): Promise<RunResult | null> {
  if (hooks.stop.aborted) return null;
  return await new TestRunHost(settings, program, hooks).run();
}

class TestRunHost {
  readonly #program: Program;
  readonly #hooks: RunHooks;
  readonly #clock = new RunClock();
  readonly #testRun: TestRun;
  readonly #transcript: Transcript;
  readonly #reaper = new Reaper(() => this.#inspect());
  readonly #timer = new WakeUpTimer(() => this.#step());
  /** The current process of each node, and all processes that were ever started. */
  readonly #nodes: NodeProcess[] = [];
  readonly #allProcesses: NodeProcess[] = [];
  /** The processes that have buffered input. */
  #unflushed: NodeProcess[] = [];
  readonly #finished = Promise.withResolvers<void>();
  #sandbox: NodeSandbox | null = null;

  constructor(settings: TestRunSettings, program: Program, hooks: RunHooks) {
    this.#program = program;
    this.#hooks = hooks;
    const toRunTime = (at: Millis) =>
      this.#testRun.loadStartedAt === null ? null : at - this.#testRun.loadStartedAt;
    this.#transcript = new Transcript(
      hooks.isTranscribed,
      hooks.createListener?.(toRunTime) ?? null,
    );
    const interimVerdict = (record: RunRecord) =>
      this.#clock.whilePaused(() => settings.interimVerdict(record));
    this.#testRun = new TestRun({ ...settings, interimVerdict }, {
      observe: this.#transcript.observe,
      write: (node, line) => {
        const process = this.#nodes[node]!;
        if (process.write(line)) this.#unflushed.push(process);
      },
      control: (node, action) => {
        if (action === "start") this.#startNode(node);
        else if (action === "kill") this.#nodes[node]!.crash();
        else this.#nodes[node]!.setPaused(action === "stop");
      },
    });
  }

  async run(): Promise<RunResult | null> {
    using _abort = addAbortListener(this.#hooks.stop, () => this.#finished.resolve());
    let record: RunRecord | null = null;
    try {
      await this.#openSandbox();
      using _inspections = this.#clock.scheduleInspections(() => this.#reaper.requestUpdate());
      this.#testRun.start();
      this.#step();
      await this.#finished.promise;
      if (this.#testRun.isOver) record = await this.#diagnose(this.#testRun.record);
    } finally {
      this.#testRun.end(null, this.#clock.now());
      this.#timer.stop();
      if (this.#sandbox !== null) {
        for (const process of this.#allProcesses) process.release();
        await this.#sandbox.network[Symbol.asyncDispose]();
      }
      for (const process of this.#allProcesses) process.kill();
      await this.#reaper[Symbol.asyncDispose]();
      await Promise.all(this.#allProcesses.map((process) => process.close()));
    }
    await this.#sandbox?.network.close(); // Throws if the switch has failed, which kills the nodes.
    this.#transcript.close(this.#clock.now());
    if (record === null) this.#hooks.onStopped?.(this.#partialRecord());
    return record && {
      record,
      transcript: this.#transcript.relativeTo(this.#testRun.loadStartedAt ?? 0),
      stderrExcerpt: this.#transcript.stderrExcerpt(record.nodeError?.node ?? null),
    };
  }

  async #openSandbox(): Promise<void> {
    const request = receivedRequest();
    if (request === null) return;
    const { openNodeSandbox } = await import("./node_sandbox.ts");
    this.#sandbox = await openNodeSandbox(request, this.#reaper.folder, ".", this.#program.command);
  }

  /** Returns the history of a stopped run. Before the load phase, no fault has been injected. */
  #partialRecord(): RunRecord {
    const { record, loadStartedAt } = this.#testRun;
    return loadStartedAt === null ? { ...record, plan: EMPTY_FAULT_PLAN } : record;
  }

  #startNode(node: number): void {
    const program = { ...this.#program, wrapped: this.#sandbox?.command };
    const process = new NodeProcess(node, program, this.#reaper, this.#listener);
    this.#allProcesses.push(this.#nodes[node] = process);
  }

  readonly #listener: NodeListener = {
    onMessages: (node, messages) => {
      const now = this.#clock.now();
      for (const message of messages) this.#testRun.handleMessage(node, message, now);
      this.#step();
    },
    onStderr: (node, bytes) => {
      this.#hooks.onStderr?.(node, bytes);
      this.#transcript.addStderr(node, bytes, this.#clock.now());
    },
    onNodeError: (nodeError: NodeError) => {
      this.#testRun.end(nodeError, this.#clock.now());
      this.#finished.resolve();
    },
    onFailure: (error) => this.#finished.reject(error),
  };

  /** Runs the work that is due, then flushes each node's buffered input with a single write. */
  #step(): void {
    this.#testRun.tick(this.#clock.now());
    const unflushed = this.#unflushed;
    this.#unflushed = [];
    if (this.#testRun.isOver) return this.#finished.resolve();
    for (const process of unflushed) process.flush();
    this.#timer.set(this.#testRun.deadline, this.#clock.now());
  }

  #inspect(): void {
    this.#clock.isPaused = this.#sandbox !== null && this.#reaper.isCompilingGo;
    this.#step(); // Advance the record's time, even if nothing happens.
    if (this.#testRun.isOver) return;
    for (const process of this.#nodes) process.inspect(this.#clock.now());
    this.#hooks.onProgress?.(this.#testRun.phase, this.#testRun.record);
  }

  async #diagnose(record: RunRecord): Promise<RunRecord> {
    const { nodeError } = record;
    if (nodeError?.kind !== "silence") return record;
    const explanation = await this.#nodes[nodeError.node]!.explainSilence(nodeError);
    return { ...record, nodeError: { ...nodeError, ...explanation } };
  }
}
