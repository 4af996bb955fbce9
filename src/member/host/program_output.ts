/**
 * Buffers the events that a program hasn't read yet.
 *
 * A program with a large backlog applies backpressure: the whole group waits for it. The exception
 * is a joiner that is still reading its catch-up (the snapshot and the log). The group doesn't wait
 * for a joiner, which fails instead if its backlog exceeds a limit.
 */

import type { Writable } from "node:stream";
import { waitAtMost } from "../../os/pause.ts";
import type { Channel } from "./channel.ts";

/**
 * A program whose backlog exceeds this size counts as lagging until it has read the whole backlog.
 */
const BACKPRESSURE_THRESHOLD_BYTES = 16 * 2 ** 20;

/** How far a joiner's backlog may exceed its initial catch-up. */
const CATCH_UP_SLACK_BYTES = 256 * 2 ** 20;

/** A program that blocks the group fails if it reads nothing for this long. */
const READ_TIMEOUT_MS = 60_000;

/** How long a program that was too slow may take to read its final events. */
const FINAL_READ_TIMEOUT_MS = 2000;

/**
 * The size of each write. The stream flushes its whole buffer in one step and reports no partial
 * progress, so the buffer is limited to about twice this size.
 */
const WRITE_SIZE_BYTES = 2 ** 18;

/** Callbacks for a program's reading progress. */
export interface ReadListener {
  /** Called when the backlog shrinks outside a call of `flush`. */
  onProgress(): void;
  /**
   * Called when the program reads too slowly to stay in the group. Its backlog has been discarded.
   */
  onTooSlow(reason: string): void;
}

/** Writes a channel's events to the program's stream. */
export class ProgramOutput {
  readonly #stream: Writable;
  readonly #channel: Pick<Channel, "bufferedBytes" | "takeOutput">;
  readonly #listener: ReadListener;
  readonly #slackBytes: number;
  /** Output taken from the channel. Each chunk holds whole events. */
  #chunks: Uint8Array[] = [];
  #chunkBytes = 0;
  /** The unwritten part of the current chunk. */
  #chunkTail: Uint8Array = new Uint8Array(0);
  #writtenBytes = 0;
  #markOffset = 0;
  #isLagging = false;
  #isTooSlow = false;
  #isEnded = false;
  /** The catch-up's offset in the output, and its size (Infinity until it is complete). */
  #catchUp: { readonly from: number; sizeBytes: number } | null = null;
  #readTimer: ReturnType<typeof setTimeout> | undefined;

