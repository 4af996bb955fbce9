/** A chat: a named group whose messages are lines of text, in Lamport's total order. */

import type { Millis } from "../../base/process.ts";
import type { Application, RestoreResult } from "../../multicast/protocol/discovery/application.ts";
import { NamedGroup } from "../../multicast/protocol/discovery/named_group.ts";
import type { NamedGroupEvent } from "../../multicast/protocol/discovery/named_group_events.ts";
import type {
  NamedGroupOptions,
  NamedGroupOutbox,
} from "../../multicast/protocol/discovery/named_group_options.ts";
import type { Member } from "../../multicast/protocol/views/view.ts";
import type { ChatCodec, ChatGroupEvent, ChatState, SentLine } from "./chat_messages.ts";

/**
 * The size limits of a transcript.
 *
 * Higher limits let a member catch up after a longer absence, but make the state transfer to each
 * joiner larger.
 */
const MAX_TRANSCRIPT_LINES = 1000;
const MAX_TRANSCRIPT_CHARACTERS = 256 * 1024;

/** How long a joiner waits for the next part of the transcript. */
const STATE_TIMEOUT_MS: Millis = 5000;

/** The maximum number of lines from before the join that a joiner displays. */
const MAX_EARLIER_LINES = 30;

const MAX_QUEUED_LINES = 1000;

const SPLIT_REASON =
  "there were two chats, and the other one continues; run the command again to join it";

export interface ChatGroupOptions extends
  Pick<
    NamedGroupOptions,
    "self" | "listId" | "kind" | "fragmentBytes" | "random" | "onTrace" | "isWatched"
  > {
  readonly codec: ChatCodec;
}

/** Sends datagrams and reports events. The methods must not call back into the chat. */
export interface ChatOutbox extends NamedGroupOutbox {
  onEvent(event: ChatGroupEvent): void;
}

/** One process's protocol state in a chat. */
export class ChatGroup extends NamedGroup {
  readonly #codec: ChatCodec;

  constructor({ codec, ...options }: ChatGroupOptions, outbox: ChatOutbox, now: Millis) {
    super(
      {
        ...options,
        noun: "chat",
        order: "lamport",
        stateTimeoutMs: STATE_TIMEOUT_MS,
        maxQueuedMessages: MAX_QUEUED_LINES,
      },
      new ChatApplication(options.self.id, codec, outbox),
      outbox,
      now,
    );
    this.#codec = codec;
  }

  /**
   * Queues a line for multicast.
   *
   * @throws {RangeError} The line is too long, or the queue is full.
   * @throws {Error} This process is leaving.
   */
  sendLine(text: string): void {
    this.multicast(this.#codec.encodeLine({ seq: this.sentCount + 1, text }));
  }
}

/** The chat's replicated state: its transcript. */
class ChatApplication implements Application {
  readonly #selfId: number;
  readonly #codec: ChatCodec;
  readonly #outbox: Pick<ChatOutbox, "onEvent">;
  #transcript = new Transcript();
  #hasJoined = false;
  /** Whether the user has seen lines that the chat lacks. If so, no more are shown. */
  #hasConflict = false;
  /** The events for missed lines, which are held back until the view has been reported. */
  #missedEvents: readonly ChatGroupEvent[] = [];

  constructor(selfId: number, codec: ChatCodec, outbox: Pick<ChatOutbox, "onEvent">) {
    this.#selfId = selfId;
    this.#codec = codec;
    this.#outbox = outbox;
  }

  get hasHistory(): boolean {
    return this.#transcript.state.counts.size > 0;
  }

  deliver({ id, name }: Member, payload: Uint8Array): number {
    const line = this.#codec.decodeLine(payload);
    if (line === null) return 0;
    const sentLine = { ...line, sender: id, name };
    if (this.#transcript.append(sentLine) && !this.#hasConflict) {
      this.#outbox.onEvent(toLineEvent("deliver", sentLine));
    }
    return line.seq;
  }

  saveState(): Uint8Array {
    return this.#codec.encodeState(this.#transcript.state);
  }

