/**
 * The views that have ended here, for members that haven't come to the next one.
 *
 * Whoever has moved on tells them what was decided or, if that was too long ago, who is in the group
 * now. And it gives them what they lack of the ended view, until all have come to the next one.
 *
 * @module
 */

import { RetryTimer } from "../../../core/protocol/backoff.ts";
import type { Millis } from "../../../core/protocol/process.ts";
import { type Frame, MAX_GROUP_SIZE } from "../frame.ts";
import type { Remainder } from "./remainder.ts";
import { type Member, positionOf, type Successor, type View } from "./view.ts";
import type { ViewNews } from "./view_messages.ts";

/** Those who don't come to a new view are told of it after this time, then less and less often. */
const FIRST_REMINDER_MS: Millis = 50;
const MAX_REMINDER_MS: Millis = 500;

/** How many decisions to remember. */
const MAX_REMEMBERED = 16;

/** Tells a process something about the view with this number. */
export type Tell = (to: Member, number: number, news: ViewNews) => void;

/** The latest views that have ended, as one member knows them. */
export class EndedViews {
  readonly #successors = new Map<number, Successor>();
  /** What is left of those that somebody may have to complete, by number. */
  readonly #remainders = new Map<number, Remainder>();
  readonly #reminders = new RetryTimer(FIRST_REMINDER_MS, MAX_REMINDER_MS);
  readonly #searches = new RetryTimer(FIRST_REMINDER_MS, MAX_REMINDER_MS);
  /** Who was in them, by `id`, the latest last: no more than one group can have. Others may have the
   * addresses of earlier ones by now. */
  readonly #members = new Map<number, Member>();
  readonly #tell: Tell;

  constructor(tell: Tell) {
    this.#tell = tell;
  }

  /** Notes what follows the view with this number. */
  note(number: number, successor: Successor): void {
    this.#successors.set(number, successor);
    this.#successors.delete(number - MAX_REMEMBERED);
  }

  /** Tells everybody in the view and in the next one what was decided. */
  announce(view: View, successor: Successor): void {
    for (const member of successor.members) {
      this.#tell(member, view.number, { type: "decided", successor });
    }
    this.release(view, successor);
  }

  /** Tells those who aren't in the next view that this process goes on without them. */
  release({ number, members }: View, successor: Successor): void {
    for (const member of members) {
      if (positionOf(member, successor.members) !== -1) continue;
      this.#tell(member, number, { type: "decided", successor });
    }
  }

  /** A view has ended here; others may still lack some of it. */
  keep({ number, members }: View, remainder: Remainder | null): void {
    for (const member of members) {
      this.#members.delete(member.id);
      this.#members.set(member.id, member);
    }
    for (const id of [...this.#members.keys()].slice(0, -MAX_GROUP_SIZE)) this.#members.delete(id);
    if (remainder !== null) this.#remainders.set(number, remainder);
  }

  /** The next view begins here. */
  restart(now: Millis): void {
    this.#reminders.restart();
    this.#reminders.due(now);
  }

  /** When to call `tick` next while this view begins. */
  deadlineFor({ number }: View): Millis {
    const remainders = [...this.#remainders.values()].map(({ deadline }) => deadline);
    const reminder = this.#successors.has(number - 1) ? this.#reminders.at : Infinity;
    return Math.min(reminder, ...remainders);
  }

  /** Helps those who haven't come to this view. */
  tick({ number }: View, missing: readonly Member[], now: Millis): void {
    for (const remainder of this.#remainders.values()) remainder.tick(now);
    const successor = this.#successors.get(number - 1);
    if (successor === undefined || !this.#reminders.due(now)) return;
    for (const member of missing) this.#tell(member, number - 1, { type: "decided", successor });
  }

  /** Too few are left in this view. Perhaps the group goes on elsewhere: asks those who were in it
   * before. */
  search({ number, members }: View, now: Millis): void {
    if (!this.#searches.due(now)) return;
    for (const [id, member] of this.#members) {
      if (members.every((other) => other.id !== id)) this.#tell(member, number, { type: "alive" });
    }
  }

  /** All have come to the current view, or this process has left it. */
  complete(): void {
    if (this.#remainders.size === 0) return;
    for (const remainder of this.#remainders.values()) remainder.close();
    this.#remainders.clear();
  }

  /** Takes in a frame of a transfer. */
  receiveFrame(run: number, frame: Frame, now: Millis): boolean | undefined {
    for (const remainder of this.#remainders.values()) {
      const isFine = remainder.receive(run, frame, now);
      if (isFine !== undefined) return isFine;
    }
    return undefined;
  }

  /** Answers somebody who is in another view than this one. */
  correct(from: Member, number: number, news: ViewNews, view: View): void {
    const remainder = this.#remainders.get(number);
    // Whoever lacks some of a view that nobody completes any more can only begin anew.
    const successor = news.type === "want" ? undefined : this.#successors.get(number);
    if (news.type === "want" && remainder !== undefined) remainder.give(from, news.run, news.held);
    else if (number > view.number) this.#tell(from, view.number, { type: "alive" });
    else if (successor !== undefined) this.#tell(from, number, { type: "decided", successor });
    else this.#tell(from, view.number, { type: "inside", members: view.members });
  }
}
