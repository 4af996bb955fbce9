/** The location of a violation within a run, so that a report can highlight it. */

import type { Millis, ProcessId } from "../base/process.ts";

export interface ViolationLocation {
  /** The number of the message or the key of the rumor involved, if any. */
  readonly message: string | null;
  /** The processes involved; may be empty. */
  readonly processes: readonly ProcessId[];
  /**
   * When the violation happened, on the observer's clock. Null stands for the time when `processes`
   * received the message or, if they never did, when the message was sent.
   */
  readonly at: Millis | null;
}

/** Formats a time in seconds, to the microsecond. */
export function formatTime(atMs: Millis): string {
  return `${Number((atMs / 1000).toFixed(6))} s`;
}
