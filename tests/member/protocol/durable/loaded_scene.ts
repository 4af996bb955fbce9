/** A running durable group on a local network, whose programs write at a steady rate. */

import assert from "node:assert/strict";
import {
  type DurableSimulationOptions,
  NO_DURABLE_FAULTS,
} from "../../../../src/member/simulator/durable/durable_options.ts";
import { Scene } from "./scene.ts";

const WRITE_INTERVAL_MS = 50;

/** Each observed member writes and reads this often. */
const CALL_INTERVAL_MS = 1000;

export interface Write {
  /** Infinity until the write is delivered at its sender. */
  latencyMs: number;
}

export function median(writes: readonly Write[]): number {
  return writes.map(({ latencyMs }) => latencyMs).sort((a, b) => a - b)[writes.length >> 1];
}

export class LoadedScene extends Scene {
  readonly #observed: string;
  readonly #writers: readonly string[];
  /** By message: completes a measured write. */
  readonly #completions = new Map<number, () => void>();

  /** @param observed The members whose writes aren't measured. */
  constructor(size: number, observed: string, options: Partial<DurableSimulationOptions> = {}) {
    const faults = { ...NO_DURABLE_FAULTS, delayMinMs: 0.2, delayMeanMs: 0.3, syncMaxMs: 4 };
    super({ members: size, faults, faultPeriodMs: Infinity, ...options });
    const names = this.cluster.servers.map(({ contact }) => contact.name);
    this.#observed = observed;
    this.#writers = names.filter((name) => !observed.includes(name));
    this.start(names.join(""));
  }

  /** Whether nobody is a learner, and all programs have all their messages and reads. */
  get isWhole(): boolean {
    return this.cluster.servers.every(({ process }) => {
      const { group, program } = process!;
      return group!.status.view?.members.length === this.cluster.servers.length &&
        group!.learnerNames.length === 0 && program.sequence.length === this.messageCount &&
        program.answeredReadCount === program.requestedReadCount;
    });
  }

  override record(event: Parameters<Scene["record"]>[0]): void {
    super.record(event);
    if (event.event === "delivered" && event.isSelf) this.#completions.get(event.message)?.();
  }

  /** Lets time pass while the other members write in turn, without waiting for their writes. */
  measureWrites(durationMs: number): Write[] {
    for (let atMs = 0; atMs < durationMs; atMs += CALL_INTERVAL_MS) {
      this.time.after(atMs + this.random.between(0, CALL_INTERVAL_MS), () => {
        for (const name of this.#observed) {
          this.process(name).program.send();
          this.process(name).program.read();
        }
      });
    }
    const writes = Array.from({ length: durationMs / WRITE_INTERVAL_MS }, (_, i) => {
      const write = { latencyMs: Infinity };
      const atMs = WRITE_INTERVAL_MS * (i + this.random.float());
      this.time.after(atMs, () => this.#write(this.#writers[i % this.#writers.length], write));
      return write;
    });
    this.run(durationMs);
    return writes;
  }

  /**
   * Runs clients that each wait for their last write, and write at these members in turn. They start
   * `spacingMs` apart. Returns the writes in the order in which they began.
   */
  measureClients(names: string, clientCount: number, writeCount: number, spacingMs = 0): Write[] {
    const writes: Write[] = [];
    let busyCount = clientCount;
    const next = (i: number) => {
      if (i === writeCount) return void busyCount--;
      const write = { latencyMs: Infinity };
      writes.push(write);
      this.#write(names[i % names.length], write, () => this.time.after(0.1, () => next(i + 1)));
    };
    for (let c = 0; c < clientCount; c++) this.time.after(c * spacingMs, () => next(0));
    this.runUntil(() => busyCount === 0, 60_000);
    return writes;
  }

  /** Returns how many of its own writes and reads a program has completed. */
  completedAt(name: string): { writes: number; reads: number } {
    const { number, program } = this.process(name);
    const deliveries = this.history.filter((event) =>
      event.event === "delivered" && event.process === number && event.isSelf
    );
    return { writes: deliveries.length, reads: program.answeredReadCount };
  }

  runUntil(isDone: () => boolean, limitMs: number): void {
    const endMs = this.time.nowMs + limitMs;
    while (!isDone() && this.time.nowMs < endMs && this.time.step());
    this.run(0);
    assert.ok(isDone(), `not within ${limitMs} ms: ${isDone}`);
  }

  #write(name: string, write: Write, onDone = () => {}): void {
    const sentAt = this.time.nowMs;
    this.process(name).program.send((message) => {
      this.#completions.set(message, () => {
        write.latencyMs = this.time.nowMs - sentAt;
        onDone();
      });
    });
  }
}
