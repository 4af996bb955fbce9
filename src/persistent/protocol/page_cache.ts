/**
 * A cache of messages read from the store, for members that are far behind. Members at the same
 * position share pages, which are read and encoded once.
 */

import type { Message } from "./messages.ts";
import { type Page, splitIntoPages } from "./recent_messages.ts";

const MAX_PAGE_MESSAGES = 256;

/** The size of one read: a full window. */
export const MAX_LOAD_MESSAGES = 4096;
export const MAX_LOAD_BYTES = 1024 * 1024;

/** The cache's capacity: several reads. */
const MAX_CACHED_PAGES = 128;
const MAX_CACHED_BYTES = 8 * 1024 * 1024;

export class PageCache {
  /** The cached pages, in the order in which they were read. */
  readonly #pages: Page[] = [];
  #bytes = 0;

  /**
   * Caches a prefix of `messages`, up to the size of one read. The messages must be consecutive.
   */
  add(messages: readonly Message[]): void {
    for (
      const page of splitIntoPages(
        takeMessages(messages, 0, MAX_LOAD_MESSAGES, MAX_LOAD_BYTES),
        MAX_PAGE_MESSAGES,
      )
    ) {
      this.#pages.push(page);
      this.#bytes += page.bytes;
    }
    while (this.#pages.length > MAX_CACHED_PAGES || this.#bytes > MAX_CACHED_BYTES) {
      this.#bytes -= this.#pages.shift()!.bytes;
    }
  }

  /**
   * Returns messages after `seq` within both limits, but at least one. Returns null if the next
   * message isn't cached.
   */
  messagesAfter(seq: number, maxMessages: number, maxBytes: number): readonly Message[] | null {
    const page = this.#pages.findLast(({ messages }) =>
      messages[0]!.seq <= seq + 1 && seq < messages.at(-1)!.seq
    );
    if (page === undefined) return null;
    const { messages, bytes } = page;
    const isWholePage = messages[0]!.seq === seq + 1 && messages.length <= maxMessages &&
      bytes <= maxBytes;
    return isWholePage ? messages : takeMessages(messages, seq, maxMessages, maxBytes);
  }
}

/** Returns the messages after `after` within both limits, but at least one if any exists. */
export function takeMessages(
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
