/**
 * Decides when a program is lagging, and when it reads too slowly to stay in the group.
 *
 * A program with a large backlog applies backpressure: the whole group waits for it. The exception
 * is a joiner that is still reading its catch-up (the snapshot and the log). The group doesn't wait
 * for a joiner, which fails instead if its backlog exceeds a limit. A durable group doesn't wait for
 * a minority of its programs either.
 */

import type { Millis } from "../../base/process.ts";

/**
 * A program whose backlog exceeds this size counts as lagging until it has read the whole backlog.
 */
const BACKPRESSURE_THRESHOLD_BYTES = 16 * 2 ** 20;

/** How far a joiner's backlog may exceed its initial catch-up. */
const CATCH_UP_SLACK_BYTES = 256 * 2 ** 20;

/** A program that blocks the group fails if it reads nothing for this long. */
const READ_TIMEOUT_MS = 60_000;

/** A program with at most this backlog has caught up. In a busy group, a backlog is rarely empty. */
const MAX_CAUGHT_UP_BACKLOG_BYTES = 2 ** 20;

/** The sizes of the events for a program. */
export interface OutputProgress {
  readonly totalBytes: number;
  readonly readBytes: number;
  /** Zero once the program has closed its input. */
  readonly unreadBytes: number;
}

export class ProgramBacklog {
  readonly #output: OutputProgress;
  readonly #slackBytes: number;
  #markOffset = 0;
  #isLagging = false;
  #isTooSlow = false;
  /** The catch-up's offset in the output, and its size (Infinity until it is complete). */
  #catchUp: { readonly from: number; sizeBytes: number } | null = null;
  #deadline: Millis = Infinity;
  /** What the program had read when the deadline was set. */
  #earlierReadBytes = 0;

  /** Whether the group goes on while this program lags, so that it has no deadline. */
  isFedFromDisk = false;

  constructor(output: OutputProgress, slackBytes = CATCH_UP_SLACK_BYTES) {
    this.#output = output;
    this.#slackBytes = slackBytes;
  }

  /** When a program that blocks the group must have read more; otherwise Infinity. */
  get deadline(): Millis {
    return this.#deadline;
  }

  get isTooSlow(): boolean {
    return this.#isTooSlow;
  }

  get isNearlyEmpty(): boolean {
    return this.#output.unreadBytes <= MAX_CAUGHT_UP_BACKLOG_BYTES;
  }

  get markOffset(): number {
    return this.#markOffset;
  }

  /** Whether the program has read all events before the latest {@linkcode mark}. */
  get hasReadMark(): boolean {
    return this.#output.readBytes >= this.#markOffset;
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
    this.#catchUp = { from: this.#output.totalBytes, sizeBytes: Infinity };
    this.#deadline = Infinity;
  }

  /**
   * Called when the member is in a view. Records the size of the catch-up, which bounds the backlog
   * from now on.
   */
  limitCatchUp(): void {
    if (this.#catchUp?.sizeBytes !== Infinity) return;
    this.#catchUp.sizeBytes = this.#output.totalBytes - this.#catchUp.from;
  }

  /** Called when the program has caught up: the group waits for it from now on. */
  endCatchUp(): void {
    this.#catchUp = null;
  }

  /** Marks the end of the events so far. */
  mark(): void {
    this.#markOffset = this.#output.totalBytes;
  }

  /**
   * Must be called when the backlog has changed, and at the deadline. Returns why the program is too
   * slow, or null. The host then discards the backlog, and leaves the group.
   */
  update(now: Millis): string | null {
    const { unreadBytes, readBytes } = this.#output;
    this.#isLagging = !this.#isTooSlow &&
      unreadBytes > (this.#isLagging ? 0 : BACKPRESSURE_THRESHOLD_BYTES);
    if (this.#catchUp !== null) {
      if (unreadBytes <= this.#catchUp.sizeBytes + this.#slackBytes) return null;
      const slackMib = this.#slackBytes / 2 ** 20;
      return this.#fail(
        "the program can't catch up: it reads more slowly than the group writes, and has fallen a " +
          `further ${slackMib} MiB behind since it joined; make it read faster, ` +
          "or start it when the group is less busy",
      );
    }
    const isDue = now >= this.#deadline;
    if (!this.#isLagging || this.isFedFromDisk) this.#deadline = Infinity;
    else if (isDue && readBytes <= this.#earlierReadBytes) {
      const seconds = READ_TIMEOUT_MS / 1000;
      return this.#fail(
        `the program hasn't read its input for ${seconds} s and is blocking the group`,
      );
    } else if (isDue || this.#deadline === Infinity) {
      this.#deadline = now + READ_TIMEOUT_MS;
      this.#earlierReadBytes = readBytes;
    }
    return null;
  }

  #fail(reason: string): string {
    this.#isTooSlow = true;
    this.#isLagging = false;
    this.#catchUp = null;
    this.#deadline = Infinity;
    return reason;
  }
}
