/**
 * A log of messages that readers consume independently, as server-sent events.
 *
 * A new reader gets all retained messages, and then the new ones. Each message is stored once and a
 * reader is only a position, so a slow reader costs no memory. A reader that stalls is dropped; a
 * browser then reconnects and resumes from its last event ID.
 */

import type { Millis } from "../../base/process.ts";

export interface LiveFeedOptions {
  /**
   * A reader that leaves pending data unread for this long is dropped.
   *
   * @default {10000}
   */
  readonly stallMs?: Millis;
}

/** How long a browser waits before reconnecting. */
const RECONNECT_DELAY_MS: Millis = 1000;

/** The chunk size. Small chunks show whether a reader is making progress. */
const CHUNK_BYTES = 65_536;

export class LiveFeed {
  readonly #stallMs: Millis;
  /** Distinguishes this feed's event IDs from those of other feeds. */
  readonly #feedId = crypto.randomUUID().slice(0, 8);
  /** Indexed by ID; null for withdrawn messages. */
  readonly #messages: (Uint8Array<ArrayBuffer> | null)[] = [];
  readonly #readers = new Set<Reader>();
  readonly #firstReader = Promise.withResolvers<void>();
  /** Resolves when a message is published, a reader leaves, or the feed ends. */
  #changed = Promise.withResolvers<void>();
  #hasEnded = false;

  constructor({ stallMs = 10_000 }: LiveFeedOptions = {}) {
    this.#stallMs = stallMs;
  }

  get readerCount(): number {
    return this.#readers.size;
  }

  /** Resolves when the first reader connects; it may have left since. */
  get firstReader(): Promise<void> {
    return this.#firstReader.promise;
  }

  /** Appends a JSON-serializable message, and returns its ID. */
  publish(message: unknown): number {
    const id = this.#messages.length;
    const text = `id: ${this.#feedId}-${id}\ndata: ${JSON.stringify(message)}\n\n`;
    this.#messages.push(new TextEncoder().encode(text));
    this.#wakeWaiters();
    return id;
  }

  /** Withdraws a message, so that readers that haven't received it yet will skip it. */
  withdraw(id: number): void {
    this.#messages[id] = null;
  }

  /** Ends the feed. Readers are closed once they have read everything. */
  end(): void {
    this.#hasEnded = true;
    this.#wakeWaiters();
  }

  /**
   * Opens a reader. The reader resumes after `lastId` if that ID is from this feed, and otherwise
   * starts at the beginning.
   */
  read(lastId: string | null): ReadableStream<Uint8Array<ArrayBuffer>> {
    const reader: Reader = {
      position: this.#positionAfter(lastId),
      unsentBytes: new TextEncoder().encode(`retry: ${RECONNECT_DELAY_MS}\n\n`),
      stallTimer: undefined,
    };
    this.#readers.add(reader);
    this.#firstReader.resolve();
    return new ReadableStream({
      pull: (controller) => this.#pull(reader, controller),
      cancel: () => this.#removeReader(reader),
    });
  }

  /** Called when the reader has consumed its previous chunk. */
  async #pull(reader: Reader, controller: ReadableStreamDefaultController): Promise<void> {
    clearTimeout(reader.stallTimer);
    while (this.#readers.has(reader) && !this.#loadNextMessage(reader)) {
      if (this.#hasEnded) {
        this.#removeReader(reader);
        controller.close();
        return;
      }
      await this.#changed.promise;
    }
    if (!this.#readers.has(reader)) return;
    controller.enqueue(reader.unsentBytes.slice(0, CHUNK_BYTES));
    reader.unsentBytes = reader.unsentBytes.subarray(CHUNK_BYTES);
    reader.stallTimer = setTimeout(() => {
      this.#removeReader(reader);
      controller.error(new Error("The reader has stalled"));
    }, this.#stallMs);
  }

  /**
   * Loads the reader's next message, unless the current one is only partly sent. Returns false if
   * there is nothing to send.
   */
  #loadNextMessage(reader: Reader): boolean {
    while (reader.unsentBytes.length === 0 && reader.position < this.#messages.length) {
      reader.unsentBytes = this.#messages[reader.position++] ?? reader.unsentBytes;
    }
    return reader.unsentBytes.length > 0;
  }

  #removeReader(reader: Reader): void {
    if (!this.#readers.delete(reader)) return;
    clearTimeout(reader.stallTimer);
    this.#wakeWaiters();
  }

  #wakeWaiters(): void {
    this.#changed.resolve();
    this.#changed = Promise.withResolvers();
  }

  #positionAfter(lastId: string | null): number {
    const [, feedId, digits] = /^([0-9a-f]+)-(\d{1,15})$/.exec(lastId ?? "") ?? [];
    return feedId === this.#feedId ? Math.min(Number(digits) + 1, this.#messages.length) : 0;
  }
}

interface Reader {
  /** The ID of the next message. */
  position: number;
  /** The unsent part of the current message. */
  unsentBytes: Uint8Array<ArrayBuffer>;
  stallTimer: ReturnType<typeof setTimeout> | undefined;
}
