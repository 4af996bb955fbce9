/** Buffers the events that a program hasn't read yet. */

import type { Writable } from "node:stream";
import { waitAtMost } from "../../os/pause.ts";
import { type OutputProgress, ProgramBacklog } from "../protocol/program_backlog.ts";
import type { Channel } from "./channel.ts";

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
export class ProgramOutput implements OutputProgress {
  readonly #stream: Writable;
  readonly #channel: Pick<Channel, "bufferedBytes" | "takeOutput">;
  readonly #listener: ReadListener;
  /** Output taken from the channel. Each chunk holds whole events. */
  #chunks: Uint8Array[] = [];
  #chunkBytes = 0;
  /** The unwritten part of the current chunk. */
  #chunkTail: Uint8Array = new Uint8Array(0);
  #writtenBytes = 0;
  #isEnded = false;
  #readTimer: ReturnType<typeof setTimeout> | undefined;

  /** `onProgress` is called when the program has read up to its mark. */
  readonly backlog: ProgramBacklog;

  constructor(
    stream: Writable,
    channel: Pick<Channel, "bufferedBytes" | "takeOutput">,
    listener: ReadListener,
    slackBytes?: number,
  ) {
    this.#stream = stream;
    this.#channel = channel;
    this.#listener = listener;
    this.backlog = new ProgramBacklog(this, slackBytes);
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

  get totalBytes(): number {
    return this.#writtenBytes + this.#unwrittenBytes;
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
    this.#checkBacklog();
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
    if (!this.backlog.isTooSlow) return await flushed;
    await waitAtMost(FINAL_READ_TIMEOUT_MS, flushed);
    this.#stream.destroy();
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
    const isBeforeMark = this.#writtenBytes < this.backlog.markOffset;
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

  #checkBacklog(): void {
    const now = performance.now();
    const failure = this.backlog.update(now);
    const { deadline } = this.backlog;
    if (deadline === Infinity) this.#stopReadTimer();
    else {
      this.#readTimer ??= setTimeout(() => {
        this.#readTimer = undefined;
        this.#checkBacklog();
      }, deadline - now);
    }
    if (failure === null) return;
    this.#discard();
    this.#listener.onTooSlow(failure);
  }

  #stopReadTimer(): void {
    clearTimeout(this.#readTimer);
    this.#readTimer = undefined;
  }
}
