/** The record of an installed view in a journal. */

import type { Millis, ProcessId } from "./process.ts";

/** A view that a process installed. The field names are part of the wire and log formats. */
export interface ViewRecord {
  /** The number of events in the journal when the view was installed. */
  readonly after: number;
  /**
   * How many of the last events before the view are deliveries that this process missed and
   * received by state transfer. The times of these deliveries are unknown.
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
 * Why a member is no longer in the group: it left gracefully, its process exited ("ended"), or it
 * timed out ("silent"). The values are part of the wire and log formats.
 */
export type Departure = "left" | "ended" | "silent";
