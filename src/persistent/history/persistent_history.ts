/** The history of a persistent multicast run, as recorded by an observer outside all processes. */

import type { Millis } from "../../base/process.ts";

/** A member's index in the run's list of members. */
export type MemberNumber = number;

/** The coordinator made a message durable. */
export interface StoredEvent {
  readonly event: "stored";
  readonly seq: number;
  readonly sender: MemberNumber;
  /** The ID of the request that sent the message. */
  readonly request: string;
  /** The session ID in the request, if any. */
  readonly session?: string | undefined;
  readonly text: string;
  /** The timestamp assigned to the message. */
  readonly at: Millis;
  /** The coordinator's clock when the request was handled. */
  readonly handledAt: Millis;
}

/** A membership change was granted and made durable. */
export interface MembershipChange {
  readonly event: "register" | "reconnect" | "disconnect" | "deregister";
  readonly member: MemberNumber;
  readonly request: string;
  /** The number of the requesting process's log; omitted if the member has only one process. */
  readonly log?: MemberNumber;
  /** Whether the request may replace a live process. */
  readonly takeOver?: boolean;
  /** The session ID in the request, unless the request started a new session. */
  readonly session?: string | undefined;
  /** The sequence number of the latest message handled before the request. */
  readonly lastSeq: number;
  /** The coordinator's clock when the request was handled. */
  readonly at: Millis;
}

/** A message became durable in a participant's log. */
export interface LoggedEvent {
  readonly event: "logged";
  readonly member: MemberNumber;
  readonly seq: number;
  readonly at: Millis;
  readonly sender: MemberNumber;
  readonly text: string;
}

/**
 * The store was restored to an earlier state. A `restart` follows before any further request is
 * granted.
 */
export interface RestoredEvent {
  readonly event: "restored";
  /**
   * The latest change that the restored state includes: a granted request, `markedOffline` or an
   * earlier restore. Null for an empty store. An earlier restore may have lost this change.
   */
  readonly lastDeleted: PersistentEvent | null;
  /** Whether the next coordinator can detect the restore without any member's log. */
  readonly isRecorded: boolean;
}

/**
 * An operator deleted the messages from `first` to `lastDeleted` from the store. Their sequence
 * numbers aren't reused.
 */
export interface DeletedEvent {
  readonly event: "deleted";
  readonly first: number;
  readonly lastDeleted: number;
}

/**
 * The coordinator repaired a membership after a restore, when the process with log `log` asked to
 * go online. `lastSeq` is the number of the latest message.
 */
export type ReconciledEvent =
  & { readonly member: MemberNumber; readonly log: MemberNumber; readonly lastSeq: number }
  & (
    /** The member has been offline since the time `since`, and needs the messages above `after`. */
    | { readonly event: "readmitted"; readonly after: number; readonly since: Millis }
    | { readonly event: "removed" }
  );

/** A marker (a line other than a message) became durable in a participant's log. */
export interface MarkerEvent {
  readonly event: "marker";
  readonly member: MemberNumber;
  readonly marker:
    /** The participant is a member of the named store, and continues above `after`. */
    | { readonly type: "store"; readonly store: string; readonly after: number }
    | { readonly type: "deregistered" }
    | { readonly type: "restored"; readonly after: number; readonly upTo: number }
    | { readonly type: "deleted"; readonly first: number; readonly last: number };
}

