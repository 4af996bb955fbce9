/**
 * The start-up handshake. When it is complete, every process is known to have received a hello from
 * every other.
 *
 * Each process repeatedly sends a hello to the other processes until it has received one from each
 * of them. It is then *ready*, and sets the `done` flag in its hellos. A process that has seen this
 * flag from all others may multicast, because every link has worked in both directions. Duplicate
 * or late hellos are harmless, and a data frame from a process that completed the handshake earlier
 * counts as its hello.
 */

import { Backoff } from "../../base/backoff.ts";
import { indicesWhere } from "../../base/indices.ts";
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
  readonly #hasHelloFrom: boolean[];
  /**
   * Whether each process has reported that it is ready: it has received a hello from all others.
   */
  readonly #isPeerReady: boolean[];
  #isReady = false;
  #isComplete = false;
  readonly #backoff = new Backoff(FIRST_RETRY_MS, MAX_RETRY_MS);
  #retryAt = -Infinity;

  /** @param isComplete Skips the handshake, because all processes are known to be running. */
  constructor(self: ProcessId, groupSize: number, outbox: FrameOutbox, isComplete = false) {
    this.#self = self;
    this.#outbox = outbox;
    this.#frame = new Frame(groupSize);
    this.#frame.kind = FrameKind.hello;
    this.#frame.from = self;
    this.#hasHelloFrom = new Array(groupSize).fill(isComplete);
    this.#isPeerReady = new Array(groupSize).fill(isComplete);
    this.#hasHelloFrom[self] = this.#isPeerReady[self] = true;
    this.#updateProgress();
  }

  /** Whether every process is known to have received a hello from every other. */
  get isComplete(): boolean {
    return this.#isComplete;
  }

  /** When to call `tick` next. */
  get deadline(): Millis {
    return this.#isComplete ? Infinity : this.#retryAt;
  }

  /**
   * The processes whose hello hasn't arrived or, if all hellos have arrived, the processes that
   * aren't ready yet.
   */
  get awaitedProcesses(): ProcessId[] {
    const missingProcesses = indicesWhere(this.#hasHelloFrom, (hasHello) => !hasHello);
    return missingProcesses.length > 0 ? missingProcesses : this.#unreadyProcesses();
  }

  /** Handles a hello. Returns the round-trip time if the hello is a reply, and otherwise -1. */
  receive(frame: Frame, now: Millis): Millis {
    const { from, flags, sentAt, echoedSentAt } = frame;
    this.#hasHelloFrom[from] = true;
    if (flags & FrameFlag.done) this.#isPeerReady[from] = true;
    const wasReady = this.#isReady;
    this.#updateProgress();
    if (flags & FrameFlag.replyRequested) this.#sendHello(from, false, now, sentAt);
    if (this.#isReady && !wasReady) this.#sendHelloToAll(now);
    return echoedSentAt >= 0 && echoedSentAt <= now ? now - echoedSentAt : -1;
  }

  /** Records a data frame, which shows that its sender has finished the handshake. */
  receiveData(from: ProcessId): void {
    if (this.#isComplete) return;
    if (!this.#isPeerReady[from]) TRANSPORT_COVERAGE.dataAsHello.hit();
    this.#hasHelloFrom[from] = this.#isPeerReady[from] = true;
    this.#updateProgress();
  }

  /** Resends the hello to the awaited processes, if a retry is due. */
  tick(now: Millis): void {
    if (this.#isComplete || now < this.#retryAt) return;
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

  /**
   * Also sends to peers that are already ready, since they are waiting for this process's `done`
   * flag.
   */
  #sendHelloToAll(now: Millis): void {
    for (let q = 0; q < this.#isPeerReady.length; q++) {
      this.#sendHello(q, !this.#isPeerReady[q], now, -1);
    }
  }

  /**
   * Only the awaited processes get retries. A process that starts late sends its own hellos and
   * gets replies, so the other processes needn't exchange hellos while they wait for it.
   */
  #sendHelloToAwaited(now: Millis): void {
    for (const q of this.awaitedProcesses) this.#sendHello(q, true, now, -1);
    this.#retryAt = now + this.#backoff.next();
  }

  #unreadyProcesses(): ProcessId[] {
    return indicesWhere(this.#isPeerReady, (isReady) => !isReady);
  }

  #sendHello(to: ProcessId, replyRequested: boolean, now: Millis, echoedSentAt: Millis): void {
    if (to === this.#self) return;
    this.#frame.flags = (this.#isReady ? FrameFlag.done : 0) |
      (replyRequested ? FrameFlag.replyRequested : 0);
    this.#frame.sentAt = now;
    this.#frame.echoedSentAt = echoedSentAt;
    this.#outbox.send(to, this.#frame);
  }

  #updateProgress(): void {
    this.#isReady = this.#hasHelloFrom.every(Boolean);
    this.#isComplete = this.#isReady && this.#isPeerReady.every(Boolean);
  }
}
