/**
 * Buffers the events that a program hasn't read yet.
 *
 * A program with a large backlog applies backpressure: the whole group waits for it. A joiner that
 * is still catching up doesn't. Its backlog is bounded instead, and it fails if it exceeds the
 * bound.
 */

import type { Writable } from "node:stream";
import { waitAtMost } from "../../os/pause.ts";
import type { Channel } from "./channel.ts";

/** A program whose backlog exceeds this is behind until it has read everything. */
const BEHIND_BYTES = 16 * 2 ** 20;

/** How far a joiner's backlog may exceed its initial catch-up. */
const CATCH_UP_SLACK_BYTES = 256 * 2 ** 20;

/** A program that blocks the group fails if it reads nothing for this long. */
const READ_TIMEOUT_MS = 60_000;

/** How long a program that was too slow gets to read its final events. */
const FINAL_READ_TIMEOUT_MS = 2000;

/**
 * The size of each write. The stream flushes its whole buffer at once and reports no partial
 * progress, so the buffer is kept to about twice this size.
 */
const WRITE_BYTES = 2 ** 18;

/** Callbacks for a program's reading progress. */
export interface ReadListener {
  /** Called when the backlog shrinks outside a call of `flush`. */
  progress(): void;
  /**
   * Called when the program reads too slowly to stay in the group. Its backlog has been discarded.
   */
  tooSlow(reason: string): void;
}

