/**
 * The times and sizes that a coordinator keeps to. Hosts use the usual ones; the simulator also draws
 * smaller ones, because what happens after an hour or a thousand messages doesn't fit into a run.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import { MAX_TEXT_BYTES } from "./messages.ts";

/** What a coordinator keeps to. */
export interface CoordinatorLimits {
  /** How often participants send a heartbeat. How long to wait for one is a multiple of this. */
  readonly signOfLifeMs: Millis;
  /** How long to keep answers for clients that ask again: longer than any retries. */
  readonly rememberMs: Millis;
  /** An online member that is silent for td, but at least this long, goes offline: until then, it
   * keeps its messages from being pruned. Its machine may be asleep, or the network down. */
  readonly giveUpMs: Millis;
  /** At most this many payload bytes are in flight to one member. */
  readonly windowBytes: number;
  /** The most messages that members are sent at once: a fraction of a member's window, so that a
   * nearly full window still takes them. */
  readonly pageMessages: number;
  /** How many of the latest messages to keep in memory: many times what a turn brings. */
  readonly keptMessages: number;
}

/** The usual ones. */
export const COORDINATOR_LIMITS: CoordinatorLimits = {
  signOfLifeMs: 1000,
  rememberMs: 300_000,
  giveUpMs: 3_600_000,
  windowBytes: MAX_TEXT_BYTES + 1024,
  pageMessages: 64,
  keptMessages: 8192,
};

/** One that sends no heartbeat for this many times the usual interval may be dead: then another
 * process may take its place without being told to. */
export const SILENT_SIGNS = 3;

/** {@linkcode SILENT_SIGNS}, as a time. */
export const SILENCE_MS: Millis = SILENT_SIGNS * COORDINATOR_LIMITS.signOfLifeMs;
