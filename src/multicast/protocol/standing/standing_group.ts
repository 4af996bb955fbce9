/**
 * A group that people know by its name or its list: it begins by itself once its members are there, and
 * whoever comes later, or comes back, finds it.
 *
 * Underneath is a {@linkcode LastingGroup}; which one, is up to a {@linkcode GroupFinder}.
 *
 * Methods by role:
 *
 * - input: `receive`, `receiveFrame`, and `end` for news of a death;
 * - commands: `meet`, `multicast`, `leave` and `abandon`;
 * - time: `tick` does what is due, `deadline` says when to call it next;
 * - getters: `left`, `who`, `view`, `underWay`, `unseen`, `figures`, `isSeeking`.
 *
 * A host calls `tick` at the end of each turn in which it called anything else.
 *
 * @module
 */

import type { Millis } from "../../../core/protocol/process.ts";
import type { Frame } from "../frame.ts";
import { type GroupFigures, NO_FIGURES } from "../views/group_figures.ts";
import type { GroupNews, LastingGroup } from "../views/lasting_group.ts";
import type { Member, View } from "../views/view.ts";
import type { ViewMessage } from "../views/view_messages.ts";
import type { Application } from "./application.ts";
import { Attendance } from "./attendance.ts";
import { Farewell } from "./farewell.ts";
import { GroupFinder } from "./group_finder.ts";
import { OutgoingMessages } from "./outgoing_messages.ts";
import type { Contact, Presence } from "./standing_news.ts";
import type { StandingGroupOptions, StandingOutbox } from "./standing_options.ts";
import { StandingTeller } from "./standing_teller.ts";

/** How often to look for what nobody reports, while that matters. */
const PULSE_MS: Millis = 100;

/** Others are found by then, even if their manager was restarted: they soon register again. */
const FOUND_WITHIN_MS: Millis = 5000;

/** One process's part in a group. */
export class StandingGroup {
  readonly #options: StandingGroupOptions;
  readonly #application: Application;
  readonly #finder: GroupFinder;
  readonly #teller: StandingTeller;
  readonly #own: OutgoingMessages;
  readonly #attendance = new Attendance();
  #pulseAt: Millis = -Infinity;
  readonly #startedAt: Millis;
  readonly #farewell = new Farewell();
  #isAbandoned = false;

