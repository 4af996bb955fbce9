/**
 * A cache of the latest messages, in pages that all members share. Members that keep up are served
 * without reading the store.
 */

import { assert } from "../../base/assert.ts";
import { PERSISTENT_COVERAGE_POINTS } from "./coverage.ts";
import type { CoordinatorLimits } from "./limits.ts";
import type { Message } from "./messages.ts";

/** The maximum payload size of a page, unless a single message is larger. */
const MAX_PAGE_BYTES = 128 * 1024;

const MAX_CACHED_BYTES = 4 * 1024 * 1024;

/** Consecutive messages that are cached and sent together. */
export interface Page {
  readonly messages: readonly Message[];
  /** The total payload size. */
  readonly bytes: number;
}

/** Splits messages into pages of at most `pageMessages`. */
export function splitIntoPages(messages: readonly Message[], pageMessages: number): Page[] {
  const pages: Page[] = [];
  let bytes = 0;
  let start = 0;
  for (let i = 0; i < messages.length; i++) {
    const payloadBytes = messages[i]!.payload.length;
    if (i > start && (i - start >= pageMessages || bytes + payloadBytes > MAX_PAGE_BYTES)) {
      pages.push({ messages: messages.slice(start, i), bytes });
      start = i;
      bytes = 0;
    }
    bytes += payloadBytes;
  }
  if (start < messages.length) pages.push({ messages: messages.slice(start), bytes });
  return pages;
}

export class RecentMessages {
  /**
   * Consecutive pages. Those below `#firstPageIndex` have been evicted; the array is compacted
   * periodically.
   */
  #pages: Page[] = [];
  #firstPageIndex = 0;
  #messageCount = 0;
  #bytes = 0;
  #lastSeq: number;
  readonly #limits: CoordinatorLimits;

  /** @param lastSeq The latest sequence number in the store. */
  constructor(lastSeq: number, limits: CoordinatorLimits) {
    this.#limits = limits;
    this.#lastSeq = lastSeq;
  }

  /** The latest sequence number that may be sent. */
  get lastSeq(): number {
    return this.#lastSeq;
  }

  /** Adds committed messages. */
  add(messages: readonly Message[]): void {
    for (const page of splitIntoPages(messages, this.#limits.pageMessages)) {
      assert(page.messages[0]!.seq > this.#lastSeq, "a committed sequence number isn't reused");
      this.#pages.push(page);
      this.#messageCount += page.messages.length;
      this.#bytes += page.bytes;
      this.#lastSeq = page.messages.at(-1)!.seq;
    }
    this.#evict();
  }

  /**
   * Returns the rest of the page after `seq`, or null if the messages must be read from the store.
   */
  messagesAfter(seq: number): readonly Message[] | null {
    const page = this.#findPage(seq + 1);
    if (page === null) return null;
    const firstSeq = page.messages[0]!.seq;
    return firstSeq === seq + 1 ? page.messages : page.messages.slice(seq + 1 - firstSeq);
  }

  /**
   * Estimates the payload size of the messages after `seq` from the average size in the cache.
   * Returns Infinity if the next message isn't cached.
   */
  bytesAfter(seq: number): number {
    const count = this.#lastSeq - seq;
    return count > this.#messageCount
      ? Infinity
      : count && count * this.#bytes / this.#messageCount;
  }

  #evict(): void {
    while (this.#messageCount > this.#limits.cachedMessages || this.#bytes > MAX_CACHED_BYTES) {
      PERSISTENT_COVERAGE_POINTS.cacheEvicted.hit();
      const { messages, bytes } = this.#pages[this.#firstPageIndex++]!;
      this.#messageCount -= messages.length;
      this.#bytes -= bytes;
    }
    if (this.#firstPageIndex > this.#pages.length / 2) {
      this.#pages = this.#pages.slice(this.#firstPageIndex);
      this.#firstPageIndex = 0;
    }
  }

  /** Finds the page that contains `seq` by binary search. */
  #findPage(seq: number): Page | null {
    let low = this.#firstPageIndex;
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
