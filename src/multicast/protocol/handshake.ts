/**
 * The start-up handshake. When it is complete, every process is known to have received a hello from
 * every other.
 *
 * Each process repeatedly sends a hello to the other processes until it has received one from each
 * of them. It is then *ready*, and sets the `done` flag in its hellos. A process that has seen this
 * flag from all others may multicast, because every link has worked in both directions. Duplicate
 * or late hellos are harmless, and a data frame from a process that completed the handshake earlier
 * counts as its hello.
 *
 * In a large group, the handshake is relayed too. Each process tells only the first member that it
 * is ready, and the first member announces when all are. These hellos also offer to relay the
 * acknowledgements. A peer without this feature ignores them and sends ordinary hellos, upon which
 * every process starts over with the ordinary handshake. The first member then never gets all offers,
 * so the processes can't disagree about the outcome. The offer to take turns travels in the same way,
 * but a member without it only keeps the others from taking turns.
 */

import { Backoff } from "../../base/backoff.ts";
import { indicesWhere } from "../../base/indices.ts";
import type { Millis, ProcessId } from "../../base/process.ts";
import { TRANSPORT_COVERAGE } from "./coverage.ts";
import { Frame, FrameFlag, FrameKind, type FrameOutbox } from "./frame.ts";

const FIRST_RETRY_MS = 20;

/** Bounds how long a process that starts late has to wait. */
const MAX_RETRY_MS = 250;

/** The member that collects the offers of a large group. */
export const FIRST_MEMBER: ProcessId = 0;

/**
 * - `direct`: each process talks to every other.
 * - `relayed`: the processes must only be running, since an earlier view has shown that they reach
 *   each other.
 * - `relayed-after-hellos`: a process is ready once it has a hello from every other.
 * - `skipped`: all processes are known to be running.
 */
export type HandshakeMode = "direct" | "relayed" | "relayed-after-hellos" | "skipped";

export class Handshake {
  readonly #self: ProcessId;
  readonly #outbox: FrameOutbox;
  readonly #frame: Frame;
  readonly #hasHelloFrom: boolean[];
  /**
   * Whether each process has reported that it is ready: it has received a hello from all others.
   */
  readonly #isPeerReady: boolean[];
  /** Whether each process is known to have offered to take turns. */
  readonly #offersTurns: boolean[];
  #mayTakeTurns = false;
  #isReady = false;
  #isComplete = false;
  #isRelayed: boolean;
  readonly #backoff = new Backoff(FIRST_RETRY_MS, MAX_RETRY_MS);
  #retryAt = -Infinity;

  constructor(
    self: ProcessId,
    groupSize: number,
    outbox: FrameOutbox,
    mode: HandshakeMode = "direct",
  ) {
    this.#self = self;
    this.#outbox = outbox;
    this.#frame = new Frame(groupSize);
    this.#frame.kind = FrameKind.hello;
    this.#frame.from = self;
    this.#isRelayed = mode === "relayed" || mode === "relayed-after-hellos";
    this.#hasHelloFrom = new Array(groupSize).fill(mode === "skipped" || mode === "relayed");
    this.#isPeerReady = new Array(groupSize).fill(mode === "skipped");
    this.#offersTurns = new Array(groupSize).fill(false);
    this.#hasHelloFrom[self] = this.#isPeerReady[self] = this.#offersTurns[self] = true;
    this.#updateProgress();
  }

  /** Whether every process is known to have received a hello from every other. */
  get isComplete(): boolean {
    return this.#isComplete;
  }

  /** Whether the group is large, and no member has turned out to need the ordinary handshake. */
  get isRelayed(): boolean {
    return this.#isRelayed;
  }

