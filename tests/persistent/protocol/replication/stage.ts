/** Coordinators on scripted servers, in virtual time. */

import type { Millis } from "../../../../src/base/process.ts";
import type { CoordinatorOutbox } from "../../../../src/persistent/protocol/message_log.ts";
import type { Reply, Request } from "../../../../src/persistent/protocol/messages.ts";
import type { Leader } from "../../../../src/persistent/protocol/replication/entries.ts";
import {
  Replica,
  type ReplicaOptions,
} from "../../../../src/persistent/protocol/replication/replica.ts";
import { type Call, StreamFailure } from "../../../../src/persistent/protocol/replication/tasks.ts";
import type { Term } from "../../../../src/persistent/protocol/replication/term.ts";
import {
  readFromState,
  StreamStates,
} from "../../../../src/persistent/simulator/replication/stream_states.ts";
import { VirtualTime } from "../../../../src/simulation/simulator/virtual_time.ts";

/** The default latency of a call. */
const CALL_MS: Millis = 1;

/** The outcome of an unanswered call. */
export const NO_ANSWER = new StreamFailure("no answer");

/** The servers, and the coordinators on them. */
export class Stage {
  readonly time = new VirtualTime();
  readonly states = new StreamStates();
  readonly actors = new Map<string, Actor>();
  readonly #options: Partial<ReplicaOptions>;

  constructor(options: Partial<ReplicaOptions> = {}) {
    this.#options = options;
  }

  /**
   * Starts a coordinator, and waits until it leads or follows.
   *
   * @param aheadMs How far its machine's clock is ahead.
   */
  start(name: string, aheadMs: Millis = 0): Actor {
    const actor = this.add(name, aheadMs);
    this.pass(50);
    return actor;
  }

  /** Starts a coordinator; no time passes. */
  add(name: string, aheadMs: Millis = 0): Actor {
    const replication = { maxCachedReplies: 1024, ...this.#options.replication };
    const options = { tdMs: 1000, ...this.#options, replication };
    const actor = new Actor(this, { name, address: ADDRESS, seed: 1, ...options }, aheadMs);
    this.actors.set(name, actor);
    return actor;
  }

  /** Lets time pass. */
  pass(ms: Millis): void {
    let isOver = false;
    this.time.after(ms, () => isOver = true);
    while (!isOver) this.time.step();
  }

  /** Returns the outcome from healthy servers. */
  perform(call: Call): unknown {
    const { states, time: { nowMs } } = this;
    switch (call.type) {
      case "append":
      case "putCheckpoint":
      case "purge":
      case "delete":
      case "create":
        return states.write(call, nowMs);
      case "get":
      case "locate":
      case "bounds":
      case "getCheckpoint":
        return readFromState(states.latest, call);
      case "ping":
        return this.actors.get(call.name)?.pinged() ?? null;
      case "pause":
        return null;
    }
  }
}

const ADDRESS = { host: "127.0.0.1", port: 5000 };

/** A coordinator and its host. Delivery connections open only when a scenario opens them. */
export class Actor {
  term: Term | null = null;
  leader: Leader | null = null;
  storeFailure: string | null = null;
  readonly replies: Reply[] = [];
  readonly warnings: string[] = [];
  /** The numbers of the messages that it has sent on delivery connections. */
  readonly delivered: number[] = [];
  /** The latest one on each connection. */
  readonly sent = new Map<number, number>();
  /** All calls but pauses. */
  readonly calls: Call[] = [];
  /** The size of its next messages. */
  payloadBytes = 1;
  /** How long its next calls take, and how they end. */
  delayOf: (call: Call) => Millis = () => CALL_MS;
  outcomeOf: (call: Call) => unknown;
  readonly #stage: Stage;
  readonly #name: string;
  readonly #aheadMs: Millis;
  readonly #replica: Replica;
  #turnAt: Millis = Infinity;
  #stoppedUntil: Millis = 0;
  #requests = 0;

  constructor(stage: Stage, options: ReplicaOptions, aheadMs: Millis) {
    this.#stage = stage;
    this.#name = options.name;
    this.#aheadMs = 1e9 + aheadMs;
    this.outcomeOf = (call) => stage.perform(call);
    const ignore = () => {};
    const outbox: CoordinatorOutbox = {
      reply: (_, reply) => this.replies.push(reply),
      connect: ignore,
      closeLink: ignore,
      deliver: (link, messages) => {
        this.delivered.push(...messages.map(({ seq }) => seq));
        this.sent.set(link, messages.at(-1)!.seq);
      },
    };
    this.#replica = new Replica(options, {
      call: (number, call) => this.#call(number, call),
      lead: (begin) => [this.term, this.leader] = [begin(outbox), null],
      follow: (leader) => [this.term, this.leader] = [null, leader],
      reportFailure: (reason) => this.storeFailure = reason,
      warn: (reason) => this.warnings.push(reason),
    }, this.now);
  }

  /** Its machine's clock. */
  get now(): Millis {
    return this.#stage.time.nowMs + this.#aheadMs;
  }

  /** The number in its latest answer; undefined if that was a refusal. */
  get seq(): number | undefined {
    const reply = this.replies.at(-1);
    return reply?.type === "ok" ? reply.seq : undefined;
  }

  /** How many calls of a kind it has made. */
  count(type: Call["type"]): number {
    return this.calls.filter((call) => call.type === type).length;
  }

  pinged(): unknown {
    return this.#replica.handlePing(this.now);
  }

  /** No outcome of a call reaches it for a while. */
  stop(ms: Millis): void {
    this.#stoppedUntil = this.#stage.time.nowMs + ms;
  }

  kill(): void {
    this.#stage.actors.delete(this.#name);
  }

  /** Hands a request to its term; no time passes. */
  give(
    type: Exclude<Request["type"], "move">,
    id: string,
    request = `${this.#name}-${++this.#requests}`,
  ): void {
    const words = { address: ADDRESS, takeOver: true, payload: new Uint8Array(this.payloadBytes) };
    this.term!.request(0, { type, id, request, ...words });
    this.watchDeadline();
  }

  /** The same, with time for the answer. Returns its number. */
  ask(type: Exclude<Request["type"], "move">, id: string, request?: string): number | undefined {
    this.give(type, id, request);
    this.#stage.pass(20);
    return this.seq;
  }

  /** Schedules a turn for the deadline of the term. */
  watchDeadline(): void {
    const { time } = this.#stage;
    const at = time.nowMs + Math.max((this.term?.deadline ?? Infinity) - this.now, 0.001);
    if (at >= this.#turnAt) return;
    this.#turnAt = at;
    time.at(at, () => {
      if (this.#turnAt !== at || !this.#stage.actors.has(this.#name)) return;
      this.#turnAt = Infinity;
      this.term?.endTurn(this.now);
      this.watchDeadline();
    });
  }

  #call(number: number, call: Call): void {
    const isPause = call.type === "pause";
    if (!isPause) this.calls.push(call);
    const { time, actors } = this.#stage;
    const answer = () => {
      if (!actors.has(this.#name)) return;
      if (time.nowMs < this.#stoppedUntil) return time.at(this.#stoppedUntil + 0.001, answer);
      this.#replica.callCompleted(number, isPause ? null : this.outcomeOf(call), this.now);
      this.watchDeadline();
    };
    time.after(isPause ? call.ms : this.delayOf(call), answer);
  }
}
