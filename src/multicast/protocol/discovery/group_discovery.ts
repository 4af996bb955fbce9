/**
 * Group discovery: decides which view-synchronous group a process belongs to. The process joins an
 * existing group, or creates one if the bootstrap rules select it. If two groups with one name
 * exist, one yields and merges into the other. A group that can never make progress is abandoned.
 *
 * This file has the steps that chats and program groups share. A {@linkcode DiscoveryPolicy} makes
 * the decisions in which they differ, and {@linkcode Membership} holds the resulting group.
 */

import { RetryTimer } from "../../../base/backoff.ts";
import { MAX_GROUP_SIZE, type Millis } from "../../../base/process.ts";
import { hasSameAddress, isSameMember, type Member, positionOf } from "../views/view.ts";
import { isForwarded, type ViewMessage } from "../views/view_messages.ts";
import type { ViewSyncEvent, ViewSyncGroup } from "../views/view_sync_group.ts";
import { Bootstrap } from "./bootstrap.ts";
import { ChatPolicy } from "./chat_policy.ts";
import type { DiscoveryContext, DiscoveryPolicy } from "./discovery_policy.ts";
import type { RemovalResult } from "./group_status.ts";
import { Membership, type MembershipRules } from "./membership.ts";
import { NameConflicts } from "./name_conflicts.ts";
import type { AwaitedMembers, Contact } from "./named_group_events.ts";
import type { NamedGroupOptions } from "./named_group_options.ts";
import { ProgramPolicy } from "./program_policy.ts";
import { TransferTimeout } from "./transfer_timeout.ts";

export class GroupDiscovery {
  readonly #options: NamedGroupOptions;
  readonly #context: DiscoveryContext;
  readonly #bootstrap: Bootstrap;
  readonly #announceTimer: RetryTimer;
  readonly #transferTimeout: TransferTimeout;
  /** Tracks joiners that use a member's name. This process may be one of them. */
  readonly #nameConflicts: NameConflicts;
  #isNameRefused = false;
  /** The latest group that is known to have a view without this process; 0 if none is. */
  #groupWithoutSelf = 0;

  readonly membership: Membership;
  readonly policy: DiscoveryPolicy;

