/**
 * Virtual synchrony (Birman and Joseph 1987, "Exploiting Virtual Synchrony in Distributed
 * Systems"): a group whose membership changes through a sequence of views. Each view runs a
 * separate {@linkcode GroupProcess}, which knows nothing about membership.
 *
 * A view ends when a member is suspected (`failure_detector.ts`), or when a process wants to join
 * or leave. Paxos decides the next view's members and the cut, which is the set of messages that
 * still belong to the old view (`view_change.ts`). The survivors deliver up to the cut
 * (`flush.ts`), install the next view, and multicast their messages beyond the cut again
 * (`cross_view_messages.ts`).
 *
 * Methods by role:
 *
 * - input: `receive` takes membership messages, `receiveFrame` takes frames, and `suspect` and
 *   `markDead` report crashes;
 * - commands: `create` or `join`, then `multicast`, `stop` and `leave`;
 * - time: `tick` does the work that is due, and `deadline` says when to call it next;
 * - getters: those of a `GroupProcess`, but members are identified by `id`.
 */

import { assert } from "../../../base/assert.ts";
import type { Millis } from "../../../base/process.ts";
import type { Frame, ProcessPhase as Phase } from "../frame.ts";
import { CrossViewMessages } from "./cross_view_messages.ts";
import { EndedViews } from "./ended_views.ts";
import { JoinClient } from "./join_client.ts";
import { JoinRequests } from "./join_requests.ts";
import type { GroupState } from "./transfer_encoding.ts";
import {
  isSameMember,
  type Member,
  type MemberPath,
  memberPaths,
  nextView,
  positionOf,
  type Successor,
  type View,
} from "./view.ts";
import type { ViewMessage, ViewMessageBody } from "./view_messages.ts";
import { type Minority, VIEW_PARTS, type ViewOptions } from "./view_options.ts";
import { type ViewOutbox, ViewProcess } from "./view_process.ts";
import { type Departed, listDepartures, type ViewSyncOutbox } from "./view_sync_outbox.ts";

export type { ViewSyncEvent, ViewSyncOutbox } from "./view_sync_outbox.ts";

/** One process's part in a view-synchronous group. */
export class ViewSyncGroup {
  readonly #options: ViewOptions;
  readonly #outbox: ViewSyncOutbox;
  readonly #parts: typeof VIEW_PARTS;
  readonly #joinRequests = new JoinRequests();
  readonly #endedViews = new EndedViews((to, number, body) => this.#send(to, number, body));
  #self: Member;
  #current: ViewProcess | null = null;
  readonly #messages: CrossViewMessages;
  #isLeaving = false;

  readonly #joinClient: JoinClient;
  /** The number of the group that this process was in or wants to join; 0 for any. */
  #group = 0;
  #outsideSince: Millis = -Infinity;

  /** The members of the last view that was reported to the application. */
  #reportedMembers: readonly Member[] = [];
  /** The IDs of the unreachable members that were last reported, joined by commas. */
  #reportedUnreachable = "";
  #now: Millis = 0;

  /** Whether this process has left permanently. */
  left = false;
  /** The members of the view that last excluded this process. */
  successors: readonly Member[] = [];

  constructor(self: Member, options: ViewOptions, outbox: ViewSyncOutbox, parts = VIEW_PARTS) {
    this.#self = self;
    this.#options = options;
    this.#outbox = outbox;
    this.#joinClient = new JoinClient(self, options.isAddressForwarded ?? false);
    this.#messages = new CrossViewMessages(outbox);
    this.#parts = parts;
  }

  /** This process, in its current incarnation. */
  get self(): Member {
    return this.#self;
  }

  /** The current view; null while this process is outside or is waiting for the state. */
  get view(): View | null {
    return this.#current?.hasState ? this.#current.view : null;
  }

  /** The number of parts of the state received so far, during a state transfer. */
  get statePartCount(): number {
    return this.#current?.statePartCount ?? 0;
  }

  /** Whether this process is in no view, and is requesting to join. */
  get isOutside(): boolean {
    return this.#current === null;
  }

  /** Whether this process is in no view, or in one without a quorum. */
  get isCutOff(): boolean {
    return this.view === null || this.#current!.lacksQuorum(this.#now);
  }