  constructor(
    options: StandingGroupOptions,
    application: Application,
    outbox: StandingOutbox,
    now: Millis,
  ) {
    this.#options = options;
    this.#application = application;
    this.#teller = new StandingTeller(application);
    this.#startedAt = now;
    this.#own = new OutgoingMessages(options.waitingMax);
    this.#finder = new GroupFinder(options, {
      outbox,
      teller: this.#teller,
      attendance: this.#attendance,
      inside: {
        deliver: (sender, _seq, _time, payload) => this.#deliver(sender, payload),
        save: () => application.save(),
        restore: (state) => this.#restore(state),
        news: (news) => this.#hear(news),
      },
      forgotten: () => this.#own.startOver(),
      isDone: () => this.#farewell.hasBegun && this.underWay === 0,
    }, now);
  }

  /** Whether it has left; then it has no more to do. */
  get left(): boolean {
    return this.#isAbandoned || this.#group.left;
  }

  /** This process, in its present life. */
  get self(): Member {
    return this.#group.self;
  }

  /** The view that it is in; null while it is outside. */
  get view(): View | null {
    return this.#group.view;
  }

  /** The members of that view. */
  get members(): readonly Member[] {
    return this.view?.members ?? [];
  }

  /** How many messages this process has multicast, or wants to. */
  get sent(): number {
    return this.#own.count;
  }

  /** The size of those that the group hasn't taken yet. */
  get unsentBytes(): number {
    return this.#own.waitingBytes;
  }

  /** How many of them haven't been delivered yet. */
  get underWay(): number {
    return this.#own.underWay;
  }

  /** How many of the latest ones nobody else has seen, as far as known. */
  get unseen(): number {
    return this.#own.unseen;
  }

  /** How the group is, in numbers. */
  get figures(): GroupFigures {
    const { figures } = this.#finder;
    const { multicast, delivered, resent } = figures;
    if (this.left) return { ...NO_FIGURES, multicast, delivered, resent };
    return { ...figures, waiting: figures.waiting + this.#own.waiting };
  }

  /** Whether it must look for others. If not, newcomers will find it. */
  get isSeeking(): boolean {
    return this.members.length <= 1 || this.#attendance.cutOff.length > 0;
  }

  /** Those of whom it matters whether anybody is at their addresses: then they may be in a group that this
   * process can't find. */
  doubted(now: Millis): readonly Contact[] {
    return this.#finder.doubted(now);
  }

  /** When to call `tick` next; -Infinity for "at the end of this turn". */
  get deadline(): Millis {
    if (this.left) return Infinity;
    if (this.#own.waiting > 0 && this.#group.writable) return -Infinity;
    const isWatchful = this.isSeeking || this.#finder.isFirst || this.#farewell.hasBegun ||
      this.#teller.isWatchful;
    return Math.min(this.#group.deadline, isWatchful ? this.#pulseAt : Infinity);
  }

  /** Everybody in the group, in the view's order, then those known but not in it. */
  who(now: Millis): Presence[] {
    const isComplete = this.members.length > 1 && this.#options.kind === "open";
    const contacts = isComplete ? [] : this.#finder.contacts;
    const { paths } = this.#group;
    return this.#attendance.presences(this.self, contacts, this.#group.asking(now), paths);
  }

  /** Nobody is at this contact's address. */
  vacate(contact: Contact, now: Millis): void {
    this.#finder.vacate(contact, now);
  }

  /** Sets who may be in the group: in a static group the same list for all, including this process; in
   * an open one all now registered, in order of registration.
   *
   * @param isComplete Whether nobody else can be in it. */
  meet(contacts: readonly Contact[], isComplete = true): void {
    this.#finder.meet(contacts, isComplete);
  }

  /** Multicasts a message, now or as soon as possible, and returns its number, counted from 1. The
   * payload must not change afterwards.
   *
   * @throws {RangeError} Too many are waiting.
   * @throws {Error} This process is leaving. */
  multicast(payload: Uint8Array): number {
    if (this.#farewell.hasBegun) throw new Error("A member that is leaving can't send anything");
    return this.#own.add(payload);
  }

  /** Says goodbye once all its messages have been delivered. `left` tells when the others can go on
   * without this process. */
  leave(): void {
    this.#farewell.begin();
    this.#pulseAt = -Infinity;
  }

  /** Leaves now, without a word. */
  abandon(): void {
    this.#isAbandoned = true;
  }

  /** The process of this member has ended for certain. */
  end(member: Member): void {
    this.#attendance.end(member);
    this.#group.end(member);
  }

  /** Takes in a message about views. Returns false if nobody in this group can have sent it. */
  receive(message: ViewMessage, now: Millis): boolean {
    return this.left || this.#finder.receive(message, now);
  }

  /** Takes in a frame with this run number. Returns false if no member can have sent it. */
  receiveFrame(run: number, frame: Frame, now: Millis): boolean {
    return this.left || this.#group.receiveFrame(run, frame, now);
  }

  /** Delivers what can be delivered and sends what is due. */
  tick(now: Millis): void {
    if (this.left) return;
    this.#finder.advance(now);
    this.#own.multicast(this.#group, now);
    this.#finder.tick(now);
    this.#teller.tick(now, this.#finder.isOutside);
    if (this.members.length > 1) this.#own.share();
    if (this.#farewell.hasBegun) this.#takeLeave(now);
    if (now >= this.#pulseAt) this.#pulseAt = now + PULSE_MS;
  }

  get #group(): LastingGroup {
    return this.#finder.group;
  }

  #takeLeave(now: Millis): void {
    const isAlone = this.#attendance.cutOff.length > 0 || this.#finder.isOutside;
    const mayBeHeard = this.unseen > 0 && (this.view === null || this.#mayBeFound(now));
    const isDone = this.#finder.isRefused || this.underWay === 0 && !mayBeHeard;
    const decision = this.#farewell.decide({ isDone, isAlone }, now);
    if (decision === "go") this.abandon();
    if (decision !== "say goodbye") return;
    this.#group.leave();
    this.#group.tick(now);
  }

  /** Whether this process is alone only because the others haven't been found yet. */
  #mayBeFound(now: Millis): boolean {
    const { kind, isCareful } = this.#options;
    return kind === "open" && !isCareful && this.members.length === 1 &&
      now - this.#startedAt < FOUND_WITHIN_MS;
  }

  #deliver(sender: number, payload: Uint8Array): void {
    const member = this.#attendance.members.find(({ id }) => id === sender);
    if (member === undefined) return; // Not from our code; all ignore it.
    const seq = this.#application.deliver(member, payload);
    if (sender === this.self.id) this.#own.settle(seq);
  }

  /** Learns what the others have without this process. */
  #restore(bytes: Uint8Array): void {
    const restored = this.#application.restore(bytes);
    if (restored === null) return;
    // Two groups may have become one. Everybody says there what the others lack.
    this.#own.repeat(restored.again);
    this.#own.settle(restored.own);
  }

  #hear(news: GroupNews): void {
    switch (news.type) {
      case "view":
        return this.#follow(news);
      case "halted":
        this.#attendance.cutOff = news.from;
        // Whether they are back shows with the next view.
        if (news.from.length > 0) this.#teller.tell(...this.#attendance.takeNews());
        return this.#teller.blocked(news.from.map(({ name }) => name));
      case "outside":
        this.#teller.tell(news);
    }
  }

  #follow({ number, members, left }: GroupNews & { type: "view" }): void {
    const changes = this.#attendance.follow(members, left);
    const names = members.map(({ name }) => name);
    this.#teller.waiting({ names: [] });
    this.#teller.unblocked();
    this.#teller.tell(
      { type: "view", number, members: names, ...changes },
      ...this.#attendance.takeNews(),
    );
  }
}
