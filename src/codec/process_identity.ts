/** The identity of an operating system process, as sent to other processes. */

import { type Check, integer, record, text } from "./validation.ts";

/** Identifies one process across all machines; see `ownIdentity`. */
export interface ProcessIdentity {
  /**
   * An opaque string. It is equal for two processes only if they run on the same kernel with no
   * reboot in between, and see the same process IDs and start times.
   */
  readonly scope: string;
  readonly pid: number;
  /** The process's start time in its system's unit; 0 if unknown. */
  readonly startTicks: number;
}

export const processIdentity: Check<ProcessIdentity> = record<ProcessIdentity>({
  scope: text(1, 128),
  pid: integer(1, 2 ** 31 - 1),
  startTicks: integer(0, Number.MAX_SAFE_INTEGER),
});
