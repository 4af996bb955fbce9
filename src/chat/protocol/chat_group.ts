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
 * The limits of a transcript.
 *
 * Trade-off: higher limits cover a longer absence, and lower ones send less to each joiner.
 */
const MAX_TRANSCRIPT_LINES = 1000;
const MAX_TRANSCRIPT_CHARACTERS = 256 * 1024;

/** How long a joiner waits for the next part of the transcript. */
const STATE_TIMEOUT_MS: Millis = 5000;

/** The number of earlier lines that a joiner shows. */
const MAX_EARLIER_LINES = 30;

const MAX_QUEUED_LINES = 1000;

export interface ChatGroupOptions
  extends Pick<NamedGroupOptions, "self" | "listId" | "kind" | "fragmentBytes" | "random"> {
  readonly codec: ChatCodec;
}

/** Sends datagrams and reports events. The methods must not call back into the chat. */
export interface ChatOutbox extends NamedGroupOutbox {
  onEvent(event: ChatGroupEvent): void;
}

/** One process's part in a chat. */
export class ChatGroup extends NamedGroup {
  readonly #codec: ChatCodec;

  constructor({ codec, ...options }: ChatGroupOptions, outbox: ChatOutbox, now: Millis) {
    super(
      {
        ...options,
        noun: "chat",
        order: "lamport",
        preventsSplitBrain: false, // Nothing is lost if two chats merge.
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
  readonly #self: number;
  readonly #codec: ChatCodec;
  readonly #outbox: Pick<ChatOutbox, "onEvent">;
  readonly #transcript = new Transcript();
  #hasJoined = false;
  /** The events for missed lines, which are held back until the view has been reported. */
  #missedEvents: readonly ChatGroupEvent[] = [];

  /**
   * Two chats can always merge: members resend their lines, and nothing depends on the transcript.
   */
  readonly hasHistory = false;

  constructor(self: number, codec: ChatCodec, outbox: Pick<ChatOutbox, "onEvent">) {
    this.#self = self;
    this.#codec = codec;
    this.#outbox = outbox;
  }

  deliver({ id, name }: Member, payload: Uint8Array): number {
    const line = this.#codec.decodeLine(payload);
    if (line === null) return 0;
    const sentLine = { ...line, sender: id, name };
    if (this.#transcript.append(sentLine)) this.#outbox.onEvent(toLineEvent("deliver", sentLine));
    return line.seq;
  }

  saveState(): Uint8Array {
    return this.#codec.encodeState(this.#transcript.state);
  }

  restoreState(bytes: Uint8Array): RestoreResult | null {
    const state = this.#codec.decodeState(bytes);
    if (state === null) return null;
    const ownMessageCount = state.counts.get(this.#self) ?? 0;
    const toResend = this.#transcript.linesAfter(this.#self, ownMessageCount)
      .map((line) => this.#codec.encodeLine(line));
    const { lines, lostCount } = this.#transcript.restore(state);
    if (!this.#hasJoined) {
      this.#missedEvents = lines.slice(-MAX_EARLIER_LINES).map((line) =>
        toLineEvent("earlier", line)
      );
      return { ownMessageCount, toResend };
    }
    const reason = `${lostCount} lines that you missed are no longer available`;
    this.#missedEvents = [
      ...lostCount === 0 ? [] : [{ type: "warning", reason } as const],
      ...lines.map((line) => toLineEvent("deliver", line)),
    ];
    return { ownMessageCount, toResend };
  }

  describeUnmerged(): never {
    throw new Error("A chat has no history");
  }

  onEvent(event: NamedGroupEvent): void {
    this.#outbox.onEvent(event);
    if (event.type !== "view") return;
    this.#hasJoined = true;
    const missed = this.#missedEvents;
    this.#missedEvents = [];
    for (const missedEvent of missed) this.#outbox.onEvent(missedEvent);
  }
}

interface MissedLines {
  readonly lines: readonly SentLine[];
  /** The number of earlier missed lines that are no longer kept. */
  readonly lostCount: number;
}

/** The recent lines of a chat, for joiners and rejoining members, with a count per sender. */
class Transcript {
  #lines: SentLine[] = [];
  #characterCount = 0;
  /**
   * Entries are never removed: a rejoining member learns from its entry which of its lines the
   * others have.
   */
  readonly #deliveredCounts = new Map<number, number>();

  /** Returns the number of the sender's delivered lines. */
  deliveredCount(sender: number): number {
    return this.#deliveredCounts.get(sender) ?? 0;
  }

  /**
   * Appends a line. Returns false for a duplicate, which occurs if a group ended before the sender
   * learned of the delivery.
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

  /** Returns the sender's retained lines after its first `count`. */
  linesAfter(sender: number, count: number): readonly SentLine[] {
    return this.#lines.filter((line) => line.sender === sender && line.seq > count);
  }

  get state(): ChatState {
    return { lines: this.#lines, counts: this.#deliveredCounts };
  }

  /** Merges a transferred state, and returns the lines that were new. */
  restore({ lines, counts }: ChatState): MissedLines {
    let count = 0;
    for (const [sender, sentCount] of counts) {
      count += Math.max(0, sentCount - this.deliveredCount(sender));
    }
    const missed = lines.filter((line) => this.append(line));
    for (const [sender, sentCount] of counts) {
      this.#deliveredCounts.set(sender, Math.max(sentCount, this.deliveredCount(sender)));
    }
    return { lines: missed, lostCount: Math.max(0, count - missed.length) };
  }
}

function toLineEvent(type: "deliver" | "earlier", { name, seq, text }: SentLine): ChatGroupEvent {
  return { type, sender: name, seq, text };
}