  /** Whether all members are known to understand turns. This may become true at any time. */
  get mayTakeTurns(): boolean {
    return this.#mayTakeTurns;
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
    if (missingProcesses.length > 0) return missingProcesses;
    if (this.#isRelayed && this.#self !== FIRST_MEMBER && !this.#isComplete) return [FIRST_MEMBER];
    return this.#unreadyProcesses();
  }

  /** Handles a hello. Returns the round-trip time if the hello is a reply, and otherwise -1. */
  receive(frame: Frame, now: Millis): Millis {
    const { from, flags, sentAt, echoedSentAt } = frame;
    if (flags & FrameFlag.relayed) {
      if (!this.#isRelayed) return -1; // The sender will get an ordinary hello, and start over.
    } else if (this.#isRelayed && !this.#isComplete) this.#fallBack();
    const wasReady = this.#isReady;
    const wasComplete = this.#isComplete;
    this.#hasHelloFrom[from] = true;
    if (flags & FrameFlag.done) this.#isPeerReady[from] = true;
    if (flags & FrameFlag.allReady) this.#markAllReady();
    if (flags & FrameFlag.relayed && flags & FrameFlag.offersTurns && !this.#mayTakeTurns) {
      this.#offersTurns[from] = true;
      this.#mayTakeTurns = (flags & FrameFlag.allReady) !== 0 || this.#offersTurns.every(Boolean);
    }
    this.#updateProgress();
    if (flags & FrameFlag.replyRequested) this.#sendHello(from, false, now, sentAt);
    if (!this.#isRelayed) {
      if (this.#isReady && !wasReady) this.#sendHelloToAll(now);
    } else if (this.#self === FIRST_MEMBER) {
      // The replies measure the paths of the member that coordinates the next view change.
      if (this.#isComplete && !wasComplete) this.pingAll(now);
    } else if (this.#isReady && !wasReady) this.#sendHelloToAwaited(now);
    return echoedSentAt >= 0 && echoedSentAt <= now ? now - echoedSentAt : -1;
  }

  /** Records a data frame, which shows that its sender has finished the handshake. */
  receiveData({ from, flags }: Frame): void {
    if (flags & FrameFlag.takesTurns) this.#mayTakeTurns = true;
    if (this.#isComplete) return;
    if (!this.#isPeerReady[from]) TRANSPORT_COVERAGE.dataAsHello.hit();
    if (!this.#isRelayed) this.#hasHelloFrom[from] = this.#isPeerReady[from] = true;
    else if (flags & FrameFlag.relayed) this.#markAllReady();
    this.#updateProgress();
  }

  /** Resends the hello to the awaited processes, if a retry is due. */
  tick(now: Millis): void {
    if (this.#isComplete || now < this.#retryAt) return;
    if (this.#backoff.delayMs > FIRST_RETRY_MS) TRANSPORT_COVERAGE.helloRepeated.hit();
    // The others report to the first member without being asked.
    const isFirstWait = this.#isRelayed && this.#self === FIRST_MEMBER && this.#isReady &&
      this.#retryAt === -Infinity;
    if (isFirstWait) this.#retryAt = now + MAX_RETRY_MS;
    else this.#sendHelloToAwaited(now);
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
    // A large group often needs longer than the first retries, which would only add to its load.
    this.#retryAt = now + (this.#isRelayed ? MAX_RETRY_MS : this.#backoff.next());
  }

  #markAllReady(): void {
    this.#hasHelloFrom.fill(true);
    this.#isPeerReady.fill(true);
  }

  /** Starts over with the ordinary handshake. */
  #fallBack(): void {
    this.#isRelayed = this.#isReady = false;
    this.#hasHelloFrom.fill(false);
    this.#isPeerReady.fill(false);
    this.#hasHelloFrom[this.#self] = this.#isPeerReady[this.#self] = true;
    this.#retryAt = -Infinity;
  }

  #unreadyProcesses(): ProcessId[] {
    return indicesWhere(this.#isPeerReady, (isReady) => !isReady);
  }

  #sendHello(to: ProcessId, replyRequested: boolean, now: Millis, echoedSentAt: Millis): void {
    if (to === this.#self) return;
    this.#frame.flags = (this.#isReady ? FrameFlag.done : 0) |
      (replyRequested ? FrameFlag.replyRequested : 0);
    if (this.#isRelayed) {
      this.#frame.flags |= FrameFlag.relayed | (this.#isComplete ? FrameFlag.allReady : 0);
      if (!this.#isComplete || this.#mayTakeTurns) this.#frame.flags |= FrameFlag.offersTurns;
    }
    this.#frame.sentAt = now;
    this.#frame.echoedSentAt = echoedSentAt;
    this.#outbox.send(to, this.#frame);
  }

  #updateProgress(): void {
    this.#isReady = this.#hasHelloFrom.every(Boolean);
    this.#isComplete = this.#isReady && this.#isPeerReady.every(Boolean);
  }
}