  /** Whether the quorum is lost permanently, because all unreachable members have crashed. */
  get hasLostQuorum(): boolean {
    const current = this.#current;
    return current !== null && current.lacksQuorum(this.#now) &&
      current.unreachable.every((p) => current.hasCrashed(p));
  }

  /** The members that this process or another member can't reach. */
  get suspected(): readonly Member[] {
    return this.#current?.suspected ?? [];
  }

  /**
   * Whether this process is waiting for the state, and can't reach any member that had it when the
   * view was installed.
   */
  get isOrphaned(): boolean {
    if (this.#current === null || this.#current.hasState) return false;
    const { view: { members, joiners }, suspected } = this.#current;
    return members.every((member, p) => joiners.includes(p) || suspected.includes(member));
  }

  /** The surviving and the dead members of the view; null while this process is outside. */
  get minority(): Minority | null {
    return this.#current?.minority ?? null;
  }

  /** Whether a joiner is receiving the state from this process. */
  get isProviding(): boolean {
    return this.view !== null && !this.#current!.isProvided;
  }

  /**
   * Whether this process's state transfers in this view are complete. A view change aborts them.
   */
  get hasProvided(): boolean {
    return this.#current !== null && this.#current.isOpen && this.#current.isProvided;
  }

  /** Whether the others have, or will have, all messages of this process. */
  get isSettled(): boolean {
    return this.#messages.areSettled;
  }

  /** Returns the other processes that are requesting to join. */
  pendingJoiners(now: Millis): Member[] {
    return this.#joinRequests.pending(now);
  }

  /** Whether every member has heard from every other. */
  get ready(): boolean {
    return this.#current !== null && this.#current.hasState && this.#current.process.ready;
  }

  /** Whether the application may multicast now. If not, a later tick frees capacity. */
  get writable(): boolean {
    return !this.#isLeaving && this.#current !== null && this.#messages.hasRoom(this.#current);
  }

  /** Whether this process has delivered everything up to the last stop marker. */
  get finished(): boolean {
    return this.#current?.isOpen === true && this.#current.process.finished;
  }

  /** Whether every member is known to be finished. */
  get complete(): boolean {
    return this.#current?.isOpen === true && this.#current.process.complete;
  }

  get state(): Phase {
    if (this.#current === null || !this.#current.hasState) return "handshake";
    const { state } = this.#current.process;
    if (this.complete) return "finished";
    if (this.#messages.isStopping) return "waiting";
    return state === "finished" ? "waiting" : state;
  }

  get multicastCount(): number {
    return this.#messages.multicastCount;
  }

  get deliveredCount(): number {
    const { hasState = false, process } = this.#current ?? {};
    return this.#messages.counts.deliveredTotal + (hasState ? process!.deliveredCount : 0);
  }

  /** The number of messages that are held back, including this process's own. */
  get undeliveredCount(): number {
    return this.#current?.process.undeliveredCount ?? 0;
  }

  /** The number of retransmitted segments. */
  get retransmitted(): number {
    return this.#messages.counts.retransmitted + (this.#current?.process.retransmitted ?? 0);
  }

  /** See `GroupProcess.inconsistencies`. */
  get inconsistencies(): number {
    return this.#messages.counts.inconsistencies + (this.#current?.process.inconsistencies ?? 0);
  }

  /** The largest of the minimum round-trip times to the members; 0 if none is measured. */
  get roundTripMs(): Millis {
    return this.#current?.process.roundTripMs ?? 0;
  }

  /** The paths to the other members, in the current view. */
  get paths(): MemberPath[] {
    return this.#current === null
      ? []
      : memberPaths(this.#current.view, this.#current.process.paths);
  }

  /** The IDs of the members that this process is waiting for. */
  get waitingFor(): number[] {
    const current = this.#current;
    if (current === null) return this.#joinClient.contacts.map(({ id }) => id);
    return current.waitingFor.map((p) => current.view.members[p]!.id);
  }

  /** When to call `tick` next; -Infinity for "at the end of this turn". */
  get deadline(): Millis {
    if (this.left) return Infinity;
    const current = this.#current;
    if (current === null) return this.#joinClient.deadline;
    if (this.#messages.canSendPending(current) || current.successor !== null) return -Infinity;
    const { process, view, deadline } = current;
    return process.ready ? deadline : Math.min(deadline, this.#endedViews.deadlineFor(view));
  }

  /**
   * Creates a group. Either all founders call this with the same arguments, or one calls it alone
   * and the others join.
   *
   * @param number The number of the first view.
   */
  create(group: number, members: readonly Member[], now: Millis, number = 1): void {
    this.#group = group;
    const view: View = { group, number, members, joiners: [] };
    this.#installView(view, 0, this.#messages.state(false), now);
    this.#reportedMembers = members; // Founders are not reported as having joined.
    this.#reportView(view, [], now);
  }

  /**
   * Starts sending join requests to these contacts.
   *
   * @param group The group's number, if it is known; otherwise any group is accepted.
   */
  join(contacts: readonly Member[], group = this.#group): void {
    assert(this.#current === null, "a member can't join again");
    this.#group = group;
    this.#joinClient.start(this.#others(contacts));
  }

  /**
   * Multicasts a message and returns its number, counted from 1; `writable` must hold. The payload
   * must not change afterwards.
   *
   * @throws {RangeError} The payload is too large, or the queue is full.
   */
  multicast(payload: Uint8Array, now: Millis): number {
    return this.#messages.multicast(payload, this.#current!, now);
  }

  /** Multicasts the stop marker, after all pending messages. */
  stop(now: Millis): void {
    this.#messages.isStopping = true;
    if (this.#current !== null) this.#messages.sendPending(this.#current, now);
  }

  /**
   * Leaves once the others have all messages of this process, which rejoins for that if it is
   * excluded. `left` becomes true when it is done.
   */
  leave(): void {
    this.#isLeaving = true;
    if (this.#current === null) this.left = this.#mayLeave;
    else this.#current.wake();
  }

  measureRoundTrips(now: Millis): void {
    this.#current?.process.measureRoundTrips(now);
  }

  /** Drops the join request of a process that has turned to another group. */
  withdraw(joiner: Member): void {
    this.#joinRequests.withdraw(joiner);
  }

  /**
   * Reports that a member seems to have crashed, so that a majority needn't wait for its timeout.
   */
  suspect(member: Member): void {
    this.#joinRequests.suspect(member, this.#current);
  }

  /** Reports that a member is proven dead, by evidence that no network device can produce. */
  markDead(member: Member): void {
    this.#joinRequests.markDead(member, this.#current);
  }

  /** Handles a membership message. Returns false if no process of this group can have sent it. */
  receive({ group, view: number, from, body }: ViewMessage, now: Millis): boolean {
    if (this.left || from.id === this.#self.id) return true;
    const current = this.#current;
    if (body.type === "join") {
      if (group !== 0 && current !== null && group !== current.view.group) return true;
      const answer = this.#joinRequests.receive(from, body.heard, current, now);
      if (answer !== null) this.#send(from, current!.view.number, answer);
      return true;
    }
    if (current === null) {
      this.#receiveOutside({ group, view: number, from, body }, now);
      return true;
    }
    if (group !== current.view.group) return true; // The message concerns a former group.
    if (body.type === "inside") {
      const isExcluded = number > current.view.number &&
        positionOf(this.#self, body.members) === -1;
      if (!isExcluded) return true;
      this.#close(current);
      this.#handleExclusion(body.members, []);
      return true;
    }
    if (number !== current.view.number) {
      // The answer to an old decision would be another decision, and so on forever.
      const isOld = body.type === "decided" && number < current.view.number;
      if (!isOld) this.#endedViews.answerOtherView(from, number, body, current.view);
      return true;
    }
    const p = positionOf(from, current.view.members);
    if (body.type === "decided") current.learnDecision(body.successor, from); // A joiner may learn of the decision first.
    else if (p === -1) return false;
    else current.receive(p, body, now);
    return true;
  }

  /** Handles a frame with this run number. Returns false if no member can have sent it. */
  receiveFrame(run: number, frame: Frame, now: Millis): boolean {
    return this.#current?.receiveFrame(run, frame, now) ??
      this.#endedViews.receiveFrame(run, frame, now) ?? true;
  }

  /**
   * Delivers the deliverable messages. `tick` does so too, but an application that multicasts in
   * response to deliveries calls this first.
   */
  advance(now: Millis): void {
    this.#current?.process.advance(now);
  }

  /**
   * Delivers the deliverable messages, sends what is due, and installs the next view once it is
   * decided.
   */
  tick(now: Millis): void {
    this.#now = now;
    if (this.left) return;
    const current = this.#current;
    if (current === null) {
      return this.#joinClient.tick(now, (to, body) => this.#send(to, 0, body));
    }
    this.#messages.sendPending(current, now);
    current.tick(now);
    if (current.hasState) this.#messages.settle(current.settledCount);
    const state = current.takeState();
    if (state !== null) this.#applyState(current, state);
    if (this.#mayLeave) this.#leaveIfPossible(current);
    if (!current.process.ready) {
      const missing = current.process.waitingFor.map((p) => current.view.members[p]!);
      this.#endedViews.tick(current.view, missing, now);
    } else this.#endedViews.closeFlushes();
    if (this.#checkQuorum(current, now)) this.#endedViews.search(current.view, now);
    const decision = current.takeDecision();
    if (decision !== null) this.#endedViews.announce(current.view, decision);
    if (current.successor !== null) this.#changeView(current, current.successor, now);
  }

  // --- view changes

  #installView(view: View, time: number, state: GroupState | null, now: Millis): void {
    const outbox: ViewOutbox = {
      ...this.#messages.outbox,
      open: (...channel) => this.#outbox.open(...channel),
      close: (run) => this.#outbox.close(run),
      sendViewMessage: (to, body) => this.#send(view.members[to]!, view.number, body),
    };
    this.#group = view.group;
    this.#endedViews.restartReminders(now);
    this.#current = new ViewProcess(
      view,
      positionOf(this.#self, view.members),
      this.#options,
      this.#messages.startView(view, time, state),
      this.#joinRequests,
      outbox,
      this.#parts,
      now,
    );
    this.#joinRequests.onViewInstalled(this.#current);
  }

  /** Ends the current view, and installs the next one if this process is a member of it. */
  #changeView(current: ViewProcess, successor: Successor, now: Millis): void {
    const { view } = current;
    this.#endedViews.recordDecision(view.number, successor);
    const self = positionOf(this.#self, successor.members);
    if (self !== -1) this.#endedViews.notifyExcluded(view, successor);
    const isJoiner = successor.joiners.includes(self);
    if (self !== -1 && !isJoiner) {
      current.flush(now);
      this.#messages.settle(current.deliveredCounts[current.self]!);
    }
    this.#close(current);
    const departures = listDepartures(view, successor, current, this.pendingJoiners(now));
    if (self === -1) return this.#handleExclusion(successor.members, view.members);
    const next = nextView(view, successor);
    const isProvider = self === 0 && successor.joiners.length > 0;
    const state = isJoiner ? null : this.#messages.state(isProvider);
    this.#installView(next, successor.time, state, now);
    if (!isJoiner) this.#reportView(next, departures, current.frozenAt);
  }

  /** Closes the current view, and keeps the state that outlives it. */
  #close(current: ViewProcess): void {
    this.#endedViews.keep(current.view, current.close());
    this.#messages.endView(current);
  }

  /** Applies the transferred state, which covers all messages delivered before the current view. */
  #applyState(current: ViewProcess, state: GroupState): void {
    this.#messages.restore(state, this.#self.id);
    this.#reportView(current.view, [], this.#outsideSince);
    current.start(state);
  }

  /** Whether this process wants to leave, and all its messages are settled. */
  get #mayLeave(): boolean {
    return this.#isLeaving && this.#messages.areSettled;
  }

  #leaveIfPossible(current: ViewProcess): void {
    if (!current.isProvided) return;
    if (current.view.members.length > 1) return current.leave();
    if (!current.isOpen) return; // A joiner is being admitted, and will need the state.
    current.close();
    this.left = true;
  }

  #send(to: Member, view: number, body: ViewMessageBody): void {
    if (isSameMember(to, this.#self)) return;
    this.#outbox.sendViewMessage(to, { group: this.#group, view, from: this.#self, body });
  }

  // --- events for the application

  #reportView({ members, number }: View, left: readonly Departed[], since: Millis): void {
    const before = this.#reportedMembers;
    const joined = members.filter((member) => !before.some((other) => isSameMember(other, member)));
    this.#reportedMembers = members;
    this.#outbox.onEvent({ type: "view", number, members, joined, left, since });
  }

  /** Reports the loss or the return of the quorum. Returns true while there is no quorum. */
  #checkQuorum(current: ViewProcess, now: Millis): boolean {
    const lacksQuorum = current.lacksQuorum(now);
    if (!lacksQuorum && this.#reportedUnreachable === "") return false;
    const from = lacksQuorum ? current.unreachable.map((p) => current.view.members[p]!) : [];
    const ids = from.map(({ id }) => id).join();
    if (ids === this.#reportedUnreachable) return lacksQuorum;
    this.#reportedUnreachable = ids;
    this.#outbox.onEvent({ type: "halted", from });
    return lacksQuorum;
  }

  // --- outside any view

  /** Filters out all incarnations of this process. */
  #others(members: readonly Member[]): Member[] {
    return members.filter(({ id }) => id !== this.#self.id);
  }

  #handleExclusion(successors: readonly Member[], former: readonly Member[]): void {
    this.successors = successors;
    this.#current = null;
    this.#endedViews.closeFlushes();
    this.left = this.#mayLeave;
    if (this.left) return;
    this.#messages.counts.onExcluded();
    this.#self = { ...this.#self, incarnation: this.#self.incarnation + 1 };
    this.#outsideSince = this.#now;
    this.join([...successors, ...former]);
    this.#outbox.onEvent({ type: "outside" });
  }

  #receiveOutside({ group, view: number, from, body }: ViewMessage, now: Millis): void {
    if (body.type === "inside") {
      if (number > 0) this.#joinClient.recordAnswer(from);
      this.#joinClient.addContacts(this.#others(body.members));
    } else if (body.type === "decided") {
      const { successor } = body;
      const self = positionOf(this.#self, successor.members);
      if (!successor.joiners.includes(self)) return;
      this.#endedViews.recordDecision(number, successor);
      this.#installView(nextView({ group, number }, successor), successor.time, null, now);
    }
  }
}
