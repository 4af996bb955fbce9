/**
 * The causal past and future of an event: what could have caused it, and what it could have caused.
 *
 * An event precedes the next event of its process, and a multicast precedes the message's first
 * event at each other process. Lamport 1978, section 1: "happened before" is the transitive closure
 * of these two relations, and events that it doesn't order are concurrent.
 */

import { type EventIndex, NONE } from "./event_index.ts";

/** The event is concurrent with the selected one: neither could have caused the other. */
export const CONCURRENT = 0;
/** The event could have caused the selected one. */
export const PAST = 1;
/** The selected event could have caused the event. */
export const FUTURE = 2;
/** The event is the selected one. */
export const SELECTED = 3;

/** The relation of every event to the selected one. */
export interface CausalCones {
  readonly event: number;
  /**
   * The relation of each event: {@linkcode CONCURRENT}, {@linkcode PAST}, {@linkcode FUTURE} or
   * {@linkcode SELECTED}.
   */
  readonly relations: Uint8Array;
  /** The number of events for each relation. */
  readonly counts: readonly number[];
}

/** Finds the past and the future of an event, in time O(E) for E events. */
export function findCausalCones(index: EventIndex, event: number): CausalCones {
  const relations = new Uint8Array(index.length);
  markPast(index, event, relations);
  markFuture(index, event, relations);
  relations[event] = SELECTED;
  const counts = [0, 0, 0, 0];
  for (const relation of relations) counts[relation]!++;
  return { event, relations, counts };
}

/**
 * Marks the causal past by walking backwards through the linear order, in which causes come first.
 */
function markPast(index: EventIndex, event: number, relations: Uint8Array): void {
  relations[event] = PAST;
  for (let e = event; e >= 0; e--) {
    if (relations[e] !== PAST) continue;
    const predecessor = index.neighbourOf(e, -1);
    const cause = index.causeOf[e]!;
    if (predecessor !== NONE) relations[predecessor] = PAST;
    if (cause !== NONE) relations[cause] = PAST;
  }
}

/**
 * Marks the causal future by walking forwards. An event is in the future if its cause, or an
 * earlier event of its process, is in the future.
 */
function markFuture(index: EventIndex, event: number, relations: Uint8Array): void {
  const { process } = index.columns;
  const isReached = new Uint8Array(index.processes);
  relations[event] = FUTURE;
  isReached[process[event]!] = 1;
  for (let e = event + 1; e < index.length; e++) {
    const p = process[e]!;
    const cause = index.causeOf[e]!;
    if (isReached[p] === 0 && (cause === NONE || relations[cause] !== FUTURE)) continue;
    isReached[p] = 1;
    relations[e] = FUTURE;
  }
}
