/**
 * The start-up handshake. When it is done, every process is known to have heard from every other.
 *
 * Each process repeats a hello to each other process until it has heard from all of them, and then
 * sets the `done` flag in its hellos. A process that has seen this flag from all may multicast,
 * because every link has worked in both directions. Duplicate or late hellos are harmless, and a
 * data frame from a process that finished earlier counts as its hello.
 */

import { Backoff } from "../../base/backoff.ts";
import type { Millis, ProcessId } from "../../base/process.ts";
import { TRANSPORT_COVERAGE } from "./coverage.ts";
import { Frame, FrameFlag, FrameKind, type FrameOutbox } from "./frame.ts";

const FIRST_RETRY_MS = 20;

/** Bounds how long a process that starts late has to wait. */
const MAX_RETRY_MS = 250;

export class Handshake {
  readonly #self: ProcessId;
  readonly #outbox: FrameOutbox;
  readonly #frame: Frame;
  readonly #heard: boolean[];
  /** Whether each process has reported that it has heard from all. */
  readonly #ready: boolean[];
  #heardAll = false;
  #done = false;
  readonly #backoff = new Backoff(FIRST_RETRY_MS, MAX_RETRY_MS);
  #retryAt = -Infinity;

  /** @param isDone Skips the handshake, because all processes are known to be running. */
  constructor(self: ProcessId, size: number, outbox: FrameOutbox, isDone = false) {
    this.#self = self;
    this.#outbox = outbox;
    this.#frame = new Frame(size);
    this.#frame.kind = FrameKind.hello;
    this.#frame.from = self;
    this.#heard = new Array(size).fill(isDone);
    this.#ready = new Array(size).fill(isDone);
    this.#heard[self] = this.#ready[self] = true;
    this.#update();
  }

  /** Whether every process has heard from every other. */
  get done(): boolean {
    return this.#done;
  }

  /** When to call `tick` next. */
  get deadline(): Millis {
    return this.#done ? Infinity : this.#retryAt;
  }

  /** The processes not yet heard from or, if there are none, those that haven't heard from all. */
  get awaited(): ProcessId[] {
    const unheard = this.#heard.flatMap((heard, p) => heard ? [] : [p]);
    return unheard.length > 0 ? unheard : this.#unready();
  }

  /** Handles a hello. Returns the round-trip time that it measures, or -1. */
  receive(frame: Frame, now: Millis): Millis {
    const { from, flags, at, echo } = frame;
    this.#heard[from] = true;
    if (flags & FrameFlag.done) this.#ready[from] = true;
    const heardAllBefore = this.#heardAll;
    this.#update();
    if (flags & FrameFlag.replyRequested) this.#sendHello(from, false, now, at);
    if (this.#heardAll && !heardAllBefore) this.#helloToAll(now);
    return echo >= 0 && echo <= now ? now - echo : -1;
  }

  /** Records a data frame, which shows that its sender has finished the handshake. */
  receiveData(from: ProcessId): void {
    if (this.#done) return;
    if (!this.#ready[from]) TRANSPORT_COVERAGE.dataAsHello.hit();
    this.#heard[from] = this.#ready[from] = true;
    this.#update();
  }

  /** Repeats the hello to the processes that haven't answered. */
  tick(now: Millis): void {
    if (this.#done || now < this.#retryAt) return;
    if (this.#backoff.delayMs > FIRST_RETRY_MS) TRANSPORT_COVERAGE.helloRepeated.hit();
    this.#helloToAwaited(now);
  }

  /** Sends q a hello to measure the round-trip time. */
  ping(q: ProcessId, now: Millis): void {
    this.#sendHello(q, true, now, -1);
  }

  pingAll(now: Millis): void {
    for (let q = 0; q < this.#ready.length; q++) this.ping(q, now);
  }

  /** Processes that are already ready also wait for this one's `done` flag. */
  #helloToAll(now: Millis): void {
    for (let q = 0; q < this.#ready.length; q++) this.#sendHello(q, !this.#ready[q], now, -1);
  }

  /**
   * Only the awaited processes get retries. A late process sends its own hellos and is answered, so
   * the others needn't exchange any while they wait for it.
   */
  #helloToAwaited(now: Millis): void {
    for (const q of this.awaited) this.#sendHello(q, true, now, -1);
    this.#retryAt = now + this.#backoff.next();
  }

  #unready(): ProcessId[] {
    return this.#ready.flatMap((ready, p) => ready ? [] : [p]);
  }

  #sendHello(to: ProcessId, replyRequested: boolean, now: Millis, echo: Millis): void {
    if (to === this.#self) return;
    this.#frame.flags = (this.#heardAll ? FrameFlag.done : 0) |
      (replyRequested ? FrameFlag.replyRequested : 0);
    this.#frame.at = now;
    this.#frame.echo = echo;
    this.#outbox.send(to, this.#frame);
  }

  #update(): void {
    this.#heardAll = this.#heard.every(Boolean);
    this.#done = this.#heardAll && this.#ready.every(Boolean);
  }
}
