/**
 * When which members are sent new messages.
 *
 * A lone message goes to all at once. In a steady flow they take turns, and each gets what has gathered
 * since its last one: that is less work for everybody, and on a machine that they share with the
 * coordinator, they don't all want a processor at the same moment. Whoever lacks half a window
 * doesn't wait, or it would fall behind.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import type { Window } from "./delivery_link.ts";
import type { CoordinatorLimits } from "./limits.ts";
import type { CoordinatorOutbox, MessageLog } from "./message_log.ts";
import type { Message } from "./messages.ts";
import { RecentMessages } from "./recent_messages.ts";
import type { Member } from "./roster.ts";

/** The longest that it takes until all members have had a turn, however many they are. */
const ROUND_MAX_MS: Millis = 10;

/** Batches follow each other closely if they are less than this apart, on average over some. */
const BUSY_GAP_MS: Millis = 4;
const GAPS_AVERAGED = 8;

/** A larger batch counts as several: under full load, batches get larger, not more frequent. */
const BATCH_MESSAGES = 64;

/** How much is sent at once, and how often. */
export interface PushOptions {
  /** The most messages in flight to one member: more helps on long paths and with slow disks, fewer
   * saves memory (default: 256). */
  readonly windowMessages?: number;
  /** How far apart the members' turns are, unless a round would take more than ten milliseconds
   * (default: 0). */
  readonly pushPauseMs?: Millis;
  /** How many times as far they are apart while batches follow each other closely, so that senders get
   * more of the coordinator's time (default: 1). */
  readonly busyPauseTimes?: number;
}

/** Pushes messages that are on disk. */
export class Pushes {
  readonly #log: MessageLog;
  readonly #outbox: CoordinatorOutbox;
  readonly #recent: RecentMessages;
  readonly #window: Window;
  readonly #pauseMs: Millis;
  readonly #busyTimes: number;
  /** When the latest batch came, and how far apart they have been of late. */
  #addedAt: Millis = -Infinity;
  #gapMs: Millis = Infinity;
  /** Members that may need a push, in the order of their turns. */
  readonly #ready = new Set<Member>();
  /** Whether any of them may be far behind. */
  #mayHurry = false;
  /** How many members the latest messages were for. */
  #members = 1;
  /** When the turns that have been used would be over, had they been taken one by one. Those of one
   * round may be used in advance. */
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
    this.#busyTimes = busyPauseTimes;
  }

  /** The number of the latest message that may be sent. */
  get lastSeq(): number {
    return this.#recent.lastSeq;
  }

  /** When `push` has something to do. */
  get deadline(): Millis {
    return this.#ready.size > 0 ? this.#nextTurn : Infinity;
  }

  /** The message of a number, if it is at hand. The store is asked last: it reads thousands at once. */
  messageAt(seq: number): Message | undefined {
    const [message] = this.#recent.after(seq - 1) ?? this.#log.read(seq - 1, 1, Infinity);
    return message?.seq === seq ? message : undefined;
  }

  /** Adds messages that are on disk, for these members. */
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

  /** This member may need older messages, or has room for more. */
  wake(member: Member): void {
    this.#ready.add(member);
    this.#mayHurry ||= this.#isBehind(member);
  }

  /** Sends what members lack and have room for, as far as their turns have come.
   *
   * @param onMissing A member's next messages, up to `last`, are no longer in the store. */
  push(now: Millis, onMissing: (member: Member, last: number) => void): void {
    for (const member of this.#ready) {
      const isHurried = this.#isBehind(member);
      if (isHurried || now >= this.#nextTurn) {
        this.#ready.delete(member);
        const hasPushed = this.#pushTo(member);
        const last = member.link?.skipTo ?? null;
        if (last !== null) onMissing(member, last);
        if (hasPushed && !isHurried) {
          this.#usedUntil = Math.max(this.#usedUntil, now) + this.#turnMs;
        }
      } else if (!this.#mayHurry) break;
    }
    this.#mayHurry = false;
  }

  get #turnMs(): Millis {
    const times = this.#gapMs < BUSY_GAP_MS ? this.#busyTimes : 1;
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
