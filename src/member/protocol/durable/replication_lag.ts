/** Measures how far a process that copies the log is behind: the age of the oldest entry it lacks. */

import type { Millis } from "../../../base/process.ts";

/** The resolution of the measurement, which bounds its memory. */
const SAMPLE_INTERVAL_MS: Millis = 500;

/** A process is behind from the first lag on, and until it is below the second again. */
const BEHIND_MS: Millis = 3000;
const CAUGHT_UP_MS: Millis = 1000;

export class ReplicationLag {
  /** The lengths of the group's log that this process hasn't reached, oldest first. */
  readonly #samples: { readonly index: number; readonly at: Millis }[] = [];

  lagMs: Millis = 0;
  /** Whether the lag is too long for the process to serve calls. */
  isBehind = false;

  /** Must be called regularly, with the length of this log, and that of the group's if it is known. */
  update(ownIndex: number, groupIndex: number | null, now: Millis): void {
    const samples = this.#samples;
    const isSampleDue = now - (samples.at(-1)?.at ?? -Infinity) >= SAMPLE_INTERVAL_MS;
    if (groupIndex !== null && isSampleDue) samples.push({ index: groupIndex, at: now });
    // A view change may have cut off entries that the group had.
    if (groupIndex !== null && ownIndex >= groupIndex) samples.length = 0;
    while (samples.length > 0 && samples[0]!.index <= ownIndex) samples.shift();
    this.lagMs = now - (samples[0]?.at ?? now);
    this.isBehind = this.lagMs >= (this.isBehind ? CAUGHT_UP_MS : BEHIND_MS);
  }
}
