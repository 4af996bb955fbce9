/**
 * A participant of a persistent multicast: what it asks for, and which messages it writes to its
 * log.
 *
 * The host keeps the log. It writes what `deliver` returns, makes it durable, reports that with
 * `logged`, and then sends the `acknowledgement`: so acknowledged messages are on disk, and
 * repeated ones aren't written again. `open` and `answered` return remarks, which it appends in the
 * same order.
 *
 * - Getters: `state`, `isListening`, `queues`, `session`, `sessionStart`, `deadline`.
 * - User commands: `command`, and its outcome: `answered` or `unanswered`.
 * - Status: `changes` when asking for it; `standingOf`, `told` and `move` when it is answered.
 * - Delivery connections: `open`, `deliver`, `linkClosed`.
 * - Log and clock: `logged`, `acknowledgement`.
 *
 * @module
 */

import { assert } from "../../core/protocol/assert.ts";
import type { Millis } from "../../core/protocol/process.ts";
import { type Address, isUnspecified } from "../../core/protocol/address.ts";
import { PERSISTENT_LANDMARKS } from "./landmarks.ts";
import {
  applyRemark,
  continueLog,
  type LogState,
  type LogUpdate,
  NO_UPDATE,
  type Offer,
  positionOf,
} from "./log_state.ts";
import type {
  LinkEnd,
  MemberId,
  Message,
  MoveRequest,
  OkReply,
  Reply,
  Request,
  Standing,
} from "./messages.ts";
import {
  COMMAND_TABLE,
  type CommandName,
  LISTENING,
  OK_TABLE,
  type ParticipantState,
} from "./participant_states.ts";
import type { LogPosition, Timeline } from "./store_history.ts";

/** How often participants usually send a heartbeat. */
export const SIGN_OF_LIFE_MS: Millis = 1000;

/** A command with its arguments. */
export type Command =
  | {
    readonly type: "join" | "register" | "reconnect";
    /** Where the host listens already. */
    readonly address: Address;
    readonly takeOver: boolean;
  }
  | { readonly type: "disconnect" | "deregister" }
  | {
    readonly type: "msend";
    readonly payload: Uint8Array;
    /** The request ID that it got when it was queued, if it was. */
    readonly queued?: string;
  };

/** What the coordinator says first on a delivery connection. */
export interface OpenWords extends Timeline {
  /** The member expected here. */
  readonly id: MemberId;
  /** The `request` of the registration or reconnection to be served. */
  readonly session: string;
  /** Messages above this number will come. */
  readonly after: number;
}

/** How to respond. */
export type OpenAnswer =
  | {
    readonly type: "opened";
    /** What to answer. */
    readonly logged: number;
    /** To be written to the log before any message of this connection. */
    readonly update: LogUpdate;
    /** The old connection, to be closed. */
    readonly replaces: number | null;
  }
  /** The log shows that the store was restored. The coordinator is told, and opens another connection. */
  | { readonly type: "diverged"; readonly position: LogPosition }
  | { readonly type: "refused"; readonly reason: string };

/** A participant. */
export class Participant {
  readonly #id: MemberId;
  readonly #signOfLifeMs: Millis;
  #state: ParticipantState;
  /** Where a refused command leads back to. */
  #before: ParticipantState;
  /** The request still unanswered. Any number of `msend` may also be waiting. */
  #pending: string | null = null;
  /** The request that began the session, granted or pending; null before the first. */
  #session: string | null = null;
  /** The session before, which a refusal restores. */
  #sessionBefore: string | null = null;
  /** The addresses that it has given for the latest session. The coordinator may have any of them. */
  #addresses: Address[] = [];
  /** The log with all that the host was given, on disk or not. Its end is never below `#logged`. */
  #log: LogState;
  /** On disk up to here. */
  #logged = 0;
  /** Where the log stood when the latest session began; null until a coordinator has said so. */
  #sessionStart: number | null = null;
  /** Counts what may make an answer to `status` outdated. */
  #changes = 0;
  #link: number | null = null;
  /** The coordinator has asked for another session, and not for this one since. */
  #isMistaken = false;
  /** Another process has taken its place, and it hasn't been online since. */
  #isReplaced = false;
  #acknowledged = -1;
  #acknowledgeAt: Millis = Infinity;

  /** @param signOfLifeMs How often to send a heartbeat when there is nothing else to say. */
  constructor(id: MemberId, log: LogState, signOfLifeMs: Millis = SIGN_OF_LIFE_MS) {
    this.#signOfLifeMs = signOfLifeMs;
    this.#id = id;
    this.#state = this.#before = "unregistered";
    this.#log = log;
    this.begin(log);
  }

  /** Starts from what the log says. Called again if another process has used the log since. */
  begin(log: LogState): void {
    this.#state = this.#before = log.isMember ? "offline" : "unregistered";
    this.#log = log;
    this.#logged = log.logged;
  }

  /** Its state in its own view. */
  get state(): ParticipantState {
    return this.#state;
  }