export type PersistentEvent =
  | StoredEvent
  | MembershipChange
  | RestoredEvent
  | DeletedEvent
  | ReconciledEvent
  | MarkerEvent
  /**
   * The coordinator detected a restore and renamed the store. `at` is the time on the coordinator's
   * clock.
   */
  | { readonly event: "renamed"; readonly at: Millis }
  /** A participant's process sent a request. If `isPipelined`, earlier ones were still pending. */
  | {
    readonly event: "requested";
    readonly member: MemberNumber;
    readonly request: string;
    readonly isPipelined?: boolean;
    /** Whether the log says that it is a member's, if markers that aren't durable yet change that. */
    readonly unsyncedClaim?: boolean | undefined;
  }
  /** The process removed a message from its offline queue, without reporting an unknown outcome. */
  | { readonly event: "dequeued"; readonly member: MemberNumber; readonly request: string }
  /** The process received a refusal of its request. */
  | { readonly event: "refused"; readonly member: MemberNumber; readonly request: string }
  /**
   * A member's heartbeat reached the coordinator. `session` is the ID of the request that started
   * the session, and `at` is the time on the coordinator's clock. If `isUnsaved`, a crash may have
   * made the coordinator forget the heartbeat.
   */
  | {
    readonly event: "alive";
    readonly member: MemberNumber;
    readonly session: string;
    readonly at: Millis;
    readonly isUnsaved: boolean;
  }
  /** The coordinator marked a member offline because it had been silent for too long. */
  | { readonly event: "markedOffline"; readonly member: MemberNumber; readonly at: Millis }
  /** The coordinator learned that a member's delivery connection has ended or can't be opened. */
  | { readonly event: "lost"; readonly member: MemberNumber; readonly session: string }
  /**
   * The coordinator notified a process that its session has ended, because the process was replaced
   * or is no longer online.
   */
  | { readonly event: "dismissed"; readonly member: MemberNumber; readonly session: string }
  /**
   * The coordinator restarted after a crash, or woke up after sleeping for `sleptMs`. `at` is the
   * time on the coordinator's clock.
   */
  | { readonly event: "restart"; readonly at: Millis; readonly sleptMs?: Millis }
  /** A sender received the acknowledgement that its message is stored. */
  | {
    readonly event: "acknowledged";
    readonly member: MemberNumber;
    readonly request: string;
    readonly seq: number;
  }
  /**
   * A participant accepted a message for writing to its log. The timestamp `at` distinguishes the
   * message from others that got the same sequence number after a restore.
   */
  | {
    readonly event: "accepted";
    readonly member: MemberNumber;
    readonly seq: number;
    readonly at?: Millis;
  }
  | LoggedEvent;

/**
 * What was waited for: a message, a reply, a heartbeat, the detection of a dead connection, or the
 * next connection attempt, which must come neither too late (`connection`) nor too soon
 * (`backoff`).
 */
export type WaitKind = "message" | "reply" | "heartbeat" | "detection" | "connection" | "backoff";

/** The duration of a wait, excluding faults and the time to recover from them. */
export interface Wait {
  readonly kind: WaitKind;
  readonly member: MemberNumber;
  /** When the wait ended, by the observer's clock. */
  readonly at: Millis;
  readonly durationMs: Millis;
  /** The longest allowed duration in this run; for `backoff`, the shortest. */
  readonly boundMs: Millis;
}

/** Returns the amount by which a wait was too long, or a retry delay was too short. */
export function excessMs({ kind, durationMs, boundMs }: Wait): number {
  return kind === "backoff" ? boundMs - durationMs : durationMs - boundMs;
}

/** A coordinator's term as the leader of a replicated store. Times are by the observer's clock. */
export interface TermRecord {
  /** The coordinator, counted from 1. */
  readonly leader: number;
  /** When the term's first entry was stored, which ended all earlier terms. */
  readonly storedAt: Millis;
  /** How far the group's time was ahead of the observer's clock during the term. */
  readonly aheadMs: Millis;
  /**
   * The term with whose leader this leader last synchronized its clock, and the round-trip time of
   * that exchange; null if it never synchronized. The round-trip time is 0 if the same coordinator
   * led that term.
   */
  readonly lastClockSync: { readonly term: number; readonly roundTripMs: Millis } | null;
  /** The term whose state this one starts from, or -1. A restore may bring back any term. */
  readonly recoveredTerm?: number | undefined;
  /**
   * Of the requests that the leader replied to, the one that arrived last; null if it sent no
   * replies.
   */
  readonly lastAnswered: { readonly kind: "request" | "status"; readonly arrivedAt: Millis } | null;
}

export interface PersistentHistory {
  /** The names of the members, followed by those of duplicate processes. Each has its own log. */
  readonly members: readonly string[];
  /**
   * For each name in `members`, the member that the process runs as; omitted if there are no
   * duplicate processes.
   */
  readonly owners?: readonly MemberNumber[];
  /** For each kind of wait, the worst one relative to its bound. */
  readonly waits?: readonly Wait[];
  readonly tdMs: Millis;
  /** A member that sent a heartbeat within this time may count as alive. */
  readonly heartbeatTimeoutMs: Millis;
  /** The coordinator must not mark a member offline after a shorter silence than this. */
  readonly offlineTimeoutMs?: Millis;
  /** In chronological order. */
  readonly events: readonly PersistentEvent[];
  /**
   * The leaders' terms, in the order of their first entries; omitted for a single coordinator with
   * a file store.
   */
  readonly terms?: readonly TermRecord[];
  /** Whether all faults had healed by the end, with enough time to recover. */
  readonly isSettled: boolean;
}
