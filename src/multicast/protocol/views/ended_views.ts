/**
 * The views that have ended at this member, kept for the members that haven't installed the next
 * one.
 *
 * A member that has moved on sends the lagging members the decision or, if that is too old, the
 * current member list. It also sends them the segments that they are missing from the ended view,
 * until all have installed the next one.
 */

import { RetryTimer } from "../../../base/backoff.ts";
import { MAX_GROUP_SIZE, type Millis } from "../../../base/process.ts";
import { type Frame } from "../frame.ts";
import type { Flush } from "./flush.ts";
import { type Member, positionOf, type Successor, type View } from "./view.ts";
import type { ViewMessageBody } from "./view_messages.ts";

/** The backoff for repeating a decision to members that haven't installed the new view. */
const FIRST_REMINDER_MS: Millis = 50;
const MAX_REMINDER_MS: Millis = 500;

const MAX_RETAINED_DECISIONS = 16;

/** Sends a process a message about the view with this number. */
export type SendViewMessage = (to: Member, viewNumber: number, body: ViewMessageBody) => void;

export class EndedViews {
  readonly #successors = new Map<number, Successor>();
  /** The flushes that other members may still have to complete, by view number. */
  readonly #flushes = new Map<number, Flush>();
  readonly #reminderTimer = new RetryTimer(FIRST_REMINDER_MS, MAX_REMINDER_MS);
  readonly #searchTimer = new RetryTimer(FIRST_REMINDER_MS, MAX_REMINDER_MS);
  /**
   * The members of the ended views by ID, oldest first, limited to the maximum group size. Other
   * processes may have taken over the addresses of older ones.
   */
  readonly #formerMembers = new Map<number, Member>();
  readonly #send: SendViewMessage;

  constructor(send: SendViewMessage) {
    this.#send = send;
  }

  /** Records the decision that ended the view with this number. */
  recordDecision(viewNumber: number, successor: Successor): void {
    this.#successors.set(viewNumber, successor);
    this.#successors.delete(viewNumber - MAX_RETAINED_DECISIONS);
  }

  /** Sends the decision to all members of the view and of the next one. */
  announce(view: View, successor: Successor): void {
    for (const member of successor.members) {
      this.#send(member, view.number, { type: "decided", successor });
    }
    this.notifyExcluded(view, successor);
  }

  /** Sends the decision to the members that aren't in the next view. */
  notifyExcluded({ number: viewNumber, members }: View, successor: Successor): void {
    for (const member of members) {
      if (positionOf(member, successor.members) !== -1) continue;
      this.#send(member, viewNumber, { type: "decided", successor });
    }
  }

  /** Retains an ended view, since other members may still be missing some of its segments. */
  retain({ number: viewNumber, members }: View, flush: Flush | null): void {
    for (const member of members) {
      this.#formerMembers.delete(member.id);
      this.#formerMembers.set(member.id, member);
    }
    for (const id of [...this.#formerMembers.keys()].slice(0, -MAX_GROUP_SIZE)) {
      this.#formerMembers.delete(id);
    }
    if (flush !== null) this.#flushes.set(viewNumber, flush);
  }

  /** Restarts the reminders when a new view is installed. */
  restartReminders(now: Millis): void {
    this.#reminderTimer.restart();
    this.#reminderTimer.fireIfDue(now);
  }

  /** Returns when to call `tick` next, while not all members have installed this view. */
  deadlineFor({ number: viewNumber }: View): Millis {
    const flushDeadlines = [...this.#flushes.values()].map(({ deadline }) => deadline);
    const reminderAt = this.#successors.has(viewNumber - 1) ? this.#reminderTimer.dueAt : Infinity;
    return Math.min(reminderAt, ...flushDeadlines);
  }

  /** Serves the flushes, and repeats the decision to the lagging members. */
  tick({ number: viewNumber }: View, laggingMembers: readonly Member[], now: Millis): void {
    for (const flush of this.#flushes.values()) flush.tick(now);
    const successor = this.#successors.get(viewNumber - 1);
    if (successor === undefined || !this.#reminderTimer.fireIfDue(now)) return;
    for (const member of laggingMembers) {
      this.#send(member, viewNumber - 1, { type: "decided", successor });
    }
  }

  /**
   * Contacts the members of earlier views when this view has no quorum, since the group may have
   * continued among them.
   */
  contactFormerMembers({ number: viewNumber, members }: View, now: Millis): void {
    if (!this.#searchTimer.fireIfDue(now)) return;
    for (const [id, member] of this.#formerMembers) {
      if (members.every((other) => other.id !== id)) {
        this.#send(member, viewNumber, { type: "alive" });
      }
    }
  }

  /**
   * Ends the flushes, because all members have installed the current view or this process has left
   * it.
   */
  closeFlushes(): void {
    if (this.#flushes.size === 0) return;
    for (const flush of this.#flushes.values()) flush.close();
    this.#flushes.clear();
  }

  /** Handles a frame of a flush. Returns undefined if no flush has this run number. */
  receiveFrame(run: number, frame: Frame, now: Millis): boolean | undefined {
    for (const flush of this.#flushes.values()) {
      const isValid = flush.receive(run, frame, now);
      if (isValid !== undefined) return isValid;
    }
    return undefined;
  }

  /** Answers a process that is in a different view than this one. */
  answerOtherView(from: Member, viewNumber: number, body: ViewMessageBody, view: View): void {
    const flush = this.#flushes.get(viewNumber);
    // A member that needs a flush that has already been closed can only rejoin.
    const successor = body.type === "want" ? undefined : this.#successors.get(viewNumber);
    if (body.type === "want" && flush !== undefined) flush.serve(from, body.run, body.held);
    else if (viewNumber > view.number) this.#send(from, view.number, { type: "alive" });
    else if (successor !== undefined) this.#send(from, viewNumber, { type: "decided", successor });
    else this.#send(from, view.number, { type: "inside", members: view.members });
  }
}
