/** Turns a coordinator's changes to its store into events of the history. */

import type { Millis } from "../../base/process.ts";
import type { PersistentEvent } from "../history/persistent_history.ts";
import type { MemberRecord } from "../protocol/message_log.ts";
import {
  isFinalAcknowledgement,
  type MemberId,
  type Message,
  type Request,
  startsSession,
} from "../protocol/messages.ts";
import type { Entry } from "../protocol/replication/entries.ts";
import { decodePayload } from "./payload_text.ts";
import type { PersistentWorld } from "./persistent_world.ts";

/** Receives a change, and a predicate that recognizes the replicated entry that commits it. */
type OnChange = (event: PersistentEvent, isCommittedBy: (entry: Entry) => boolean) => void;

export class ChangeObserver {
  readonly #world: PersistentWorld;
  readonly #readClock: () => Millis;
  readonly #onChange: OnChange;
  /** The request being handled, if any. */
  #request: Request | null = null;
  /** What that request has added to the store, if anything. */
  #grant: { readonly key: string; readonly message: Message | null } | null = null;
  #isTicking = false;

  /** @param readClock Returns the expected reading of the coordinator's clock. */
  constructor(world: PersistentWorld, readClock: () => Millis, onChange: OnChange) {
    this.#world = world;
    this.#readClock = readClock;
    this.#onChange = onChange;
  }

  /** Observes `handle`, which handles a request at time `at`, after message `lastSeq`. */
  observeRequest(request: Request, lastSeq: number, at: Millis, handle: () => void): void {
    this.#request = request;
    handle();
    this.#request = null;
    if (this.#grant === null) return;
    const { key, message } = this.#grant;
    this.#grant = null;
    // These don't affect the messages that a member must receive.
    if (request.type === "move" || isFinalAcknowledgement(request)) return;
    const member = this.#world.memberNumber(request.id);
    const { request: requestId } = request;
    const report = (event: PersistentEvent) =>
      this.#onChange(event, ({ answers }) => answers.some((answer) => answer.request === key));
    if (request.type === "msend") {
      const text = decodePayload(request.payload);
      const { seq, at: assignedAt } = message!;
      const stored = { event: "stored", seq, sender: member, request: requestId, text } as const;
      return report({ ...stored, session: request.session, at: assignedAt, handledAt: at });
    }
    const change = { event: request.type, member, request: requestId, lastSeq, at };
    if (!("address" in request)) return report({ ...change, session: request.session });
    const log = this.#world.machineAt(request.address).machineNumber;
    const { takeOver } = request;
    report(log === member ? { ...change, takeOver } : { ...change, takeOver, log });
  }

  /** Observes the coordinator's periodic tick. */
  observeTick(tick: () => void): void {
    this.#isTicking = true;
    tick();
    this.#isTicking = false;
  }

  /** Called when the store caches a reply. `message` is null for a membership change. */
  onGranted(key: string, message: Message | null): void {
    this.#grant = { key, message };
  }

  /**
   * Called when a member's record is replaced or removed. Reports the changes that the member didn't
   * request: a timeout, and a readmission or removal after a restore.
   */
  onMemberSaved(id: MemberId, record: MemberRecord | null, lastSeq: number): void {
    if (record?.state === "online") return;
    const member = this.#world.memberNumber(id);
    if (this.#isTicking && record !== null) {
      return this.#onChange(
        { event: "markedOffline", member, at: this.#readClock() },
        ({ members }) => members.some((saved) => saved.id === id && saved.state === "offline"),
      );
    }
    if (this.#request === null || !startsSession(this.#request)) return;
    const log = this.#world.machineAt(this.#request.address).machineNumber;
    const change = { member, log, lastSeq };
    this.#onChange(
      record === null
        ? { event: "removed", ...change }
        : { event: "readmitted", ...change, after: record.cursor, since: record.offlineSince! },
      ({ members, removed }) => removed.includes(id) || members.some((saved) => saved.id === id),
    );
  }

  onRenamed(name: string): void {
    this.#onChange({ event: "renamed", at: this.#readClock() }, ({ store }) => store === name);
  }
}
