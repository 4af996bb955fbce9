/**
 * A journal as the application state of an experiment. A joiner receives the list of deliveries so
 * far, and so ends up with the same log as the others.
 */

import { MAX_GROUP_SIZE, type Millis, type ProcessId } from "../../base/process.ts";
import { DELIVER, type Journal } from "../../history/journal.ts";
import type { ViewSyncEvent } from "../protocol/views/view_sync_outbox.ts";

/** Flags the first byte of a two-byte process number. Numbers below this value take one byte. */
const TWO_BYTE_FLAG = 0x80;

/** The number of processes that two bytes can tell apart. */
export const MAX_ENCODED_PROCESSES = 2 ** 14;

export class JournalState {
  readonly #journal: Journal;
  readonly #maxProcesses: number;
  /** The number of deliveries received by state transfer. It is recorded with the next view. */
  #restoredCount = 0;

  /** @param maxProcesses A bound on the run's process numbers, including those of restarts. */
  constructor(journal: Journal, maxProcesses = MAX_GROUP_SIZE) {
    this.#journal = journal;
    this.#maxProcesses = maxProcesses;
  }

  /** Encodes the deliveries. Each sender's are in order, so the list of senders is enough. */
  save(): Uint8Array {
    const { kind, sender } = this.#journal.columns();
    const state = new Uint8Array(2 * kind.length);
    let offset = 0;
    for (let i = 0; i < kind.length; i++) {
      if (kind[i] !== DELIVER) continue;
      const process = sender[i]!;
      if (process >= TWO_BYTE_FLAG) state[offset++] = TWO_BYTE_FLAG | (process >>> 7);
      state[offset++] = process & 0x7f;
    }
    return state.slice(0, offset);
  }

  /** Appends the deliveries that the journal is missing, and returns their count per sender. */
  restore(state: Uint8Array): Uint32Array {
    const { kind, sender } = this.#journal.columns();
    const existingCounts = new Uint32Array(this.#maxProcesses);
    for (let i = 0; i < kind.length; i++) if (kind[i] === DELIVER) existingCounts[sender[i]!]!++;
    const counts = new Uint32Array(this.#maxProcesses);
    const restoredCounts = new Uint32Array(this.#maxProcesses);
    this.#restoredCount = 0;
    for (let offset = 0; offset < state.length; offset++) {
      const firstByte = state[offset]!;
      const process: ProcessId = firstByte < TWO_BYTE_FLAG
        ? firstByte
        : (firstByte & 0x7f) << 7 | (state[++offset] ?? 0);
      if (process >= this.#maxProcesses) break; // A valid state never has such a number.
      const seq = ++counts[process]!;
      if (seq <= existingCounts[process]!) continue;
      this.#journal.deliver(process, seq, NaN, NaN);
      restoredCounts[process]!++;
      this.#restoredCount++;
    }
    return restoredCounts;
  }

  /** Records a view whose change blocked this process from `since` to `at`, on the journal's clock. */
  recordView(
    { number, members, departures }: Extract<ViewSyncEvent, { type: "view" }>,
    since: Millis,
    at: Millis,
  ): void {
    this.#journal.recordView({
      after: this.#journal.length,
      restored: this.#restoredCount,
      number,
      members: members.map(({ id }) => id),
      left: departures.map(({ member, why }) => ({ process: member.id, why })),
      since,
      at,
    });
    this.#restoredCount = 0;
  }
}
