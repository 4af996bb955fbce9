/**
 * Runs a trial with real processes, in real time.
 *
 * @module
 */

import { WakeUpTimer } from "../../core/host/wake_up_timer.ts";
import type { Millis } from "../../core/protocol/process.ts";
import type { Transcribed } from "../history/trial_history.ts";
import { type Phase, Trial, type TrialSettings } from "../protocol/trial.ts";
import type { TrialRecord, Trouble } from "../protocol/trial_record.ts";
import { type NodeListener, NodeProcess, type Program } from "./node_process.ts";
import { type LastWords, Transcript, type TranscriptListener } from "./transcript.ts";
import { Warden } from "./warden.ts";

export type { Phase, Program, TranscriptListener, TrialSettings };
export type { Finding, Flight, Remark, TrialRecord } from "../history/trial_history.ts";

/** How a trial is watched. */
export interface TrialWatch {
  /** Ends it early. */
  readonly stop: AbortSignal;
  /** Whether messages and stderr are kept. */
  readonly isTranscribed: boolean;
  /** Makes whoever is told of them as they come, given a way to turn the times of those into the
   * trial's own: null before its load. */
  readonly listen?: ((timeOf: (at: Millis) => Millis | null) => TranscriptListener) | undefined;
  /** Is called four times a second. */
  readonly onProgress?: ((phase: Phase, record: TrialRecord) => void) | undefined;
}

/** A trial that has come to its end. */
export interface TrialRun {
  readonly record: TrialRecord;
  readonly transcript: Transcribed;
  readonly lastWords: LastWords | null;
}

/** How often memory is looked at. */
const INSPECTION_MS = 250;

/** Runs a trial, and leaves no process behind. Returns null if it was stopped. */
export async function runTrial(
  settings: TrialSettings,
  program: Program,
  watch: TrialWatch,
): Promise<TrialRun | null> {
  if (watch.stop.aborted) return null;
  return await new TrialHost(settings, program, watch).run();
}

/** Counts from a trial's start, but not while mpcomm itself stands still: suspended, or busy with a
 * verdict. No message moves then, so that time must not count against the program. */
class TrialClock {
  #origin = performance.now();
  #read: Millis = 0;

  /** Ask at each inspection, at least. */
  now(): Millis {
    const gapMs = performance.now() - this.#origin - this.#read;
    const countedMs = Math.min(gapMs, 2 * INSPECTION_MS);
    this.#origin += gapMs - countedMs;
    return this.#read += countedMs;
  }

  /** Does something in no time. */
  without<T>(work: () => T): T {
    const start = performance.now();
    const result = work();
    this.#origin += performance.now() - start;
    return result;
  }
}

class TrialHost {
  readonly #program: Program;
  readonly #watch: TrialWatch;
  readonly #clock = new TrialClock();
  readonly #trial: Trial;
  readonly #transcript: Transcript;
  readonly #warden = new Warden(() => this.#inspect());
  readonly #timer = new WakeUpTimer(() => this.#turn());
  /** The latest of each node, and all that there have been. */
  readonly #nodes: NodeProcess[] = [];
  readonly #all: NodeProcess[] = [];
  /** Those that have lines to be written. */
  #unflushed: NodeProcess[] = [];
  readonly #over = Promise.withResolvers<void>();

  constructor(settings: TrialSettings, program: Program, watch: TrialWatch) {
    this.#program = program;
    this.#watch = watch;
    const timeOf = (at: Millis) => this.#trial.beganAt === null ? null : at - this.#trial.beganAt;
    this.#transcript = new Transcript(watch.isTranscribed, watch.listen?.(timeOf) ?? null);
    const standingOf = (record: TrialRecord) =>
      this.#clock.without(() => settings.standingOf(record));
    this.#trial = new Trial({ ...settings, standingOf }, {
      observe: this.#transcript.observe,
      write: (node, line) => {
        const process = this.#nodes[node]!;
        if (process.write(line)) this.#unflushed.push(process);
      },
      control: (node, action) => {
        if (action === "start") this.#start(node);
        else if (action === "kill") this.#nodes[node]!.crash();
        else this.#nodes[node]!.setStopped(action === "stop");
      },
    });
  }

  async run(): Promise<TrialRun | null> {
    const { stop } = this.#watch;
    const giveUp = () => this.#over.resolve();
    const inspections = setInterval(() => {
      this.#clock.now(); // It must not take an idle trial for a stall.
      this.#warden.list();
    }, INSPECTION_MS);
    stop.addEventListener("abort", giveUp);
    let record: TrialRecord | null = null;
    try {
      this.#trial.start();
      this.#turn();
      await this.#over.promise;
      if (this.#trial.isOver) record = await this.#explained(this.#trial.record);
    } finally {
      this.#trial.end(null, this.#now());
      stop.removeEventListener("abort", giveUp);
      clearInterval(inspections);
      this.#timer.stop();
      for (const process of this.#all) process.kill();
      await this.#warden[Symbol.asyncDispose]();
      await Promise.all(this.#all.map((process) => process.close()));
    }
    this.#transcript.close(this.#now());
    return record && {
      record,
      transcript: this.#transcript.since(this.#trial.beganAt ?? 0),
      lastWords: this.#transcript.lastWords(record.trouble?.node ?? null),
    };
  }

  #now(): Millis {
    return this.#clock.now();
  }

  #start(node: number): void {
    const process = new NodeProcess(node, this.#program, this.#warden, this.#listener);
    this.#all.push(this.#nodes[node] = process);
  }

  readonly #listener: NodeListener = {
    onMessages: (node, messages) => {
      const now = this.#now();
      for (const message of messages) this.#trial.take(node, message, now);
      this.#turn();
    },
    onStderr: (node, bytes) => this.#transcript.addStderr(node, bytes, this.#now()),
    onTrouble: (trouble: Trouble) => {
      this.#trial.end(trouble, this.#now());
      this.#over.resolve();
    },
    onFailure: (error) => this.#over.reject(error),
  };

  /** Does what is due, and writes all that has come of it: one write for each node. */
  #turn(): void {
    this.#trial.tick(this.#now());
    const unflushed = this.#unflushed;
    this.#unflushed = [];
    if (this.#trial.isOver) return this.#over.resolve();
    for (const process of unflushed) process.flush();
    this.#timer.set(this.#trial.deadline, this.#now());
  }

  #inspect(): void {
    this.#turn(); // The record's time goes on, even if nothing happens.
    if (this.#trial.isOver) return;
    for (const process of this.#nodes) process.inspect(this.#now());
    this.#watch.onProgress?.(this.#trial.phase, this.#trial.record);
  }

  async #explained(record: TrialRecord): Promise<TrialRecord> {
    const { trouble } = record;
    if (trouble?.kind !== "silence") return record;
    const explanation = await this.#nodes[trouble.node]!.explainSilence(trouble);
    return { ...record, trouble: { ...trouble, ...explanation } };
  }
}