  /** Whether its port must be open. The host opens it before giving the command `register` or
   * `reconnect`, and closes it once this is false. */
  get isListening(): boolean {
    return LISTENING.has(this.#state);
  }

  /** Whether `msend` goes to the queue. Not after another process has taken over: a script that goes on
   * here must learn that its messages won't go out. */
  get queues(): boolean {
    return "queues" in COMMAND_TABLE[this.#state].msend && !this.#isReplaced;
  }

  /** The request that began its latest session; null before the first. */
  get session(): string | null {
    return this.#session;
  }

  /** The latest session brings the messages above this number; null if that isn't known yet. */
  get sessionStart(): number | null {
    return this.#sessionStart;
  }

  /** When to ask for the next `acknowledgement`. */
  get deadline(): Millis {
    return this.#link === null ? Infinity : this.#acknowledgeAt;
  }

  // --- commands

  /** Why a command can't be sent to the coordinator now, as a sentence; null if it can. */
  refusal(command: CommandName): string | null {
    const row = COMMAND_TABLE[this.#state][command];
    if ("refused" in row && this.#state === "unregistered" && this.#log.store === null) {
      // The coordinator may well have a member of this ID, with another log.
      return "This log doesn't belong to a member yet: join first";
    }
    if ("queues" in row) return `${this.#id} is offline: join first`;
    return "refused" in row ? `${this.#id} is ${row.refused}` : null;
  }

  /**
   * Takes a command. Returns the request to send, repeatedly until it is answered.
   *
   * @param request The new request's ID.
   * @throws {BrokenInvariant} If it would be refused.
   */
  command(command: Command, request: string): Exclude<Request, MoveRequest> {
    const row = COMMAND_TABLE[this.#state][command.type];
    assert("waits" in row && !row.queues, "a command is only given where it isn't refused");
    const head = { request, id: this.#id };
    if (command.type === "msend") {
      const { payload, queued } = command;
      const msend = { type: "msend", ...head, ...this.#inSession(), payload } as const;
      return queued === undefined ? msend : { ...msend, request: queued, queued: true };
    }
    this.#before = this.#state;
    this.#changes++;
    this.#state = row.waits;
    this.#pending = request;
    if (!("address" in command)) return { type: command.type, ...head, ...this.#inSession() };
    this.#sessionBefore = this.#session;
    this.#session = request;
    const { type, address, takeOver } = command;
    this.#addresses = [address];
    this.#sessionStart = null;
    const position = positionOf(this.#log);
    const where = { ...head, address, takeOver, ...(position === undefined ? {} : { position }) };
    if (type === "register") return { type, ...where, unlessWaiting: true };
    return { type: "reconnect", ...where };
  }

  /** An answer came. */
  answered(reply: Reply): LogUpdate {
    let update = NO_UPDATE;
    if (reply.request === this.#pending) {
      if (reply.type === "ok") update = this.#granted(reply);
      this.#pending = null;
      if (reply.type === "error" && this.#session === reply.request) {
        this.#session = this.#sessionBefore;
      }
      this.#enter(reply.type === "ok" ? OK_TABLE[this.#state]! : this.#before);
    }
    if (reply.type === "error" && this.#pending === null) this.#adopt(reply.standing);
    return update;
  }

  #granted({ store, history, seq: after }: OkReply): LogUpdate {
    if (this.#state === "deregistering") {
      if (!this.#log.isMember) return NO_UPDATE;
      const remark = { type: "deregistered" } as const;
      this.#log = applyRemark(this.#log, remark);
      return { remarks: [remark], gaps: [] };
    }
    // A delivery connection that has overtaken the answer is more up to date.
    if (this.#starting === null || this.#sessionStart !== null) return NO_UPDATE;
    return this.#continueLog({ store, history, after }) ?? NO_UPDATE;
  }

  /** The pending request, if it begins a session. */
  get #starting(): Offer["granted"] {
    if (this.#state === "registering") return "register";
    return this.#state === "reconnecting" ? "reconnect" : null;
  }

  /** Goes on with a store's messages above `after`. Null if the log has diverged from that store. */
  #continueLog({ store, history, after }: Omit<Offer, "id" | "granted">): LogUpdate | null {
    const granted = this.#sessionStart === null ? this.#starting : null;
    const next = continueLog(this.#log, { store, history, after, id: this.#id, granted });
    if (next === null) return null;
    this.#log = next.remarks.reduce(applyRemark, this.#log);
    // Whatever is still being written below `after` won't come again anyway.
    this.#logged = Math.max(after, Math.min(this.#logged, next.kept));
    this.#sessionStart ??= this.#log.logged;
    return { remarks: next.remarks, gaps: next.gaps };
  }

  /** All attempts went unanswered: it may or may not have been granted. */
  unanswered(request: string): void {
    if (request !== this.#pending) return;
    this.#pending = null;
    this.#enter(this.#before);
  }

  /** A different number after each change of state. */
  get changes(): number {
    return this.#changes;
  }

  /** How it stands, given its entry in the coordinator's status. */
  standingOf(
    member: { readonly state: "online" | "offline"; readonly address: Address } | undefined,
  ): Standing {
    if (member?.state !== "online") return member?.state ?? "unknown";
    const isElsewhere = this.#addresses.length > 0 &&
      !this.#addresses.some((address) => isAt(address, member.address));
    return isElsewhere ? "replaced" : "online";
  }

  /**
   * The request that tells a coordinator which doesn't connect where this process listens now; null if
   * it knows that. The standing in a refusal goes to `told`.
   *
   * @param known The address in the coordinator's status.
   * @param request The new request's ID.
   */
  move(address: Address, known: Address, request: string): MoveRequest | null {
    const isSame = ({ host, port }: Address) => host === address.host && port === address.port;
    if (this.#state !== "online" || isSame(known)) return null;
    if (!this.#addresses.some(isSame)) this.#addresses.push(address);
    return { type: "move", request, id: this.#id, session: this.#session!, address };
  }

  /** The coordinator's status says how it sees this member. Ignored if there were `changes` since
   * it was asked for. */
  told(standing: Standing, changes: number): void {
    const isSettled = this.#state === "online" || this.#state === "offline";
    if (!isSettled || changes !== this.#changes) return;
    this.#adopt(standing === "online" && this.#isMistaken ? "replaced" : standing);
  }

  /** Left out while unknown: an earlier process may have begun it, or another one that is alive.
   * The coordinator finds out. */
  #inSession(): { session?: string } {
    return this.#session === null ? {} : { session: this.#session };
  }

  /** The coordinator knows better. */
  #adopt(standing: Standing | undefined): void {
    const before = this.#state;
    if (standing === "unknown") this.#enter("unregistered");
    if (standing === "replaced") this.#enter("offline");
    this.#isReplaced ||= standing === "replaced";
    if (standing === "offline" && this.#state === "online") this.#enter("offline");
    if (this.#state !== before) PERSISTENT_LANDMARKS.toldOtherwise.pass();
  }

  #enter(state: ParticipantState): void {
    this.#changes++;
    this.#state = state;
    if (state === "online") this.#isReplaced = false;
    if (!this.isListening) this.#link = null;
  }

  // --- deliveries

  /** A delivery connection was opened with these words. */
  open(link: number, { store, history, id, session, after }: OpenWords, now: Millis): OpenAnswer {
    if (id !== this.#id) return refuse(`This is ${this.#id}, not ${id}`);
    if (!this.isListening || session !== this.#session) {
      // An attempt from before a disconnection, or meant for an earlier process. If that happens
      // again, the coordinator's store was restored from an older copy.
      PERSISTENT_LANDMARKS.attemptRefused.pass();
      this.#isMistaken = this.#link === null;
      return refuse(`${this.#id} hasn't asked for this session`);
    }
    this.#isMistaken = false;
    const update = this.#continueLog({ store, history, after });
    if (update === null) return { type: "diverged", position: positionOf(this.#log)! };
    const replaces = this.#link;
    if (replaces !== null) PERSISTENT_LANDMARKS.linkReplaced.pass();
    this.#link = link;
    this.#acknowledged = this.#logged;
    this.#acknowledgeAt = now + this.#signOfLifeMs;
    return { type: "opened", logged: this.#logged, update, replaces };
  }

  /** Takes messages. Returns those to write to the log; null if they can't be right: then the
   * connection must be closed. */
  deliver(link: number, messages: readonly Message[]): readonly Message[] | null {
    if (link !== this.#link) return [];
    const first = messages[0]!.seq;
    const received = this.#log.logged;
    if (first > received + 1) return null;
    const fresh = messages.slice(received + 1 - first);
    if (fresh.length < messages.length) PERSISTENT_LANDMARKS.repeatedDropped.pass();
    const last = fresh.at(-1);
    if (last !== undefined) this.#log = { ...this.#log, logged: last.seq, at: last.at };
    return fresh;
  }

  /** Everything up to `seq` is in the log, and on disk. */
  logged(seq: number): void {
    if (seq > this.#log.logged) return; // From the previous store.
    this.#logged = Math.max(this.#logged, seq);
  }

  /** Returns what to acknowledge now, and on which connection; null if there is nothing to say. It
   * counts as sent. */
  acknowledgement(now: Millis): { readonly link: number; readonly seq: number } | null {
    if (this.#link === null) return null;
    if (this.#logged === this.#acknowledged && now < this.#acknowledgeAt) return null;
    this.#acknowledged = this.#logged;
    this.#acknowledgeAt = now + this.#signOfLifeMs;
    return { link: this.#link, seq: this.#logged };
  }

  /** A delivery connection ended. `why` is the coordinator's reason, or null. */
  linkClosed(link: number, why: LinkEnd | null): void {
    if (link !== this.#link) return;
    this.#link = null;
    const isOver = why === "replaced" || why === "left";
    if (isOver && this.#state === "online") this.#enter("offline");
    this.#isReplaced ||= why === "replaced" && this.#state === "offline";
  }
}

/** Whether the coordinator connects to where it was told to. It fills in the host if that is unspecified. */
function isAt(told: Address, { host, port }: Address): boolean {
  return port === told.port && (host === told.host || isUnspecified(told.host));
}

function refuse(reason: string): OpenAnswer {
  return { type: "refused", reason };
}
