/**
 * A group that outlives its members: a sequence of views, each with a {@linkcode GroupProcess} of its
 * own. Nothing in that knows about membership.
 *
 * A view ends when somebody is missed, or wants to come or go. `succession.ts` decides who follows,
 * and what still belongs to the ended view. Everybody who goes on delivers that, and begins the next
 * view; what they had multicast beyond it they multicast again (`lasting_messages.ts`).
 *
 * Methods by role:
 *
 * - input: `receive` takes messages about views, `receiveFrame` frames, and `suspect` and `end` report crashes;
 * - commands: `found` or `join`, then `multicast`, `stop` and `leave`;
 * - time: `tick` does what is due, and `deadline` says when to call it next;
 * - getters: as those of a `GroupProcess`, but members are named by `id`.
 *
 * @module
 */

import { assert } from "../../../core/protocol/assert.ts";
import type { Millis } from "../../../core/protocol/process.ts";
import type { Frame, GroupState as Phase } from "../frame.ts";
import { Admission } from "./admission.ts";
import { EndedViews } from "./ended_views.ts";
import { type Departed, departuresOf, type LastingOutbox } from "./lasting_outbox.ts";
import { LastingMessages } from "./lasting_messages.ts";
import { Newcomers } from "./newcomers.ts";
import type { GroupState } from "./transfer_parts.ts";
import {
  isSame,
  type Member,
  type MemberPath,
  nextView,
  pathsOf,
  positionOf,
  type Successor,
  type View,
} from "./view.ts";
import type { ViewMessage, ViewNews } from "./view_messages.ts";
import { type ViewOutbox, ViewProcess } from "./view_process.ts";
import { type Minority, VIEW_PARTS, type ViewOptions } from "./view_parts.ts";

export type { GroupNews, LastingOutbox } from "./lasting_outbox.ts";

/** One process's part in a group. */
export class LastingGroup {
  readonly #options: ViewOptions;
  readonly #outbox: LastingOutbox;
  readonly #parts: typeof VIEW_PARTS;
  readonly #newcomers = new Newcomers();
  readonly #endedViews = new EndedViews((to, number, news) => this.#tell(to, number, news));
  #self: Member;
  #current: ViewProcess | null = null;
  readonly #messages: LastingMessages;
  #isLeaving = false;

  readonly #admission: Admission;
  /** The group that it was in, or wants to be in; 0 for any. */
  #group = 0;
  #outsideSince: Millis = -Infinity;

  /** The members of the last view that was reported to the application. */
  #reportedMembers: readonly Member[] = [];
  /** The IDs of the unreachable members that were last reported, joined by commas. */
  #reportedUnreachable = "";
  #now: Millis = 0;

  /** Whether this process has left for good. */
  left = false;
  /** The members of the view that went on without this process, when it was last excluded. */
  successors: readonly Member[] = [];

  constructor(self: Member, options: ViewOptions, outbox: LastingOutbox, parts = VIEW_PARTS) {
    this.#self = self;
    this.#options = options;
    this.#outbox = outbox;
    this.#admission = new Admission(self, options.isAddressForwarded ?? false);
    this.#messages = new LastingMessages(outbox);
    this.#parts = parts;
  }

  /** This process, in its present life. */
  get self(): Member {
    return this.#self;
  }

  /** The view that it is in; null while it is outside, or has yet to get the group's state. */
  get view(): View | null {
    return this.#current?.hasState ? this.#current.view : null;
  }

  /** How many parts of the group's state have come, while it waits for that. */
  get statePartCount(): number {
    return this.#current?.statePartCount ?? 0;
  }

  /** Whether it is in no view, and asks to be let in. */
  get isOutside(): boolean {
    return this.#current === null;
  }

  /** Whether it can't take part: it is in no view, or in one that too few members are left in. */
  get isCutOff(): boolean {
    return this.view === null || this.#current!.isHalted(this.#now);
  }