  restoreState(bytes: Uint8Array): RestoreResult | null {
    const state = this.#codec.decodeState(bytes);
    if (state === null) return null;
    const ownMessageCount = state.counts.get(this.#selfId) ?? 0;
    if (!this.#transcript.isPrefixOf(state)) {
      this.#hasConflict = true;
      this.#transcript = new Transcript();
      this.#transcript.restore(state); // A joiner may need it before this process has left.
      return { ownMessageCount, conflict: SPLIT_REASON };
    }
    const { lines, lostCount } = this.#transcript.restore(state);
    if (!this.#hasJoined) {
      this.#missedEvents = lines.slice(-MAX_EARLIER_LINES).map((line) =>
        toLineEvent("earlier", line)
      );
      return { ownMessageCount };
    }
    const reason = `${lostCount} lines that you missed are no longer available`;
    this.#missedEvents = [
      ...lostCount === 0 ? [] : [{ type: "warning", reason } as const],
      ...lines.map((line) => toLineEvent("deliver", line)),
    ];
    return { ownMessageCount };
  }

  describeUnmerged(): string {
    this.#hasConflict = true;
    return SPLIT_REASON;
  }

  onEvent(event: NamedGroupEvent): void {
    this.#outbox.onEvent(event);
    if (event.type !== "view") return;
    this.#hasJoined = true;
    const missedEvents = this.#missedEvents;
    this.#missedEvents = [];
    for (const missedEvent of missedEvents) this.#outbox.onEvent(missedEvent);
  }
}

interface MissedLines {
  readonly lines: readonly SentLine[];
  /** The number of older missed lines that the transcript no longer retains. */
  readonly lostCount: number;
}

/**
 * The recent lines of a chat, kept for joiners and rejoining members, and the number of lines
 * delivered from each sender.
 */
class Transcript {
  #lines: SentLine[] = [];
  #characterCount = 0;
  /**
   * The number of delivered lines, by sender ID. Entries are never removed, because a rejoining
   * member needs its entry to learn which of its lines the other members have delivered.
   */
  readonly #deliveredCounts = new Map<number, number>();

  /** Returns the number of the sender's delivered lines. */
  deliveredCount(sender: number): number {
    return this.#deliveredCounts.get(sender) ?? 0;
  }

  /**
   * Appends a line. Returns false for a duplicate, which occurs if a group ended before the sender
   * learned that its line had been delivered.
   */
  append(line: SentLine): boolean {
    if (line.seq <= this.deliveredCount(line.sender)) return false;
    this.#deliveredCounts.set(line.sender, line.seq);
    this.#lines.push(line);
    this.#characterCount += line.text.length;
    while (
      this.#lines.length > MAX_TRANSCRIPT_LINES || this.#characterCount > MAX_TRANSCRIPT_CHARACTERS
    ) {
      this.#characterCount -= this.#lines.shift()!.text.length;
    }
    return true;
  }

  /** Whether the state continues this transcript, as far as both have retained their lines. */
  isPrefixOf({ lines, counts }: ChatState): boolean {
    for (const [sender, count] of this.#deliveredCounts) {
      if (count > (counts.get(sender) ?? 0)) return false;
    }
    const knownCount = lines.filter(({ sender, seq }) => seq <= this.deliveredCount(sender)).length;
    const lastKnown = lines[knownCount - 1];
    const last = this.#lines.at(-1);
    return lastKnown === undefined ||
      (lastKnown.sender === last?.sender && lastKnown.seq === last.seq);
  }

  get state(): ChatState {
    return { lines: this.#lines, counts: this.#deliveredCounts };
  }

  /** Catches up with a transferred state, and returns the lines that were new. */
  restore({ lines, counts }: ChatState): MissedLines {
    let missedCount = 0;
    for (const [sender, sentCount] of counts) {
      missedCount += Math.max(0, sentCount - this.deliveredCount(sender));
    }
    const newLines = lines.filter((line) => this.append(line));
    for (const [sender, sentCount] of counts) {
      this.#deliveredCounts.set(sender, Math.max(sentCount, this.deliveredCount(sender)));
    }
    return { lines: newLines, lostCount: Math.max(0, missedCount - newLines.length) };
  }
}

function toLineEvent(type: "deliver" | "earlier", { name, seq, text }: SentLine): ChatGroupEvent {
  return { type, sender: name, seq, text };
}
