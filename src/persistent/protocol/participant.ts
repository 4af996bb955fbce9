/**
 * A participant in a persistent multicast. It builds the requests, and decides which messages go
 * into the log.
 *
 * The host owns the log. It writes the messages that `deliver` returns, syncs them, calls
 * `markSynced`, and then sends the result of `takeAcknowledgement`. Acknowledged messages are
 * therefore on disk, and duplicates aren't written again. `open` and `handleReply` return markers,
 * which the host appends in the same order.
 *
 * - Getters: `state`, `isListening`, `isQueueing`, `session`, `sessionStart`, `deadline`.
 * - User commands: `startCommand`, followed by `handleReply` or `handleTimeout`.
 * - Status: `stateVersion` before the request; `statusFrom`, `applyStatus` and `move` after the
 *   reply.
 * - Delivery connections: `open`, `deliver`, `linkClosed`.
 * - Log and clock: `markSynced`, `takeAcknowledgement`, `finalAcknowledgement`.
 */

import { type Address, isUnspecified } from "../../base/address.ts";
import { assert } from "../../base/assert.ts";
import type { Millis } from "../../base/process.ts";
import { PERSISTENT_COVERAGE_POINTS } from "./coverage.ts";
import {
  applyMarker,
  applyOffer,
  logEndPosition,
  type LogState,
  type LogUpdate,
  NO_UPDATE,
  type Offer,
} from "./log_state.ts";
import {
  type DisconnectRequest,
  isOutcomeUnknown,
  type LinkCloseReason,
  type MemberId,
  type MemberStatus,
  type Message,
  type MoveRequest,
  type OkReply,
  type Reply,
  type Request,
} from "./messages.ts";
import {
  COMMAND_TABLE,
  type CommandName,
  LISTENING_STATES,
  type ParticipantState,
  STATE_AFTER_OK,
} from "./participant_states.ts";
import type { LogPosition, Timeline } from "./store_history.ts";

/** The default heartbeat interval. */
export const HEARTBEAT_MS: Millis = 1000;

/** A command with its arguments. */
export type ParticipantCommand =
  | {
    readonly type: "join" | "register" | "reconnect";
    /** The address that the host is already listening on. */
    readonly address: Address;
    readonly takeOver: boolean;
    /** The request ID of the first queued message, if it may have been sent. */
    readonly inDoubt?: string | undefined;
    /** The name of the queue, unless it is empty. */
    readonly queue?: string | undefined;
  }
  | { readonly type: "disconnect" | "deregister" }
  | {
    readonly type: "msend";
    readonly payload: Uint8Array;
    /**
     * For a message from the offline queue, the request ID that was assigned when it was queued.
     */
    readonly queued?: string;
  };

/** The fields of `open`, the coordinator's first message on a delivery connection. */
export interface OpenParams extends Timeline {
  /** The member that the coordinator expects at this address. */
  readonly id: MemberId;
  /** The ID of the `register` or `reconnect` request that started the session. */
  readonly session: string;
  /** Delivery starts after this sequence number. */
  readonly after: number;
}

/** The participant's response to `open`. */
export type OpenResult =
  | {
    readonly type: "opened";
    /** The position to report to the coordinator. */
    readonly logged: number;
    /** The send time of message `logged`, if the log ends with it. */
    readonly at?: Millis | undefined;
    /** Must be written to the log before any message from this connection. */
    readonly update: LogUpdate;
    /** The previous connection, which the host must close. */
    readonly replaces: number | null;
  }
  /**
   * The log contradicts the store's history. The host reports this to the coordinator, which then
   * opens another connection.
   */
  | { readonly type: "diverged"; readonly position: LogPosition }
  | { readonly type: "refused"; readonly reason: string };

