/**
 * A group that people know by its name or its list: it begins by itself once its members are there, and
 * whoever comes later, or comes back, finds it.
 *
 * Underneath is a {@linkcode LastingGroup}; which one, is up to a {@linkcode GroupFinder}.
 *
 * Methods by role:
 *
 * - input: `receive`, `receiveFrame`, and `suspect`, `end` and `confirmDead` for crashes;
 * - commands: `meet`, `multicast`, `remove`, `leave` and `abandon`;
 * - time: `tick` does what is due, `deadline` says when to call it next;
 * - getters: `left`, `who`, `view`, `underWay`, `unseen`, `figures`, `isSeeking`.
 *
 * A host calls `tick` at the end of each turn in which it called anything else.
 *
 * @module
 */

import type { Millis } from "../../../core/protocol/process.ts";
import type { Frame } from "../frame.ts";
import { SendQueue } from "../send_queue.ts";
import { type GroupFigures, NO_FIGURES } from "../views/group_figures.ts";
import type { GroupNews, LastingGroup } from "../views/lasting_group.ts";
import type { Member, View } from "../views/view.ts";
import type { ViewMessage } from "../views/view_messages.ts";
import type { Application } from "./application.ts";
import { Attendance } from "./attendance.ts";
import { describeLosses, Farewell } from "./farewell.ts";
import { GroupFinder } from "./group_finder.ts";
import type { GroupStatus, Removal } from "./group_status.ts";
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
  readonly #queue = new SendQueue();
  /** How many own messages another member is known to have. */
  #sharedCount = 0;
  readonly #attendance = new Attendance();
  #pulseAt: Millis = -Infinity;
  readonly #startedAt: Millis;
  #tickedAt: Millis = -Infinity;
  readonly #farewell = new Farewell();
  #isAbandoned = false;
  /** What this process has delivered that its group lacks; it leaves then. */
  #conflict: string | null = null;
  /** The members that have joined since this process began to leave, and may not have the state yet. */
  #receivers: readonly string[] = [];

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
      forgotten: () => this.#queue.rewind(),
      isDone: () => this.#farewell.hasBegun && this.underWay === 0,
      hasHistory: () => application.hasHistory,
      failMerge: () => this.#stop(application.describeUnmerged()),
    }, now);
  }

  /** Whether it has left; then it has no more to do. */
  get left(): boolean {
    return this.#isAbandoned || this.#group.left;
  }

  /** Whether it is leaving, but has to stay until a joiner has the state. */
  get isHandingOver(): boolean {
    return this.#farewell.hasBegun && !this.left && this.#group.isProviding;
  }

  /** What was lost when it left, in one line; null if nothing was, or if it hasn't left. */
  get leaveFailure(): string | null {
    if (!this.left || this.#conflict !== null) return null;
    const { self, view, left } = this.#group;
    const isHolder = view !== null && this.#application.hasHistory;
    const others = this.members.filter(({ id }) => id !== self.id).map(({ name }) => name);
    const asking = this.#group.asking(this.#tickedAt).map(({ name }) => name);
    const isLast = others.every((name) => this.#receivers.includes(name));
    return describeLosses({
      undelivered: this.undelivered,
      hasUnconfirmed: !this.#group.isSettled || this.#finder.hasUnconfirmed,
      isUnmerged: (this.#finder.isMerging && this.#application.hasHistory) ||
        (this.#finder.isSplit && isHolder && isLast),
      joiners: isHolder && isLast ? [...new Set([...this.#receivers, ...asking])] : [],
      unreachable: isHolder && !left ? others : [],
    });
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
    return this.#queue.count;
  }

  /** The size of those that the group hasn't taken yet. */
  get unsentBytes(): number {
    return this.#queue.waitingBytes;
  }

  /** How many of them haven't been delivered yet. */
  get underWay(): number {
    return this.#queue.unsettledCount;
  }

  /** How many of the application's own messages haven't been delivered. */
  get undelivered(): number {
    return this.underWay;
  }

  /** How many of the latest ones nobody else has seen, as far as known. */
  get unseen(): number {
    return this.#queue.count - this.#sharedCount;
  }

  /** How the group is, in numbers. */
  get figures(): GroupFigures {
    const { figures } = this.#finder;
    const { multicast, delivered, resent } = figures;
    if (this.left) return { ...NO_FIGURES, multicast, delivered, resent };
    return { ...figures, waiting: figures.waiting + this.#queue.waitingCount };
  }

  /** Whether it must look for others. If not, newcomers will find it. */
  get isSeeking(): boolean {
    return this.members.length <= 1 || this.#attendance.cutOff.length > 0;
  }

  /** When to call `tick` next; -Infinity for "at the end of this turn". */
  get deadline(): Millis {
    if (this.left) return Infinity;
    if (this.#queue.waitingCount > 0 && this.#group.writable && this.#conflict === null) {
      return -Infinity;
    }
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

  /** Its state in the group, for an operator. */
  status(now: Millis): GroupStatus {
    const { view } = this.#group;
    const isWaiting = !this.left && (this.#finder.isOutside || this.#attendance.cutOff.length > 0);
    const { names = [], reason = null } = isWaiting ? this.#finder.awaited(now) : {};
    return {
      state: this.#state,
      view: view && { group: view.group, number: view.number, members: view.members },
      waitingFor: names,
      reason: names.length > 0 ? reason : null,
      joiners: this.#group.asking(now).map(({ name }) => name),
    };
  }

  /** An operator declares the unreachable process of this name dead, and gives up what only it has
   * delivered. A newer process of that name that asks to join isn't meant. */
  remove(name: string, now: Millis): Removal {
    this.#pulseAt = -Infinity;
    return this.#finder.remove(name, now);
  }

  /** A process on its machine has proof that the process with this name and address is dead. */
  confirmDead(contact: Contact): void {
    this.#finder.confirmDead(contact);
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
    const { waitingMax } = this.#options;
    if (this.#queue.waitingCount >= waitingMax) {
      throw new RangeError(`${waitingMax} messages are already waiting`);
    }
    return this.#queue.push(payload);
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

  /** The process of this member seems to have crashed: its connection has closed, and its port refuses
   * another. A firewall or a proxy can produce that, so it only speeds up a majority. */
  suspect(member: Member): void {
    this.#attendance.end(member);
    this.#group.suspect(member);
  }

  /** The process of this member is proven dead. */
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
    this.#tickedAt = now;
    this.#finder.advance(now);
    if (this.left) return; // The application has abandoned the group during a delivery.
    if (this.#conflict === null) this.#sendWaiting(now);
    this.#finder.tick(now);
    // The reason can change while the same members are missing.
    if (this.#attendance.cutOff.length > 0 && !this.#finder.isOutside) {
      this.#teller.blocked(this.#finder.awaited(now));
    }
    this.#teller.tick(now, this.#finder.isOutside);
    if (this.members.length > 1) {
      this.#sharedCount = Math.max(this.#sharedCount, this.#queue.settledCount);
    }
    if (this.#farewell.hasBegun) this.#takeLeave(now);
    if (this.left && this.#conflict !== null) {
      this.#application.news({ type: "failed", reason: this.#conflict });
    }
    if (now >= this.#pulseAt) this.#pulseAt = now + PULSE_MS;
  }

  get #group(): LastingGroup {
    return this.#finder.group;
  }

  get #state(): GroupStatus["state"] {
    if (this.left) return "left";
    if (this.#farewell.hasBegun) return "leaving";
    if (this.#finder.isOutside) return "joining";
    if (this.view === null) return "receiving-state";
    return this.#attendance.cutOff.length > 0 ? "cut-off" : "member";
  }

  #sendWaiting(now: Millis): void {
    const group = this.#group;
    while (this.#queue.waitingCount > 0 && group.writable) group.multicast(this.#queue.take(), now);
  }

  #settle(last: number): void {
    this.#queue.settle(Math.min(last, this.#queue.count));
  }

  #takeLeave(now: Millis): void {
    const { isProviding } = this.#group;
    this.#noteReceivers();
    // The last member admits a joiner that is already asking, so that the state survives.
    const isWanted = this.members.length === 1 && this.#application.hasHistory &&
      this.#group.asking(now).length > 0;
    const isAlone = this.#attendance.cutOff.length > 0 || this.#finder.isOutside || isWanted;
    const mayBeHeard = this.unseen > 0 && (this.view === null || this.#mayBeFound(now));
    const isDone = this.#finder.isRefused || this.#conflict !== null ||
      this.underWay === 0 && !mayBeHeard && !isWanted && !this.#mayBeLacking;
    const decision = this.#farewell.decide({ isDone, isAlone, isProviding }, now);
    if (decision === "go") this.abandon();
    if (decision !== "say goodbye") return;
    this.#group.leave();
    this.#group.tick(now);
  }

  /** Keeps track of the joiners until one of them has the state. */
  #noteReceivers(): void {
    const { view, isProviding, hasProvided } = this.#group;
    if (view === null) return;
    const joiners = view.newcomers.map((p) => view.members[p]!)
      .filter(({ id }) => id !== this.self.id).map(({ name }) => name);
    const hasState = ({ name }: Member) =>
      this.#receivers.includes(name) && !joiners.includes(name);
    // Only the provider sees a transfer end. The others learn of it with the next view.
    const isProvider = view.members[0]!.id === this.self.id;
    if (isProviding || (!isProvider && joiners.length > 0)) this.#receivers = joiners;
    else if ((hasProvided && joiners.length > 0) || view.members.some(hasState)) {
      this.#receivers = [];
    }
  }

  /** Whether it has to rejoin before it knows that the others have its messages. */
  get #mayBeLacking(): boolean {
    return this.#options.isCareful && this.#finder.hasUnconfirmed;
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
    if (sender === this.self.id) this.#settle(seq);
  }

  /** Learns what the others have without this process. */
  #restore(bytes: Uint8Array): void {
    const restored = this.#application.restore(bytes, this.#finder.isMerging);
    if (restored === null) return;
    if (restored.conflict !== undefined) return this.#stop(restored.conflict);
    // Two groups may have become one. Everybody says there what the others lack.
    this.#queue.requeue(restored.again);
    this.#settle(restored.own);
  }

  /** Leaves the group, and then reports that its history conflicts with the group's. */
  #stop(conflict: string): void {
    this.#conflict ??= conflict;
    this.#teller.isMuted = true;
    this.#farewell.begin();
  }

  #hear(news: GroupNews): void {
    switch (news.type) {
      case "view":
        return this.#follow(news);
      case "halted":
        this.#attendance.cutOff = news.from;
        // Whether they are back shows with the next view.
        if (news.from.length > 0) this.#teller.tell(...this.#attendance.takeNews());
        else this.#teller.blocked({ names: [] });
        return;
      case "outside":
        this.#teller.tell(news);
    }
  }

  #follow({ number, members, left }: GroupNews & { type: "view" }): void {
    const lost = left.filter(({ why }) => why !== "left").map(({ member }) => member.name);
    // Only in Lamport's order does a delivery wait for more than half of the members.
    const { isCareful, order } = this.#options;
    const size = this.#attendance.members.length;
    const isHalfEnough = order === "lamport" || size === 2;
    if (
      isCareful &&
      (2 * lost.length > size || (2 * lost.length === size && size > 0 && !isHalfEnough))
    ) {
      const reason = `the group goes on without a majority: if ${lost.join(", ")} delivered ` +
        "messages while out of contact, those are lost";
      this.#teller.tell({ type: "warning", reason, isMinority: true });
    }
    this.#attendance.cutOff = [];
    // A joiner that has said goodbye doesn't want the state any more.
    this.#receivers = this.#receivers.filter((name) =>
      !left.some(({ member, why }) => member.name === name && why === "left")
    );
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
