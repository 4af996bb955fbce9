/**
 * One view at one of its members: its group process, who is missed, who follows, and the state for
 * newcomers.
 *
 * @module
 */

import type { Millis, ProcessId } from "../../../core/protocol/process.ts";
import { type Frame, FrameKind, type FrameOutbox, type GroupOutbox } from "../frame.ts";
import { GroupProcess } from "../group_process.ts";
import { FIRST_SIGN_MS, MemberWatch } from "./member_watch.ts";
import type { Newcomers } from "./newcomers.ts";
import { Remainder } from "./remainder.ts";
import { coordinatorOf, type Holdings, Succession } from "./succession.ts";
import { StateTransfers } from "./state_transfers.ts";
import { Turn } from "./turn.ts";
import { countsOf, type GroupState } from "./transfer_parts.ts";
import { isQuorum, type Member, positionOf, runOf, type Successor, type View } from "./view.ts";
import type { ViewNews } from "./view_messages.ts";
import type { Minority, ViewOptions, ViewParts } from "./view_parts.ts";

/** A stop that lasts this long is reported. */
const HALTED_MS: Millis = 1000;

/** A longer round trip was measured while something stood still. Nobody waits for that. */
const MAX_ROUND_TRIP_MS: Millis = 1000;

/** Where a view begins at a member. */
export interface ViewStart {
  /** The logical clock. */
  readonly time: number;
  /** The group's state; null if this member has yet to get it. */
  readonly state: GroupState | null;
  /** How many messages of each member have come, by position: they may come again. */
  readonly received: readonly number[];
  /** The longest round trip, as far as it is known from the view before. */
  readonly roundTripMs: Millis;
  /** When this process was last in contact with its group. */
  readonly contactAt: Millis;
}

/** What a view needs from outside. Nothing here calls it back. */
export interface ViewOutbox {
  /** Opens a channel for frames with this run number, between these members. */
  open(run: number, members: readonly Member[], self: ProcessId): FrameOutbox;
  /** Stops sending and receiving them. */
  close(run: number): void;
  /** Tells another member of the view. */
  tell(to: ProcessId, news: ViewNews): void;
  /** As in `GroupOutbox`, but `sender` is an `id`, and `seq` counts its messages in all views. */
  multicasted(seq: number, time: number, sizeBytes: number): void;
  received(sender: number, seq: number, time: number): void;
  deliver(sender: number, seq: number, time: number, payload: Uint8Array): void;
}

/** Something that happened before this member had the group's state. */
interface Early {
  readonly sender: ProcessId;
  readonly seq: number;
  readonly time: number;
  /** Null for a receipt. */
  readonly payload: Uint8Array | null;
}

/** One member's part in a view. */
export class ViewProcess implements GroupOutbox {
  readonly #outbox: ViewOutbox;
  readonly #frames: FrameOutbox;
  readonly #watch: MemberWatch;
  readonly #succession: Succession;
  readonly #newcomers: Newcomers;
  readonly #leaving = new Set<ProcessId>();
  /** How many messages of each member were delivered before this view; null until this member has
   * the group's state. */
  #before: readonly number[] | null;
  readonly #receivedBefore: readonly number[];
  readonly #ids: readonly number[];
  readonly #delivered: number[];
  readonly #received: number[];
  #early: Early[] = [];
  /** The largest fragment in a group of two. */
  readonly #pairBytes: number;
  readonly #mayGoOn: (minority: Minority) => boolean;
  /** The members that have seemed to crash since the last tick. */
  readonly #suspects: ProcessId[] = [];
  /** What is left of the view, once it ends. */
  #remainder: Remainder | null = null;
  readonly #transfers: StateTransfers;
  #isWhole = false;
  #isAnnounced = false;
  /** Whether somebody who goes on, if only without this member, knows what follows. */
  #isHandedOver = false;
  /** The members that have said what follows, the latest first. */
  #informants: readonly ProcessId[] = [];
  readonly #turn: Turn;
  /** When membership needs attention. */
  #dueAt: Millis = -Infinity;
  #now: Millis;

