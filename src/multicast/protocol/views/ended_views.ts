/**
 * The views that have ended at this member. They are kept for the lagging members, which haven't
 * installed the next view yet.
 *
 * This member sends a lagging member the decision that ended its view or, if that decision has been
 * discarded, the current member list. It also sends the missing segments of the ended view, until
 * all members have installed the next view.
 */

import { RetryTimer } from "../../../base/backoff.ts";
import { MAX_GROUP_SIZE, type Millis } from "../../../base/process.ts";
import { type Frame } from "../frame.ts";
import type { Decision } from "./failed_admissions.ts";
import type { Flush } from "./flush.ts";
import { type Member, positionOf, type Successor, type View } from "./view.ts";
import type { ViewMessage, ViewMessageBody } from "./view_messages.ts";

/** The backoff for repeating a decision to members that haven't installed the new view. */
const FIRST_REMINDER_MS: Millis = 50;
const MAX_REMINDER_MS: Millis = 500;

/** A large view takes longer to install, and its decision takes several datagrams. */
const LARGE_VIEW_REMINDER_MS: Millis = 250;

const MAX_RETAINED_DECISIONS = 16;

/** Sends a membership message that concerns the view with this number. */
export type SendViewMessage = (to: Member, viewNumber: number, body: ViewMessageBody) => void;

export class EndedViews {
  readonly #successors = new Map<number, Successor>();
  /** The flushes that other members may still have to complete, by view number. */
  readonly #flushes = new Map<number, Flush>();
  #reminderTimer = new RetryTimer(FIRST_REMINDER_MS, MAX_REMINDER_MS);
  readonly #formerMemberTimer = new RetryTimer(FIRST_REMINDER_MS, MAX_REMINDER_MS);
  /**
   * The members of the ended views by ID, oldest first. The map is limited to the maximum group
   * size, since other processes may have taken over the addresses of older members.
   */
  readonly #formerMembers = new Map<number, Member>();
  /** The IDs of the processes that were answered with a decision since the timer last fired. */
  readonly #answeredIds = new Set<number>();
  readonly #answerTimer = new RetryTimer(FIRST_REMINDER_MS, FIRST_REMINDER_MS);
  readonly #send: SendViewMessage;

  constructor(send: SendViewMessage) {
    this.#send = send;
  }

  /** Records the decision that ended the view with this number. */
  recordDecision(viewNumber: number, successor: Successor): void {
    this.#successors.set(viewNumber, successor);
    this.#successors.delete(viewNumber - MAX_RETAINED_DECISIONS);
  }

  /** Returns the decision that ended the view with this number, if it is still known. */
  findDecision(viewNumber: number): Decision | null {
    const successor = this.#successors.get(viewNumber);
    return successor === undefined ? null : { viewNumber, successor };
  }

  /** Sends the decision to all members of the ending view and of the next view. */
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
  restartReminders(isLarge: boolean, now: Millis): void {
    const firstMs = isLarge ? LARGE_VIEW_REMINDER_MS : FIRST_REMINDER_MS;
    this.#reminderTimer = new RetryTimer(firstMs, MAX_REMINDER_MS);
    this.#reminderTimer.fireIfDue(now);
  }

  /** Returns when to call `tick` next. Applies until all members have installed this view. */
  deadlineFor({ number: viewNumber }: View): Millis {
    let deadline = this.#successors.has(viewNumber - 1) ? this.#reminderTimer.dueAt : Infinity;
    for (const flush of this.#flushes.values()) deadline = Math.min(deadline, flush.deadline);
    return deadline;
  }

  /** Drives the retained flushes, and resends the decision to the lagging members. */
  tick({ number: viewNumber }: View, laggingMembers: readonly Member[], now: Millis): void {
    for (const flush of this.#flushes.values()) flush.tick(now);
    const successor = this.#successors.get(viewNumber - 1);
    if (successor === undefined || !this.#reminderTimer.fireIfDue(now)) return;
    for (const member of laggingMembers) {
      this.#send(member, viewNumber - 1, { type: "decided", successor });
    }
  }

  /**
   * Contacts the members of earlier views when this view has no quorum, since they may have
   * continued the group without this process.
   */
  contactFormerMembers({ number: viewNumber, members }: View, now: Millis): void {
    if (!this.#formerMemberTimer.fireIfDue(now)) return;
    for (const [id, member] of this.#formerMembers) {
      if (members.every((other) => other.id !== id)) {
        this.#send(member, viewNumber, { type: "alive" });
      }
    }
  }

  /**
   * Closes the retained flushes. Call it once all members have installed the current view, or this
   * process has left the view.
   */
  closeFlushes(): void {
    if (this.#flushes.size === 0) return;
    for (const flush of this.#flushes.values()) flush.close();
    this.#flushes.clear();
  }

  /** Handles a frame of a flush. Returns undefined if no flush has this run number. */
  receiveFrame(run: number, frame: Frame, now: Millis): boolean | undefined {
    for (const flush of this.#flushes.values()) {
      const transfer = flush.findTransfer(run);
      if (transfer !== undefined) return transfer.receive(frame, now);
    }
    return undefined;
  }

  /** Replies to a process whose view differs from this member's current `view`. */
  replyToOtherView({ from, view: viewNumber, body }: ViewMessage, view: View, now: Millis): void {
    const flush = this.#flushes.get(viewNumber);
    // If the requested flush has already been closed, the member's only option is to rejoin.
    const successor = body.type === "want" ? undefined : this.#successors.get(viewNumber);
    if (body.type === "want" && flush !== undefined) flush.serve(from, body.run, body.held);
    else if (viewNumber > view.number) this.#send(from, view.number, { type: "alive" });
    else if (successor === undefined) {
      this.#send(from, view.number, { type: "inside", members: view.members });
    } else if (this.#mayAnswer(from, now)) {
      this.#send(from, viewNumber, { type: "decided", successor });
    }
  }

  /**
   * Limits the rate of decisions. A member keeps sending heartbeats while it fetches segments, and a
   * decision in reply to each one can fill a slow link, so that the segments never arrive.
   */
  #mayAnswer({ id }: Member, now: Millis): boolean {
    if (this.#answerTimer.fireIfDue(now)) this.#answeredIds.clear();
    if (this.#answeredIds.has(id)) return false;
    this.#answeredIds.add(id);
    return true;
  }
}