  constructor(options: NamedGroupOptions, context: DiscoveryContext, now: Millis) {
    const Policy = options.preventsSplitBrain ? ProgramPolicy : ChatPolicy;
    const callbacks = {
      ...context.callbacks,
      onEvent: (event: ViewSyncEvent) => this.#onEvent(event),
    };
    const rules: MembershipRules = {
      lastViewNumber: () => this.policy.lastViewNumber(),
      mayContinue: (minority) => this.policy.mayContinue(minority),
    };
    this.#options = options;
    this.#context = context;
    this.#bootstrap = new Bootstrap(options.kind, Policy.bootstrapRules, now);
    this.membership = new Membership(options, { ...context, callbacks }, rules, this.#bootstrap);
    this.policy = new Policy(options, context, this.membership, this.#bootstrap, now);
    const { announceIntervalMs } = this.policy;
    this.#announceTimer = new RetryTimer(announceIntervalMs, announceIntervalMs);
    this.#transferTimeout = new TransferTimeout(options.stateTimeoutMs);
    this.#nameConflicts = new NameConflicts(this.policy);
  }

  /** Whether another process already has this process's name, so that it won't be admitted. */
  get isNameRefused(): boolean {
    return this.#isNameRefused;
  }

  /** Whether this process is the first reachable member, which announces the group. */
  get isAnnouncer(): boolean {
    const first = this.membership.members.find((member) =>
      !this.#context.roster.unreachable.includes(member)
    );
    return first !== undefined && isSameMember(first, this.#group.self);
  }

  /** Whether a large chat is answering this joiner, which then needs no further contacts. */
  isJoiningLargeChat(now: Millis): boolean {
    return this.#isLargeChat && this.membership.attempt !== null &&
      (this.membership.phase === "admitted" || this.#bootstrap.hasRecentReply(now));
  }

  /** A large chat needs no proofs of death: it continues with a majority, or starts again. */
  get #isLargeChat(): boolean {
    return !this.#options.preventsSplitBrain && this.#bootstrap.isLarge;
  }

  get contacts(): readonly Contact[] {
    return this.#bootstrap.contacts;
  }

  /**
   * Returns the processes that this one is waiting for, while it is not a member or has no quorum.
   */
  awaitedMembers(now: Millis): AwaitedMembers {
    const { self, minority } = this.#group;
    const joiners = this.#group.pendingJoiners(now);
    if (minority !== null) return this.policy.awaitedByMember(minority, joiners);
    const awaitedMembers = this.#bootstrap.awaitedMembers(self, joiners, now);
    if (awaitedMembers.names.length > 0 || this.#bootstrap.hasRecentReply(now)) {
      return awaitedMembers;
    }
    return this.policy.awaitedByNonMember(joiners);
  }

  /**
   * Handles an operator's declaration that the unreachable process with this name is dead. Messages
   * delivered only by that process are lost.
   */
  remove(name: string, now: Millis, replacementId?: number): RemovalResult {
    const { self, suspectedMembers, minority } = this.#group;
    const joiners = this.#group.pendingJoiners(now);
    const present = [
      self,
      ...minority?.survivors ?? this.#bootstrap.respondingMembers(now),
      ...joiners,
    ];
    // The replacement's join requests may not have arrived yet. A members file has no IDs.
    const isReplacement = ({ id, isSuperseded }: Contact) =>
      replacementId !== undefined && (id === undefined ? !isSuperseded : id === replacementId);
    const suspectsWithName = suspectedMembers.filter((member) =>
      member.name === name && !isReplacement(member)
    );
    // If a process with this name was replaced, the request refers to the old process.
    const isReplaced = this.contacts.some((other) => other.name === name && other.isSuperseded);
    const contacts = this.#bootstrap.absentContacts(present)
      .filter((contact) => contact.name === name && (contact.isSuperseded || !isReplaced))
      .filter((contact) => !isReplacement(contact));
    for (const member of suspectsWithName) this.#group.markDead(member);
    this.#bootstrap.markDead(contacts);
    const wasAwaited = this.policy.recordRemoval(name, suspectsWithName, present);
    if (suspectsWithName.length === 0 && contacts.length === 0 && !wasAwaited) {
      return present.some((member) => member.name === name) ? "reachable" : "unknown";
    }
    this.membership.allowCreatingAlone();
    return "removed";
  }

  /** Records proof that the process with this name, address and, if given, ID is dead. */
  markContactDead(contact: Contact): void {
    const matches = (other: Contact) =>
      other.name === contact.name && hasSameAddress(other, contact) &&
      (other.id === undefined || contact.id === undefined || other.id === contact.id);
    // The proof may have been delayed, and refer to an earlier process at a live member's address.
    for (const member of this.#group.suspectedMembers.filter(matches)) this.#group.markDead(member);
    this.#bootstrap.markDead(this.contacts.filter(matches));
  }

  setContacts(contacts: readonly Contact[], isComplete: boolean): void {
    if (!this.#bootstrap.setContacts(this.#group.self, contacts, isComplete)) return;
    if (this.membership.isNonMember) this.membership.requestJoin([]);
    else if (this.isAnnouncer) this.#announce();
  }

  /** Handles a membership message. Returns false if the message is invalid for this group. */
  receive(message: ViewMessage, now: Millis): boolean {
    const { group, from, body } = message;
    if (from.id === this.#group.self.id) return true;
    if (body.type === "inside") this.#checkForOtherGroup(message, now);
    if (!this.membership.groupNumbers.includes(group)) {
      this.policy.receiveFromOtherList(message, now);
      return true;
    }
    if (body.type === "terms") return true; // This process already has the sender's list ID.
    // Only a process that has the state confirms an adopted list ID. Otherwise joiners without
    // state would keep confirming a dead group's list ID to each other.
    if (body.type !== "join" || message.view > 0) this.membership.groupNumbers.confirm(now);
    if (body.type === "join") return this.#receiveJoin(message, body.heard, now);
    if (body.type === "inside" && !this.#receiveMemberList(message, body.members, now)) return true;
    return this.#group.receive(message, now);
  }

  /** Starts an event loop turn: the group delivers the deliverable messages. */
  advance(now: Millis): void {
    this.policy.advance?.(now);
    this.#bootstrap.tick(now);
    this.#group.advance(now);
  }

  /**
   * Ends an event loop turn: the group sends the frames that are due, and discovery looks for
   * another group if necessary.
   */
  tick(now: Millis): void {
    this.membership.tick(now);
    this.#transferTimeout.observe(this.#group, now);
    this.policy.tick(this.#transferTimeout.hasExpired(this.#mustAwaitProvider(now), now), now);
    if (this.membership.isNonMember) this.#tryBootstrap(now);
    else if (this.isAnnouncer && this.#announceTimer.fireIfDue(now)) this.#announce();
    // A joiner gets no more replies while it receives the state.
    if (this.membership.phase !== "admitted") {
      this.membership.prospective.prune(this.#group.view, now);
    }
  }

  get #group(): ViewSyncGroup {
    return this.membership.group;
  }

  /** Handles a member list at a joiner that has lost its state providers. */
  #checkForOtherGroup(message: ViewMessage, now: Millis): void {
    const { self, admittingView, hasLostStateProviders } = this.#group;
    if (!hasLostStateProviders) return;
    const { group, number: view } = admittingView!;
    if (message.group !== group) this.#transferTimeout.recordAnnouncement(now);
    else if (message.view === 0) {
      // After this heartbeat, the process with the earlier view learns of its exclusion.
      this.membership.send(message.from, { group, view, from: self, body: { type: "alive" } });
    }
  }

  /** Whether this process could create no group, because a suspected member may have the state. */
  #mustAwaitProvider(now: Millis): boolean {
    if (!this.#group.hasLostStateProviders || this.#context.isReadyToLeave()) return false;
    const { admittingView, suspectedMembers, minority } = this.#group;
    // Joiners that make up half of the view keep the providers from a quorum until they start over.
    if (2 * minority!.survivors.length >= admittingView!.members.length) return false;
    const joiners = this.#group.pendingJoiners(now);
    return this.#bootstrap.mustAwaitAny(suspectedMembers, joiners, minority!.dead);
  }

  #onEvent(event: ViewSyncEvent): void {
    if (event.type === "view") this.#bootstrap.forgetDead();
    this.policy.onEvent?.(event);
    this.#context.callbacks.onEvent(event);
    if (event.type !== "view") return;
    // Two processes with the same name may have been admitted at the same time.
    const firstIndexWithName = event.members.findIndex(({ name }) =>
      name === this.#group.self.name
    );
    if (firstIndexWithName < positionOf(this.#group.self, event.members)) this.#reportNameTaken();
  }

  /**
   * Sends this group's members to the contacts that may be in another group. View 0 marks the
   * message as an announcement. A nonzero view would mark it as a reply, implying that this process
   * can receive from the contact, which may not be true.
   */
  #announce(): void {
    const members = this.policy.announcedMembers;
    for (const other of this.#bootstrap.otherContacts(this.membership.members)) {
      this.membership.sendBody(other, 0, { type: "inside", members });
    }
  }

  /** Creates a group if the bootstrap rules select this process. */
  #tryBootstrap(now: Millis): void {
    const { self } = this.#group;
    const isFirstJoin = !this.#context.roster.hasJoined;
    const joiners = this.#group.pendingJoiners(now);
    const isLeaving = isFirstJoin && this.#context.isReadyToLeave();
    const mayCreate = !isLeaving &&
      (this.membership.attempt!.mayCreateAlone || joiners.length > 0) &&
      this.policy.awaitedByNonMember(joiners).names.length === 0;
    if (this.policy.lastViewNumber() === 0) this.membership.groupNumbers.expire(now);
    this.#bootstrap.recordLastView(self, this.policy.lastViewNumber());
    const initialMembers = mayCreate
      ? this.#bootstrap.initialMembers(self, joiners, isFirstJoin, now)
      : null;
    if (initialMembers?.some(({ id }) => this.membership.prospective.isAwaited(id))) return;
    if (initialMembers !== null) {
      this.#createGroup(
        this.membership.groupNumbers.draw(this.#options.random),
        initialMembers,
        now,
      );
      // If its only member has refused to start it, the group never runs. Joiners that heard of it
      // would report a lost state, even if they then find the old group.
      if (initialMembers.length === 1 && this.#context.isAbandoned()) return;
      this.membership.sendMemberList(joiners);
      if (isFirstJoin) this.#reportUnresponsiveContacts([self, ...initialMembers, ...joiners]);
    } else if (this.policy.reportsWaiting) {
      this.#context.notifier.reportWaiting(this.awaitedMembers(now));
    }
  }

  #createGroup(groupNumber: number, members: readonly Member[], now: Millis): void {
    this.policy.onCreate?.();
    this.membership.createGroup(groupNumber, members, now);
  }

  /**
   * Reports the contacts that didn't reply, since they may be in a group that this process can't
   * reach.
   */
  #reportUnresponsiveContacts(responders: readonly Member[]): void {
    const names = this.#bootstrap.otherContacts(responders).map(({ name }) => name);
    if (names.length > 0) this.#context.notifier.emit({ type: "unanswered", names });
  }

  #receiveJoin(message: ViewMessage, responderIds: readonly number[], now: Millis): boolean {
    const { from, group: requestedGroup } = message;
    const group = this.#group;
    this.#bootstrap.recordLastView(from, message.view);
    const isNewJoiner = this.membership.isNonMember &&
      !group.pendingJoiners(now).some((other) => isSameMember(other, from));
    const isAnyGroup = requestedGroup === this.membership.groupNumbers.wildcard;
    if (!isAnyGroup && group.view !== null && group.view.group !== requestedGroup) {
      this.membership.sendMemberList([from]); // The group that the joiner wants may no longer exist.
      return true;
    }
    const nameHolder = this.#nameConflicts.findNameHolder(
      from,
      isForwarded(from, responderIds),
      this.membership.members,
    );
    if (nameHolder !== undefined && !this.policy.tryReleaseName(nameHolder)) {
      return this.#rejectJoin(from, nameHolder, now);
    }
    const { prospective } = this.membership;
    if (!this.#isLargeChat) prospective.record(message, now);
    // This process's reply counts towards the admission only once it watches the joiner.
    const mayAdmit = !prospective.isAwaited(from.id) && !this.policy.isAboutToYield;
    const heard = responderIds.filter((id) => id !== group.self.id || mayAdmit);
    const body = { type: "join", heard } as const;
    group.receive({ ...message, group: isAnyGroup ? 0 : requestedGroup, body }, now);
    if (isNewJoiner) this.membership.sendJoin(from);
    return true;
  }

  /** Rejects a joiner whose name is taken. */
  #rejectJoin(from: Member, nameHolder: Member, now: Millis): boolean {
    this.membership.sendMemberList([{ ...from, name: "" }]); // With an empty name, the reply isn't routed to the name holder's listed address.
    if (this.#nameConflicts.recordRejection(from, nameHolder, this.#group.self, now)) {
      this.#context.notifier.warn(
        `another process called ${from.name} tried to join, and was refused`,
      );
    }
    return true;
  }

  /**
   * Handles a group's member list (`inside`). Returns whether to pass the message on to the current
   * group.
   */
  #receiveMemberList(message: ViewMessage, members: readonly Member[], now: Millis): boolean {
    if (this.membership.isNonMember) {
      return this.#receiveMemberListAsNonMember(message, members, now);
    }
    const { group, view, from } = message;
    const currentView = this.#group.view;
    if (currentView === null) return true;
    const isSameGroup = group === currentView.group;
    const isInCurrentView = ({ id }: Member) =>
      currentView.members.some((member) => member.id === id);
    const listsSelf = members.some(({ id }) => id === this.#group.self.id);
    // A group may have split into two branches, which can share a joiner that both admitted.
    if (isSameGroup && (isInCurrentView(from) || listsSelf)) return true;
    // A group has two branches if an operator has removed live members. Usually a lower view number
    // only means that a member has missed the later views. Either way, the side with the lower view
    // number yields.
    if (isSameGroup && view > currentView.number) {
      if (!this.policy.isOutranked && !members.some(isInCurrentView)) this.membership.startMerge();
      return true;
    }
    // Reply only to announcements. Otherwise two groups would reply to each other forever.
    const mayReply = !isSameGroup || !this.policy.isOutranked;
    if (view === 0 && mayReply) {
      for (const other of this.policy.replyRecipients(from, members)) {
        this.membership.sendBody(other, currentView.number, {
          type: "inside",
          members: this.policy.announcedMembers,
        });
      }
    }
    if (isSameGroup && view < currentView.number && !this.policy.isOutranked) return true;
    this.policy.resolveSplitBrain(currentView, { group, members }, message, now);
    return false;
  }

  /** Like `#receiveMemberList`, but for a process that is not in a view. */
  #receiveMemberListAsNonMember(
    message: ViewMessage,
    members: readonly Member[],
    now: Millis,
  ): boolean {
    this.membership.forwardDecision(message);
    if (!this.policy.recordGroup(message, members, now)) return true;
    if (!this.#isLargeChat) this.membership.prospective.record(message, now);
    const { group, view, from } = message;
    const { self } = this.#group;
    const { isAddressForwarded = false } = this.#options;
    const nameHolder = this.#nameConflicts.findNameHolder(self, isAddressForwarded, members);
    if (nameHolder === undefined) this.#nameConflicts.clear(self);
    else {
      if (this.#nameConflicts.recordRejection(self, nameHolder, from, now)) this.#reportNameTaken();
      this.policy.onRejected?.(message, members, now);
      return false;
    }
    if (positionOf(self, members) !== -1) {
      // This process is already a member. Later views are installed by a `decided` message, but
      // there is no such message for the first view. The next join request gets the list again.
      const isWatched = !this.membership.prospective.isAwaited(from.id);
      const hasViewEnded = group === this.#groupWithoutSelf;
      if (view === 1 && isWatched && !hasViewEnded) this.#createGroup(group, members, now);
      return false;
    }
    if (members.length >= MAX_GROUP_SIZE && !members.some(({ name }) => name === self.name)) {
      this.#context.notifier.warn(
        `the ${this.#options.noun} is full: it has ${MAX_GROUP_SIZE} members, and admits ` +
          `${self.name} only when one has left`,
      );
    }
    // A member without a quorum lists only itself, even in the first view.
    if (view > 1 || members.length > 1) this.#groupWithoutSelf = group;
    if (this.membership.wasInOtherGroup(group)) this.membership.restartJoin(members);
    return true;
  }

  #reportNameTaken(): void {
    this.#isNameRefused = true;
    const { noun } = this.#options;
    const advice = this.#context.hasHistory()
      ? "another process took this name during a partition, and may lack messages delivered here"
      : "choose another name";
    this.#context.notifier.warn(
      `${this.#group.self.name} is already in the ${noun}; ${advice}`,
      true,
    );
  }
}
