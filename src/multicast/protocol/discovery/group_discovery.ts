/**
 * Group discovery: decides which view-synchronous group a process belongs to. The process joins an
 * existing group, or creates one if the bootstrap rules select it. If two groups with one name
 * exist, one yields and merges into the other. A group that can never make progress is abandoned.
 *
 * Chats and program groups follow different rules; see `NamedGroupOptions.preventsSplitBrain`.
 */

import { RetryTimer } from "../../../base/backoff.ts";
import type { Millis } from "../../../base/process.ts";
import { FAILURE_TIMEOUT_MS } from "../views/failure_detector.ts";
import {
  collectGroupStats,
  EMPTY_GROUP_STATS,
  type GroupCounts,
  type GroupStats,
} from "../views/group_stats.ts";
import { hasSameAddress, isSameMember, type Member, positionOf, type View } from "../views/view.ts";
import { isForwarded, type ViewMessage, type ViewMessageBody } from "../views/view_messages.ts";
import {
  type ViewSyncEvent,
  ViewSyncGroup,
  type ViewSyncOutbox,
} from "../views/view_sync_group.ts";
import { Bootstrap } from "./bootstrap.ts";
import { ConditionTimers } from "./condition_timers.ts";
import type { EventNotifier } from "./event_notifier.ts";
import { GroupNumbers } from "./group_numbers.ts";
import type { RemovalResult } from "./group_status.ts";
import { NameConflicts } from "./name_conflicts.ts";
import type { AwaitedMembers, Contact } from "./named_group_events.ts";
import type { NamedGroupOptions, NamedGroupOutbox } from "./named_group_options.ts";
import { Recovery } from "./recovery.ts";
import type { Roster } from "./roster.ts";
import { isSmaller, type RivalGroup, yieldDelayMs } from "./split_brain.ts";

/**
 * How often a group's first member announces the group, so that groups with the same name find each
 * other.
 */
const ANNOUNCE_INTERVAL_MS: Millis = 1000;

/**
 * The announcement interval of a program group with a members file. A member may restart with a
 * file that lists none of the running members, and must learn of the running group before it
 * creates an empty one.
 */
const FAST_ANNOUNCE_INTERVAL_MS: Millis = 150;

/**
 * A member that has yielded to a second group stops unless it is admitted within this time. Its
 * program would otherwise keep acting on the losing history.
 */
const MERGE_TIMEOUT_MS: Millis = 2500;

/**
 * A process with a different members file adopts this process's list ID within this time, if the
 * other settings of the two processes match.
 */
const ADOPT_TIMEOUT_MS: Millis = 1000;

/**
 * A joiner abandons its view if the state providers have been unreachable for this long. Any joiner
 * that has received the state has become a provider by then.
 */
const PROVIDER_TIMEOUT_MS: Millis = 3000;

/** What discovery needs from the `NamedGroup` that owns it. */
export interface DiscoveryContext {
  readonly outbox: NamedGroupOutbox;
  readonly notifier: EventNotifier;
  readonly roster: Roster;
  /** Receives the output of whichever group the process is in. */
  readonly callbacks: Pick<ViewSyncOutbox, "deliver" | "saveState" | "restoreState" | "onEvent">;
  /**
   * Called when the process abandons a group. The process's in-flight messages have to be sent
   * again.
   */
  onGroupDiscarded(): void;
  /** Whether the process wants to leave, and has nothing more to send. */
  isReadyToLeave(): boolean;
  /** Whether the process has delivered messages that would be lost with its state. */
  hasHistory(): boolean;
  /** Called when the process has yielded to a second group that doesn't admit it. */
  onMergeFailed(): void;
}

