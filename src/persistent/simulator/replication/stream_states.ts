/**
 * What the servers of a replicated store have agreed on, now and at each earlier moment: one that lags
 * answers from the past. Everything is kept as the bytes that a real server would have.
 *
 * @module
 */

import type { Millis } from "../../../core/protocol/process.ts";
import type { Checkpoint, Entry } from "../../protocol/replication/entries.ts";
import type { Bounds, StoredCheckpoint } from "../../protocol/replication/tasks.ts";
import { decodeCheckpoint, decodeEntry, encodeEntry, encodePlain } from "../../wire/stored_data.ts";

/** The stream and the bucket, from some moment on. */
export interface StreamState extends Bounds {
  readonly since: Millis;
  /** Of the checkpoint; 0 if there is none. */
  readonly revision: number;
}

/** All states. */
export class StreamStates {
  readonly #entries: Uint8Array[] = [];
  readonly #checkpoints: Uint8Array[] = [];
  readonly #states: StreamState[] = [{ since: -Infinity, first: 1, last: 0, revision: 0 }];

  get latest(): StreamState {
    return this.#states.at(-1)!;
  }

  /** The state at a moment. */
  at(time: Millis): StreamState {
    return this.#states.findLast(({ since }) => since <= time)!;
  }

  /** Reads an entry; null if that state doesn't have it. */
  entry({ first, last }: StreamState, index: number): Entry | null {
    return index < first || index > last ? null : decodeEntry(this.#entries[index - 1]!);
  }

  /** Reads the checkpoint; null if that state has none. */
  checkpoint({ revision }: StreamState): StoredCheckpoint | null {
    if (revision === 0) return null;
    return { checkpoint: decodeCheckpoint(this.#checkpoints[revision - 1]!), revision };
  }

  append(entry: Entry, now: Millis): void {
    this.#states.push({ ...this.latest, since: now, last: this.#entries.push(encodeEntry(entry)) });
  }

  putCheckpoint(checkpoint: Checkpoint, now: Millis): void {
    const revision = this.#checkpoints.push(encodePlain(checkpoint));
    this.#states.push({ ...this.latest, since: now, revision });
  }

  purge(before: number, now: Millis): void {
    const { first, last } = this.latest;
    const kept = Math.max(first, Math.min(before, last + 1));
    this.#states.push({ ...this.latest, since: now, first: kept });
  }

  /** Loses all that happened after a moment. */
  loseAfter(time: Millis): void {
    this.#states.length = this.#states.indexOf(this.at(time)) + 1;
    this.#entries.length = this.latest.last;
    this.#checkpoints.length = this.latest.revision;
  }
}
