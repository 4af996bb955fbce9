/**
 * Schedules the delivery of new messages to members.
 *
 * A single message goes to all members immediately. Under a steady load, members are served
 * round-robin, and each gets the messages that have accumulated since its last turn. This batching
 * saves work on both sides, and members on the coordinator's machine don't all compete for a CPU at
 * the same moment. A member that is more than half a window behind skips the wait, so that it
 * doesn't fall further behind.
 */

import type { Millis } from "../../base/process.ts";
import type { Window } from "./delivery_link.ts";
import type { CoordinatorLimits } from "./limits.ts";
import type { CoordinatorOutbox, MessageLog } from "./message_log.ts";
import type { Message } from "./messages.ts";
import { RecentMessages } from "./recent_messages.ts";
import type { Member } from "./roster.ts";

/** The maximum duration of a round, regardless of the number of members. */
const ROUND_MAX_MS: Millis = 10;

/**
 * The coordinator counts as busy if the moving average of the gap between batches is below this.
 */
const BUSY_GAP_MS: Millis = 4;
const GAPS_AVERAGED = 8;

/** A larger batch counts as several: under full load, batches get larger, not more frequent. */
const BATCH_MESSAGES = 64;

export interface PushOptions {
  /**
   * The maximum number of messages in flight to one member. A larger window helps with high latency
   * and slow disks; a smaller one saves memory (default: 256).
   */
  readonly windowMessages?: number;
  /**
   * The pause between two members' turns, shortened so that a round takes at most ten milliseconds
   * (default: 0).
   */
  readonly pushPauseMs?: Millis;
  /**
   * Multiplies the pause while the coordinator is busy, which leaves more time for senders
   * (default: 1).
   */
  readonly busyPauseTimes?: number;
}

/** Pushes committed messages to members. */
export class PushScheduler {
  readonly #log: MessageLog;
  readonly #outbox: CoordinatorOutbox;
  readonly #recent: RecentMessages;
  readonly #window: Window;
  readonly #pauseMs: Millis;
  readonly #busyFactor: number;
  /** When the latest batch arrived, and the moving average of the gap between batches. */
  #addedAt: Millis = -Infinity;
  #gapMs: Millis = Infinity;
  /** Members that may need a push, in the order of their turns. */
  readonly #ready = new Set<Member>();
  /** Whether any ready member may be far behind. */
  #mayBeUrgent = false;
  /** The number of recipients of the latest messages. */
  #members = 1;
  /**
   * When the turns used so far would have ended if taken one after another. Up to one round of
   * turns may be used in advance.
   */
  #usedUntil: Millis = -Infinity;

  constructor(
    log: MessageLog,
    outbox: CoordinatorOutbox,
    { windowMessages = 256, pushPauseMs = 0, busyPauseTimes = 1 }: PushOptions,
    limits: CoordinatorLimits,
  ) {
    this.#log = log;
    this.#outbox = outbox;
    this.#recent = new RecentMessages(log.lastSeq, limits);
    this.#window = { messages: windowMessages, bytes: limits.windowBytes };
    this.#pauseMs = pushPauseMs;
    this.#busyFactor = busyPauseTimes;
  }

  /** The latest sequence number that may be sent. */
  get lastSeq(): number {
    return this.#recent.lastSeq;
  }

  /** When `push` must be called next. */
  get deadline(): Millis {
    return this.#ready.size > 0 ? this.#nextTurn : Infinity;
  }

  /**
   * Returns the message `seq` if it is available. The cache is tried first, because the store reads
   * thousands of messages at a time.
   */
  messageAt(seq: number): Message | undefined {
    const [message] = this.#recent.after(seq - 1) ?? this.#log.read(seq - 1, 1, Infinity);
    return message?.seq === seq ? message : undefined;
  }

  /** Adds committed messages for these members. */
  add(messages: readonly Message[], members: Iterable<Member>, now: Millis): void {
    this.#recent.add(messages);
    const before = Math.min(this.#gapMs, 2 * BUSY_GAP_MS);
    const gapMs = (now - this.#addedAt) / Math.ceil(messages.length / BATCH_MESSAGES);
    this.#gapMs = before + (gapMs - before) / GAPS_AVERAGED;
    this.#addedAt = now;
    let count = 0;
    for (const member of members) {
      this.wake(member);
      count++;
    }
    this.#members = Math.max(1, count);
  }

  /** Schedules a member that may need older messages, or has room in its window. */
  wake(member: Member): void {
    this.#ready.add(member);
    this.#mayBeUrgent ||= this.#isBehind(member);
  }

  /**
   * Sends pending messages to the members whose turn has come, as far as their windows allow.
   *
   * @param onMissing Called if a member's next messages, up to `last`, are no longer in the store.
   */
  push(now: Millis, onMissing: (member: Member, last: number) => void): void {
    for (const member of this.#ready) {
      const isUrgent = this.#isBehind(member);
      if (isUrgent || now >= this.#nextTurn) {
        this.#ready.delete(member);
        const hasPushed = this.#pushTo(member);
        const last = member.link?.skipTo ?? null;
        if (last !== null) onMissing(member, last);
        if (hasPushed && !isUrgent) {
          this.#usedUntil = Math.max(this.#usedUntil, now) + this.#turnMs;
        }
      } else if (!this.#mayBeUrgent) break;
    }
    this.#mayBeUrgent = false;
  }

  get #turnMs(): Millis {
    const times = this.#gapMs < BUSY_GAP_MS ? this.#busyFactor : 1;
    return times * Math.min(this.#pauseMs, ROUND_MAX_MS / this.#members);
  }

  /** Half a turn early, so that rounding can't keep the last member of a round waiting. */
  get #nextTurn(): Millis {
    return this.#usedUntil - (this.#members - 0.5) * this.#turnMs;
  }

  #isBehind({ link }: Member): boolean {
    if (link === null) return false;
    const { messages, bytes } = this.#window;
    return this.lastSeq - link.sent > messages / 2 ||
      this.#recent.bytesAfter(link.sent) > bytes / 2;
  }

  /** Returns whether there was anything to send. */
  #pushTo({ link }: Member): boolean {
    if (link === null) return false; // Closed in the meantime.
    const source = { log: this.#log, recent: this.#recent };
    const { sent } = link;
    for (let page; (page = link.next(source, this.#window)) !== null;) {
      this.#outbox.deliver(link.link, page);
    }
    return link.sent !== sent;
  }
}
