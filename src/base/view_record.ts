/** A view as a journal records it. */

import type { Millis, ProcessId } from "./process.ts";

/** A view that a process installed. */
export interface ViewRecord {
  /** The number of events in the journal at that time. */
  readonly after: number;
  /**
   * How many of the last of those events are deliveries that this process missed and received by
   * state transfer. Their times are unknown.
   */
  readonly restored: number;
  /** The group's views are numbered from 1. */
  readonly number: number;
  readonly members: readonly ProcessId[];
  /** The members of the previous view that aren't in this one, with the reason. */
  readonly left: readonly { readonly process: ProcessId; readonly why: Departure }[];
  /** When the view change started to block this process, in milliseconds since the epoch. */
  readonly since: Millis;
  /** When the process installed the view. */
  readonly at: Millis;
}

/**
 * Why a member is no longer in the group: it left gracefully, its process exited, or it fell
 * silent.
 */
export type Departure = "left" | "ended" | "silent";
