/**
 * The handshake: once done, every process is known to have heard from every other.
 *
 * Each process repeats its hello to each other one until it has heard from all; then it says so. A
 * process that knows this of all may multicast: every link has carried something both ways.
 * Duplicate or late hellos change nothing, and data from a process that began earlier counts as its
 * hello.
 *
 * @module
 */

import { Backoff } from "../../core/protocol/backoff.ts";
import type { Millis, ProcessId } from "../../core/protocol/process.ts";
import { LINK_LANDMARKS } from "./landmarks.ts";
import { Frame, FrameFlag, FrameKind, type FrameOutbox } from "./frame.ts";

/** The first hello is repeated after this time, then less and less often. */
const FIRST_RETRY_MS = 20;

/** The longest pause between hellos, so that a late process waits no longer. */
const MAX_RETRY_MS = 250;

/** One process's part in the handshake. */
export class Handshake {
  readonly #self: ProcessId;
  readonly #outbox: FrameOutbox;
  readonly #frame: Frame;
  readonly #heard: boolean[];
  /** Who has said that it has heard from all. */
  readonly #ready: boolean[];
  #heardAll = false;
  #done = false;
  readonly #backoff = new Backoff(FIRST_RETRY_MS, MAX_RETRY_MS);
  #retryAt = -Infinity;

  /** @param isDone Whether all are known to be there. */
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

  /** Has every process heard from every other? */
  get done(): boolean {
    return this.#done;
  }

  /** When to call `tick` next. */
  get deadline(): Millis {
    return this.#done ? Infinity : this.#retryAt;
  }

  /** Whom the handshake waits for: those not heard from, else those that haven't heard from all. */
  get awaited(): ProcessId[] {
    const unheard = this.#heard.flatMap((heard, p) => heard ? [] : [p]);
    return unheard.length > 0 ? unheard : this.#unready();
  }

  /** Takes in a hello. Returns the round trip it measured, in milliseconds, or -1. */
  receive(frame: Frame, now: Millis): Millis {
    const { from, flags, at, echo } = frame;
    this.#heard[from] = true;
    if (flags & FrameFlag.done) this.#ready[from] = true;
    const heardAllBefore = this.#heardAll;
    this.#update();
    if (flags & FrameFlag.replyWanted) this.#hello(from, false, now, at);
    if (this.#heardAll && !heardAllBefore) this.#helloToAll(now);
    return echo >= 0 && echo <= now ? now - echo : -1;
  }

  /** Data came from `from`, which must have finished the handshake to send it. */
  heardData(from: ProcessId): void {
    if (this.#done) return;
    if (!this.#ready[from]) LINK_LANDMARKS.dataAsHello.pass();
    this.#heard[from] = this.#ready[from] = true;
    this.#update();
  }

  /** Says hello to those that still owe an answer. */
  tick(now: Millis): void {
    if (this.#done || now < this.#retryAt) return;
    if (this.#backoff.delayMs > FIRST_RETRY_MS) LINK_LANDMARKS.helloRepeated.pass();
    this.#helloToAwaited(now);
  }

  /** Says hello to q, for the round trip that the answer shows. */
  ask(q: ProcessId, now: Millis): void {
    this.#hello(q, true, now, -1);
  }

  /** Says hello to everyone, for their round trips. */
  askAll(now: Millis): void {
    for (let q = 0; q < this.#ready.length; q++) this.ask(q, now);
  }

  /** Those who are ready wait for this news too. */
  #helloToAll(now: Millis): void {
    for (let q = 0; q < this.#ready.length; q++) this.#hello(q, !this.#ready[q], now, -1);
  }

  /** A process not yet heard from says hello itself, and gets an answer: so while one is missing,
   * the others are left in peace. */
  #helloToAwaited(now: Millis): void {
    for (const q of this.awaited) this.#hello(q, true, now, -1);
    this.#retryAt = now + this.#backoff.next();
  }

  #unready(): ProcessId[] {
    return this.#ready.flatMap((ready, p) => ready ? [] : [p]);
  }

  #hello(to: ProcessId, replyWanted: boolean, now: Millis, echo: Millis): void {
    if (to === this.#self) return;
    this.#frame.flags = (this.#heardAll ? FrameFlag.done : 0) |
      (replyWanted ? FrameFlag.replyWanted : 0);
    this.#frame.at = now;
    this.#frame.echo = echo;
    this.#outbox.send(to, this.#frame);
  }

  #update(): void {
    this.#heardAll = this.#heard.every(Boolean);
    this.#done = this.#heardAll && this.#ready.every(Boolean);
  }
}
