/**
 * What happened in a persistent multicast, as seen by an observer outside all processes.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";

/** A member, as its index in the run's list. */
export type MemberNumber = number;

/** The coordinator made a message durable. */
export interface Stored {
  readonly event: "stored";
  readonly seq: number;
  readonly sender: MemberNumber;
  /** The request that asked for it. */
  readonly request: string;
  /** The session that it belonged to, if it said so. */
  readonly session?: string | undefined;
  readonly text: string;
  /** The time it was given. */
  readonly at: Millis;
  /** The coordinator's clock when the request was handled. */
  readonly handledAt: Millis;
}

/** A request to change the membership was granted and made durable. */
export interface MembershipChange {
  readonly event: "register" | "reconnect" | "disconnect" | "deregister";
  readonly member: MemberNumber;
  readonly request: string;
  /** The process that asked, by its log; left out if it is the only one of this member. */
  readonly log?: MemberNumber;
  /** Whether it may take the place of a living process. */
  readonly takeOver?: boolean;
  /** The session that it belonged to, if it said so and didn't begin one. */
  readonly session?: string | undefined;
  /** The number of the latest message handled before it. */
  readonly lastSeq: number;
  /** The coordinator's clock when the request was handled. */
  readonly at: Millis;
}

/** A message is in a participant's log to stay. */
export interface Logged {
  readonly event: "logged";
  readonly member: MemberNumber;
  readonly seq: number;
  readonly at: Millis;
  readonly sender: MemberNumber;
  readonly text: string;
}

/** The store went back to an earlier state. A `restart` follows before anything else is granted. */
export interface Restored {
  readonly event: "restored";
  /** The latest change that this state includes: a grant, `givenUp` or an earlier restore. Null if the
   * state is that of the new store. An earlier restore may have lost it. */
  readonly last: PersistentEvent | null;
  /** Whether the next coordinator can know of it without any member's log. */
  readonly isRecorded: boolean;
}

/** Messages were deleted from the store, but not by its coordinator. Their numbers aren't reused. */
export interface Deleted {
  readonly event: "deleted";
  readonly first: number;
  readonly last: number;
  /** The answers to their requests are gone too, so a request that is repeated may be stored again. */
  readonly hasLostAnswers?: boolean;
}

/** The coordinator repaired a membership after a restore, when the process with this log asked to come
 * online. `lastSeq` is the number of the latest message. */
export type Reconciled =
  & { readonly member: MemberNumber; readonly log: MemberNumber; readonly lastSeq: number }
  & (
    /** It is an offline member again since this time, and needs the messages above `after`. */
    | { readonly event: "readmitted"; readonly after: number; readonly since: Millis }
    | { readonly event: "removed" }
  );

/** A line that isn't a message is in a participant's log to stay. */
export interface Remarked {
  readonly event: "remarked";
  readonly member: MemberNumber;
  readonly remark:
    /** It is a member of the store with this name, and goes on above `after`. */
    | { readonly type: "store"; readonly store: string; readonly after: number }
    | { readonly type: "deregistered" | "replaced" }
    | { readonly type: "restored"; readonly after: number; readonly upTo: number }
    | { readonly type: "deleted"; readonly first: number; readonly last: number };
}

/** Something that happened. */
export type PersistentEvent =
  | Stored
  | MembershipChange
  | Restored
  | Deleted
  | Reconciled
  | Remarked
  /** The coordinator noticed a restore and gave the store a new name, at this time of its clock. */
  | { readonly event: "renamed"; readonly at: Millis }
  /** A participant's process sends a new request. It has one at a time. */
  | { readonly event: "asked"; readonly member: MemberNumber; readonly request: string }
  /** It was told that the request is refused. */
  | { readonly event: "refused"; readonly member: MemberNumber; readonly request: string }
  /** A member's heartbeat reached the coordinator. `session` is the request that began the session
   * it was given in, `at` a time of the coordinator's clock. After a crash the coordinator may have
   * forgotten it if `isUnsaved`. */
  | {
    readonly event: "alive";
    readonly member: MemberNumber;
    readonly session: string;
    readonly at: Millis;
    readonly isUnsaved: boolean;
  }
  /** The coordinator gave up a member that had been silent for too long: from now on it is
   * offline. */
  | { readonly event: "givenUp"; readonly member: MemberNumber; readonly at: Millis }
  /** The coordinator learned that a member's delivery connection has ended, or can't be made. */
  | { readonly event: "lost"; readonly member: MemberNumber; readonly session: string }
  /** The coordinator told a process that its session is over: it was replaced, or isn't online any
   * more. */
  | { readonly event: "dismissed"; readonly member: MemberNumber; readonly session: string }
  /** The coordinator restarted after a crash, or woke up after so much sleep, at this time of its
   * clock. */
  | { readonly event: "restart"; readonly at: Millis; readonly sleptMs?: Millis }
  /** A sender was told that its message is stored. */
  | {
    readonly event: "acknowledged";
    readonly member: MemberNumber;
    readonly request: string;
    readonly seq: number;
  }
  /** A participant took a message, to write it to its log. Its time tells it from others that got the
   * same number after a restore. */
  | {
    readonly event: "taken";
    readonly member: MemberNumber;
    readonly seq: number;
    readonly at?: Millis;
  }
  | Logged;

/** What somebody waited for: a message, an answer, a heartbeat, that the coordinator notices a dead
 * connection (`notice`), or its next attempt to connect, which shouldn't come too soon either
 * (`pause`). */
export type Awaited = "message" | "answer" | "sign" | "notice" | "connection" | "pause";

/** How long somebody waited for something, not counting faults and the time to recover from them. */
export interface Wait {
  readonly what: Awaited;
  readonly member: MemberNumber;
  /** When it was over, on the observer's clock. */
  readonly at: Millis;
  readonly tookMs: Millis;
  /** The longest that it can take in this run; for a pause, the shortest. */
  readonly boundMs: Millis;
}

/** A coordinator's time as the leader of a replicated store. Times are on the observer's clock. */
export interface TermRecord {
  /** The coordinator, counted from 1. */
  readonly leader: number;
  /** When its first entry was stored: then all earlier terms were over. */
  readonly storedAt: Millis;
  /** How far the group's time was ahead of the observer's clock in it. */
  readonly aheadMs: Millis;
  /** The term whose time its leader had heard last, as its index among the terms, and how long that
   * answer took; null if it had heard none. A leader hears its own term at once. */
  readonly heard: { readonly term: number; readonly roundTripMs: Millis } | null;
  /** What it answered that had arrived last; null if it answered nothing. */
  readonly answered: { readonly what: "request" | "status"; readonly arrivedAt: Millis } | null;
}

/** A run. */
export interface PersistentHistory {
  /** The names of the members, and then those of further processes with their IDs. Each has a log of its
   * own. */
  readonly members: readonly string[];
  /** For each of these names, the number of the member; left out if all are members. */
  readonly owners?: readonly MemberNumber[];
  /** The longest waits, as compared with their bounds: at most one of each kind. */
  readonly waits?: readonly Wait[];
  readonly tdMs: Millis;
  /** A member that sent a heartbeat within this time may count as alive. */
  readonly silenceMs: Millis;
  /** Nobody is given up who has been silent for less than this. */
  readonly giveUpMs?: Millis;
  /** In chronological order. */
  readonly events: readonly PersistentEvent[];
  /** In the order of their first entries; left out if one coordinator has a file. */
  readonly terms?: readonly TermRecord[];
  /** Whether everything had healed at the end, with time enough for everything. */
  readonly isSettled: boolean;
}
