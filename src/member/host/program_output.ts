/**
 * The events that a program has yet to read.
 *
 * A program with a large backlog applies backpressure: the whole group waits for it. A joiner that is still
 * catching up doesn't. Its backlog is bounded instead, and it fails if it exceeds the bound.
 *
 * @module
 */

import type { Writable } from "node:stream";
import { waitAtMost } from "../../core/host/pause.ts";
import type { Channel } from "./channel.ts";

/** A program with this backlog is behind, until it has read everything. */
const BEHIND_BYTES = 16 * 2 ** 20;

/** How far a joiner's backlog may exceed the catch-up that it began with. */
const CATCH_UP_SLACK_BYTES = 256 * 2 ** 20;

/** A program that blocks the group fails if it reads nothing for this long, in milliseconds. */
const READS_WITHIN_MS = 60_000;

/** How long a program that was too slow has for reading its last events, in milliseconds. */
const LAST_READ_MS = 2000;

/** The stream has no more than about twice this. It writes all that it has at once, and doesn't tell how much
 * of that has been read. */
const PIECE_BYTES = 2 ** 18;

/** Is told how a program reads. */
export interface Reading {
  /** The backlog has shrunk, outside a call of `flush`. */
  progress(): void;
  /** The program reads too slowly to stay in the group. Its backlog has been discarded. */
  giveUp(reason: string): void;
}

/** The way from a channel to a program. */
export class ProgramOutput {
  readonly #stream: Writable;
  readonly #channel: Pick<Channel, "waitingBytes" | "take">;
  readonly #reading: Reading;
  readonly #slackBytes: number;
  /** Taken from the channel. Each chunk has whole events. */
  #chunks: Uint8Array[] = [];
  #chunkBytes = 0;
  /** What the stream hasn't been given yet of the current chunk. */
  #rest: Uint8Array = new Uint8Array(0);
  #givenBytes = 0;
  #markBytes = 0;
  #isBehind = false;
  #isGivenUp = false;
  #isEnded = false;
  /** Where the catch-up begins in the output, and its size: Infinity until it is complete. */
  #catchUp: { readonly from: number; sizeBytes: number } | null = null;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(
    stream: Writable,
    channel: Pick<Channel, "waitingBytes" | "take">,
    reading: Reading,
    slackBytes = CATCH_UP_SLACK_BYTES,
  ) {
    this.#stream = stream;
    this.#channel = channel;
    this.#reading = reading;
    this.#slackBytes = slackBytes;
    for (const event of ["drain", "close"]) stream.on(event, () => this.#progress());
  }

  /** The backlog. */
  get unreadBytes(): number {
    return this.#stream.destroyed ? 0 : this.#waitingBytes + this.#stream.writableLength;
  }

  /** How much the program has read so far, including what is in the kernel's buffer for it. */
  get readBytes(): number {
    return this.#givenBytes - this.#stream.writableLength;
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

  /** The member is outside the group: the next events are its catch-up. */
  beginCatchUp(): void {
    this.#catchUp = { from: this.#totalBytes, sizeBytes: Infinity };
    this.#stopTimer();
  }

  /** The member is in a view: from here on, the backlog is bounded. */
  boundCatchUp(): void {
    if (this.#catchUp?.sizeBytes !== Infinity) return;
    this.#catchUp.sizeBytes = this.#totalBytes - this.#catchUp.from;
  }

  /** The program has caught up: from here on, the group waits for it. */
  endCatchUp(): void {
    this.#catchUp = null;
  }

  /** Marks the end of the events so far. `progress` is called when the program has read them. */
  mark(): void {
    this.#markBytes = this.#totalBytes;
  }

  /** Call it between events, so that a large backlog consists of small chunks. */
  collect(): void {
    if (this.#channel.waitingBytes >= PIECE_BYTES) this.#take();
  }

  /** Writes what there is, as far as the program reads it. */
  flush(): void {
    if (this.#stream.destroyed) this.#discard();
    else while (this.#waitingBytes > 0 && this.#stream.writableLength < PIECE_BYTES) this.#write();
    const { unreadBytes } = this;
    this.#isBehind = !this.#isGivenUp && unreadBytes > (this.#isBehind ? 0 : BEHIND_BYTES);
    if (this.#catchUp !== null) {
      if (unreadBytes <= this.#catchUp.sizeBytes + this.#slackBytes) return;
      return this.#giveUp(
        "the program can't catch up: it reads more slowly than the group writes, and has fallen a " +
          `further ${
            this.#slackBytes / 2 ** 20
          } MiB behind since it joined; make it read faster, ` +
          "or start it when the group is less busy",
      );
    }
    if (!this.#isBehind) this.#stopTimer();
    else if (this.#timer === undefined) this.#awaitReading();
  }

  /** Writes the rest. Resolves when the program has read everything or can't any more, or shortly after
   * it has been given up. */
  async end(): Promise<void> {
    this.#isEnded = true;
    this.#stopTimer();
    if (this.#stream.destroyed) return;
    while (this.#waitingBytes > 0) this.#write();
    const ended = new Promise<void>((resolve) => this.#stream.end(resolve));
    if (!this.#isGivenUp) return await ended;
    await waitAtMost(LAST_READ_MS, ended);
    this.#stream.destroy();
  }

  get #totalBytes(): number {
    return this.#givenBytes + this.#waitingBytes;
  }

  get #waitingBytes(): number {
    return this.#rest.length + this.#chunkBytes + this.#channel.waitingBytes;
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
    const piece = this.#rest.subarray(0, PIECE_BYTES);
    this.#rest = this.#rest.subarray(PIECE_BYTES);
    const isBeforeMark = this.#givenBytes < this.#markBytes;
    this.#givenBytes += piece.length;
    // "drain" only follows a write that has filled the stream.
    this.#stream.write(piece, isBeforeMark ? () => this.#progress() : undefined);
  }

  #progress(): void {
    if (this.#isEnded) return;
    this.flush();
    this.#reading.progress();
  }

  /** Drops the events of which the program has got nothing yet. */
  #discard(): void {
    this.#channel.take();
    this.#chunks = [];
    this.#chunkBytes = 0;
  }

  #awaitReading(): void {
    const { readBytes } = this;
    this.#timer = setTimeout(() => {
      if (this.readBytes > readBytes) return this.#awaitReading();
      this.#giveUp(
        `the program hasn't read its input for ${
          READS_WITHIN_MS / 1000
        } s and is blocking the group`,
      );
    }, READS_WITHIN_MS);
  }

  #stopTimer(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  #giveUp(reason: string): void {
    this.#isGivenUp = true;
    this.#isBehind = false;
    this.#catchUp = null;
    this.#discard();
    this.#reading.giveUp(reason);
  }
}
