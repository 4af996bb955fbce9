/**
 * One view of a durable group at one of its learners: a voter that is too slow to be waited for, like
 * a replica outside Kafka's in-sync set. It copies the log from a member, delivers what that member
 * knows to be committed, and forwards its program's messages in the same requests.
 */

import { Backoff } from "../../../base/backoff.ts";
import type { Millis } from "../../../base/process.ts";
import type { Member } from "../../../multicast/protocol/views/view.ts";
import type { DurableLog } from "./durable_log.ts";
import { Forwarder } from "./forwarder.ts";
import type { Forward, Heartbeat, LogReply } from "./messages.ts";
import type { Peers } from "./peers.ts";
import type { ProgramSession } from "./program_session.ts";
import type { DurableView } from "./roster.ts";

/** A learner whose program awaits nothing fetches at most this often, which costs the members little. */
const FETCH_INTERVAL_MS: Millis = 50;

/** One whose program waits starts with this pause, which doubles while the replies bring nothing. */
const FIRST_POLL_MS: Millis = 1;

/** An idle learner fetches this often, so that the provider keeps its connection and its log. */
const KEEPALIVE_MS: Millis = 10_000;

/** After this many failures in a row, only a new view frees the messages that went to a member. */
const MAX_TARGET_FAILURES = 3;

export interface LearnerViewContext {
  readonly log: DurableLog;
  readonly peers: Peers;
  readonly session: ProgramSession;
  /** Whether the program's messages may leave its queue. */
  maySend(): boolean;
  /** The last entry that a read waits for. */
  awaitedIndex(): number;
}

export class LearnerView {
  readonly #context: LearnerViewContext;
  readonly #forwarder: Forwarder;
  readonly #backoff = new Backoff(FIRST_POLL_MS, FETCH_INTERVAL_MS);
  /** The member that has answered the latest request. */
  #providerId: number | null = null;
  #repliedAt: Millis = -Infinity;
  #pollMs: Millis = 0;
  #targetFailureCount = 0;

  readonly view: DurableView;
  /** As in `ActiveView`. */
  compareAt = 0;

  /** The view must be on disk. */
  constructor(view: DurableView, context: LearnerViewContext) {
    this.view = view;
    this.#context = context;
    this.#forwarder = new Forwarder(context.session, view.number);
  }

  /** The members in reach that run this view. */
  get providers(): Heartbeat[] {
    const { number } = this.view;
    return this.#context.peers.reachable.filter(({ status }) =>
      status.phase === "running" && status.view === number
    );
  }

  get isRunning(): boolean {
    return this.providers.length > 0;
  }

  /** Whether the view has to end, because the member that may have some messages doesn't answer. */
  get isStuck(): boolean {
    return this.#targetFailureCount >= MAX_TARGET_FAILURES;
  }

  get preferredId(): number | null {
    return this.#forwarder.targetId ?? this.#providerId;
  }

  /** When to send the next request. */
  get fetchAt(): Millis {
    const { log, session, maySend, awaitedIndex } = this.#context;
    if (this.#providerId === null) return -Infinity;
    if (this.#forwarder.hasNewMessages && maySend()) return -Infinity;
    const isAwaited = session.queue.unsettledCount > 0 || awaitedIndex() > log.committedIndex;
    if (isAwaited && !session.isReplaying) return this.#repliedAt + this.#pollMs;
    const isBehind = log.committedIndex < log.lastIndex ||
      this.providers.some(({ status }) => status.lastIndex > log.lastIndex);
    return this.#repliedAt + (isBehind ? FETCH_INTERVAL_MS : KEEPALIVE_MS);
  }

  /** Returns the messages for a request to this member. One that hasn't answered yet gets no new ones. */
  takeForward({ id }: Member): Forward | undefined {
    const hadTarget = this.#forwarder.targetId !== null;
    const forward = this.#forwarder.take(id, id === this.#providerId && this.#context.maySend());
    if (forward !== undefined && !hadTarget) this.#backoff.reset();
    return forward;
  }

  /** Handles a reply, after which this log agrees with the provider's up to `index`. */
  receive({ id }: Member, reply: LogReply, index: number, now: Millis): void {
    const { log } = this.#context;
    if (reply.view.number !== this.view.number) return;
    this.compareAt = Math.max(this.compareAt, reply.compareAt ?? 0);
    const committedIndex = this.findCommitted(reply, index);
    if (committedIndex > log.committedIndex) this.#backoff.reset();
    log.commit(committedIndex);
    if (id === this.#forwarder.targetId) {
      this.#targetFailureCount = 0;
      this.#forwarder.acknowledge(reply);
    }
    this.#providerId = id;
    this.#pollMs = this.#backoff.next();
    this.#repliedAt = index < reply.lastIndex ? -Infinity : now;
  }

  handleFailure({ id }: Member): void {
    this.#providerId = null;
    if (id === this.#forwarder.targetId) this.#targetFailureCount++;
  }

  /** Returns the last entry that may be delivered. */
  protected findCommitted({ committedIndex = 0 }: LogReply, index: number): number {
    return Math.min(committedIndex, index);
  }
}