/** Writes a channel's events to the program's stream. */
export class ProgramOutput {
  readonly #stream: Writable;
  readonly #channel: Pick<Channel, "bufferedBytes" | "take">;
  readonly #listener: ReadListener;
  readonly #slackBytes: number;
  /** Output taken from the channel. Each chunk holds whole events. */
  #chunks: Uint8Array[] = [];
  #chunkBytes = 0;
  /** The unwritten part of the current chunk. */
  #rest: Uint8Array = new Uint8Array(0);
  #writtenBytes = 0;
  #markBytes = 0;
  #isBehind = false;
  #isAbandoned = false;
  #isEnded = false;
  /** The catch-up's offset in the output, and its size (Infinity until it is complete). */
  #catchUp: { readonly from: number; sizeBytes: number } | null = null;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(
    stream: Writable,
    channel: Pick<Channel, "bufferedBytes" | "take">,
    listener: ReadListener,
    slackBytes = CATCH_UP_SLACK_BYTES,
  ) {
    this.#stream = stream;
    this.#channel = channel;
    this.#listener = listener;
    this.#slackBytes = slackBytes;
    for (const event of ["drain", "close"]) stream.on(event, () => this.#progress());
  }

  /** The size of the backlog. */
  get unreadBytes(): number {
    return this.#stream.destroyed ? 0 : this.#waitingBytes + this.#stream.writableLength;
  }

  /** The bytes that the program has read so far, including those in the kernel's buffer. */
  get readBytes(): number {
    return this.#writtenBytes - this.#stream.writableLength;
  }

  /** Whether the program has read all events before the latest {@linkcode mark}. */
  get hasReadMark(): boolean {
    return this.readBytes >= this.#markBytes;
  }

  /** Whether the backlog has exceeded 16 MiB, and hasn't been empty since. */
  get isBehind(): boolean {
    return this.#isBehind;
  }

  /** Whether the program is a joiner that the group doesn't wait for. */
  get isCatchingUp(): boolean {
    return this.#catchUp !== null;
  }

  /** Called when the member is outside the group: the following events are its catch-up. */
  beginCatchUp(): void {
    this.#catchUp = { from: this.#totalBytes, sizeBytes: Infinity };
    this.#stopTimer();
  }

  /** Called when the member is in a view: the backlog is bounded from now on. */
  boundCatchUp(): void {
    if (this.#catchUp?.sizeBytes !== Infinity) return;
    this.#catchUp.sizeBytes = this.#totalBytes - this.#catchUp.from;
  }

  /** Called when the program has caught up: the group waits for it from now on. */
  endCatchUp(): void {
    this.#catchUp = null;
  }

  /** Marks the end of the events so far. `progress` is called when the program has read them. */
  mark(): void {
    this.#markBytes = this.#totalBytes;
  }

  /** Must be called between events, to keep the chunks of a large backlog small. */
  collect(): void {
    if (this.#channel.bufferedBytes >= WRITE_BYTES) this.#take();
  }

  /** Writes buffered events, as far as the program's reading allows. */
  flush(): void {
    if (this.#stream.destroyed) this.#discard();
    else while (this.#waitingBytes > 0 && this.#stream.writableLength < WRITE_BYTES) this.#write();
    const { unreadBytes } = this;
    this.#isBehind = !this.#isAbandoned && unreadBytes > (this.#isBehind ? 0 : BEHIND_BYTES);
    if (this.#catchUp !== null) {
      if (unreadBytes <= this.#catchUp.sizeBytes + this.#slackBytes) return;
      return this.#abandon(
        "the program can't catch up: it reads more slowly than the group writes, and has fallen a " +
          `further ${
            this.#slackBytes / 2 ** 20
          } MiB behind since it joined; make it read faster, ` +
          "or start it when the group is less busy",
      );
    }
    if (!this.#isBehind) this.#stopTimer();
    else if (this.#timer === undefined) this.#startReadTimer();
  }

  /**
   * Writes the remaining events. Resolves when the program has read them or closed the stream, or
   * after a short wait if the program was too slow.
   */
  async end(): Promise<void> {
    this.#isEnded = true;
    this.#stopTimer();
    if (this.#stream.destroyed) return;
    while (this.#waitingBytes > 0) this.#write();
    const ended = new Promise<void>((resolve) => this.#stream.end(resolve));
    if (!this.#isAbandoned) return await ended;
    await waitAtMost(FINAL_READ_TIMEOUT_MS, ended);
    this.#stream.destroy();
  }

  get #totalBytes(): number {
    return this.#writtenBytes + this.#waitingBytes;
  }

  get #waitingBytes(): number {
    return this.#rest.length + this.#chunkBytes + this.#channel.bufferedBytes;
  }

  #take(): void {
    const chunk = this.#channel.take();
    this.#chunks.push(chunk);
    this.#chunkBytes += chunk.length;
  }

  #write(): void {
    if (this.#rest.length === 0) {
      if (this.#chunks.length === 0) this.#take();
      this.#rest = this.#chunks.shift()!;
      this.#chunkBytes -= this.#rest.length;
    }
    const piece = this.#rest.subarray(0, WRITE_BYTES);
    this.#rest = this.#rest.subarray(WRITE_BYTES);
    const isBeforeMark = this.#writtenBytes < this.#markBytes;
    this.#writtenBytes += piece.length;
    // "drain" only follows a write that has filled the stream.
    this.#stream.write(piece, isBeforeMark ? () => this.#progress() : undefined);
  }

  #progress(): void {
    if (this.#isEnded) return;
    this.flush();
    this.#listener.progress();
  }

  /** Drops the events that haven't been partly written yet. */
  #discard(): void {
    this.#channel.take();
    this.#chunks = [];
    this.#chunkBytes = 0;
  }

  #startReadTimer(): void {
    const { readBytes } = this;
    this.#timer = setTimeout(() => {
      if (this.readBytes > readBytes) return this.#startReadTimer();
      this.#abandon(
        `the program hasn't read its input for ${
          READ_TIMEOUT_MS / 1000
        } s and is blocking the group`,
      );
    }, READ_TIMEOUT_MS);
  }

  #stopTimer(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  #abandon(reason: string): void {
    this.#isAbandoned = true;
    this.#isBehind = false;
    this.#catchUp = null;
    this.#discard();
    this.#listener.tooSlow(reason);
  }
}
