/**
 * Messages that were read from a store, for members that are far behind. Those that are equally far
 * get the same pages, which are read and encoded once.
 *
 * @module
 */

import type { Message } from "./messages.ts";
import { type Page, pagesOf } from "./recent_messages.ts";

/** A page has at most this many messages. */
const PAGE_MESSAGES = 256;

/** How much to read at once: what a member's window takes. */
export const LOAD_MESSAGES = 4096;
export const LOAD_BYTES = 1024 * 1024;

/** How much to keep: several such loads. */
const KEPT_PAGES = 128;
const KEPT_BYTES = 8 * 1024 * 1024;

/** The latest reads. */
export class LoadedMessages {
  /** In the order in which they were read. */
  readonly #pages: Page[] = [];
  #bytes = 0;

  /** Keeps the first of these messages, which have no gaps: as many as are read at once. */
  add(messages: readonly Message[]): void {
    for (const page of pagesOf(upTo(messages, 0, LOAD_MESSAGES, LOAD_BYTES), PAGE_MESSAGES)) {
      this.#pages.push(page);
      this.#bytes += page.bytes;
    }
    while (this.#pages.length > KEPT_PAGES || this.#bytes > KEPT_BYTES) {
      this.#bytes -= this.#pages.shift()!.bytes;
    }
  }

  /** Some messages above a number, within both limits, but at least one; null if the next one isn't
   * here. */
  after(seq: number, maxMessages: number, maxBytes: number): readonly Message[] | null {
    const page = this.#pages.findLast(({ messages }) =>
      messages[0]!.seq <= seq + 1 && seq < messages.at(-1)!.seq
    );
    if (page === undefined) return null;
    const { messages, bytes } = page;
    const isWhole = messages[0]!.seq === seq + 1 && messages.length <= maxMessages &&
      bytes <= maxBytes;
    return isWhole ? messages : upTo(messages, seq, maxMessages, maxBytes);
  }
}

/** The messages above a number, within both limits, but at least one if there is any. */
export function upTo(
  source: Iterable<Message>,
  after: number,
  maxMessages: number,
  maxBytes: number,
): Message[] {
  const messages: Message[] = [];
  let bytes = 0;
  for (const message of source) {
    if (message.seq <= after) continue;
    bytes += message.payload.length;
    if (messages.length > 0 && (messages.length >= maxMessages || bytes > maxBytes)) break;
    messages.push(message);
  }
  return messages;
}
