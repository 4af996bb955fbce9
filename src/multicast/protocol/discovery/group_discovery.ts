/**
 * Group discovery: decides which view-synchronous group a process belongs to. The process joins an
 * existing group, or creates one if the bootstrap rules select it. If two groups with one name
 * exist, one yields and merges into the other. A group that can never make progress is abandoned.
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
import type { EventNotifier } from "./event_notifier.ts";
import { GroupNumbers } from "./group_numbers.ts";
import type { Removal } from "./group_status.ts";
import { NameConflicts } from "./name_conflicts.ts";
import type { Awaited, Contact } from "./named_group_events.ts";
import type { NamedGroupOptions, NamedGroupOutbox } from "./named_group_options.ts";
import { Recovery } from "./recovery.ts";
import type { Roster } from "./roster.ts";
import { isSmaller, type Side, yieldDelayMs } from "./split_brain.ts";
import { Streaks } from "./streaks.ts";

/** How often a group's first member announces the group, in order to find a second one. */
const ANNOUNCE_INTERVAL_MS: Millis = 1000;

/**
 * The same for a program group with a members file. A member that restarts with another file may
 * list no running member, and must learn of the group before it creates an empty one.
 */
const FAST_ANNOUNCE_INTERVAL_MS: Millis = 150;

/**
 * A member that has yielded to a second group stops unless it is admitted within this time. Its
 * program would otherwise keep acting on the losing history.
 */
const MERGE_TIMEOUT_MS: Millis = 2500;

/**
 * A process with another members file adopts this one's list within this time, if their terms
 * agree.
 */
const ADOPT_TIMEOUT_MS: Millis = 1000;

/**
 * A joiner abandons its view if the state providers have been unreachable for this long. Any joiner
 * that has received the state has taken over by then.
 */
const ORPHAN_TIMEOUT_MS: Millis = 3000;