export class Participant {
  readonly #id: MemberId;
  readonly #heartbeatMs: Millis;
  #state: ParticipantState;
  /** The state to return to if the pending command is refused. */
  #previousState: ParticipantState;
  /** The ID of the pending request. Any number of `msend` requests may also be pending. */
  #pendingRequest: string | null = null;
  /**
   * The ID of the request that started the session, granted or pending. Null before the first
   * session.
   */
  #session: string | null = null;
  /** The previous session, which is restored after a refusal. */
  #previousSession: string | null = null;
  /** The addresses announced in the current session. The coordinator may have any of them. */
  #addresses: Address[] = [];
  /**
   * The log state including everything passed to the host, whether synced or not. Its `logged` is
   * never below `#syncedUpTo`.
   */
  #logState: LogState;
  /** The log is on disk up to this message. */
  #syncedUpTo = 0;
  /**
   * The log's position when the current session started. Null until a coordinator has confirmed the
   * session.
   */
  #sessionStart: number | null = null;
  /** Counts the state changes that can make a `status` reply stale. */
  #stateVersion = 0;
  #link: number | null = null;
  /** Whether the coordinator's latest `open` during this session was for a different one. */
  #hasSessionMismatch = false;
  /** Whether another process has taken over, and this process hasn't been online since. */
  #isReplaced = false;
  /** The store name in the latest `open`, if its sender was asked to confirm that it leads. */
  #doubtedStore: string | null = null;
  #acknowledgedUpTo = -1;
  #acknowledgeAt: Millis = Infinity;

  /** @param heartbeatMs How often to send a heartbeat when there is nothing to acknowledge. */
  constructor(id: MemberId, logState: LogState, heartbeatMs: Millis = HEARTBEAT_MS) {
    this.#heartbeatMs = heartbeatMs;
    this.#id = id;
    this.#state = this.#previousState = "unregistered";
    this.#logState = logState;
    this.resetFromLog(logState);
  }

  /** Initializes the state from the log. Called again if another process has used the log since. */
  resetFromLog(logState: LogState): void {
    this.#state = this.#previousState = logState.isMember ? "offline" : "unregistered";
    this.#logState = logState;
    this.#syncedUpTo = logState.logged;
  }

  /** The local state, which may differ from the coordinator's view. */
  get state(): ParticipantState {
    return this.#state;
  }

