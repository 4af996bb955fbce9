/**
 * The latest messages, in pages that all members share: those that keep up are served without
 * reading the store.
 *
 * @module
 */

import { PERSISTENT_LANDMARKS } from "./landmarks.ts";
import type { CoordinatorLimits } from "./limits.ts";
import type { Message } from "./messages.ts";

/** The most payload bytes, unless a single message has more. */
const PAGE_BYTES = 128 * 1024;

/** The most payload bytes to keep. */
const KEPT_BYTES = 4 * 1024 * 1024;

/** Messages that are kept together. */
export interface Page {
  readonly messages: readonly Message[];
  /** Of their payloads. */
  readonly bytes: number;
}

/** Cuts messages into pages of at most so many. */
export function pagesOf(messages: readonly Message[], pageMessages: number): Page[] {
  const pages: Page[] = [];
  let bytes = 0;
  let begin = 0;
  for (let i = 0; i < messages.length; i++) {
    const { length } = messages[i]!.payload;
    if (i > begin && (i - begin >= pageMessages || bytes + length > PAGE_BYTES)) {
      pages.push({ messages: messages.slice(begin, i), bytes });
      begin = i;
      bytes = 0;
    }
    bytes += length;
  }
  if (begin < messages.length) pages.push({ messages: messages.slice(begin), bytes });
  return pages;
}

/** The latest messages. Older ones are in the store. */
export class RecentMessages {
  /** In order, without gaps. Those below `#begin` are gone; the array is compacted now and then. */
  #pages: Page[] = [];
  #begin = 0;
  #messages = 0;
  #bytes = 0;
  #lastSeq: number;
  readonly #limits: CoordinatorLimits;

  /** @param lastSeq The number of the latest message in the store. */
  constructor(lastSeq: number, limits: CoordinatorLimits) {
    this.#limits = limits;
    this.#lastSeq = lastSeq;
  }

  /** The number of the latest message that may be sent. */
  get lastSeq(): number {
    return this.#lastSeq;
  }

  /** Adds messages that are on disk. */
  add(messages: readonly Message[]): void {
    for (const page of pagesOf(messages, this.#limits.pageMessages)) {
      this.#pages.push(page);
      this.#messages += page.messages.length;
      this.#bytes += page.bytes;
      this.#lastSeq = page.messages.at(-1)!.seq;
    }
    this.#forget();
  }

  /** The messages of a page above a number; null if they must be read from the store. */
  after(seq: number): readonly Message[] | null {
    const page = this.#find(seq + 1);
    if (page === null) return null;
    const first = page.messages[0]!.seq;
    return first === seq + 1 ? page.messages : page.messages.slice(seq + 1 - first);
  }

  /** About how many payload bytes the messages above a number have, if they are as large as those
   * here; Infinity if the next one isn't here. */
  bytesAfter(seq: number): number {
    const count = this.#lastSeq - seq;
    return count > this.#messages ? Infinity : count && count * this.#bytes / this.#messages;
  }

  #forget(): void {
    while (this.#messages > this.#limits.keptMessages || this.#bytes > KEPT_BYTES) {
      PERSISTENT_LANDMARKS.recentForgotten.pass();
      const { messages, bytes } = this.#pages[this.#begin++]!;
      this.#messages -= messages.length;
      this.#bytes -= bytes;
    }
    if (this.#begin > this.#pages.length / 2) {
      this.#pages = this.#pages.slice(this.#begin);
      this.#begin = 0;
    }
  }

  /** Finds a page by bisection. */
  #find(seq: number): Page | null {
    let low = this.#begin;
    let high = this.#pages.length - 1;
    if (low > high || seq < this.#pages[low]!.messages[0]!.seq || seq > this.#lastSeq) return null;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if (this.#pages[middle]!.messages[0]!.seq <= seq) low = middle;
      else high = middle - 1;
    }
    return this.#pages[low]!;
  }
}