  readonly view: View;
  /** This member's number in it. */
  readonly self: ProcessId;
  readonly process: GroupProcess;
  /** Whether this member can work in it: it has the group's state, and the view hasn't ended. */
  isOpen: boolean;
  /** Since when it has stood still; Infinity while it doesn't. */
  frozenAt: Millis = Infinity;

  constructor(
    view: View,
    self: ProcessId,
    options: ViewOptions,
    { time, state, received, roundTripMs, contactAt }: ViewStart,
    newcomers: Newcomers,
    outbox: ViewOutbox,
    parts: ViewParts,
    now: Millis,
  ) {
    this.view = view;
    this.self = self;
    this.#outbox = outbox;
    this.#newcomers = newcomers;
    this.#now = now;
    const { order, limits = {}, fragmentBytes, patienceMs, mayGoOn = () => false } = options;
    this.#mayGoOn = mayGoOn;
    const { datagramBytes, largerDatagrams, isLocal } = options;
    const size = view.members.length;
    const tell = (to: ProcessId, news: ViewNews) => outbox.tell(to, news);
    const isNew = (p: ProcessId) =>
      view.number === 1 || state === null || view.newcomers.includes(p);
    const firstMs = view.members.map((_, p) => isNew(p) ? FIRST_SIGN_MS : roundTripMs);
    this.#watch = new MemberWatch(self, firstMs, patienceMs, tell, now);
    this.#watch.contactAt = contactAt;
    this.#turn = new Turn(self, this.#watch);
    this.#succession = parts.makeSuccession(view, self, {
      tell,
      freeze: () => this.#freeze(),
      plan: (answers) => {
        const present = [...answers.keys()].map((p) => view.members[p]!);
        // Whoever waits for the state has to begin again with each view.
        const isSettled = [...answers.values()].every(({ hasState }) => hasState);
        const wanted = isSettled ? newcomers.ready(present, this.#now) : [];
        const cutOf = order === "lamport" ? Math.min : Math.max;
        const going = {
          leaving: [...this.#leaving].filter((p) => p !== self || !this.#isLast),
          hasEnded: (p: ProcessId) => this.#watch.hasEnded(p),
        };
        return parts.planSuccessor(view, answers, going, wanted, cutOf);
      },
      obtain: (successor, sources, at) => {
        // In Lamport's order all who stay have it, so nobody asks a coordinator that doesn't.
        const isAsked = order !== "lamport" || this.#staying(successor).includes(self);
        return !isAsked || this.#obtain(successor, sources, at);
      },
      mayGoOn: (survivors) => mayGoOn(this.#minority(survivors)),
    }, this.#watch);
    this.#delivered = view.members.map(() => 0);
    this.#received = view.members.map(() => 0);
    this.#receivedBefore = received;
    this.#before = state === null ? null : countsOf(view.members, state);
    this.isOpen = state !== null;
    this.#ids = view.members.map(({ id }) => id);
    this.#frames = outbox.open(runOf(view), view.members, self);
    this.process = parts.makeProcess(
      {
        self,
        size,
        order,
        limits,
        fragmentBytes: fragmentBytes(size),
        time,
        datagramBytes,
        largerDatagrams,
        isLocal,
        isLasting: patienceMs < Infinity && size > 1,
      },
      this,
    );
    this.#pairBytes = fragmentBytes(2);
    this.#transfers = new StateTransfers(view, self, this.#pairBytes, state, outbox);
  }

  /** What follows this view, once this member can carry it out; null before. */
  get successor(): Successor | null {
    const { decided } = this.#succession;
    return decided !== null && this.#isWhole ? decided : null;
  }

  /** Whether this member has the group's state. */
  get hasState(): boolean {
    return this.#before !== null;
  }

  /** How many parts of the state have come, while this member waits for it. */
  get statePartCount(): number {
    return this.#transfers.receivedCount;
  }

  /** Whether nobody waits for a state from this member. */
  get isProvided(): boolean {
    return this.#transfers.areComplete;
  }

  /** How many messages of each member have been delivered, in this view and before. */
  get deliveredCounts(): readonly number[] {
    return this.#delivered.map((count, p) => (this.#before?.[p] ?? 0) + count);
  }

  /** How many of this member's own messages are settled, in this view and before. */
  get settledCount(): number {
    return this.#before![this.self]! + this.process.settledCount;
  }

  /** How many have come, now or in earlier views. */
  get receivedCounts(): readonly number[] {
    return this.#received.map((count, p) =>
      Math.max(this.#receivedBefore[p]!, (this.#before?.[p] ?? 0) + count)
    );
  }

  /** The longest round trip to a member, as far as any is measured. */
  get roundTripMs(): Millis {
    return Math.min(this.process.roundTripMs, MAX_ROUND_TRIP_MS);
  }

  /** The members that can't be heard. */
  get unheard(): ProcessId[] {
    return this.#watch.unheard;
  }

  /** Whether p seems to have crashed, or is proven dead. */
  hasEnded(p: ProcessId): boolean {
    return this.#watch.hasEnded(p);
  }

  /** The members that this one or another can't reach. */
  get missed(): Member[] {
    return this.view.members.filter((_, p) => this.#watch.isMissed(p));
  }

  /** The members that can be reached, and those that are proven dead. */
  get minority(): Minority {
    return this.#minority([...this.view.members.keys()].filter((p) => !this.#watch.isMissed(p)));
  }

  /** When this process was last in contact with its group. */
  get contactAt(): Millis {
    return this.#watch.contactAt;
  }

  /** Whether the members that can be heard are too few to go on, and have been for a while. */
  isHalted(now: Millis): boolean {
    if (now - this.frozenAt < HALTED_MS || this.#succession.decided !== null) return false;
    return !this.#hearsQuorum;
  }

  /** The members that this one waits for. */
  get waitingFor(): ProcessId[] {
    if (this.frozenAt < Infinity) return this.#succession.awaited;
    return this.process.waitingFor;
  }

  /** When to call `tick` next. */
  get deadline(): Millis {
    return Math.min(this.#dueAt, this.process.deadline);
  }

  /** Takes in what a member says about this view. */
  receive(from: ProcessId, news: ViewNews, now: Millis): void {
    this.#now = now;
    this.#watch.hear(from, now);
    if (news.type === "alive") return;
    if (news.type === "ask") return this.#outbox.tell(from, { type: "alive" });
    this.#dueAt = -Infinity;
    switch (news.type) {
      case "missed":
        return this.#watch.learn(from, news.silent, news.ended, now);
      case "leave":
        this.#leaving.add(from);
        return;
      case "want":
        this.#remainder?.give(this.view.members[from]!, news.run, news.held);
        return;
      case "freeze":
      case "propose":
        // A deaf coordinator never hears the answers.
        if (!this.#watch.isUnheard(from)) {
          this.#turn.leaveTo(from, this.roundTripMs, now);
        }
    }
    const { isCoordinating } = this.#succession;
    this.#succession.receive(from, news);
    if (this.#succession.isCoordinating || this.#succession.decided !== null) return;
    if (news.type !== "outbid") this.#watch.expectNone();
    // Two coordinators may not hear each other. So one gives the other time, and goes on missing those
    // who haven't answered.
    else if (isCoordinating) {
      this.#turn.yieldTo(coordinatorOf(news.ballot), this.roundTripMs, now);
    }
  }

  /** Somebody who knows it says what follows this view. */
  follow(successor: Successor, from: Member): void {
    this.#succession.follow(successor);
    const p = positionOf(from, this.view.members);
    if (p === -1 || positionOf(from, successor.members) !== -1) this.#isHandedOver = true;
    if (p !== -1) {
      this.#informants = [p, ...this.#informants.filter((q) => q !== p)];
      this.#watch.refute(p, this.#now);
    }
    this.#dueAt = -Infinity;
  }

  /** What this member has decided, once: the others have to be told. */
  takeDecision(): Successor | null {
    const { decided, isDecider } = this.#succession;
    if (!isDecider || this.#isAnnounced) return null;
    this.#isAnnounced = true;
    return decided;
  }

  /** Takes in a frame with this run number. Returns false if no member can have sent it, and undefined
   * if it isn't about this view. */
  receiveFrame(run: number, frame: Frame, now: Millis): boolean | undefined {
    this.#now = now;
    if (run === runOf(this.view)) {
      this.#watch.hear(frame.from, now);
      if (this.#remainder === null) return this.process.receive(frame, now);
      if (frame.kind === FrameKind.data) this.#remainder.catch(frame);
      return true;
    }
    this.#dueAt = -Infinity;
    return this.#transfers.receive(run, frame, now) ?? this.#remainder?.receive(run, frame, now);
  }

  /** A member's process seems to have crashed. */
  suspect(p: ProcessId): void {
    this.#suspects.push(p);
    this.#dueAt = -Infinity;
  }

  /** A member's process is proven dead. */
  end(p: ProcessId): void {
    this.#watch.end(p);
    this.#dueAt = -Infinity;
  }

  /** This member wants to leave. */
  leave(): void {
    if (this.#leaving.has(this.self)) return;
    this.#leaving.add(this.self);
    for (const p of this.view.members.keys()) this.#outbox.tell(p, { type: "leave" });
    this.#dueAt = -Infinity;
  }

  /** Somebody wants to come or go: the next tick sees to it. */
  look(): void {
    this.#dueAt = -Infinity;
  }

  /** The group's state, once it has come; null otherwise. */
  takeState(): GroupState | null {
    if (this.hasState || this.frozenAt < Infinity) return null;
    return this.#transfers.received;
  }

  /** This member has the group's state now, and can deliver what has come since. */
  start(state: GroupState): void {
    this.#before = countsOf(this.view.members, state);
    this.isOpen = this.frozenAt === Infinity;
    for (const { sender, seq, time, payload } of this.#early) {
      if (payload === null) this.received(sender, seq, time);
      else this.deliver(sender, seq, time, payload);
    }
    this.#early = [];
  }

  /** Delivers what is left of this view. */
  conclude(now: Millis): void {
    this.#now = now;
    if (!this.hasState) return;
    const { cut } = this.successor!;
    this.process.conclude(cut, this.#remainder?.segmentsUpTo(cut) ?? [], now);
  }

  /** Sends and receives nothing more. Returns what others may still lack of the view; null if it hasn't
   * ended. */
  close(): Remainder | null {
    this.#outbox.close(runOf(this.view));
    this.#transfers.close();
    return this.#remainder;
  }

  /** Does what is due. */
  tick(now: Millis): void {
    this.#now = now;
    if (now >= this.#dueAt) this.#attend(now);
    this.process.tick(now);
  }

  /** Sees to members, ballots and transfers. */
  #attend(now: Millis): void {
    for (const p of this.#suspects.splice(0)) this.#watch.suspect(p, now);
    if (this.#watch.tick(now)) {
      this.process.settle();
      if (this.frozenAt === Infinity) this.#watch.ask(this.process.needed, now);
      else if (now - this.frozenAt >= HALTED_MS && !this.#succession.isCoordinating) {
        // The coordinator may lack a quorum. This member only knows once it has tried the missing too.
        // Without a quorum of its own it tries all, so that it can report whom it doesn't hear.
        const all = [...this.view.members.keys()].filter((p) => p !== this.self);
        this.#watch.ask(this.#hearsQuorum ? all.filter((p) => this.#watch.isMissed(p)) : all, now);
      }
    }
    this.#watch.trackContact(this.frozenAt === Infinity, now);
    this.#beginIfWanted(now);
    this.#remainder?.tick(now);
    this.#succession.tick(now);
    const { decided } = this.#succession;
    this.#isWhole = decided !== null && this.#isDone(decided, now);
    this.#transfers.tick(now);
    this.#dueAt = Math.min(
      this.#watch.deadline,
      this.#succession.deadline,
      this.#turn.at,
      this.#remainder?.deadline ?? Infinity,
      this.#transfers.deadline,
    );
  }

  /** Whether this member has no more to do in this view. */
  #isDone(successor: Successor, now: Millis): boolean {
    const staying = this.#staying(successor);
    if (staying.includes(this.self)) {
      // Whoever has moved on is silent here.
      const living = staying.filter((p) => !this.#watch.hasEnded(p));
      const first = this.#informants.filter((p) => living.includes(p));
      return this.#obtain(successor, [...new Set([...first, ...living])], now);
    }
    // If it went at once, and what it said got lost, the others might be too few to find out.
    if (!this.#isHandedOver) this.#watch.expectAll(now);
    return this.#isHandedOver || staying.every((p) => this.#watch.isUnheard(p));
  }

  /** Whether everything is here that belongs to this view. If not, asks for it. */
  #obtain({ cut }: Successor, sources: readonly ProcessId[], now: Millis): boolean {
    return this.#remainder === null || this.#remainder.obtain(cut, sources, this.roundTripMs, now);
  }

  /** Whether the members that it hears may decide. */
  get #hearsQuorum(): boolean {
    const { members } = this.view;
    const present = [...members.keys()].filter((p) => !this.#watch.isUnheard(p));
    const minority = this.#minority(present);
    return isQuorum(
      members.length,
      present.length,
      minority.dead.length,
      () => this.#mayGoOn(minority),
    );
  }

  #minority(survivors: readonly ProcessId[]): Minority {
    const { members } = this.view;
    return {
      survivors: survivors.map((p) => members[p]!),
      dead: members.filter((_, p) => this.#watch.isDead(p)),
      deadAfterGap: this.#watch.deadAfterGap.map((p) => members[p]!),
    };
  }

  /** The members of this view that are in the next one too. */
  #staying({ members }: Successor): ProcessId[] {
    return [...this.view.members.keys()].filter((p) =>
      positionOf(this.view.members[p]!, members) !== -1
    );
  }

  /** Tries to end the view, if somebody should and nobody who comes first does. */
  #beginIfWanted(now: Millis): void {
    const { isCoordinating, isFrozen, decided } = this.#succession;
    const { roundTripMs } = this;
    // A member that hears no quorum would only outbid a coordinator that does.
    const isWanted = !isCoordinating && decided === null && (!isFrozen || this.#hearsQuorum) &&
      (isFrozen || this.#watch.isSomebodyMissed || this.#leaving.size > 0 ||
        (this.#mayLetIn && this.#ready().length > 0));
    if (!this.#turn.take(isWanted, roundTripMs, now)) return;
    this.#succession.begin();
    this.#watch.expectAll(now + roundTripMs);
  }

  /** Whether nobody waits for the state, as far as this member can know. */
  get #mayLetIn(): boolean {
    const isUpToGiver = this.view.newcomers.length > 0 && !this.#transfers.isGiver;
    return this.hasState && this.isProvided && !isUpToGiver;
  }

  #ready(): Member[] {
    const here = this.view.members.filter((_, p) => !this.#watch.isUnheard(p));
    return this.#newcomers.ready(here, this.#now);
  }

  /** If everybody wants to leave, somebody has to be the last. */
  get #isLast(): boolean {
    return this.view.members.every((_, p) => this.#leaving.has(p) || this.#watch.isUnheard(p));
  }

  #freeze(): Holdings {
    const { process, hasState } = this;
    if (this.frozenAt === Infinity) {
      process.freeze();
      this.frozenAt = this.#now;
      this.isOpen = false;
      this.#transfers.close();
      this.#remainder = new Remainder(this.view, this.self, process, this.#pairBytes, this.#outbox);
    }
    return { held: process.held, time: process.time, unheard: this.unheard, hasState };
  }

  // --- GroupOutbox

  /** @ignore */
  send(to: ProcessId, frame: Frame): void {
    this.#frames.send(to, frame);
  }

  /** @ignore */
  multicast(frame: Frame): void {
    this.#frames.multicast(frame);
  }

  /** @ignore */
  multicasted(seq: number, time: number, sizeBytes: number): void {
    this.#outbox.multicasted(this.#before![this.self]! + seq, time, sizeBytes);
  }

  /** @ignore */
  received(sender: ProcessId, seq: number, time: number): void {
    this.#received[sender] = seq;
    if (this.#before === null) {
      this.#early.push({ sender, seq, time, payload: null });
      return;
    }
    const number = this.#before[sender]! + seq;
    if (number <= this.#receivedBefore[sender]!) return; // It had come before the view began.
    this.#outbox.received(this.#ids[sender]!, number, time);
  }

  /** @ignore */
  deliver(sender: ProcessId, seq: number, time: number, payload: Uint8Array): void {
    if (this.#before === null) {
      this.#early.push({ sender, seq, time, payload });
      return;
    }
    this.#delivered[sender] = seq;
    this.#outbox.deliver(this.#ids[sender]!, this.#before[sender]! + seq, time, payload);
  }
}