  /**
   * Whether the port must be open. The host opens the port before `register` or `reconnect`, and
   * closes it once this getter returns false.
   */
  get isListening(): boolean {
    return LISTENING_STATES.has(this.#state);
  }

  /**
   * Whether `msend` goes to the offline queue. False after another process has taken over, so that
   * a script that keeps using this process learns that its messages won't be sent.
   */
  get isQueueing(): boolean {
    return "queues" in COMMAND_TABLE[this.#state].msend && !this.#isReplaced;
  }

  /** The ID of the request that started the latest session, or null before the first. */
  get session(): string | null {
    return this.#session;
  }

  /** The latest session delivers the messages after this number. Null if it isn't known yet. */
  get sessionStart(): number | null {
    return this.#sessionStart;
  }

  /** When `takeAcknowledgement` must be called next. */
  get deadline(): Millis {
    return this.#link === null ? Infinity : this.#acknowledgeAt;
  }

  // --- commands

  /** Returns the reason why a command isn't allowed in the current state, or null if it is. */
  refusalReason(command: CommandName): string | null {
    const effect = COMMAND_TABLE[this.#state][command];
    if ("refused" in effect && this.#state === "unregistered" && this.#logState.store === null) {
      // The coordinator may have a member with this ID that uses another log.
      return "Not registered: type `register PORT` or `join`";
    }
    if ("queues" in effect) return `${this.#id} is offline: type \`reconnect PORT\` or \`join\``;
    return "refused" in effect ? `${this.#id} is ${effect.refused}` : null;
  }

  /**
   * Starts a command. Returns the request, which the host resends until a reply arrives.
   *
   * @param request The ID for the new request.
   * @throws {BrokenInvariant} If the command isn't allowed.
   */
  startCommand(command: ParticipantCommand, request: string): Exclude<Request, MoveRequest> {
    const effect = COMMAND_TABLE[this.#state][command.type];
    assert("pendingState" in effect && !effect.queues, "the command is allowed in this state");
    if ("address" in command) request = (command.queue ?? "") + request;
    const baseFields = { request, id: this.#id };
    if (command.type === "msend") {
      const { payload, queued } = command;
      const msend = { type: "msend", ...baseFields, ...this.#sessionField(), payload } as const;
      return queued === undefined ? msend : { ...msend, request: queued, queued: true };
    }
    this.#previousState = this.#state;
    this.#stateVersion++;
    this.#state = effect.pendingState;
    this.#pendingRequest = request;
    if (!("address" in command)) {
      return { type: command.type, ...baseFields, ...this.#sessionField() };
    }
    this.#previousSession = this.#session;
    this.#session = request;
    const { type, address, takeOver, inDoubt, queue } = command;
    this.#addresses = [address];
    this.#hasSessionMismatch = false;
    this.#sessionStart = null;
    const position = logEndPosition(this.#logState);
    const fields = {
      ...baseFields,
      address,
      takeOver,
      ...(position === undefined ? {} : { position }),
      ...(inDoubt === undefined ? {} : { inDoubt }),
      ...(queue === undefined ? {} : { queue }),
    };
    if (type === "register") return { type, ...fields, unlessWaiting: true };
    return { type: "reconnect", ...fields };
  }

  /** Handles a reply, and returns the resulting log update. */
  handleReply(reply: Reply): LogUpdate {
    if (isOutcomeUnknown(reply)) {
      this.handleTimeout(reply.request);
      return NO_UPDATE;
    }
    let update = NO_UPDATE;
    if (reply.request === this.#pendingRequest) {
      if (reply.type === "ok") update = this.#handleGrant(reply);
      this.#pendingRequest = null;
      if (reply.type === "error" && this.#session === reply.request) {
        this.#session = this.#previousSession;
      }
      this.#enterState(reply.type === "ok" ? STATE_AFTER_OK[this.#state]! : this.#previousState);
    }
    if (reply.type === "error" && this.#pendingRequest === null) this.#adoptStatus(reply.standing);
    return update;
  }

  #handleGrant({ store, history, seq: after }: OkReply): LogUpdate {
    if (this.#state === "deregistering") {
      if (!this.#logState.isMember) return NO_UPDATE;
      const marker = { type: "deregistered" } as const;
      this.#logState = applyMarker(this.#logState, marker);
      return { markers: [marker], gaps: [] };
    }
    // If the delivery connection opened before the reply arrived, the information in `open` is more
    // recent.
    if (this.#pendingSessionType === null || this.#sessionStart !== null) return NO_UPDATE;
    return this.#continueLog({ store, history, after }) ?? NO_UPDATE;
  }

  /** The type of the pending request, if it starts a session. */
  get #pendingSessionType(): Offer["grantedRequest"] {
    if (this.#state === "registering") return "register";
    return this.#state === "reconnecting" ? "reconnect" : null;
  }

  /**
   * Continues the log with a store's messages after `after`. Returns null if the log has diverged
   * from that store.
   */
  #continueLog({ store, history, after }: Omit<Offer, "id" | "grantedRequest">): LogUpdate | null {
    const grantedRequest = this.#sessionStart === null ? this.#pendingSessionType : null;
    const result = applyOffer(this.#logState, {
      store,
      history,
      after,
      id: this.#id,
      grantedRequest,
    });
    if (result === null) return null;
    this.#logState = result.markers.reduce(applyMarker, this.#logState);
    // Messages up to `after` won't be redelivered, even if they are still being written.
    this.#syncedUpTo = Math.max(after, Math.min(this.#syncedUpTo, result.agreedUpTo));
    this.#sessionStart ??= this.#logState.logged;
    return { markers: result.markers, gaps: result.gaps };
  }

  /** Handles a timeout. The request may or may not have been executed. */
  handleTimeout(request: string): void {
    if (request !== this.#pendingRequest) return;
    this.#pendingRequest = null;
    this.#enterState(this.#previousState);
  }

  /** A counter that increases with every state change. */
  get stateVersion(): number {
    return this.#stateVersion;
  }

  /** Returns this process's status, given the member's entry in the coordinator's status. */
  statusFrom(
    member: { readonly state: "online" | "offline"; readonly address: Address } | undefined,
  ): MemberStatus {
    if (member?.state !== "online") return member?.state ?? "unknown";
    const isAtOtherAddress = this.#addresses.length > 0 &&
      !this.#addresses.some((address) => matchesAddress(address, member.address));
    return isAtOtherAddress ? "replaced" : "online";
  }

  /**
   * Returns a `move` request with this process's current address, for use when the coordinator
   * isn't connecting to this process. Returns null if the coordinator already has the address. If
   * the request is refused, the host passes the reply's `standing` to `applyStatus`.
   *
   * @param knownAddress The address in the coordinator's status.
   * @param request The ID for the new request.
   */
  move(address: Address, knownAddress: Address, request: string): MoveRequest | null {
    const isCurrentAddress = ({ host, port }: Address) =>
      host === address.host && port === address.port;
    if (this.#state !== "online" || isCurrentAddress(knownAddress)) return null;
    if (!this.#addresses.some(isCurrentAddress)) this.#addresses.push(address);
    return { type: "move", request, id: this.#id, session: this.#session!, address };
  }

  /**
   * Applies the coordinator's view of this member. Ignored if `stateVersion` has increased since
   * the status was requested.
   */
  applyStatus(status: MemberStatus, stateVersion: number): void {
    const isStableState = this.#state === "online" || this.#state === "offline";
    if (!isStableState || stateVersion !== this.#stateVersion) return;
    this.#adoptStatus(status === "online" && this.#hasSessionMismatch ? "replaced" : status);
  }

  /**
   * Returns a request's `session` field. The field is omitted while this process has no session:
   * the member's current session may belong to an earlier process or to another live process, and
   * the coordinator decides which is the case.
   */
  #sessionField(): { session?: string } {
    return this.#session === null ? {} : { session: this.#session };
  }

  /** Overrides the local state with the status that the coordinator reported. */
  #adoptStatus(status: MemberStatus | undefined): void {
    const previousState = this.#state;
    if (status === "unknown") this.#enterState("unregistered");
    if (status === "replaced") this.#enterState("offline");
    this.#isReplaced ||= status === "replaced";
    if (status === "offline" && this.#state === "online") this.#enterState("offline");
    if (this.#state !== previousState) PERSISTENT_COVERAGE_POINTS.stateCorrected.hit();
  }

  #enterState(state: ParticipantState): void {
    this.#stateVersion++;
    this.#state = state;
    if (state === "online") this.#isReplaced = false;
    if (!this.isListening) this.#link = null;
  }

  // --- deliveries

  /** Handles `open` on a new delivery connection. */
  open(link: number, { store, history, id, session, after }: OpenParams, now: Millis): OpenResult {
    if (id !== this.#id) return refuse(`This is ${this.#id}, not ${id}`);
    if (!this.isListening || session !== this.#session) {
      // The connection attempt predates a disconnection, or is meant for an earlier process. If
      // such attempts recur, the coordinator's store was restored from an older copy.
      PERSISTENT_COVERAGE_POINTS.attemptRefused.hit();
      this.#hasSessionMismatch = this.#link === null;
      return refuse(`${this.#id} hasn't asked for this session`);
    }
    this.#hasSessionMismatch = false;
    const isDoubted = this.#doubtedStore !== store && this.#mayBeDeposed({ store, history });
    this.#doubtedStore = isDoubted ? store : null;
    if (isDoubted) PERSISTENT_COVERAGE_POINTS.offerDoubted.hit();
    const update = isDoubted ? null : this.#continueLog({ store, history, after });
    if (update === null) return { type: "diverged", position: logEndPosition(this.#logState)! };
    const replaces = this.#link;
    if (replaces !== null) PERSISTENT_COVERAGE_POINTS.linkReplaced.hit();
    this.#link = link;
    this.#acknowledgedUpTo = this.#syncedUpTo;
    this.#acknowledgeAt = now + this.#heartbeatMs;
    const result = { type: "opened", logged: this.#syncedUpTo, update, replaces } as const;
    const { logged, at } = this.#logState;
    return logged === result.logged && at !== undefined ? { ...result, at } : result;
  }

  /**
   * Whether an offer within a session is for a store that doesn't descend from the log's. It may be
   * a late offer from a deposed leader, which can't make another after a `diverged` reply.
   */
  #mayBeDeposed({ store, history }: Timeline): boolean {
    const logStore = this.#logState.store;
    if (this.#sessionStart === null || store === logStore || history === undefined) return false;
    return !history.restores.some((restore) => restore.store === logStore);
  }

  /**
   * Handles delivered messages and returns those to append to the log. Returns null if there is a
   * gap, in which case the host must close the connection.
   */
  deliver(link: number, messages: readonly Message[]): readonly Message[] | null {
    if (link !== this.#link) return [];
    assert(this.isListening, "a participant logs messages only during a session");
    const firstSeq = messages[0]!.seq;
    const receivedUpTo = this.#logState.logged;
    if (firstSeq > receivedUpTo + 1) return null;
    const newMessages = messages.slice(receivedUpTo + 1 - firstSeq);
    if (newMessages.length < messages.length) PERSISTENT_COVERAGE_POINTS.duplicatesDropped.hit();
    const last = newMessages.at(-1);
    if (last !== undefined) this.#logState = { ...this.#logState, logged: last.seq, at: last.at };
    return newMessages;
  }

  /** Records that all messages of `store` up to `seq` are on disk. */
  markSynced(seq: number, store: string | null = this.#logState.store): void {
    // The log may have moved to another store during the write.
    if (store !== this.#logState.store || seq > this.#logState.logged) return;
    this.#syncedUpTo = Math.max(this.#syncedUpTo, seq);
  }

  /** Returns the acknowledgement to send now and marks it as sent. Returns null if none is due. */
  takeAcknowledgement(now: Millis): { readonly link: number; readonly seq: number } | null {
    if (this.#link === null) return null;
    if (this.#syncedUpTo === this.#acknowledgedUpTo && now < this.#acknowledgeAt) return null;
    assert(this.#syncedUpTo <= this.#logState.logged, "only logged messages are acknowledged");
    this.#acknowledgedUpTo = this.#syncedUpTo;
    this.#acknowledgeAt = now + this.#heartbeatMs;
    return { link: this.#link, seq: this.#syncedUpTo };
  }

  /**
   * Returns the request that acknowledges the whole log after a `disconnect`. Returns null if the
   * log is empty, or isn't on disk.
   *
   * The delivery connection can't do this. Messages arrive on it until the coordinator executes the
   * `disconnect`, and from then on the coordinator ignores its acknowledgements.
   *
   * @param request The ID for the new request.
   */
  finalAcknowledgement(request: string): DisconnectRequest | null {
    assert(this.#state === "offline", "the final acknowledgement follows the end of the session");
    const position = logEndPosition(this.#logState);
    if (!position?.logged || this.#syncedUpTo < position.logged) return null;
    return { type: "disconnect", request, id: this.#id, ...this.#sessionField(), position };
  }

  /**
   * Handles a closed delivery connection. `reason` is the reason that the coordinator sent, if any.
   */
  linkClosed(link: number, reason: LinkCloseReason | null): void {
    if (link !== this.#link) return;
    this.#link = null;
    const hasSessionEnded = reason === "replaced" || reason === "left";
    if (hasSessionEnded && this.#state === "online") this.#enterState("offline");
    this.#isReplaced ||= reason === "replaced" && this.#state === "offline";
  }
}

/**
 * Whether the coordinator has the announced address. The coordinator fills in the host if the
 * announced host was unspecified.
 */
function matchesAddress(announced: Address, { host, port }: Address): boolean {
  return port === announced.port && (host === announced.host || isUnspecified(announced.host));
}

function refuse(reason: string): OpenResult {
  return { type: "refused", reason };
}