  constructor(
    stream: Writable,
    channel: Pick<Channel, "bufferedBytes" | "takeOutput">,
    listener: ReadListener,
    slackBytes = CATCH_UP_SLACK_BYTES,
  ) {
    this.#stream = stream;
    this.#channel = channel;
    this.#listener = listener;
    this.#slackBytes = slackBytes;
    for (const event of ["drain", "close"]) stream.on(event, () => this.#handleProgress());
  }

  /** The size of the backlog. */
  get unreadBytes(): number {
    return this.#stream.destroyed ? 0 : this.#unwrittenBytes + this.#stream.writableLength;
  }

  /** The bytes that the program has read so far, including those in the kernel's buffer. */
  get readBytes(): number {
    return this.#writtenBytes - this.#stream.writableLength;
  }

  /** Whether the program has read all events before the latest {@linkcode mark}. */
  get hasReadMark(): boolean {
    return this.readBytes >= this.#markOffset;
  }

  /** Whether the backlog has exceeded 16 MiB, and hasn't been empty since. */
  get isLagging(): boolean {
    return this.#isLagging;
  }

  /** Whether the program is a joiner that the group doesn't wait for. */
  get isCatchingUp(): boolean {
    return this.#catchUp !== null;
  }

  /**
   * Called when the member isn't in any view. The events that follow are the program's catch-up.
   */
  startCatchUp(): void {
    this.#catchUp = { from: this.#totalBytes, sizeBytes: Infinity };
    this.#stopReadTimer();
  }

  /**
   * Called when the member is in a view. Records the size of the catch-up, which bounds the backlog
   * from now on.
   */
  limitCatchUp(): void {
    if (this.#catchUp?.sizeBytes !== Infinity) return;
    this.#catchUp.sizeBytes = this.#totalBytes - this.#catchUp.from;
  }

  /** Called when the program has caught up: the group waits for it from now on. */
  endCatchUp(): void {
    this.#catchUp = null;
  }

  /** Marks the end of the events so far. `onProgress` is called when the program has read them. */
  mark(): void {
    this.#markOffset = this.#totalBytes;
  }

  /**
   * Takes the channel's output once it is large enough for a write, to keep chunks small. Must be
   * called between events.
   */
  takeChunkIfFull(): void {
    if (this.#channel.bufferedBytes >= WRITE_SIZE_BYTES) this.#takeChunk();
  }

  /** Writes as many buffered events as the stream accepts. */
  flush(): void {
    if (this.#stream.destroyed) this.#discard();
    else {while (this.#unwrittenBytes > 0 && this.#stream.writableLength < WRITE_SIZE_BYTES) {
        this.#write();
      }}
    const { unreadBytes } = this;
    this.#isLagging = !this.#isTooSlow &&
      unreadBytes > (this.#isLagging ? 0 : BACKPRESSURE_THRESHOLD_BYTES);
    if (this.#catchUp !== null) {
      if (unreadBytes <= this.#catchUp.sizeBytes + this.#slackBytes) return;
      return this.#failAsTooSlow(
        "the program can't catch up: it reads more slowly than the group writes, and has fallen a " +
          `further ${
            this.#slackBytes / 2 ** 20
          } MiB behind since it joined; make it read faster, ` +
          "or start it when the group is less busy",
      );
    }
    if (!this.#isLagging) this.#stopReadTimer();
    else if (this.#readTimer === undefined) this.#startReadTimer();
  }

  /**
   * Writes the remaining events. Resolves when the program has read them or closed the stream, or
   * after a short wait if the program was too slow.
   */
  async end(): Promise<void> {
    this.#isEnded = true;
    this.#stopReadTimer();
    if (this.#stream.destroyed) return;
    while (this.#unwrittenBytes > 0) this.#write();
    const flushed = new Promise<void>((resolve) => this.#stream.end(resolve));
    if (!this.#isTooSlow) return await flushed;
    await waitAtMost(FINAL_READ_TIMEOUT_MS, flushed);
    this.#stream.destroy();
  }

  get #totalBytes(): number {
    return this.#writtenBytes + this.#unwrittenBytes;
  }

  get #unwrittenBytes(): number {
    return this.#chunkTail.length + this.#chunkBytes + this.#channel.bufferedBytes;
  }

  #takeChunk(): void {
    const chunk = this.#channel.takeOutput();
    this.#chunks.push(chunk);
    this.#chunkBytes += chunk.length;
  }

  #write(): void {
    if (this.#chunkTail.length === 0) {
      if (this.#chunks.length === 0) this.#takeChunk();
      this.#chunkTail = this.#chunks.shift()!;
      this.#chunkBytes -= this.#chunkTail.length;
    }
    const piece = this.#chunkTail.subarray(0, WRITE_SIZE_BYTES);
    this.#chunkTail = this.#chunkTail.subarray(WRITE_SIZE_BYTES);
    const isBeforeMark = this.#writtenBytes < this.#markOffset;
    this.#writtenBytes += piece.length;
    // "drain" is only emitted after a write that fills the stream, so progress towards the mark
    // needs a write callback.
    this.#stream.write(piece, isBeforeMark ? () => this.#handleProgress() : undefined);
  }

  #handleProgress(): void {
    if (this.#isEnded) return;
    this.flush();
    this.#listener.onProgress();
  }

  /** Drops all buffered events, except for the rest of a partly written chunk. */
  #discard(): void {
    this.#channel.takeOutput();
    this.#chunks = [];
    this.#chunkBytes = 0;
  }

  #startReadTimer(): void {
    const { readBytes } = this;
    this.#readTimer = setTimeout(() => {
      if (this.readBytes > readBytes) return this.#startReadTimer();
      this.#failAsTooSlow(
        `the program hasn't read its input for ${
          READ_TIMEOUT_MS / 1000
        } s and is blocking the group`,
      );
    }, READ_TIMEOUT_MS);
  }

  #stopReadTimer(): void {
    clearTimeout(this.#readTimer);
    this.#readTimer = undefined;
  }

  #failAsTooSlow(reason: string): void {
    this.#isTooSlow = true;
    this.#isLagging = false;
    this.#catchUp = null;
    this.#discard();
    this.#listener.onTooSlow(reason);
  }
}
