/**
 * The state machine of a token ring session, as a table. The diagram in the documentation is
 * generated from this table.
 */

import type { RingCommand } from "../wire/ring_control_messages.ts";

/** The states of a session with respect to the lock. */
export const RING_STATES = ["unstarted", "idle", "waiting", "holding"] as const;

export type RingState = (typeof RING_STATES)[number];

/** The effect of each command in one state: a transition, or a refusal with its reason. */
export type RingCommandRow = Readonly<
  Record<RingCommand, { readonly leadsTo: RingState } | { readonly refused: string }>
>;

const refused = (reason: string) => ({ refused: reason });
const leadsTo = (state: RingState) => ({ leadsTo: state });

export const TOKEN_EXISTS = "there is already a token";

const ALREADY_STARTED = refused(TOKEN_EXISTS);
const NOT_HELD = refused("you don't have the lock");

export const RING_COMMAND_TABLE: Readonly<Record<RingState, RingCommandRow>> = {
  unstarted: {
    start: leadsTo("idle"),
    lock: refused("there is no token yet: start first"),
    unlock: NOT_HELD,
  },
  idle: {
    start: ALREADY_STARTED,
    lock: leadsTo("waiting"),
    unlock: NOT_HELD,
  },
  waiting: {
    start: ALREADY_STARTED,
    lock: refused("this node is already waiting for the lock"),
    // Cancels the request.
    unlock: leadsTo("idle"),
  },
  holding: {
    start: ALREADY_STARTED,
    lock: refused("this node already has the lock"),
    unlock: leadsTo("idle"),
  },
};

/** The transitions caused by events. */
export const RING_EVENT_TABLE = {
  /** Another node has created a token. */
  started: { unstarted: "idle" },
  granted: { waiting: "holding" },
  /** The lease could not be extended. */
  lost: { waiting: "idle", holding: "idle" },
} as const satisfies Readonly<Record<string, Readonly<Partial<Record<RingState, RingState>>>>>;

export type RingStateEvent = keyof typeof RING_EVENT_TABLE;

/** Returns the state after an event. An event without a transition leaves the state unchanged. */
export function stateAfterEvent(state: RingState, event: RingStateEvent): RingState {
  const row: Readonly<Partial<Record<RingState, RingState>>> = RING_EVENT_TABLE[event];
  return row[state] ?? state;
}
