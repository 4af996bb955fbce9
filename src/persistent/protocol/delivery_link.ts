/**
 * The coordinator's side of one delivery connection: a sliding window of messages that have been
 * sent but not yet acknowledged.
 */

import { PERSISTENT_COVERAGE_POINTS } from "./coverage.ts";
import type { MessageLog } from "./message_log.ts";
import type { Message } from "./messages.ts";
import type { RecentMessages } from "./recent_messages.ts";

/** The limit on the data in flight to one member. */
export interface WindowLimits {
  readonly messages: number;
  /** Payload bytes. A larger message is sent on its own. */
  readonly bytes: number;
}

/** Where a link reads its messages. */
export interface MessageSource {
  readonly log: MessageLog;
  readonly recent: RecentMessages;
}

export class DeliveryLink {
  /** The connection ID that the host assigned. */
  readonly linkId: number;
  /** The member's session. */
  readonly session: string;
  /** All messages up to this one have been sent or skipped. Never below `#acknowledgedUpTo`. */
  #sentUpTo: number;
  #acknowledgedUpTo: number;
  /** The pages in flight. A partly acknowledged page counts in full. */
  readonly #inFlightPages: { readonly last: number; readonly bytes: number }[] = [];
  #inFlightBytes = 0;
  #missingUpTo: number | null = null;

  constructor(linkId: number, session: string, position: number) {
    this.linkId = linkId;
    this.session = session;
    this.#sentUpTo = this.#acknowledgedUpTo = position;
  }

  /** All messages up to this one have been sent or skipped. */
  get sentUpTo(): number {
    return this.#sentUpTo;
  }

  /** The number of messages in flight. */
  get inFlightCount(): number {
    return this.#sentUpTo - this.#acknowledgedUpTo;
  }

  /**
   * If the store has lost the next messages and all earlier ones are acknowledged, the sequence
   * number of the last lost message. Otherwise null.
   */
  get skipTo(): number | null {
    return this.inFlightCount === 0 ? this.#missingUpTo : null;
  }

  /**
   * Returns the next messages to send and marks them as sent. Returns null if there is nothing to
   * send or the window is full.
   */
  takeNextPage({ log, recent }: MessageSource, window: WindowLimits): readonly Message[] | null {
    this.#missingUpTo = null;
    if (this.#sentUpTo >= recent.lastSeq) return null;
    const availableMessages = window.messages - this.inFlightCount;
    const availableBytes = window.bytes - this.#inFlightBytes;
    if (availableMessages <= 0 || availableBytes <= 0) {
      PERSISTENT_COVERAGE_POINTS.windowFull.hit();
      return null;
    }
    let page = recent.messagesAfter(this.#sentUpTo);
    if (page === null) {
      PERSISTENT_COVERAGE_POINTS.readFromStore.hit();
      page = log.read(this.#sentUpTo, window.messages, window.bytes);
      this.#missingUpTo = findGapEnd(this.#sentUpTo + 1, page, log);
      if (this.#missingUpTo !== null) return null;
    }
    // Members share pages, and each page is encoded once. So don't split a page that will fit the
    // window later.
    if (page.length > window.messages) page = page.slice(0, window.messages);
    const pageBytes = payloadBytes(page);
    const fits = page.length <= availableMessages && pageBytes <= availableBytes;
    if (page.length === 0 || (!fits && this.inFlightCount > 0)) return null;
    this.#markSent(page, pageBytes);
    return page;
  }

  /**
   * Records a cumulative acknowledgement, which may cover messages sent on an earlier connection.
   * Returns false if message `seq` doesn't exist.
   */
  acknowledge(seq: number, lastSeq: number): boolean {
    if (seq > lastSeq) return false;
    this.#sentUpTo = Math.max(this.#sentUpTo, seq);
    this.#acknowledgedUpTo = Math.max(this.#acknowledgedUpTo, seq);
    while (this.#inFlightPages.length > 0 && this.#inFlightPages[0]!.last <= seq) {
      this.#inFlightBytes -= this.#inFlightPages.shift()!.bytes;
    }
    return true;
  }

  #markSent(page: readonly Message[], bytes: number): void {
    this.#sentUpTo = page.at(-1)!.seq;
    this.#inFlightPages.push({ last: this.#sentUpTo, bytes });
    this.#inFlightBytes += bytes;
  }
}

/** Returns the end of the gap if the store no longer has message `seq`, otherwise null. */
function findGapEnd(seq: number, [next]: readonly Message[], log: MessageLog): number | null {
  if (next !== undefined) return next.seq > seq ? next.seq - 1 : null;
  return log.history.deletions.find(({ first, last }) => first <= seq && seq <= last)?.last ?? null;
}

function payloadBytes(messages: readonly Message[]): number {
  let sum = 0;
  for (const { payload } of messages) sum += payload.length;
  return sum;
}