/** What discovery needs from the `NamedGroup` that owns it. */
export interface DiscoveryContext {
  readonly outbox: NamedGroupOutbox;
  readonly notifier: EventNotifier;
  readonly roster: Roster;
  /** Receives the output of whichever group the process is in. */
  readonly upcalls: Pick<ViewSyncOutbox, "deliver" | "save" | "restore" | "onEvent">;
  /** Called when the process abandons a group, whose messages in flight have to be sent again. */
  onGroupDiscarded(): void;
  /** Whether the process wants to leave, and has nothing more to send. */
  isDone(): boolean;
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
  readonly #numbers: GroupNumbers;
  readonly #announceTimer: RetryTimer;
  readonly #relayTimer = new RetryTimer(ANNOUNCE_INTERVAL_MS / 2, ANNOUNCE_INTERVAL_MS / 2);
  /**
   * Limits the join requests to groups with another list, whose answers may look like
   * announcements.
   */
  readonly #inquiryTimer = new RetryTimer(
    FAST_ANNOUNCE_INTERVAL_MS / 2,
    FAST_ANNOUNCE_INTERVAL_MS / 2,
  );
  #group: ViewSyncGroup;
  /** This process's counts in earlier groups. */
  #earlierCounts: GroupCounts = EMPTY_GROUP_STATS;
  /** The number of the group that this process was last in; 0 if none. */
  #formerGroup = 0;
  /**
   * In a strict group, the number of this process's last view: the process with the highest one
   * recreates the group. Otherwise 0, since members then resend the messages that the others are
   * missing.
   */
  #lastView = 0;
  #isOutside = true;
  /** Whether a strict group has just excluded this process. */
  #wasExcluded = false;
  /** The run numbers of open channels. */
  readonly #runs = new Set<number>();
  /** Whether this process may create a group even though no other process requests to join. */
  #mayCreate = true;
  /** Tracks joiners that use a member's name. This process may be one of them. */
  readonly #nameConflicts: NameConflicts;
  /** The processes that use the same group name with different settings. */
  readonly #mismatches = new Streaks();
  /** The other groups with this name, by group number. */
  readonly #rivals = new Streaks();
  /** When this process was last outside, had its view's state, or received a part of that state. */
  #progressAt: Millis = -Infinity;
  #statePartCount = 0;
  /** Since when this process has waited for a state that no reachable member has. */
  #orphanedAt: Millis = Infinity;
  /** Since when the winning group has answered this process without admitting it. */
  #mergingAt: Millis = Infinity;
  #isRefused = false;
  #now: Millis;

  /**
   * Whether this process comes from another group of the same name, and hasn't been in a view
   * since.
   */
  isMerging = false;
  /** Whether the others may be missing messages that this process sent before it was excluded. */
  hasUnconfirmed = false;

  constructor(options: NamedGroupOptions, context: DiscoveryContext, now: Millis) {
    const { self, kind, isStrict } = options;
    const { outbox } = context;
    this.#options = options;
    this.#context = context;
    this.#notifier = context.notifier;
    this.#roster = context.roster;
    this.#now = now;
    this.#bootstrap = new Bootstrap({ isStatic: kind === "static", isStrict }, now);
    const announceMs = isStrict && kind === "static"
      ? FAST_ANNOUNCE_INTERVAL_MS
      : ANNOUNCE_INTERVAL_MS;
    this.#announceTimer = new RetryTimer(announceMs, announceMs);
    this.#nameConflicts = new NameConflicts(isStrict);
    this.#recovery = new Recovery(this.#bootstrap);
    this.#numbers = new GroupNumbers(options.list);
    this.#groupOutbox = {
      ...context.upcalls,
      open: (run, members, index) => {
        this.#isOutside = false;
        this.#runs.add(run);
        return outbox.open(run, members, index);
      },
      close: (run) => {
        this.#runs.delete(run);
        outbox.close(run);
      },
      sendViewMessage: (to, message) => this.#send(to, message),
      multicasted: () => {},
      received: () => {},
      onEvent: (event) => this.#onEvent(event),
    };
    this.#group = this.#makeGroup(self);
  }

  /** The group that the process is in or is joining. Any input may replace it. */
  get group(): ViewSyncGroup {
    return this.#group;
  }

  get isOutside(): boolean {
    return this.#isOutside;
  }

  /** Whether another process has this one's name, so that it won't be admitted. */
  get isRefused(): boolean {
    return this.#isRefused;
  }

  /** Whether this process has recently seen a second group with its name. */
  get isSplit(): boolean {
    return this.#rivals.isAnyRunning(this.#now);
  }

  /** Whether this process is the first reachable member, which announces the group. */
  get isFirst(): boolean {
    const first = this.#members.find((member) => !this.#roster.unreachable.includes(member));
    return first !== undefined && isSameMember(first, this.#group.self);
  }

  /** The current group's statistics, including the counts from earlier groups. */
  get stats(): GroupStats {
    return collectGroupStats(this.#group, this.#earlierCounts);
  }

  get contacts(): readonly Contact[] {
    return this.#bootstrap.contacts;
  }

  /** Returns the processes that this one waits for, while it is outside or has no quorum. */
  awaited(now: Millis): Awaited {
    const { self, minority } = this.#group;
    const joiners = this.#group.pendingJoiners(now);
    if (minority === null) {
      const awaited = this.#bootstrap.awaited(self, joiners, now);
      if (awaited.names.length > 0 || this.#bootstrap.isAnswered(now)) return awaited;
      return this.#recovery.awaitedOutside(joiners);
    }
    const { unreachable } = this.#roster;
    if (this.#options.isStrict) {
      return this.#recovery.awaitedInside(minority, unreachable, joiners);
    }
    return { names: unreachable.map(({ name }) => name), reason: "unreachable" };
  }

  /**
   * Handles an operator's declaration that the unreachable process of this name is dead. Messages
   * that only that process has delivered are lost.
   */
  remove(name: string, now: Millis): Removal {
    const { self, suspected, minority, isOutside } = this.#group;
    const joiners = this.#group.pendingJoiners(now);
    const present = [self, ...minority?.survivors ?? this.#bootstrap.answering(now), ...joiners];
    const members = suspected.filter((member) => member.name === name);
    // If a process of this name was replaced, the request refers to the old one.
    const isReplaced = this.contacts.some((each) => each.name === name && each.isSuperseded);
    const contacts = this.#bootstrap.absent(present)
      .filter((contact) => contact.name === name && (contact.isSuperseded || !isReplaced));
    for (const member of members) this.#group.markDead(member);
    this.#bootstrap.markDead(contacts);
    const wasAwaited = this.#recovery.remove(name, members, present);
    if (members.length === 0 && contacts.length === 0 && !wasAwaited) {
      return present.some((member) => member.name === name) ? "reachable" : "unknown";
    }
    if (isOutside) this.#mayCreate = true;
    return "removed";
  }

  /** Records proof that the process with this name, address and, if given, ID is dead. */
  confirmDead(contact: Contact): void {
    const matches = (other: Contact) =>
      other.name === contact.name && hasSameAddress(other, contact) &&
      (other.id === undefined || contact.id === undefined || other.id === contact.id);
    // The proof may be late, and concern an earlier process at a live member's address.
    for (const member of this.#group.suspected.filter(matches)) this.#group.markDead(member);
    this.#bootstrap.markDead(this.contacts.filter(matches));
  }

  setContacts(contacts: readonly Contact[], isComplete: boolean): void {
    if (!this.#bootstrap.setContacts(contacts, isComplete)) return;
    if (this.#isOutside) this.#requestJoin([]);
    else if (this.isFirst) this.#announce();
  }

  /** Handles a membership message. Returns false if no process of this group can have sent it. */
  receive(message: ViewMessage, now: Millis): boolean {
    const { group, from, body } = message;
    if (from.id === this.#group.self.id) return true;
    if (body.type === "terms") this.#receiveTerms(message, body, now);
    else if (!this.#numbers.includes(group)) this.#receiveForeign(message, now);
    if (body.type === "terms" || !this.#numbers.includes(group)) return true;
    // Joiners without a state must not keep each other on the list of a group that no longer
    // exists.
    if (body.type !== "join" || message.view > 0) this.#numbers.confirm(now);
    if (body.type === "join") return this.#receiveJoin(message, isForwarded(from, body.heard), now);
    if (body.type === "inside" && !this.#receiveMemberList(message, body.members, now)) return true;
    return this.#group.receive(message, now);
  }

  /** Starts a turn, in which the group delivers the deliverable messages. */
  advance(now: Millis): void {
    this.#now = now;
    this.#bootstrap.tick(now);
    this.#group.advance(now);
  }

  /**
   * Ends a turn: the group sends what is due, and discovery looks for another group if necessary.
   */
  tick(now: Millis): void {
    this.#group.tick(now);
    this.#formerGroup = this.#group.view?.group ?? this.#formerGroup;
    if (this.#options.isStrict) this.#lastView = this.#group.view?.number ?? this.#lastView;
    if (this.#mustAbandon(now)) this.#switchGroup(this.#laterJoiners(now), now);
    if (this.#wasExcluded) this.#rejoin();
    this.#checkMergeTimeout(now);
    if (this.#isOutside) this.#tryBootstrap(now);
    else if (this.isFirst && this.#announceTimer.due(now)) this.#announce();
  }

  get #members(): readonly Member[] {
    return this.#group.view?.members ?? [];
  }

  /** Whether this process is in a program group that can't deliver. */
  get #lacksQuorum(): boolean {
    return this.#options.isStrict && this.#roster.unreachable.length > 0;
  }

  /**
   * The members that this process announces to another group. Without a quorum it names only
   * itself, so that a working group doesn't yield to one that merely has a larger view.
   */
  get #announcedMembers(): readonly Member[] {
    return this.#lacksQuorum && this.#members.length > 0 ? [this.#group.self] : this.#members;
  }

  #onEvent(event: ViewSyncEvent): void {
    if (event.type === "view") {
      this.#mayCreate = this.isMerging = this.hasUnconfirmed = false;
      this.#recovery.reset();
      this.#bootstrap.forgetDead();
    }
    if (event.type === "outside") {
      this.#isOutside = true;
      this.#wasExcluded = this.#options.isStrict;
      this.isMerging ||= this.isSplit;
      this.#noteSuccessors(this.#group.successors);
    }
    this.#context.upcalls.onEvent(event);
    if (event.type !== "view") return;
    // Two processes with the same name may have been admitted at the same time.
    const first = event.members.findIndex(({ name }) => name === this.#group.self.name);
    if (first < positionOf(this.#group.self, event.members)) this.#reportNameTaken();
  }

  #makeGroup(self: Member): ViewSyncGroup {
    const {
      order,
      fragmentBytes,
      failureTimeoutMs = FAILURE_TIMEOUT_MS,
      paths,
      isAddressForwarded,
      isStrict,
    } = this.#options;
    return new ViewSyncGroup(self, {
      order,
      fragmentBytes,
      failureTimeoutMs,
      isAddressForwarded,
      mayContinue: (minority) =>
        isStrict &&
        this.#recovery.mayContinue(
          minority,
          this.#lastView,
          this.#group.pendingJoiners(this.#now),
          this.#now,
        ),
      ...paths,
    }, this.#groupOutbox);
  }

  /**
   * Records that these members are in a later view, so that this process's state, if any, is
   * outdated.
   */
  #noteSuccessors(members: readonly Member[]): void {
    if (this.#lastView > 0) this.#recovery.supersede(this.#group.self, members);
  }

  /** Discards the current group, and replaces it by one that hasn't joined yet. */
  #discardGroup(self: Member): void {
    for (const run of this.#runs) this.#groupOutbox.close(run);
    this.#isOutside = true;
    this.#formerGroup = 0;
    this.#roster.unreachable = [];
    this.hasUnconfirmed ||= !this.#group.isSettled;
    this.#context.onGroupDiscarded();
    this.#earlierCounts = collectGroupStats(this.#group, this.#earlierCounts);
    this.#group = this.#makeGroup(self);
  }

  /** Sends join requests to these members and to all known processes. */
  #requestJoin(members: readonly Member[]): void {
    const others = this.#bootstrap.otherContacts([this.#group.self]);
    this.#group.join([...members, ...this.#roster.members, ...others]);
  }

  /**
   * Whether the group has to be abandoned. That is so if the state provider failed before the
   * transfer ended, or if the majority has died. A strict group without a quorum is abandoned only
   * when a joiner has a later view than the survivors.
   */
  #mustAbandon(now: Millis): boolean {
    const { view, statePartCount } = this.#group;
    const isProgressing = this.#isOutside || view !== null ||
      statePartCount !== this.#statePartCount;
    if (isProgressing) this.#progressAt = now;
    this.#statePartCount = statePartCount;
    this.#orphanedAt = this.#group.isOrphaned ? Math.min(this.#orphanedAt, now) : Infinity;
    if (this.#isOutside) return false;
    if (now - this.#orphanedAt >= ORPHAN_TIMEOUT_MS) return true;
    if (now - this.#progressAt >= this.#options.stateTimeoutMs) return true;
    if (!this.#options.isStrict) return this.#group.hasLostQuorum;
    return this.#roster.unreachable.length > 0 &&
      this.#bootstrap.isOutdated(this.#lastView, this.#group.pendingJoiners(now));
  }

  /** Returns the joiners that were in a later view than this process. */
  #laterJoiners(now: Millis): Member[] {
    return this.#group.pendingJoiners(now).filter((other) =>
      this.#bootstrap.isOutdated(this.#lastView, [other])
    );
  }

  /**
   * Discards the excluded group's counts. If the majority died there, this process may have
   * delivered messages that the current group doesn't have.
   */
  #rejoin(): void {
    this.#wasExcluded = false;
    this.#discardGroup(this.#group.self);
    this.#requestJoin([]);
  }

  /** Abandons the group, and joins another one as a new incarnation. */
  #switchGroup(members: readonly Member[], now: Millis): void {
    if (members.length > 0) this.#noteSuccessors(members);
    this.isMerging ||= this.isSplit;
    this.#discardGroup({ ...this.#group.self, incarnation: this.#group.self.incarnation + 1 });
    this.#mayCreate = true;
    this.#bootstrap.restart(now);
    this.#requestJoin(members);
  }

  /**
   * Sends this group's members to the contacts that may be in another group. View 0 marks the
   * message as an announcement rather than an answer, since this process may not be able to hear
   * them.
   */
  #announce(): void {
    const members = this.#announcedMembers;
    for (const other of this.#bootstrap.otherContacts(this.#members)) {
      this.#sendBody(other, 0, { type: "inside", members });
    }
  }

  #checkMergeTimeout(now: Millis): void {
    const isWaiting = this.isMerging && this.#isOutside && this.#bootstrap.isAnswered(now);
    this.#mergingAt = isWaiting ? Math.min(this.#mergingAt, now) : Infinity;
    if (now - this.#mergingAt >= MERGE_TIMEOUT_MS && this.#context.hasHistory()) {
      this.#context.onMergeFailed();
    }
  }

  /** Creates a group if the bootstrap rules select this process. */
  #tryBootstrap(now: Millis): void {
    const { self } = this.#group;
    const isFirst = !this.#roster.hasJoined;
    const joiners = this.#group.pendingJoiners(now);
    const isGivingUp = isFirst && this.#context.isDone();
    const mayCreate = !isGivingUp && (this.#mayCreate || joiners.length > 0) &&
      this.#recovery.awaitedOutside(joiners).names.length === 0;
    if (this.#lastView === 0) this.#numbers.expire(now);
    this.#bootstrap.recordLastView(self, this.#lastView);
    const founders = mayCreate ? this.#bootstrap.founders(self, joiners, isFirst, now) : null;
    if (founders !== null) {
      this.#createGroup(this.#numbers.draw(this.#options.random), founders, now);
      this.#sendMemberList(joiners);
      if (isFirst) this.#reportUnanswered([self, ...founders, ...joiners]);
    } else if (isFirst || this.#options.isStrict) {
      this.#notifier.waiting(this.awaited(now));
    }
  }

  #createGroup(number: number, members: readonly Member[], now: Millis): void {
    if (this.#formerGroup !== 0) this.#discardGroup(this.#group.self);
    if (this.#options.isStrict && this.#lastView === 0) this.#notifier.emit({ type: "bootstrap" });
    this.#group.create(number, members, now, this.#lastView + 1);
  }

  /**
   * Reports the contacts that didn't answer, since they may be in a group that this process can't
   * reach.
   */
  #reportUnanswered(heard: readonly Member[]): void {
    const names = this.#bootstrap.otherContacts(heard).map(({ name }) => name);
    if (names.length > 0) this.#notifier.emit({ type: "unanswered", names });
  }

  #receiveJoin(message: ViewMessage, isForwarded: boolean, now: Millis): boolean {
    const { from, group: wanted } = message;
    const group = this.#group;
    this.#bootstrap.recordLastView(from, message.view);
    const isNew = this.#isOutside &&
      !group.pendingJoiners(now).some((other) => isSameMember(other, from));
    const isAny = wanted === this.#numbers.any;
    if (!isAny && group.view !== null && group.view.group !== wanted) {
      this.#sendMemberList([from]); // The group that the joiner wants may no longer exist.
      return true;
    }
    const holder = this.#nameConflicts.holder(from, isForwarded, this.#members);
    if (holder !== undefined && !this.#releaseName(holder)) {
      return this.#rejectJoin(from, holder, now);
    }
    group.receive({ ...message, group: isAny ? 0 : wanted }, now);
    if (isNew) this.#sendJoin(from);
    return true;
  }

  /**
   * Returns whether a joiner may take this member's name. A chat drops an unreachable member, since
   * two chats can merge. A program group needs proof that the member is dead.
   */
  #releaseName(holder: Member): boolean {
    if (this.#options.isStrict) return this.#group.minority!.dead.includes(holder);
    const isCutOff = this.#roster.unreachable.includes(holder);
    if (isCutOff) this.#group.suspect(holder);
    return isCutOff;
  }

  /** Rejects a joiner whose name is taken. */
  #rejectJoin(from: Member, holder: Member, now: Millis): boolean {
    this.#sendMemberList([{ ...from, name: "" }]); // Without the name, the reply isn't routed to the holder's listed address.
    if (this.#nameConflicts.recordRejection(from, holder, this.#group.self, now)) {
      this.#notifier.warn(`another process called ${from.name} tried to join, and was refused`);
    }
    return true;
  }

  /** Handles a message from a process with a different list of members. */
  #receiveForeign({ from, view, body }: ViewMessage, now: Millis): void {
    const { isStrict } = this.#options;
    const isMismatch = !isStrict || this.#mismatches.observe(from.id, now) >= ADOPT_TIMEOUT_MS;
    if (isMismatch && this.contacts.some(({ name }) => name === from.name)) {
      this.#notifier.warn(`${from.name} ${this.#mismatchDescription}`);
    }
    if (!isStrict) return;
    this.#group.withdraw(from);
    if (body.type === "join") this.#sendMemberList([from]); // The reply makes the sender warn too.
    const isAnnouncement = body.type === "inside" && view === 0;
    if (body.type === "join" || isAnnouncement) this.#sendTerms([from], 0);
    // The sender's file lists this process. A join request makes it reply with its group's terms.
    if (isAnnouncement && this.#isOutside && this.#inquiryTimer.due(now)) this.#sendJoin(from);
  }

  /**
   * Handles the member list of a group with another members file. If the terms agree, it counts as
   * this process's group.
   */
  #receiveTerms(
    message: ViewMessage,
    body: ViewMessageBody & { type: "terms" },
    now: Millis,
  ): void {
    const { group, view, from } = message;
    const { terms, members } = body;
    if (terms !== this.#options.terms || this.#numbers.includes(group)) return;
    this.#mismatches.end(from.id);
    const current = this.#group.view;
    if (GroupNumbers.isAny(group)) {
      // The sender is outside too. The process with the later view will create the group.
      const isAhead = (view - this.#lastView || this.#numbers.any - group) > 0;
      if (this.#isOutside && isAhead && !this.#bootstrap.isAnswered(now)) {
        this.#numbers.adopt(group, now);
        this.#discardGroup(this.#group.self);
        this.#requestJoin([]);
      }
    } else if (current !== null) {
      if (view === 0) this.#sendTerms(members, current.number);
      this.#relay(message, now);
      this.#resolveSplitBrain(current, { group, members }, now);
    } else if (this.#isOutside && !this.#bootstrap.isAnswered(now)) {
      this.isMerging ||= this.#lastView > 0;
      this.#numbers.adopt(group, now);
      this.#bootstrap.recordGroup(from, members, false, now);
      this.#noteSuccessors(members);
      this.#discardGroup(this.#group.self);
      this.#requestJoin(members);
    }
  }

  /**
   * Handles a group's member list (`inside`). Returns whether to pass the message on to the current
   * group.
   */
  #receiveMemberList(message: ViewMessage, members: readonly Member[], now: Millis): boolean {
    if (this.#isOutside) return this.#receiveMemberListOutside(message, members, now);
    const { group, view, from } = message;
    const current = this.#group.view;
    if (current === null) return true;
    const isSameGroup = group === current.group;
    const isOwnMember = ({ id }: Member) => current.members.some((member) => member.id === id);
    const listsSelf = members.some(({ id }) => id === this.#group.self.id);
    // Two branches may share a joiner that both have admitted.
    if (isSameGroup && (isOwnMember(from) || listsSelf)) return true;
    // A group has two branches if an operator has removed live members. Usually a lower view number
    // only means that a member has missed the later views. Either way, that side yields.
    if (isSameGroup && view > current.number) {
      this.isMerging ||= !this.#lacksQuorum && !members.some(isOwnMember);
      return true;
    }
    // Only announcements are answered, or two groups would answer each other forever.
    const mayAnswer = !isSameGroup || !this.#lacksQuorum;
    if (view === 0 && mayAnswer) {
      for (const other of this.#options.isStrict ? members : [from]) {
        this.#sendBody(other, current.number, { type: "inside", members: this.#announcedMembers });
      }
    }
    if (isSameGroup && view < current.number && !this.#lacksQuorum) return true;
    if (this.#options.isStrict && !isSameGroup) this.#relay(message, now);
    this.#resolveSplitBrain(current, { group, members }, now);
    return false;
  }

  /** Like `#receiveMemberList`, while this process is outside. */
  #receiveMemberListOutside(
    { group, view, from }: ViewMessage,
    members: readonly Member[],
    now: Millis,
  ): boolean {
    const { self } = this.#group;
    const { isStrict, isAddressForwarded = false } = this.#options;
    // The announcement of a group without a quorum lists fewer members than its answers do.
    const isAnswering = this.#bootstrap.answering(now).some(({ id }) => id === from.id);
    if (isStrict && view === 0 && isAnswering) return true;
    this.#bootstrap.recordGroup(from, members, view > 0, now);
    if (view >= this.#lastView) this.#noteSuccessors(members);
    const holder = this.#nameConflicts.holder(self, isAddressForwarded, members);
    if (holder === undefined) this.#nameConflicts.clear(self);
    else {
      if (this.#nameConflicts.recordRejection(self, holder, from, now)) this.#reportNameTaken();
      // A rejection is sent to this process's own address, so it doesn't show that frames would
      // arrive.
      if (isStrict) {
        this.#group.receive({ group, view: 0, from, body: { type: "inside", members } }, now);
      }
      return false;
    }
    if (positionOf(self, members) !== -1) {
      // This process is already a member. Later views are installed by a `decided` message, but the
      // first has none.
      if (view === 1) this.#createGroup(group, members, now);
      return false;
    }
    if (this.#formerGroup !== 0 && group !== this.#formerGroup) {
      this.#discardGroup(self);
      this.#requestJoin(members);
    }
    return true;
  }

  /**
   * Forwards another group's announcement to this group's members, since it may have reached only
   * this one: the others' host names can resolve to members of that group. All members must yield
   * together, or the rest would lose their quorum, or readmit this process.
   */
  #relay({ group, from, body }: ViewMessage, now: Millis): void {
    const { self, view } = this.#group;
    if (this.#members.some(({ id }) => id === from.id) || !this.#relayTimer.due(now)) return;
    for (const member of this.#members) {
      if (member.id !== self.id) {
        this.#send(member, { group, view: view!.number, from: self, body });
      }
    }
  }

  /** Handles a second group with this name, and yields to it if this side loses. */
  #resolveSplitBrain(own: View, other: Side, now: Millis): void {
    if (!this.#options.isStrict) {
      if (isSmaller(own, other)) this.#switchGroup(other.members, now);
      return;
    }
    const names = other.members.map(({ name }) => name).join(", ");
    this.#notifier.warn(
      `${names} formed a second group of this name; one of the two will give way`,
    );
    const hasHistory = this.#context.hasHistory();
    const rank = this.#lacksQuorum ? "no quorum" : isSmaller(own, other) ? "smaller" : "larger";
    const afterMs = yieldDelayMs(rank, hasHistory);
    // The sizes change as members yield. The winner must not follow the first of them immediately.
    if (afterMs === Infinity) this.#rivals.end(other.group);
    if (this.#rivals.observe(other.group, now) < afterMs) return;
    if (!hasHistory) this.#lastView = 0;
    this.isMerging = true;
    this.#numbers.adopt(other.group, now);
    this.#switchGroup(other.members, now);
    this.#bootstrap.recordGroup(other.members[0]!, other.members, false, now);
  }

  /** Describes the settings that differ in a process with the same group name. */
  get #mismatchDescription(): string {
    const { isStrict, kind } = this.#options;
    if (!isStrict) return "has a different list of members, or a different manager";
    const list = kind === "static" ? "a different list of members, " : "a different ";
    return `has ${list}--order or --from-now-on: they must be the same for all`;
  }

  #reportNameTaken(): void {
    this.#isRefused = true;
    const { noun } = this.#options;
    const advice = this.#context.hasHistory()
      ? "it replaced this process during a partition, and may lack what this one delivered there"
      : "choose another name";
    this.#notifier.warn(`${this.#group.self.name} is already in the ${noun}; ${advice}`, true);
  }

  /**
   * Sends this group's terms and members to processes with another members file. They answer if
   * `view` is 0. A former member that is outside sends only itself and its last view.
   */
  #sendTerms(to: readonly Member[], view: number): void {
    const { terms, kind } = this.#options;
    if (terms === undefined || kind !== "static" || this.#lastView === 0) return;
    const isInside = this.#members.length > 0;
    const body = {
      type: "terms",
      terms,
      members: isInside ? this.#announcedMembers : [this.#group.self],
    } as const;
    for (const other of to) this.#sendBody(other, isInside ? view : this.#lastView, body);
  }

  #sendMemberList(to: readonly Member[]): void {
    const { view } = this.#group;
    if (view === null) return;
    const { number, members } = view;
    for (const other of to) this.#sendBody(other, number, { type: "inside", members });
  }

  #sendJoin(to: Member): void {
    const heard = this.#options.isAddressForwarded ? [this.#group.self.id] : [];
    this.#sendBody(to, 0, { type: "join", heard });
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
   * Replaces "any group" by any group of this list, and adds the last view's number to a join
   * request.
   */
  #send(to: Member, message: ViewMessage): void {
    this.#context.outbox.sendViewMessage(to, {
      ...message,
      group: message.group || this.#numbers.any,
      view: message.body.type === "join" ? this.#lastView : message.view,
    });
  }
}
