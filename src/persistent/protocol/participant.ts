/**
 * A participant of a persistent multicast: what it asks for, and which messages it writes to its
 * log.
 *
 * The host keeps the log. It writes what `deliver` returns, makes it durable, reports that with
 * `logged`, and then sends the `acknowledgement`: so acknowledged messages are on disk, and
 * repeated ones aren't written again.
 *
 * - Getters: `state`, `isListening`, `queues`, `deadline`.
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
import type {
  LinkEnd,
  MemberId,
  Message,
  MoveRequest,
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

/** How often participants usually give a sign of life. */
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

/** What the log says at the start. */
export interface LogState {
  /** The store that its latest messages came from; null if it never had any. */
  readonly store: string | null;
  /** The last message of that store: it has this one and needs none before. */
  readonly logged: number;
  /** When that message was sent, if the log has it. */
  readonly at?: Millis | undefined;
  /** Whether it was a member when its process ended. */
  readonly isMember: boolean;
}

/** What the coordinator says first on a delivery connection. */
export interface OpenWords {
  readonly store: string;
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
    /** To be written to the log first, unless null: another store begins here. */
    readonly beginning: { readonly store: string; readonly after: number } | null;
    /** The old connection, to be closed. */
    readonly replaces: number | null;
  }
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
  #store: string | null;
  /** The host was given everything up to here. Never below `#logged`. */
  #received: number;
  /** On disk up to here. */
  #logged: number;
  /** Counts what may make an answer to `status` outdated. */
  #changes = 0;
  #link: number | null = null;
  /** The coordinator has asked for another session, and not for this one since. */
  #isMistaken = false;
  /** Another process has taken its place, and it hasn't been online since. */
  #isReplaced = false;
  #acknowledged = -1;
  #acknowledgeAt: Millis = Infinity;

  /** @param signOfLifeMs How often to give a sign of life when there is nothing else to say. */
  constructor(id: MemberId, log: LogState, signOfLifeMs: Millis = SIGN_OF_LIFE_MS) {
    this.#signOfLifeMs = signOfLifeMs;
    this.#id = id;
    this.#state = this.#before = "unregistered";
    this.#store = null;
    this.#received = this.#logged = 0;
    this.begin(log);
  }

  /** Starts from what the log says. Called again if another process has used the log since. */
  begin({ store, logged, isMember }: LogState): void {
    this.#state = this.#before = isMember ? "offline" : "unregistered";
    this.#store = store;
    this.#received = this.#logged = logged;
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

  /** When to ask for the next `acknowledgement`. */
  get deadline(): Millis {
    return this.#link === null ? Infinity : this.#acknowledgeAt;
  }

  // --- commands

  /** Why a command can't be sent to the coordinator now, as a sentence; null if it can. */
  refusal(command: CommandName): string | null {
    const row = COMMAND_TABLE[this.#state][command];
    if ("refused" in row && this.#state === "unregistered" && this.#store === null) {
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
    const where = { ...head, address, takeOver };
    if (type === "register") return { type, ...where, unlessWaiting: true };
    return { type: "reconnect", ...where };
  }

  /** An answer came. */
  answered(reply: Reply): void {
    if (reply.request === this.#pending) {
      this.#pending = null;
      if (reply.type === "error" && this.#session === reply.request) {
        this.#session = this.#sessionBefore;
      }
      this.#enter(reply.type === "ok" ? OK_TABLE[this.#state]! : this.#before);
    }
    if (reply.type === "error" && this.#pending === null) this.#adopt(reply.standing);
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
  open(link: number, { store, id, session, after }: OpenWords, now: Millis): OpenAnswer {
    if (id !== this.#id) return refuse(`This is ${this.#id}, not ${id}`);
    if (!this.isListening || session !== this.#session) {
      // An attempt from before a disconnection, or meant for an earlier process. If that happens
      // again, the coordinator's store was restored from an older copy.
      PERSISTENT_LANDMARKS.attemptRefused.pass();
      this.#isMistaken = this.#link === null;
      return refuse(`${this.#id} hasn't asked for this session`);
    }
    this.#isMistaken = false;
    const isOther = store !== this.#store;
    if (isOther) {
      this.#store = store;
      this.#received = this.#logged = after;
    } else {
      // Whatever is still being written below this won't come again anyway.
      this.#received = Math.max(this.#received, after);
      this.#logged = Math.max(this.#logged, after);
    }
    const replaces = this.#link;
    if (replaces !== null) PERSISTENT_LANDMARKS.linkReplaced.pass();
    this.#link = link;
    this.#acknowledged = this.#logged;
    this.#acknowledgeAt = now + this.#signOfLifeMs;
    const beginning = isOther ? { store, after } : null;
    return { type: "opened", logged: this.#logged, beginning, replaces };
  }

  /** Takes messages. Returns those to write to the log; null if they can't be right: then the
   * connection must be closed. */
  deliver(link: number, messages: readonly Message[]): readonly Message[] | null {
    if (link !== this.#link) return [];
    const first = messages[0]!.seq;
    if (first > this.#received + 1) return null;
    const fresh = messages.slice(Math.max(0, this.#received + 1 - first));
    if (fresh.length < messages.length) PERSISTENT_LANDMARKS.repeatedDropped.pass();
    this.#received = Math.max(this.#received, messages.at(-1)!.seq);
    return fresh;
  }

  /** Everything up to `seq` is in the log, and on disk. */
  logged(seq: number): void {
    if (seq > this.#received) return; // From the previous store.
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
