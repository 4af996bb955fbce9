/** The recent lines of a chat, kept for joiners and for members that were cut off. */

import type { ChatNews, ChatState, SentLine } from "./chat_messages.ts";

/**
 * The limits of a transcript.
 *
 * Trade-off: higher limits cover a longer absence, and lower ones send less to each joiner.
 */
const MAX_LINES = 1000;
const MAX_CHARACTERS = 256 * 1024;

/** The lines that a process missed. */
export interface Missed {
  readonly lines: readonly SentLine[];
  /** The number of earlier missed lines that are no longer kept. */
  readonly lost: number;
}

/** The latest lines, and the number of lines from each sender. */
export class Transcript {
  #lines: SentLine[] = [];
  #characters = 0;
  /**
   * Entries are never removed: a rejoining member learns from its entry which of its lines the
   * others have.
   */
  readonly #counts = new Map<number, number>();

  /** Returns the number of the sender's delivered lines. */
  countOf(sender: number): number {
    return this.#counts.get(sender) ?? 0;
  }

  /**
   * Appends a line. Returns false for a duplicate, which occurs if a group ended before the sender
   * learned of the delivery.
   */
  append(line: SentLine): boolean {
    if (line.seq <= this.countOf(line.sender)) return false;
    this.#counts.set(line.sender, line.seq);
    this.#lines.push(line);
    this.#characters += line.text.length;
    while (this.#lines.length > MAX_LINES || this.#characters > MAX_CHARACTERS) {
      this.#characters -= this.#lines.shift()!.text.length;
    }
    return true;
  }

  /** Returns the sender's retained lines after its first `count`. */
  linesAfter(sender: number, count: number): readonly SentLine[] {
    return this.#lines.filter((line) => line.sender === sender && line.seq > count);
  }

  get state(): ChatState {
    return { lines: this.#lines, counts: this.#counts };
  }

  /** Merges a transferred state, and returns the lines that were new. */
  restore({ lines, counts }: ChatState): Missed {
    let count = 0;
    for (const [sender, sentCount] of counts) {
      count += Math.max(0, sentCount - this.countOf(sender));
    }
    const missed = lines.filter((line) => this.append(line));
    for (const [sender, sentCount] of counts) {
      this.#counts.set(sender, Math.max(sentCount, this.countOf(sender)));
    }
    return { lines: missed, lost: Math.max(0, count - missed.length) };
  }
}

export function toLineEvent(type: "deliver" | "earlier", { name, seq, text }: SentLine): ChatNews {
  return { type, sender: name, seq, text };
}