export class GroupDiscovery {
  readonly #options: NamedGroupOptions;
  readonly #context: DiscoveryContext;
  readonly #notifier: EventNotifier;
  readonly #roster: Roster;
  readonly #groupOutbox: ViewSyncOutbox;
  readonly #bootstrap: Bootstrap;
  readonly #recovery: Recovery;
  readonly #groupNumbers: GroupNumbers;
  readonly #announceTimer: RetryTimer;
  readonly #relayTimer = new RetryTimer(ANNOUNCE_INTERVAL_MS / 2, ANNOUNCE_INTERVAL_MS / 2);
  /**
   * Rate-limits join requests to groups with a different list of members, whose replies may look
   * like announcements and trigger further requests.
   */
  readonly #joinRequestTimer = new RetryTimer(
    FAST_ANNOUNCE_INTERVAL_MS / 2,
    FAST_ANNOUNCE_INTERVAL_MS / 2,
  );
  #group: ViewSyncGroup;
  /** This process's message counts in earlier groups. */
  #earlierGroupCounts: GroupCounts = EMPTY_GROUP_STATS;
  /** The number of the group that this process was last in; 0 if none. */
  #formerGroupNumber = 0;
  /**
   * In a program group, the number of this process's last view: the process with the highest one
   * recreates the group. Always 0 in a chat, whose members resend the messages that the others are
   * missing.
   */
  #lastViewNumber = 0;
  #isNonMember = true;
  /** Whether a program group has just excluded this process. */
  #wasExcluded = false;
  readonly #openChannelIds = new Set<number>();
  /** Whether this process may create a group even though no other process requests to join. */
  #mayCreateAlone = true;
  /** Tracks joiners that use a member's name. This process may be one of them. */
  readonly #nameConflicts: NameConflicts;
  /** The processes that use the same group name with different settings. */
  readonly #settingsMismatches = new ConditionTimers();
  /** The other groups with this name, by group number. */
  readonly #rivalGroups = new ConditionTimers();
  /**
   * When the state transfer last made progress. Updated on every tick while there is no transfer.
   */
  #lastProgressAt: Millis = -Infinity;
  #statePartCount = 0;
  /** Since when this process has waited for a state that no reachable member has. */
  #orphanedSince: Millis = Infinity;
  /** Since when the winning group has been replying to this process without admitting it. */
  #mergingSince: Millis = Infinity;
  #isNameRefused = false;
  #now: Millis;

  /**
   * Whether this process has left another group with the same name, and hasn't been in a view
   * since.
   */
  isMerging = false;
  /** Whether the others may be missing messages that this process sent before it was excluded. */
  hasUnconfirmedMessages = false;

  constructor(options: NamedGroupOptions, context: DiscoveryContext, now: Millis) {
    const { self, kind, preventsSplitBrain } = options;
    const { outbox } = context;
    this.#options = options;
    this.#context = context;
    this.#notifier = context.notifier;
    this.#roster = context.roster;
    this.#now = now;
    this.#bootstrap = new Bootstrap(
      { isStatic: kind === "static", preventsSplitBrain },
      now,
    );
    const announceMs = preventsSplitBrain && kind === "static"
      ? FAST_ANNOUNCE_INTERVAL_MS
      : ANNOUNCE_INTERVAL_MS;
    this.#announceTimer = new RetryTimer(announceMs, announceMs);
    this.#nameConflicts = new NameConflicts(preventsSplitBrain);
    this.#recovery = new Recovery(this.#bootstrap);
    this.#groupNumbers = new GroupNumbers(options.listId);
    this.#groupOutbox = {
      ...context.callbacks,
      open: (channelId, members, index) => {
        this.#isNonMember = false;
        this.#openChannelIds.add(channelId);
        return outbox.open(channelId, members, index);
      },
      close: (channelId) => {
        this.#openChannelIds.delete(channelId);
        outbox.close(channelId);
      },
      sendViewMessage: (to, message) => this.#send(to, message),
      onMulticast: () => {},
      onReceive: () => {},
      onEvent: (event) => this.#onEvent(event),
    };
    this.#group = this.#makeGroup(self);
  }

  /** The group that the process is in or is joining. Any input may replace it. */
  get group(): ViewSyncGroup {
    return this.#group;
  }

  get isNonMember(): boolean {
    return this.#isNonMember;
  }

  /** Whether another process already has this process's name, so that it won't be admitted. */
  get isNameRefused(): boolean {
    return this.#isNameRefused;
  }

  /** Whether this process has recently seen another group with the same group name. */
  get isSplit(): boolean {
    return this.#rivalGroups.isAnyRunning(this.#now);
  }

  /** Whether this process is the first reachable member, which announces the group. */
  get isAnnouncer(): boolean {
    const first = this.#members.find((member) => !this.#roster.unreachable.includes(member));
    return first !== undefined && isSameMember(first, this.#group.self);
  }

  /** The current group's statistics, including the counts from earlier groups. */
  get stats(): GroupStats {
    return collectGroupStats(this.#group, this.#earlierGroupCounts);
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
    if (minority === null) {
      const awaitedMembers = this.#bootstrap.awaitedMembers(self, joiners, now);
      if (awaitedMembers.names.length > 0 || this.#bootstrap.hasRecentReply(now)) {
        return awaitedMembers;
      }
      return this.#recovery.awaitedByNonMember(joiners);
    }
    const { unreachable } = this.#roster;
    if (this.#options.preventsSplitBrain) {
      return this.#recovery.awaitedByMember(minority, unreachable, joiners);
    }
    return { names: unreachable.map(({ name }) => name), reason: "unreachable" };
  }

  /**
   * Handles an operator's declaration that the unreachable process with this name is dead. Messages
   * delivered only by that process are lost.
   */
  remove(name: string, now: Millis): RemovalResult {
    const { self, suspectedMembers, minority, isNonMember } = this.#group;
    const joiners = this.#group.pendingJoiners(now);
    const present = [
      self,
      ...minority?.survivors ?? this.#bootstrap.respondingMembers(now),
      ...joiners,
    ];
    const suspectsWithName = suspectedMembers.filter((member) => member.name === name);
    // If a process with this name was replaced, the request refers to the old process.
    const isReplaced = this.contacts.some((other) => other.name === name && other.isSuperseded);
    const contacts = this.#bootstrap.absentContacts(present)
      .filter((contact) => contact.name === name && (contact.isSuperseded || !isReplaced));
    for (const member of suspectsWithName) this.#group.markDead(member);
    this.#bootstrap.markDead(contacts);
    const wasAwaited = this.#recovery.remove(name, suspectsWithName, present);
    if (suspectsWithName.length === 0 && contacts.length === 0 && !wasAwaited) {
      return present.some((member) => member.name === name) ? "reachable" : "unknown";
    }
    if (isNonMember) this.#mayCreateAlone = true;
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
    if (!this.#bootstrap.setContacts(contacts, isComplete)) return;
    if (this.#isNonMember) this.#requestJoin([]);
    else if (this.isAnnouncer) this.#announce();
  }

  /** Handles a membership message. Returns false if the message is invalid for this group. */
  receive(message: ViewMessage, now: Millis): boolean {
    const { group, from, body } = message;
    if (from.id === this.#group.self.id) return true;
    if (body.type === "terms") this.#receiveSettings(message, body, now);
    else if (!this.#groupNumbers.includes(group)) this.#receiveFromOtherList(message, now);
    if (body.type === "terms" || !this.#groupNumbers.includes(group)) return true;
    // Only a process that has the state confirms an adopted list ID. Otherwise joiners without
    // state would keep confirming a dead group's list ID to each other.
    if (body.type !== "join" || message.view > 0) this.#groupNumbers.confirm(now);
    if (body.type === "join") return this.#receiveJoin(message, isForwarded(from, body.heard), now);
    if (body.type === "inside" && !this.#receiveMemberList(message, body.members, now)) return true;
    return this.#group.receive(message, now);
  }

  /** Starts an event loop turn: the group delivers the deliverable messages. */
  advance(now: Millis): void {
    this.#now = now;
    this.#bootstrap.tick(now);
    this.#group.advance(now);
  }

  /**
   * Ends an event loop turn: the group sends the frames that are due, and discovery looks for
   * another group if necessary.
   */
  tick(now: Millis): void {
    this.#group.tick(now);
    this.#formerGroupNumber = this.#group.view?.group ?? this.#formerGroupNumber;
    if (this.#options.preventsSplitBrain) {
      this.#lastViewNumber = this.#group.view?.number ?? this.#lastViewNumber;
    }
    if (this.#mustAbandonGroup(now)) this.#switchGroup(this.#joinersWithLaterView(now), now);
    if (this.#wasExcluded) this.#rejoin();
    this.#checkMergeTimeout(now);
    if (this.#isNonMember) this.#tryBootstrap(now);
    else if (this.isAnnouncer && this.#announceTimer.fireIfDue(now)) this.#announce();
  }

  get #members(): readonly Member[] {
    return this.#group.view?.members ?? [];
  }

  /** Whether this process is in a program group that has no quorum. */
  get #hasNoQuorum(): boolean {
    return this.#options.preventsSplitBrain && this.#roster.unreachable.length > 0;
  }

  /**
   * The members that this process announces to another group. Without a quorum, the process lists
   * only itself, so that a working group doesn't yield to a group that merely has a larger view.
   */
  get #announcedMembers(): readonly Member[] {
    return this.#hasNoQuorum && this.#members.length > 0 ? [this.#group.self] : this.#members;
  }

  #onEvent(event: ViewSyncEvent): void {
    if (event.type === "view") {
      this.#mayCreateAlone = this.isMerging = this.hasUnconfirmedMessages = false;
      this.#recovery.reset();
      this.#bootstrap.forgetDead();
    }
    if (event.type === "outside") {
      this.#isNonMember = true;
      this.#wasExcluded = this.#options.preventsSplitBrain;
      this.isMerging ||= this.isSplit;
      this.#recordLaterViewMembers(this.#group.excludingViewMembers);
    }
    this.#context.callbacks.onEvent(event);
    if (event.type !== "view") return;
    // Two processes with the same name may have been admitted at the same time.
    const firstIndexWithName = event.members.findIndex(({ name }) =>
      name === this.#group.self.name
    );
    if (firstIndexWithName < positionOf(this.#group.self, event.members)) this.#reportNameTaken();
  }

  #makeGroup(self: Member): ViewSyncGroup {
    const {
      order,
      sequencer,
      fragmentBytes,
      failureTimeoutMs = FAILURE_TIMEOUT_MS,
      pathHints,
      isAddressForwarded,
      preventsSplitBrain,
    } = this.#options;
    return new ViewSyncGroup(self, {
      order,
      sequencer,
      fragmentBytes,
      failureTimeoutMs,
      isAddressForwarded,
      mayContinue: (minority) =>
        preventsSplitBrain &&
        this.#recovery.mayContinue(
          minority,
          this.#lastViewNumber,
          this.#group.pendingJoiners(this.#now),
          this.#now,
        ),
      ...pathHints,
    }, this.#groupOutbox);
  }

  /**
   * Records that these members are in a later view, so that this process's state, if any, is
   * outdated.
   */
  #recordLaterViewMembers(members: readonly Member[]): void {
    if (this.#lastViewNumber > 0) this.#recovery.recordLaterViewMembers(this.#group.self, members);
  }

  /** Discards the current `ViewSyncGroup`, and replaces it with a new one that has no view yet. */
  #discardGroup(self: Member): void {
    for (const channelId of this.#openChannelIds) this.#groupOutbox.close(channelId);
    this.#isNonMember = true;
    this.#formerGroupNumber = 0;
    this.#roster.unreachable = [];
    this.hasUnconfirmedMessages ||= !this.#group.isSettled;
    this.#context.onGroupDiscarded();
    this.#earlierGroupCounts = collectGroupStats(this.#group, this.#earlierGroupCounts);
    this.#group = this.#makeGroup(self);
  }

  /** Sends join requests to these members and to all known processes. */
  #requestJoin(members: readonly Member[]): void {
    const others = this.#bootstrap.otherContacts([this.#group.self]);
    this.#group.join([...members, ...this.#roster.members, ...others]);
  }

  /**
   * Whether the group has to be abandoned. That is the case if the state provider failed before the
   * transfer ended, or if the majority has died. A program group without a quorum is abandoned only
   * when a joiner has a later view than the survivors.
   */
  #mustAbandonGroup(now: Millis): boolean {
    const { view, statePartCount } = this.#group;
    const isProgressing = this.#isNonMember || view !== null ||
      statePartCount !== this.#statePartCount;
    if (isProgressing) this.#lastProgressAt = now;
    this.#statePartCount = statePartCount;
    this.#orphanedSince = this.#group.hasLostStateProviders
      ? Math.min(this.#orphanedSince, now)
      : Infinity;
    if (this.#isNonMember) return false;
    if (now - this.#orphanedSince >= PROVIDER_TIMEOUT_MS) return true;
    if (now - this.#lastProgressAt >= this.#options.stateTimeoutMs) return true;
    if (!this.#options.preventsSplitBrain) return this.#group.hasLostQuorumPermanently;
    return this.#roster.unreachable.length > 0 &&
      this.#bootstrap.isOutdated(this.#lastViewNumber, this.#group.pendingJoiners(now));
  }

  /** Returns the joiners that were in a later view than this process. */
  #joinersWithLaterView(now: Millis): Member[] {
    return this.#group.pendingJoiners(now).filter((other) =>
      this.#bootstrap.isOutdated(this.#lastViewNumber, [other])
    );
  }

  /**
   * Rejoins after an exclusion, with fresh message counts. If the group has since lost its
   * majority, this process may have delivered messages that the group no longer has.
   */
  #rejoin(): void {
    this.#wasExcluded = false;
    this.#discardGroup(this.#group.self);
    this.#requestJoin([]);
  }

  /** Abandons the group, and joins another one as a new incarnation. */
  #switchGroup(members: readonly Member[], now: Millis): void {
    if (members.length > 0) this.#recordLaterViewMembers(members);
    this.isMerging ||= this.isSplit;
    this.#discardGroup({ ...this.#group.self, incarnation: this.#group.self.incarnation + 1 });
    this.#mayCreateAlone = true;
    this.#bootstrap.restart(now);
    this.#requestJoin(members);
  }

  /**
   * Sends this group's members to the contacts that may be in another group. View 0 marks the
   * message as an announcement. A nonzero view would mark it as a reply, implying that this process
   * can receive from the contact, which may not be true.
   */
  #announce(): void {
    const members = this.#announcedMembers;
    for (const other of this.#bootstrap.otherContacts(this.#members)) {
      this.#sendBody(other, 0, { type: "inside", members });
    }
  }

  #checkMergeTimeout(now: Millis): void {
    const isWaiting = this.isMerging && this.#isNonMember && this.#bootstrap.hasRecentReply(now);
    this.#mergingSince = isWaiting ? Math.min(this.#mergingSince, now) : Infinity;
    if (now - this.#mergingSince >= MERGE_TIMEOUT_MS && this.#context.hasHistory()) {
      this.#context.onMergeFailed();
    }
  }

  /** Creates a group if the bootstrap rules select this process. */
  #tryBootstrap(now: Millis): void {
    const { self } = this.#group;
    const isFirstJoin = !this.#roster.hasJoined;
    const joiners = this.#group.pendingJoiners(now);
    const isLeaving = isFirstJoin && this.#context.isReadyToLeave();
    const mayCreate = !isLeaving && (this.#mayCreateAlone || joiners.length > 0) &&
      this.#recovery.awaitedByNonMember(joiners).names.length === 0;
    if (this.#lastViewNumber === 0) this.#groupNumbers.expire(now);
    this.#bootstrap.recordLastView(self, this.#lastViewNumber);
    const initialMembers = mayCreate
      ? this.#bootstrap.initialMembers(self, joiners, isFirstJoin, now)
      : null;
    if (initialMembers !== null) {
      this.#createGroup(this.#groupNumbers.draw(this.#options.random), initialMembers, now);
      this.#sendMemberList(joiners);
      if (isFirstJoin) this.#reportUnresponsiveContacts([self, ...initialMembers, ...joiners]);
    } else if (isFirstJoin || this.#options.preventsSplitBrain) {
      this.#notifier.reportWaiting(this.awaitedMembers(now));
    }
  }

  #createGroup(groupNumber: number, members: readonly Member[], now: Millis): void {
    if (this.#formerGroupNumber !== 0) this.#discardGroup(this.#group.self);
    if (this.#options.preventsSplitBrain && this.#lastViewNumber === 0) {
      this.#notifier.emit({ type: "bootstrap" });
    }
    this.#group.create(groupNumber, members, now, this.#lastViewNumber + 1);
  }

  /**
   * Reports the contacts that didn't reply, since they may be in a group that this process can't
   * reach.
   */
  #reportUnresponsiveContacts(responders: readonly Member[]): void {
    const names = this.#bootstrap.otherContacts(responders).map(({ name }) => name);
    if (names.length > 0) this.#notifier.emit({ type: "unanswered", names });
  }

  #receiveJoin(message: ViewMessage, isForwarded: boolean, now: Millis): boolean {
    const { from, group: requestedGroup } = message;
    const group = this.#group;
    this.#bootstrap.recordLastView(from, message.view);
    const isNewJoiner = this.#isNonMember &&
      !group.pendingJoiners(now).some((other) => isSameMember(other, from));
    const isAnyGroup = requestedGroup === this.#groupNumbers.wildcard;
    if (!isAnyGroup && group.view !== null && group.view.group !== requestedGroup) {
      this.#sendMemberList([from]); // The group that the joiner wants may no longer exist.
      return true;
    }
    const nameHolder = this.#nameConflicts.findNameHolder(from, isForwarded, this.#members);
    if (nameHolder !== undefined && !this.#tryReleaseName(nameHolder)) {
      return this.#rejectJoin(from, nameHolder, now);
    }
    group.receive({ ...message, group: isAnyGroup ? 0 : requestedGroup }, now);
    if (isNewJoiner) this.#sendJoin(from);
    return true;
  }

  /**
   * Returns whether a joiner may take this member's name. A chat drops an unreachable member, since
   * two chats can merge. A program group needs proof that the member is dead.
   */
  #tryReleaseName(nameHolder: Member): boolean {
    if (this.#options.preventsSplitBrain) return this.#group.minority!.dead.includes(nameHolder);
    const isUnreachable = this.#roster.unreachable.includes(nameHolder);
    if (isUnreachable) this.#group.suspect(nameHolder);
    return isUnreachable;
  }

  /** Rejects a joiner whose name is taken. */
  #rejectJoin(from: Member, nameHolder: Member, now: Millis): boolean {
    this.#sendMemberList([{ ...from, name: "" }]); // With an empty name, the reply isn't routed to the name holder's listed address.
    if (this.#nameConflicts.recordRejection(from, nameHolder, this.#group.self, now)) {
      this.#notifier.warn(`another process called ${from.name} tried to join, and was refused`);
    }
    return true;
  }

  /** Handles a message from a process with a different list of members. */
  #receiveFromOtherList({ from, view, body }: ViewMessage, now: Millis): void {
    const { preventsSplitBrain } = this.#options;
    const isMismatch = !preventsSplitBrain ||
      this.#settingsMismatches.observe(from.id, now) >= ADOPT_TIMEOUT_MS;
    if (isMismatch && this.contacts.some(({ name }) => name === from.name)) {
      this.#notifier.warn(`${from.name} ${this.#mismatchDescription}`);
    }
    if (!preventsSplitBrain) return;
    this.#group.withdrawJoinRequest(from);
    if (body.type === "join") this.#sendMemberList([from]); // The reply makes the sender print a warning too.
    const isAnnouncement = body.type === "inside" && view === 0;
    if (body.type === "join" || isAnnouncement) this.#sendSettings([from], 0);
    // The sender's members file lists this process. A join request makes the sender reply with its
    // group's settings hash.
    if (isAnnouncement && this.#isNonMember && this.#joinRequestTimer.fireIfDue(now)) {
      this.#sendJoin(from);
    }
  }

  /**
   * Handles a `terms` message: the settings hash and member list of a group with a different
   * members file. If the hash matches the local one, this process treats that group as its own.
   */
  #receiveSettings(
    message: ViewMessage,
    body: ViewMessageBody & { type: "terms" },
    now: Millis,
  ): void {
    const { group, view, from } = message;
    const { terms: settingsHash, members } = body;
    if (settingsHash !== this.#options.settingsHash || this.#groupNumbers.includes(group)) return;
    this.#settingsMismatches.reset(from.id);
    const currentView = this.#group.view;
    if (GroupNumbers.isWildcard(group)) {
      // The sender isn't in a group either. The process with the later view will create one.
      const isSenderAhead =
        (view - this.#lastViewNumber || this.#groupNumbers.wildcard - group) > 0;
      if (this.#isNonMember && isSenderAhead && !this.#bootstrap.hasRecentReply(now)) {
        this.#groupNumbers.adopt(group, now);
        this.#discardGroup(this.#group.self);
        this.#requestJoin([]);
      }
    } else if (currentView !== null) {
      if (view === 0) this.#sendSettings(members, currentView.number);
      this.#relayAnnouncement(message, now);
      this.#resolveSplitBrain(currentView, { group, members }, now);
    } else if (this.#isNonMember && !this.#bootstrap.hasRecentReply(now)) {
      this.isMerging ||= this.#lastViewNumber > 0;
      this.#groupNumbers.adopt(group, now);
      this.#bootstrap.recordGroup(from, members, false, now);
      this.#recordLaterViewMembers(members);
      this.#discardGroup(this.#group.self);
      this.#requestJoin(members);
    }
  }

  /**
   * Handles a group's member list (`inside`). Returns whether to pass the message on to the current
   * group.
   */
  #receiveMemberList(message: ViewMessage, members: readonly Member[], now: Millis): boolean {
    if (this.#isNonMember) return this.#receiveMemberListAsNonMember(message, members, now);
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
      this.isMerging ||= !this.#hasNoQuorum && !members.some(isInCurrentView);
      return true;
    }
    // Reply only to announcements. Otherwise two groups would reply to each other forever.
    const mayReply = !isSameGroup || !this.#hasNoQuorum;
    if (view === 0 && mayReply) {
      for (const other of this.#options.preventsSplitBrain ? members : [from]) {
        this.#sendBody(other, currentView.number, {
          type: "inside",
          members: this.#announcedMembers,
        });
      }
    }
    if (isSameGroup && view < currentView.number && !this.#hasNoQuorum) return true;
    if (this.#options.preventsSplitBrain && !isSameGroup) this.#relayAnnouncement(message, now);
    this.#resolveSplitBrain(currentView, { group, members }, now);
    return false;
  }

  /** Like `#receiveMemberList`, but for a process that is not in a view. */
  #receiveMemberListAsNonMember(
    { group, view, from }: ViewMessage,
    members: readonly Member[],
    now: Millis,
  ): boolean {
    const { self } = this.#group;
    const { preventsSplitBrain, isAddressForwarded = false } = this.#options;
    // The announcement of a group without a quorum lists fewer members than the group's replies do.
    const isSenderResponding = this.#bootstrap.respondingMembers(now).some(({ id }) =>
      id === from.id
    );
    if (preventsSplitBrain && view === 0 && isSenderResponding) return true;
    this.#bootstrap.recordGroup(from, members, view > 0, now);
    if (view >= this.#lastViewNumber) this.#recordLaterViewMembers(members);
    const nameHolder = this.#nameConflicts.findNameHolder(self, isAddressForwarded, members);
    if (nameHolder === undefined) this.#nameConflicts.clear(self);
    else {
      if (this.#nameConflicts.recordRejection(self, nameHolder, from, now)) this.#reportNameTaken();
      // A rejection is sent to the request's source address, so it doesn't prove that frames would
      // reach this process. Pass it on with view 0, so that it doesn't count as a reply.
      if (preventsSplitBrain) {
        this.#group.receive({ group, view: 0, from, body: { type: "inside", members } }, now);
      }
      return false;
    }
    if (positionOf(self, members) !== -1) {
      // This process is already a member. Later views are installed by a `decided` message, but
      // there is no such message for the first view.
      if (view === 1) this.#createGroup(group, members, now);
      return false;
    }
    if (this.#formerGroupNumber !== 0 && group !== this.#formerGroupNumber) {
      this.#discardGroup(self);
      this.#requestJoin(members);
    }
    return true;
  }

  /**
   * Forwards another group's announcement to this group's members. The announcement may have
   * reached only this process, because the other members' host names can resolve to members of the
   * other group. All members must yield together; otherwise the remaining members would lose their
   * quorum, or readmit this process.
   */
  #relayAnnouncement({ group, from, body }: ViewMessage, now: Millis): void {
    const { self, view } = this.#group;
    if (this.#members.some(({ id }) => id === from.id) || !this.#relayTimer.fireIfDue(now)) return;
    for (const member of this.#members) {
      if (member.id !== self.id) {
        this.#send(member, { group, view: view!.number, from: self, body });
      }
    }
  }

  /** Handles a second group with this name, and yields to it if this side loses. */
  #resolveSplitBrain(ownView: View, other: RivalGroup, now: Millis): void {
    if (!this.#options.preventsSplitBrain) {
      if (isSmaller(ownView, other)) this.#switchGroup(other.members, now);
      return;
    }
    const names = other.members.map(({ name }) => name).join(", ");
    this.#notifier.warn(
      `${names} formed a second group with the same name; one will merge into the other`,
    );
    const hasHistory = this.#context.hasHistory();
    const rank = this.#hasNoQuorum ? "no quorum" : isSmaller(ownView, other) ? "smaller" : "larger";
    const delayMs = yieldDelayMs(rank, hasHistory);
    // The group sizes change as members yield. Restart the delay while this side is winning, so
    // that it doesn't yield as soon as the sizes flip.
    if (delayMs === Infinity) this.#rivalGroups.reset(other.group);
    if (this.#rivalGroups.observe(other.group, now) < delayMs) return;
    if (!hasHistory) this.#lastViewNumber = 0;
    this.isMerging = true;
    this.#groupNumbers.adopt(other.group, now);
    this.#switchGroup(other.members, now);
    this.#bootstrap.recordGroup(other.members[0]!, other.members, false, now);
  }

  /** Describes the settings that differ in a process with the same group name. */
  get #mismatchDescription(): string {
    const { preventsSplitBrain, kind } = this.#options;
    if (!preventsSplitBrain) return "has a different list of members, or a different manager";
    const list = kind === "static" ? "a different list of members, " : "a different ";
    return `has ${list}--order or --from-now-on setting; these must match on all members`;
  }

  #reportNameTaken(): void {
    this.#isNameRefused = true;
    const { noun } = this.#options;
    const advice = this.#context.hasHistory()
      ? "another process took this name during a partition, and may lack messages delivered here"
      : "choose another name";
    this.#notifier.warn(`${this.#group.self.name} is already in the ${noun}; ${advice}`, true);
  }

  /**
   * Sends this group's settings hash and members to processes with a different members file. The
   * recipients reply if `view` is 0. A former member that is not in a view lists only itself, and
   * sends the number of its last view.
   */
  #sendSettings(to: readonly Member[], view: number): void {
    const { settingsHash, kind } = this.#options;
    if (settingsHash === undefined || kind !== "static" || this.#lastViewNumber === 0) return;
    const isMember = this.#members.length > 0;
    const body = {
      type: "terms",
      terms: settingsHash,
      members: isMember ? this.#announcedMembers : [this.#group.self],
    } as const;
    for (const other of to) this.#sendBody(other, isMember ? view : this.#lastViewNumber, body);
  }

  #sendMemberList(to: readonly Member[]): void {
    const { view } = this.#group;
    if (view === null) return;
    const { number, members } = view;
    for (const other of to) this.#sendBody(other, number, { type: "inside", members });
  }

  #sendJoin(to: Member): void {
    const responderIds = this.#options.isAddressForwarded ? [this.#group.self.id] : [];
    this.#sendBody(to, 0, { type: "join", heard: responderIds });
  }

  #sendBody(to: Member, view: number, body: ViewMessageBody): void {
    this.#send(to, {
      group: this.#group.view?.group ?? 0,
      view,
      from: this.#group.self,
      body,
    });
  }

  /**
   * Sends a message. Replaces group number 0 with the wildcard of the current list ID, and adds the
   * last view's number to a join request.
   */
  #send(to: Member, message: ViewMessage): void {
    this.#context.outbox.sendViewMessage(to, {
      ...message,
      group: message.group || this.#groupNumbers.wildcard,
      view: message.body.type === "join" ? this.#lastViewNumber : message.view,
    });
  }
}
