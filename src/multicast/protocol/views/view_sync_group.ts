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
import type { HoldbackState } from "../group_process.ts";
import { TracedProcess } from "../trace/traced_process.ts";
import { CrossViewMessages } from "./cross_view_messages.ts";
import { EndedViews } from "./ended_views.ts";
import { JoinClient } from "./join_client.ts";
import { JoinRequests } from "./join_requests.ts";
import { hasStateProvider } from "./message_validity.ts";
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
import {
  DEFAULT_VIEW_FACTORIES,
  type Minority,
  smallGroupSizeOf,
  type ViewOptions,
} from "./view_options.ts";
import { type ViewOutbox, ViewProcess } from "./view_process.ts";
import { type DepartedMember, listDepartures, type ViewSyncOutbox } from "./view_sync_outbox.ts";

export type { ViewSyncEvent, ViewSyncOutbox } from "./view_sync_outbox.ts";

/** After a large view, only this many members send the decision to those that it excludes. */
const MAX_NOTIFIERS = 3;

/** One process's part in a view-synchronous group. */
export class ViewSyncGroup {
  readonly #options: ViewOptions;
  readonly #outbox: ViewSyncOutbox;
  readonly #factories: typeof DEFAULT_VIEW_FACTORIES;
  readonly #joinRequests = new JoinRequests();
  readonly #endedViews = new EndedViews((to, viewNumber, body) => this.#send(to, viewNumber, body));
  #self: Member;
  #viewProcess: ViewProcess | null = null;
  readonly #messages: CrossViewMessages;
  #isLeaving = false;

  readonly #joinClient: JoinClient;
  /** The number of the group that this process was in or wants to join; 0 means any group. */
  #groupNumber = 0;
  #excludedAt: Millis = -Infinity;

  /** The members of the last view that was reported to the application. */
  #reportedMembers: readonly Member[] = [];
  /** The IDs of the unreachable members that were last reported, joined by commas. */
  #reportedUnreachable = "";
  #now: Millis = 0;

  /** Whether this process has left permanently. */
  hasLeft = false;
  /** The members of the view that last excluded this process. */
  excludingViewMembers: readonly Member[] = [];
  /** The last decision that has excluded this process, as a message for that view's members. */
  excludingDecision: Omit<ViewMessage, "from"> | null = null;

