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
  readonly #hasHeardFrom: boolean[];
  /** Whether each process has reported that it has heard from all. */
  readonly #isPeerReady: boolean[];
  #hasHeardFromAll = false;
  #isDone = false;
  readonly #backoff = new Backoff(FIRST_RETRY_MS, MAX_RETRY_MS);
  #retryAt = -Infinity;

  /** @param isDone Skips the handshake, because all processes are known to be running. */
  constructor(self: ProcessId, groupSize: number, outbox: FrameOutbox, isDone = false) {
    this.#self = self;
    this.#outbox = outbox;
    this.#frame = new Frame(groupSize);
    this.#frame.kind = FrameKind.hello;
    this.#frame.from = self;
    this.#hasHeardFrom = new Array(groupSize).fill(isDone);
    this.#isPeerReady = new Array(groupSize).fill(isDone);
    this.#hasHeardFrom[self] = this.#isPeerReady[self] = true;
    this.#updateProgress();
  }

  /** Whether every process has heard from every other. */
  get isDone(): boolean {
    return this.#isDone;
  }

  /** When to call `tick` next. */
  get deadline(): Millis {
    return this.#isDone ? Infinity : this.#retryAt;
  }

  /** The processes not yet heard from or, if there are none, those that haven't heard from all. */
  get awaitedProcesses(): ProcessId[] {
    const silentProcesses = this.#hasHeardFrom.flatMap((hasHeard, p) => hasHeard ? [] : [p]);
    return silentProcesses.length > 0 ? silentProcesses : this.#unreadyProcesses();
  }

  /** Handles a hello. Returns the round-trip time if the hello is a reply, and otherwise -1. */
  receive(frame: Frame, now: Millis): Millis {
    const { from, flags, sentAt, echoedSentAt } = frame;
    this.#hasHeardFrom[from] = true;
    if (flags & FrameFlag.done) this.#isPeerReady[from] = true;
    const hadHeardFromAll = this.#hasHeardFromAll;
    this.#updateProgress();
    if (flags & FrameFlag.replyRequested) this.#sendHello(from, false, now, sentAt);
    if (this.#hasHeardFromAll && !hadHeardFromAll) this.#sendHelloToAll(now);
    return echoedSentAt >= 0 && echoedSentAt <= now ? now - echoedSentAt : -1;
  }

  /** Records a data frame, which shows that its sender has finished the handshake. */
  receiveData(from: ProcessId): void {
    if (this.#isDone) return;
    if (!this.#isPeerReady[from]) TRANSPORT_COVERAGE.dataAsHello.hit();
    this.#hasHeardFrom[from] = this.#isPeerReady[from] = true;
    this.#updateProgress();
  }

  /** Repeats the hello to the processes that haven't answered. */
  tick(now: Millis): void {
    if (this.#isDone || now < this.#retryAt) return;
    if (this.#backoff.delayMs > FIRST_RETRY_MS) TRANSPORT_COVERAGE.helloRepeated.hit();
    this.#sendHelloToAwaited(now);
  }

  /** Sends q a hello to measure the round-trip time. */
  ping(q: ProcessId, now: Millis): void {
    this.#sendHello(q, true, now, -1);
  }

  pingAll(now: Millis): void {
    for (let q = 0; q < this.#isPeerReady.length; q++) this.ping(q, now);
  }

  /** Includes the processes that are already ready, since they wait for this one's `done` flag. */
  #sendHelloToAll(now: Millis): void {
    for (let q = 0; q < this.#isPeerReady.length; q++) {
      this.#sendHello(q, !this.#isPeerReady[q], now, -1);
    }
  }

  /**
   * Only the awaited processes get retries. A late process sends its own hellos and is answered, so
   * the others needn't exchange any while they wait for it.
   */
  #sendHelloToAwaited(now: Millis): void {
    for (const q of this.awaitedProcesses) this.#sendHello(q, true, now, -1);
    this.#retryAt = now + this.#backoff.next();
  }

  #unreadyProcesses(): ProcessId[] {
    return this.#isPeerReady.flatMap((isReady, p) => isReady ? [] : [p]);
  }

  #sendHello(to: ProcessId, replyRequested: boolean, now: Millis, echo: Millis): void {
    if (to === this.#self) return;
    this.#frame.flags = (this.#hasHeardFromAll ? FrameFlag.done : 0) |
      (replyRequested ? FrameFlag.replyRequested : 0);
    this.#frame.sentAt = now;
    this.#frame.echoedSentAt = echo;
    this.#outbox.send(to, this.#frame);
  }

  #updateProgress(): void {
    this.#hasHeardFromAll = this.#hasHeardFrom.every(Boolean);
    this.#isDone = this.#hasHeardFromAll && this.#isPeerReady.every(Boolean);
  }
}