  /** Whether it can't go on, and never will: too many have ended, and nobody else is missing. */
  get isForsaken(): boolean {
    const current = this.#current;
    return current !== null && current.isHalted(this.#now) &&
      current.unheard.every((p) => current.hasEnded(p));
  }

  /** The members of its view that it or another member can't reach. */
  get missed(): readonly Member[] {
    return this.#current?.missed ?? [];
  }

  /** Whether it waits for the state, and can't reach any member that had it when the view began. */
  get isOrphaned(): boolean {
    if (this.#current === null || this.#current.hasState) return false;
    const { view: { members, newcomers }, missed } = this.#current;
    return members.every((member, p) => newcomers.includes(p) || missed.includes(member));
  }

  /** What is left of its view; null while it is outside. */
  get minority(): Minority | null {
    return this.#current?.minority ?? null;
  }

  /** Whether a joiner is receiving the state from this process. */
  get isProviding(): boolean {
    return this.view !== null && !this.#current!.isProvided;
  }

  /** Whether its state transfers in this view are complete. A view change abandons them. */
  get hasProvided(): boolean {
    return this.#current !== null && this.#current.isOpen && this.#current.isProvided;
  }

  /** Whether the others have, or will have, all messages of this process. */
  get isSettled(): boolean {
    return this.#messages.areSettled;
  }

  /** Who else asks to be let in. */
  asking(now: Millis): Member[] {
    return this.#newcomers.asking(now);
  }

  /** Has every member heard from every other? */
  get ready(): boolean {
    return this.#current !== null && this.#current.hasState && this.#current.process.ready;
  }

  /** May the application multicast now? If not, a later tick makes room. */
  get writable(): boolean {
    return !this.#isLeaving && this.#current !== null && this.#messages.haveRoom(this.#current);
  }

  /** Has this process delivered everything it can expect, up to the last stop marker? */
  get finished(): boolean {
    return this.#current?.isOpen === true && this.#current.process.finished;
  }

  /** Is every member known to be finished? */
  get complete(): boolean {
    return this.#current?.isOpen === true && this.#current.process.complete;
  }

  /** How far it has got. */
  get state(): Phase {
    if (this.#current === null || !this.#current.hasState) return "handshake";
    const { state } = this.#current.process;
    if (this.complete) return "finished";
    if (this.#messages.isStopping) return "waiting";
    return state === "finished" ? "waiting" : state;
  }

  /** How many messages this process has multicast. */
  get multicastCount(): number {
    return this.#messages.multicastCount;
  }

  /** How many messages it has delivered. */
  get deliveredCount(): number {
    const { hasState = false, process } = this.#current ?? {};
    return this.#messages.counts.deliveredInAll + (hasState ? process!.deliveredCount : 0);
  }

  /** How many messages are here, its own included, but can't be delivered yet. */
  get undeliveredCount(): number {
    return this.#current?.process.undeliveredCount ?? 0;
  }

  /** How many segments it has resent. */
  get retransmitted(): number {
    return this.#messages.counts.retransmitted + (this.#current?.process.retransmitted ?? 0);
  }

  /** Stop markers that didn't fit the messages before them, as in a `GroupProcess`. */
  get inconsistencies(): number {
    return this.#messages.counts.inconsistencies + (this.#current?.process.inconsistencies ?? 0);
  }

  /** The shortest round trip to the farthest member, as far as any is measured. */
  get roundTripMs(): Millis {
    return this.#current?.process.roundTripMs ?? 0;
  }

  /** The paths to the other members, in the current view. */
  get paths(): MemberPath[] {
    return this.#current === null ? [] : pathsOf(this.#current.view, this.#current.process.paths);
  }

  /** The members that this process is currently waiting for. */
  get waitingFor(): number[] {
    const current = this.#current;
    if (current === null) return this.#admission.contacts.map(({ id }) => id);
    return current.waitingFor.map((p) => current.view.members[p]!.id);
  }

  /** When to call `tick` next; -Infinity for "at the end of this turn". */
  get deadline(): Millis {
    if (this.left) return Infinity;
    const current = this.#current;
    if (current === null) return this.#admission.deadline;
    if (this.#messages.areBehind(current) || current.successor !== null) return -Infinity;
    const { process, view, deadline } = current;
    return process.ready ? deadline : Math.min(deadline, this.#endedViews.deadlineFor(view));
  }

  /** Begins a group. All its first members do so with the same arguments; or one does alone, and the
   * others join.
   *
   * @param number Of its first view. */
  found(group: number, members: readonly Member[], now: Millis, number = 1): void {
    this.#group = group;
    const view: View = { group, number, members, newcomers: [] };
    this.#enter(view, 0, this.#messages.state(false), now);
    this.#reportedMembers = members; // Founders are not reported as having joined.
    this.#reportView(view, [], now);
  }

  /** Asks these to be let in.
   *
   * @param group Its number, if it is known; otherwise any group will do. */
  join(contacts: readonly Member[], group = this.#group): void {
    assert(this.#current === null, "a member doesn't ask to be let in");
    this.#group = group;
    this.#admission.begin(this.#others(contacts));
  }

  /** Multicasts a message and returns its number, counted from 1; `writable` must hold. The payload
   * must not change afterwards.
   *
   * @throws {RangeError} The payload is larger than a message may be, or too much is queued. */
  multicast(payload: Uint8Array, now: Millis): number {
    return this.#messages.multicast(payload, this.#current!, now);
  }

  /** Multicasts nothing more. */
  stop(now: Millis): void {
    this.#messages.isStopping = true;
    if (this.#current !== null) this.#messages.catchUp(this.#current, now);
  }

  /** Leaves once the others have all messages of this process, which comes back for that if it was left
   * out. `left` tells when. */
  leave(): void {
    this.#isLeaving = true;
    if (this.#current === null) this.left = this.#mayLeave;
    else this.#current.look();
  }

  /** Measures the round trips again. */
  measure(now: Millis): void {
    this.#current?.process.measure(now);
  }

  /** This process has turned to another group, so its request to join no longer counts. */
  withdraw(joiner: Member): void {
    this.#newcomers.withdraw(joiner);
  }

  /** The process of this member seems to have crashed. A majority needn't wait for its timeout. */
  suspect(member: Member): void {
    this.#newcomers.suspect(member, this.#current);
  }

  /** The process of this member is proven dead, by evidence that no network device can produce. */
  end(member: Member): void {
    this.#newcomers.end(member, this.#current);
  }

  /** Takes in a message about views. Returns false if nobody in this group can have sent it. */
  receive({ group, view: number, from, news }: ViewMessage, now: Millis): boolean {
    if (this.left || from.id === this.#self.id) return true;
    const current = this.#current;
    if (news.type === "join") {
      if (group !== 0 && current !== null && group !== current.view.group) return true;
      const answer = this.#newcomers.receive(from, news.heard, current, now);
      if (answer !== null) this.#tell(from, current!.view.number, answer);
      return true;
    }
    if (current === null) {
      this.#receiveOutside({ group, view: number, from, news }, now);
      return true;
    }
    if (group !== current.view.group) return true; // It is about a group that this process was in.
    if (news.type === "inside") {
      const isOut = number > current.view.number && positionOf(this.#self, news.members) === -1;
      if (!isOut) return true;
      this.#close(current);
      this.#goOutside(news.members, []);
      return true;
    }
    if (number !== current.view.number) {
      // An answer to an old decision would be one, too, and so on for ever.
      const isOld = news.type === "decided" && number < current.view.number;
      if (!isOld) this.#endedViews.correct(from, number, news, current.view);
      return true;
    }
    const p = positionOf(from, current.view.members);
    if (news.type === "decided") current.follow(news.successor, from); // A newcomer may know it first.
    else if (p === -1) return false;
    else current.receive(p, news, now);
    return true;
  }

  /** Takes in a frame with this run number. Returns false if no member can have sent it. */
  receiveFrame(run: number, frame: Frame, now: Millis): boolean {
    return this.#current?.receiveFrame(run, frame, now) ??
      this.#endedViews.receiveFrame(run, frame, now) ?? true;
  }

  /** Delivers what may be delivered. A tick does so too; to multicast in response to deliveries,
   * call this first. */
  advance(now: Millis): void {
    this.#current?.process.advance(now);
  }

  /** Delivers what may be delivered, sends what is due, and moves on to the next view. */
  tick(now: Millis): void {
    this.#now = now;
    if (this.left) return;
    const current = this.#current;
    if (current === null) {
      return this.#admission.ask(now, (to, news) => this.#tell(to, 0, news));
    }
    this.#messages.catchUp(current, now);
    current.tick(now);
    if (current.hasState) this.#messages.settle(current.settledCount);
    const state = current.takeState();
    if (state !== null) this.#takeState(current, state);
    if (this.#mayLeave) this.#leaveIfPossible(current);
    if (!current.process.ready) {
      const missing = current.process.waitingFor.map((p) => current.view.members[p]!);
      this.#endedViews.tick(current.view, missing, now);
    } else this.#endedViews.complete();
    if (this.#checkQuorum(current, now)) this.#endedViews.search(current.view, now);
    const decision = current.takeDecision();
    if (decision !== null) this.#endedViews.announce(current.view, decision);
    if (current.successor !== null) this.#follow(current, current.successor, now);
  }

  // --- from view to view

  #enter(view: View, time: number, state: GroupState | null, now: Millis): void {
    const outbox: ViewOutbox = {
      ...this.#messages.outbox,
      open: (...channel) => this.#outbox.open(...channel),
      close: (run) => this.#outbox.close(run),
      tell: (to, news) => this.#tell(view.members[to]!, view.number, news),
    };
    this.#group = view.group;
    this.#endedViews.restart(now);
    this.#current = new ViewProcess(
      view,
      positionOf(this.#self, view.members),
      this.#options,
      this.#messages.begin(view, time, state),
      this.#newcomers,
      outbox,
      this.#parts,
      now,
    );
    this.#newcomers.admit(this.#current);
  }

  /** Ends the current view and begins the next one, if this process is in it. */
  #follow(current: ViewProcess, successor: Successor, now: Millis): void {
    const { view } = current;
    this.#endedViews.note(view.number, successor);
    const self = positionOf(this.#self, successor.members);
    if (self !== -1) this.#endedViews.release(view, successor);
    const isNew = successor.newcomers.includes(self);
    if (self !== -1 && !isNew) {
      current.conclude(now);
      this.#messages.settle(current.deliveredCounts[current.self]!);
    }
    this.#close(current);
    const departures = departuresOf(view, successor, current, this.asking(now));
    if (self === -1) return this.#goOutside(successor.members, view.members);
    const next = nextView(view, successor);
    const isProvider = self === 0 && successor.newcomers.length > 0;
    const state = isNew ? null : this.#messages.state(isProvider);
    this.#enter(next, successor.time, state, now);
    if (!isNew) this.#reportView(next, departures, current.frozenAt);
  }

  /** Keeps what this process knows from the current view, and has no more part in it. */
  #close(current: ViewProcess): void {
    this.#endedViews.keep(current.view, current.close());
    this.#messages.keep(current);
  }

  /** This process has the group's state now, and with it all that was delivered before its view. */
  #takeState(current: ViewProcess, state: GroupState): void {
    this.#messages.restore(state, this.#self.id);
    this.#reportView(current.view, [], this.#outsideSince);
    current.start(state);
  }

  /** Whether it wants to leave, and nobody needs it for its messages. */
  get #mayLeave(): boolean {
    return this.#isLeaving && this.#messages.areSettled;
  }

  #leaveIfPossible(current: ViewProcess): void {
    if (!current.isProvided) return;
    if (current.view.members.length > 1) return current.leave();
    if (!current.isOpen) return; // It is admitting a joiner, which will need the state.
    current.close();
    this.left = true;
  }

  #tell(to: Member, view: number, news: ViewNews): void {
    if (isSame(to, this.#self)) return;
    this.#outbox.tell(to, { group: this.#group, view, from: this.#self, news });
  }

  // --- events for the application

  #reportView({ members, number }: View, left: readonly Departed[], since: Millis): void {
    const before = this.#reportedMembers;
    const joined = members.filter((member) => !before.some((other) => isSame(other, member)));
    this.#reportedMembers = members;
    this.#outbox.news({ type: "view", number, members, joined, left, since });
  }

  /** Reports the loss or the return of the quorum. Returns true while there is no quorum. */
  #checkQuorum(current: ViewProcess, now: Millis): boolean {
    const lacksQuorum = current.isHalted(now);
    if (!lacksQuorum && this.#reportedUnreachable === "") return false;
    const from = lacksQuorum ? current.unheard.map((p) => current.view.members[p]!) : [];
    const ids = from.map(({ id }) => id).join();
    if (ids === this.#reportedUnreachable) return lacksQuorum;
    this.#reportedUnreachable = ids;
    this.#outbox.news({ type: "halted", from });
    return lacksQuorum;
  }

  // --- outside

  /** Without this process, in whatever life. */
  #others(members: readonly Member[]): Member[] {
    return members.filter(({ id }) => id !== this.#self.id);
  }

  #goOutside(successors: readonly Member[], former: readonly Member[]): void {
    this.successors = successors;
    this.#current = null;
    this.#endedViews.complete();
    this.left = this.#mayLeave;
    if (this.left) return;
    this.#messages.counts.leave();
    this.#self = { ...this.#self, life: this.#self.life + 1 };
    this.#outsideSince = this.#now;
    this.join([...successors, ...former]);
    this.#outbox.news({ type: "outside" });
  }

  #receiveOutside({ group, view: number, from, news }: ViewMessage, now: Millis): void {
    if (news.type === "inside") {
      if (number > 0) this.#admission.hear(from);
      this.#admission.meet(this.#others(news.members));
    } else if (news.type === "decided") {
      const { successor } = news;
      const self = positionOf(this.#self, successor.members);
      if (!successor.newcomers.includes(self)) return;
      this.#endedViews.note(number, successor);
      this.#enter(nextView({ group, number }, successor), successor.time, null, now);
    }
  }
}