  constructor(
    self: Member,
    options: ViewOptions,
    outbox: ViewSyncOutbox,
    factories = DEFAULT_VIEW_FACTORIES,
  ) {
    this.#self = self;
    this.#options = options;
    this.#outbox = outbox;
    this.#joinClient = new JoinClient(
      self,
      options.isAddressForwarded ?? false,
      smallGroupSizeOf(options),
    );
    this.#messages = new CrossViewMessages(outbox);
    const { onTrace } = options;
    this.#factories = onTrace === undefined ? factories : {
      ...factories,
      makeProcess: (...args) => new TracedProcess(...args, onTrace),
    };
  }

  /** This process, in its current incarnation. */
  get self(): Member {
    return this.#self;
  }

  /** The current view; null while this process isn't a member, or is waiting for the state. */
  get view(): View | null {
    return this.#viewProcess?.hasState ? this.#viewProcess.view : null;
  }

  /** The view whose state this process is waiting for, or null. */
  get admittingView(): View | null {
    return this.#viewProcess?.hasState === false ? this.#viewProcess.view : null;
  }

  /** A counter that grows while the state is arriving. */
  get stateProgress(): number {
    return this.#viewProcess?.stateProgress ?? 0;
  }

  /** Whether this process is in no view, and is requesting to join. */
  get isNonMember(): boolean {
    return this.#viewProcess === null;
  }

  /** Whether this process is in no view, or in one without a quorum. */
  get hasNoQuorum(): boolean {
    return this.view === null || this.#viewProcess!.hasLostQuorum(this.#now);
  }

  /** See `ViewProcess.unattainableSuccessor`. */
  get unattainableSuccessor(): Successor | null {
    return this.#viewProcess?.unattainableSuccessor ?? null;
  }

  /** The members that this process or another member can't reach. */
  get suspectedMembers(): readonly Member[] {
    return this.#viewProcess?.suspectedMembers ?? [];
  }

  /**
   * Whether this process is waiting for the state, and can't reach any member that had it when the
   * view was installed.
   */
  get hasLostStateProviders(): boolean {
    if (this.#viewProcess === null || this.#viewProcess.hasState) return false;
    const { view: { members, joiners }, suspectedMembers } = this.#viewProcess;
    return members.every((member, p) => joiners.includes(p) || suspectedMembers.includes(member));
  }

  /** The surviving and the dead members of the view; null while this process isn't a member. */
  get minority(): Minority | null {
    return this.#viewProcess?.minority ?? null;
  }

  /** Whether a joiner is receiving the state from this process. */
  get isProvidingState(): boolean {
    return this.view !== null && !this.#viewProcess!.areTransfersComplete;
  }

  /**
   * Whether this process's state transfers in this view are complete. False during a view change,
   * which aborts them.
   */
  get hasProvidedState(): boolean {
    return this.#viewProcess !== null && this.#viewProcess.isOpen &&
      this.#viewProcess.areTransfersComplete;
  }

  /**
   * Whether the other members have received, or are sure to receive, all of this process's
   * messages.
   */
  get isSettled(): boolean {
    return this.#messages.areAllSettled;
  }

  /** Returns the other processes that are requesting to join. */
  pendingJoiners(now: Millis): Member[] {
    return this.#joinRequests.pendingJoiners(now);
  }

  /** Whether the current view's handshake is complete, and this process has the group's state. */
  get isReady(): boolean {
    return this.#viewProcess !== null && this.#viewProcess.hasState &&
      this.#viewProcess.process.isReady && !this.#isAwaitingSequencer;
  }

  /** The current sequencer; null in the other orders, and while this process isn't a member. */
  get sequencer(): Member | null {
    return this.#viewProcess?.sequencer ?? null;
  }

  /** The members whose reports are needed before a sequencer can be appointed in this view. */
  get unreportedMembers(): Member[] {
    const viewProcess = this.#viewProcess;
    if (viewProcess === null || !viewProcess.isOpen || !viewProcess.process.isReady) return [];
    const awaited = viewProcess.process.placement?.awaitedProcesses ?? [];
    return awaited.map((p) => viewProcess.view.members[p]!);
  }

  /** See `ViewOptions.awaitsSequencer`. */
  get #isAwaitingSequencer(): boolean {
    return this.#options.awaitsSequencer === true && this.#viewProcess?.view.number === 1 &&
      this.#viewProcess.process.placement?.isPending === true;
  }

  /** Whether the application may multicast now. If not, check again after a later tick. */
  get isWritable(): boolean {
    return !this.#isLeaving && this.#viewProcess !== null &&
      this.#messages.hasRoom(this.#viewProcess);
  }

  /** Whether this process has delivered everything up to the last stop marker. */
  get isFinished(): boolean {
    return this.#viewProcess?.isOpen === true && this.#viewProcess.process.isFinished;
  }

  /** Whether every member is known to be finished. */
  get areAllFinished(): boolean {
    return this.#viewProcess?.isOpen === true && this.#viewProcess.process.areAllFinished;
  }

  get state(): Phase {
    if (this.#viewProcess === null || !this.#viewProcess.hasState) return "handshake";
    if (this.#isAwaitingSequencer) return "handshake";
    const { state } = this.#viewProcess.process;
    if (this.areAllFinished) return "finished";
    if (this.#messages.isStopping) return "waiting";
    return state === "finished" ? "waiting" : state;
  }

  get multicastCount(): number {
    return this.#messages.multicastCount;
  }

  get deliveredCount(): number {
    const { hasState = false, process } = this.#viewProcess ?? {};
    return this.#messages.counts.deliveredTotal + (hasState ? process!.deliveredCount : 0);
  }

  /** The number of messages that are held back, including this process's own. */
  get undeliveredCount(): number {
    return this.#viewProcess?.process.undeliveredCount ?? 0;
  }

  /** The number of retransmitted segments. */
  get retransmittedCount(): number {
    return this.#messages.counts.retransmittedCount +
      (this.#viewProcess?.process.retransmittedCount ?? 0);
  }

  /** See `GroupProcess.stopMarkerMismatches`. */
  get stopMarkerMismatches(): number {
    return this.#messages.counts.stopMarkerMismatches +
      (this.#viewProcess?.process.stopMarkerMismatches ?? 0);
  }

  /** The largest of the minimum round-trip times to the members; 0 if none is measured. */
  get roundTripMs(): Millis {
    return this.#viewProcess?.process.roundTripMs ?? 0;
  }

  /** The network paths to the other members of the current view. */
  get paths(): MemberPath[] {
    return this.#viewProcess === null
      ? []
      : memberPaths(this.#viewProcess.view, this.#viewProcess.process.paths);
  }

  /** The IDs of the members that this process is waiting for. */
  get waitingFor(): number[] {
    const viewProcess = this.#viewProcess;
    if (viewProcess === null) return this.#joinClient.contacts.map(({ id }) => id);
    const unreportedMembers = this.#isAwaitingSequencer ? this.unreportedMembers : [];
    if (unreportedMembers.length > 0) return unreportedMembers.map(({ id }) => id);
    return viewProcess.waitingFor.map((p) => viewProcess.view.members[p]!.id);
  }

  /** Returns the hold-back state, with processes by their position in the view; null without one. */
  inspect(): HoldbackState | null {
    return this.#viewProcess?.process.inspect() ?? null;
  }

  /** When to call `tick` next; -Infinity means at the end of this event loop turn. */
  get deadline(): Millis {
    if (this.hasLeft) return Infinity;
    const viewProcess = this.#viewProcess;
    if (viewProcess === null) return this.#joinClient.deadline;
    if (this.#messages.canSendPending(viewProcess) || viewProcess.successor !== null) {
      return -Infinity;
    }
    const { process, view, deadline } = viewProcess;
    return process.isReady ? deadline : Math.min(deadline, this.#endedViews.deadlineFor(view));
  }

  /**
   * Creates a group. Either all initial members call this with the same arguments, or one process
   * calls it alone and the others join.
   */
  create(groupNumber: number, members: readonly Member[], now: Millis, firstViewNumber = 1): void {
    this.#groupNumber = groupNumber;
    const view: View = { group: groupNumber, number: firstViewNumber, members, joiners: [] };
    this.#installView(view, 0, this.#messages.captureState(false), now);
    this.#reportedMembers = members; // The initial members are not reported as having joined.
    this.#reportView(view, [], now);
  }

  /**
   * Starts sending join requests to these contacts.
   *
   * @param groupNumber The group to join, if it is known; otherwise any group is accepted.
   */
  join(contacts: readonly Member[], groupNumber = this.#groupNumber): void {
    assert(this.#viewProcess === null, "a member can't join again");
    this.#groupNumber = groupNumber;
    this.#joinClient.start(this.#withoutSelf(contacts));
  }

  /**
   * Multicasts a message and returns its number, counted from 1; `isWritable` must be true. The
   * payload must not change afterwards.
   *
   * @throws {RangeError} The payload is too large, or the queue is full.
   */
  multicast(payload: Uint8Array, now: Millis): number {
    return this.#messages.multicast(payload, this.#viewProcess!, now);
  }

  /** Multicasts the stop marker, after all pending messages. */
  stop(now: Millis): void {
    this.#messages.isStopping = true;
    if (this.#viewProcess !== null) this.#messages.sendPending(this.#viewProcess, now);
  }

  /**
   * Leaves the group once the other members have all of this process's messages. If the process is
   * excluded before then, it rejoins first. `hasLeft` becomes true when the process has left.
   */
  leave(): void {
    this.#isLeaving = true;
    if (this.#viewProcess === null) this.hasLeft = this.#mayLeave;
    else this.#viewProcess.wake();
  }

  measureRoundTrips(now: Millis): void {
    this.#viewProcess?.process.measureRoundTrips(now);
  }

  /** Drops the join request of a process that is now joining a different group. */
  withdrawJoinRequest(joiner: Member): void {
    this.#joinRequests.withdraw(joiner);
  }

  /**
   * Reports that a member seems to have crashed, so that a majority can exclude it without waiting
   * for the failure timeout.
   */
  suspect(member: Member): void {
    this.#joinRequests.suspect(member, this.#viewProcess);
  }

  /**
   * Reports that a member is proven dead, by evidence that a firewall or a proxy couldn't have
   * produced.
   */
  markDead(member: Member): void {
    this.#joinRequests.markDead(member, this.#viewProcess);
  }

  /** Handles a membership message. Returns false if the message is invalid for this group. */
  receive(message: ViewMessage, now: Millis): boolean {
    const { group, view: viewNumber, from: sender, body } = message;
    if (this.hasLeft || sender.id === this.#self.id) return true;
    const viewProcess = this.#viewProcess;
    if (body.type === "join") {
      if (group !== 0 && viewProcess !== null && group !== viewProcess.view.group) return true;
      viewProcess?.recordMessageBeforeInstall(sender, now);
      const reply = this.#joinRequests.receive(sender, body.heard, viewProcess, now);
      if (reply === null) return true;
      this.#send(sender, viewProcess!.view.number, reply);
      const missed = this.#joinRequests.failedAdmissions.missedDecisionOf(sender);
      if (missed !== null) {
        this.#send(sender, missed.viewNumber, { type: "decided", successor: missed.successor });
      }
      return true;
    }
    if (viewProcess === null) {
      this.#receiveAsNonMember(message, now);
      return true;
    }
    if (group !== viewProcess.view.group) return true; // The message concerns a former group.
    if (viewNumber < viewProcess.view.number) viewProcess.recordMessageBeforeInstall(sender, now);
    if (body.type === "inside") {
      const isExcluded = viewNumber > viewProcess.view.number &&
        positionOf(this.#self, body.members) === -1;
      if (!isExcluded) return true;
      this.#close(viewProcess);
      this.#handleExclusion(body.members, []);
      return true;
    }
    if (viewNumber !== viewProcess.view.number) {
      // Don't reply to an old decision: the reply would be another decision, causing an endless
      // exchange.
      const isOldDecision = body.type === "decided" && viewNumber < viewProcess.view.number;
      if (!isOldDecision) this.#endedViews.replyToOtherView(message, viewProcess.view, now);
      return true;
    }
    if (!viewProcess.isValid(body)) return false;
    const p = positionOf(sender, viewProcess.view.members);
    if (body.type === "decided") viewProcess.learnDecision(body.successor, sender); // A joiner may learn of the decision first.
    else if (p === -1) return false;
    else viewProcess.receive(p, body, now);
    return true;
  }

  /** Handles a frame with this run number. Returns false if the frame is invalid. */
  receiveFrame(run: number, frame: Frame, now: Millis): boolean {
    return this.#viewProcess?.receiveFrame(run, frame, now) ??
      this.#endedViews.receiveFrame(run, frame, now) ?? true;
  }

  /**
   * Delivers the deliverable messages. `tick` also does that, but an application that multicasts in
   * response to deliveries should call this method before `tick`.
   */
  advance(now: Millis): void {
    this.#viewProcess?.process.advance(now);
  }

  /**
   * Delivers the deliverable messages, sends the messages that are due, and installs the next view
   * once it is decided.
   */
  tick(now: Millis): void {
    this.#now = now;
    if (this.hasLeft) return;
    const viewProcess = this.#viewProcess;
    if (viewProcess === null) {
      return this.#joinClient.tick(now, (to, body) => this.#send(to, 0, body));
    }
    this.#messages.sendPending(viewProcess, now);
    viewProcess.tick(now);
    if (viewProcess.hasState) this.#messages.settle(viewProcess.settledCount);
    const state = viewProcess.takeState();
    if (state !== null) this.#applyState(viewProcess, state);
    if (this.#mayLeave) this.#leaveIfPossible(viewProcess);
    if (!viewProcess.process.isReady) {
      this.#endedViews.tick(viewProcess.view, viewProcess.laggingMembers, now);
    } else this.#endedViews.closeFlushes();
    if (this.#reportQuorumChange(viewProcess, now)) {
      this.#endedViews.contactFormerMembers(viewProcess.view, now);
    }
    const decision = viewProcess.takeDecision();
    if (decision !== null) this.#endedViews.announce(viewProcess.view, decision);
    if (viewProcess.successor !== null) this.#changeView(viewProcess, viewProcess.successor, now);
  }

  // --- view changes

  #installView(view: View, time: number, state: GroupState | null, now: Millis): void {
    const outbox: ViewOutbox = {
      ...this.#messages.outbox,
      open: (...channel) => this.#outbox.open(...channel),
      close: (run) => this.#outbox.close(run),
      sendViewMessage: (to, body) => this.#send(view.members[to]!, view.number, body),
    };
    this.#groupNumber = view.group;
    this.#viewProcess = new ViewProcess(
      view,
      positionOf(this.#self, view.members),
      this.#options,
      this.#messages.startView(view, time, state),
      this.#joinRequests,
      outbox,
      this.#factories,
      now,
    );
    this.#endedViews.restartReminders(this.#viewProcess.isRelayed, now);
    this.#joinRequests.onViewInstalled(this.#viewProcess);
    if (state === null) this.#options.onTrace?.({ type: "admitted", clock: NaN });
  }

  /** Ends the current view, and installs the next one if this process is a member of it. */
  #changeView(viewProcess: ViewProcess, successor: Successor, now: Millis): void {
    const { view } = viewProcess;
    assert(hasStateProvider(successor), "the first member of a view has the group's state");
    this.#endedViews.recordDecision(view.number, successor);
    const nextPosition = positionOf(this.#self, successor.members);
    if (nextPosition !== -1 && (!viewProcess.isRelayed || nextPosition < MAX_NOTIFIERS)) {
      this.#endedViews.notifyExcluded(view, successor);
    }
    const decision = this.#endedViews.findDecision(view.number - 1);
    if (!viewProcess.process.isReady && decision !== null) {
      viewProcess.admissions.recordFailures(decision, successor, now);
    }
    const isJoiner = successor.joiners.includes(nextPosition);
    if (nextPosition !== -1 && !isJoiner) {
      viewProcess.flush(now);
      this.#messages.settle(viewProcess.deliveredCounts[viewProcess.self]!);
    }
    this.#close(viewProcess);
    const departures = listDepartures(view, successor, viewProcess, this.pendingJoiners(now));
    if (nextPosition === -1) {
      const body = { type: "decided", successor } as const;
      this.excludingDecision = { group: view.group, view: view.number, body };
      return this.#handleExclusion(successor.members, view.members);
    }
    const newView = nextView(view, successor);
    const isProvider = nextPosition === 0 && successor.joiners.length > 0;
    const state = isJoiner ? null : this.#messages.captureState(isProvider);
    this.#installView(newView, successor.time, state, now);
    if (!isJoiner) this.#reportView(newView, departures, viewProcess.frozenAt);
  }

  /** Closes the current view, and keeps the state that outlives it. */
  #close(viewProcess: ViewProcess): void {
    this.#endedViews.retain(viewProcess.view, viewProcess.close());
    this.#messages.endView(viewProcess);
  }

  /** Applies the transferred state, which covers all messages delivered before the current view. */
  #applyState(viewProcess: ViewProcess, state: GroupState): void {
    this.#messages.restore(state, this.#self.id);
    this.#reportView(viewProcess.view, [], this.#excludedAt);
    viewProcess.start(state);
  }

  /** Whether this process wants to leave, and all its messages are settled. */
  get #mayLeave(): boolean {
    return this.#isLeaving && this.#messages.areAllSettled;
  }

  #leaveIfPossible(viewProcess: ViewProcess): void {
    if (!viewProcess.areTransfersComplete) return;
    if (viewProcess.view.members.length > 1) return viewProcess.leave();
    if (!viewProcess.isOpen) return; // A joiner is being admitted, and will need the state.
    viewProcess.close();
    this.hasLeft = true;
  }

  #send(to: Member, viewNumber: number, body: ViewMessageBody): void {
    if (isSameMember(to, this.#self)) return;
    this.#outbox.sendViewMessage(to, {
      group: this.#groupNumber,
      view: viewNumber,
      from: this.#self,
      body,
    });
  }

  // --- events for the application

  #reportView(
    { members, number }: View,
    departures: readonly DepartedMember[],
    blockedSince: Millis,
  ): void {
    const previousMembers = this.#reportedMembers;
    const joined = members.filter((member) =>
      !previousMembers.some((other) => isSameMember(other, member))
    );
    this.#reportedMembers = members;
    this.#startTrace(this.#viewProcess!);
    this.#outbox.onEvent({ type: "view", number, members, joined, departures, blockedSince });
  }

  #startTrace({ process, view, self }: ViewProcess): void {
    if (!(process instanceof TracedProcess)) return;
    const { deliveredCounts, aheadCounts } = this.#messages.counts;
    const members = view.members.map(({ id, name }) => ({
      name,
      deliveredBefore: deliveredCounts.get(id) ?? 0,
      skippedUpTo: aheadCounts.get(id) ?? 0,
    }));
    process.startTrace({ number: view.number, self, members });
  }

  /** Reports the loss or the return of the quorum. Returns true while there is no quorum. */
  #reportQuorumChange(viewProcess: ViewProcess, now: Millis): boolean {
    const hasNoQuorum = viewProcess.hasLostQuorum(now);
    if (!hasNoQuorum && this.#reportedUnreachable === "") return false;
    const unreachableMembers = hasNoQuorum
      ? viewProcess.unreachable.map((p) => viewProcess.view.members[p]!)
      : [];
    const unreachableIds = unreachableMembers.map(({ id }) => id).join();
    if (unreachableIds === this.#reportedUnreachable) return hasNoQuorum;
    this.#reportedUnreachable = unreachableIds;
    this.#outbox.onEvent({ type: "halted", unreachable: unreachableMembers });
    return hasNoQuorum;
  }

  // --- while not a member of any view

  /** Filters out all incarnations of this process. */
  #withoutSelf(members: readonly Member[]): Member[] {
    return members.filter(({ id }) => id !== this.#self.id);
  }

  #handleExclusion(nextMembers: readonly Member[], formerMembers: readonly Member[]): void {
    this.excludingViewMembers = nextMembers;
    this.#viewProcess = null;
    this.#endedViews.closeFlushes();
    this.hasLeft = this.#mayLeave;
    if (this.hasLeft) return;
    this.#messages.counts.onExcluded();
    this.#self = { ...this.#self, incarnation: this.#self.incarnation + 1 };
    this.#excludedAt = this.#now;
    this.#joinClient.reset();
    this.join([...nextMembers, ...formerMembers]);
    this.#outbox.onEvent({ type: "outside" });
  }

  #receiveAsNonMember(
    { group, view: viewNumber, from: sender, body }: ViewMessage,
    now: Millis,
  ): void {
    if (body.type === "inside") {
      if (viewNumber > 0) this.#joinClient.recordReply(sender, now);
      this.#joinClient.addContacts(this.#withoutSelf(body.members), now);
    } else if (body.type === "decided") {
      const { successor } = body;
      const position = positionOf(this.#self, successor.members);
      if (!successor.joiners.includes(position) || !hasStateProvider(successor)) return;
      this.#endedViews.recordDecision(viewNumber, successor);
      this.#installView(
        nextView({ group, number: viewNumber }, successor),
        successor.time,
        null,
        now,
      );
    }
  }
}
