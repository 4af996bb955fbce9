/**
 * Checks which member gets which messages, and which process may act for a member. `td_model.ts`
 * models the td rule in one timeline of the store. `member_ledger.ts` tracks the facts that survive
 * a restore, and lists the cases that a coordinator can't detect.
 */

import type { Millis } from "../../base/process.ts";
import type {
  MemberNumber,
  MembershipChange,
  PersistentEvent,
  PersistentHistory,
  ReconciledEvent,
  StoredEvent,
} from "../history/persistent_history.ts";
import type { RecordedRestore, Timeline, Timelines } from "../history/timelines.ts";
import { MemberLedger } from "./member_ledger.ts";
import { Membership } from "./td_model.ts";
import { type PersistentProperty, type PersistentViolation, violationAt } from "./verdict.ts";

/**
 * Checks that no member gets a forbidden message, and that each member gets every promised message:
 * before any later message, and by the end of the run if the member is online then.
 */
export function checkTdRule(
  history: PersistentHistory,
  timelines: Timelines,
): PersistentViolation[] {
  const checker = new TdChecker(history, timelines);
  for (const [index, event] of history.events.entries()) checker.observe(event, index);
  return checker.finish();
}

/** Replays a history. An `index` is a position in the history's events. */
class TdChecker {
  readonly #history: PersistentHistory;
  readonly #timelines: Timelines;
  readonly #ledgers: readonly MemberLedger[];
  /** The state of each member in each timeline so far. */
  readonly #memberships = new Map<Timeline, readonly Membership[]>();
  readonly #deletedMessages = new Set<StoredEvent>();
  readonly #violations: PersistentViolation[] = [];
  #timeline!: Timeline;
  /** The restores that are recorded in the current timeline, oldest first. */
  #recordedRestores: RecordedRestore[] = [];
  /** The members that the current timeline didn't inherit, and that haven't reconnected since. */
  #forgottenMembers = new Set<MemberNumber>();

  /** The lowest clock reading at any start of a coordinator. */
  #earliestStartAt: Millis = Infinity;

  constructor(history: PersistentHistory, timelines: Timelines) {
    this.#history = history;
    this.#timelines = timelines;
    this.#ledgers = history.members.map(() => new MemberLedger());
    this.#enterTimeline(timelines.at(0));
  }

  get #currentMemberships(): readonly Membership[] {
    return this.#memberships.get(this.#timeline)!;
  }

  observe(event: PersistentEvent, index: number): void {
    switch (event.event) {
      case "restored":
        this.#leaveTimeline(index);
        this.#enterTimeline(this.#timelines.at(index));
        return this.#onRestoreRecorded(event);
      case "renamed":
        return this.#onRestoreRecorded(event);
      case "restart":
        this.#earliestStartAt = Math.min(this.#earliestStartAt, event.at);
        for (const membership of this.#currentMemberships) membership.observe(event);
        return;
      case "deleted":
        for (const [seq, message] of this.#timeline.messages) {
          if (event.first <= seq && seq <= event.lastDeleted) this.#deletedMessages.add(message);
        }
        return;
      case "accepted":
        return this.#onAccepted(
          event.member,
          event.seq,
          this.#timelines.find(index, event.seq, event.at),
        );
      case "logged": {
        const message = this.#timelines.find(index, event.seq, event.at, event.text);
        // `logs.ts` reports a message that differs from the stored one.
        return this.#onLogged(event.member, message ?? this.#timeline.messages.get(event.seq));
      }
      case "marker":
        return this.#ledgers[this.#ownerOfLog(event.member)]!.recordMarker(
          event,
          this.#deletedMessages,
        );
      case "requested":
        return this.#ledgers[this.#ownerOfLog(event.member)]!.recordRequest(
          event.member,
          event.unsyncedClaim,
        );
      case "dequeued":
      case "refused":
      case "acknowledged":
        return; // These don't change what a member is owed.
      default:
        return this.#observeMember(event, "member" in event ? event.member : event.sender, index);
    }
  }

  finish(): PersistentViolation[] {
    for (const [member, ledger] of this.#ledgers.entries()) {
      const membership = this.#currentMemberships[member]!;
      if (this.#history.isSettled && membership.isOnline && ledger.isMember) {
        membership.recordOverdueUpTo(this.#timeline.messages.size);
      }
      const { firstMissingMessage } = ledger;
      if (firstMissingMessage === undefined) continue;
      const describe = (name: string) =>
        `${name} is online and never got message ${firstMissingMessage.seq}`;
      this.#report("promised", member, firstMissingMessage, describe);
    }
    return this.#violations;
  }

  #ownerOfLog(log: MemberNumber): MemberNumber {
    return this.#history.owners?.[log] ?? log;
  }

  #report(
    property: PersistentProperty,
    member: MemberNumber,
    message: StoredEvent | number,
    describe: (name: string) => string,
  ): void {
    const witness = describe(this.#history.members[member]!);
    this.#violations.push(violationAt(property, witness, this.#messageKey(message), member));
  }

  /** Returns a message's key. A sequence number is looked up in the current timeline. */
  #messageKey(message: StoredEvent | number): string {
    const stored = typeof message === "number" ? this.#timeline.messages.get(message) : message;
    return stored === undefined ? String(message) : this.#timelines.keyOf(stored);
  }

  // --- deliveries

  /** Returns a member's state in the latest timeline that contains `message`. */
  #membershipFor(log: MemberNumber, message: StoredEvent | undefined): Membership {
    const isCurrent = message === undefined || this.#timeline.messages.get(message.seq) === message;
    const timeline = isCurrent
      ? this.#timeline
      : [...this.#memberships.keys()].findLast(({ messages }) =>
        messages.get(message.seq) === message
      );
    return this.#memberships.get(timeline ?? this.#timeline)![this.#ownerOfLog(log)]!;
  }

  #onAccepted(log: MemberNumber, seq: number, message: StoredEvent | undefined): void {
    const membership = this.#membershipFor(log, message);
    // A replaced process may still be reading messages that were sent to it earlier.
    if (membership.log !== log) return;
    const wasAbsent = message !== undefined &&
      this.#ledgers[this.#ownerOfLog(log)]!.storedWhileAbsent.has(message);
    const isEntitled = membership.entitlement(seq) !== "never" ||
      (message !== undefined && this.#wasEntitledInSession(log, message));
    if (isEntitled && !wasAbsent) return;
    this.#report(
      "forbidden",
      log,
      message ?? seq,
      (name) => `${name} got message ${seq}, which it shouldn't get`,
    );
  }

  /**
   * Returns whether a member may get a message in the timeline that granted its latest request. A
   * delivery from that timeline may still be in flight when a restore removes the member.
   */
  #wasEntitledInSession(log: MemberNumber, message: StoredEvent): boolean {
    const member = this.#ownerOfLog(log);
    const { lastRequest } = this.#ledgers[member]!;
    if (lastRequest === null) return false;
    const timeline = this.#timelines.at(lastRequest.index);
    return timeline.messages.get(message.seq) === message &&
      this.#memberships.get(timeline)![member]!.entitlement(message.seq) !== "never";
  }

  #onLogged(log: MemberNumber, message: StoredEvent | undefined): void {
    if (message === undefined) return;
    const ledger = this.#ledgers[this.#ownerOfLog(log)]!;
    ledger.loggedMessages.add(message);
    ledger.logEnds.set(log, message);
    const membership = this.#membershipFor(log, message);
    if (membership.log === log) membership.recordOverdueUpTo(message.seq);
  }

  // --- members

  #observeMember(event: PersistentEvent, member: MemberNumber, index: number): void {
    const membership = this.#currentMemberships[member]!;
    const ledger = this.#ledgers[member]!;
    const problem = describeSessionViolation(event, membership, this.#history.members[member]!);
    if (problem !== null) this.#report("place", member, latestSeq(event), () => problem);
    membership.observe(event);
    switch (event.event) {
      case "stored":
        if (this.#timelines.firstRestoreIndex === Infinity) return;
        for (const { isMember, storedWhileAbsent } of this.#ledgers) {
          if (!isMember) storedWhileAbsent.add(event);
        }
        return;
      case "alive":
        // The member's process is still using the session that the backup contains.
        if (!ledger.isMember && membership.isCurrentSession(event.session)) ledger.reinstate();
        return;
      case "readmitted":
      case "removed":
        return this.#onReconciled(event, index);
      case "register":
      case "reconnect":
      case "disconnect":
      case "deregister":
        if (membership.isOnline) this.#onSessionStart(event, index);
        return ledger.recordChange(event, {
          index,
          log: membership.log,
          recordedRestore: this.#recordedRestores.at(-1),
        });
    }
  }

  // --- restores

  /**
   * Leaves the current timeline. A message that a member wasn't owed in this timeline isn't owed in
   * any other.
   */
  #leaveTimeline(index: number): void {
    for (const [seq, message] of this.#timeline.messages) {
      if (this.#timelines.indexOf(message) > index) continue;
      for (const [member, membership] of this.#currentMemberships.entries()) {
        const isStillOwed = this.#forgottenMembers.has(member) && this.#ledgers[member]!.isMember;
        if (membership.entitlement(seq) !== "must" && !isStillOwed) {
          this.#ledgers[member]!.waivedMessages.add(message);
        }
      }
    }
  }

  /** Enters a timeline, with the members that it inherits. */
  #enterTimeline(timeline: Timeline): void {
    const memberships = this.#ledgers.map((ledger, member) =>
      new Membership(this.#history, timeline.messages, member, ledger)
    );
    for (const event of timeline.inheritedEvents) {
      if (event.event === "restart") {
        for (const membership of memberships) membership.observe(event);
      } else if ("member" in event) {
        // Any heartbeat may be missing from the backup.
        const inherited = event.event === "alive" ? { ...event, isUnsaved: true } : event;
        memberships[event.member]!.observe(inherited);
      }
    }
    // The backup may also include later coordinator starts, at which the clock was set back.
    for (const membership of memberships) {
      membership.observe({ event: "restart", at: this.#earliestStartAt });
    }
    for (const [member, ledger] of this.#ledgers.entries()) {
      if (ledger.isMember && memberships[member]!.isMember) {
        this.#allowRestoredMessages(ledger, timeline);
      }
    }
    this.#timeline = timeline;
    this.#memberships.set(timeline, memberships);
    this.#recordedRestores = this.#timelines.inheritedRecordedRestores(timeline);
    this.#forgottenMembers = new Set(
      memberships.keys().filter((member) => !memberships[member]!.isMember),
    );
  }

  /**
   * Allows a member that has registered again to get the messages that a restore brings back
   * together with the member's earlier membership.
   */
  #allowRestoredMessages(ledger: MemberLedger, { messages, restoreIndexes }: Timeline): void {
    for (const message of messages.values()) {
      if (
        this.#timelines.wasLost(message, restoreIndexes.at(-1)!) &&
        ledger.storedWhileAbsent.delete(message)
      ) {
        ledger.waivedMessages.add(message);
      }
    }
  }

  #onRestoreRecorded(event: PersistentEvent): void {
    const restore = this.#timelines.restoreRecordedBy(event);
    if (restore !== undefined) this.#recordedRestores.push(restore);
    else if (event.event === "renamed") {
      const witness = "the store was renamed, but there was no restore";
      const place = { message: null, processes: [], at: null };
      this.#violations.push({ property: "loss", witness, place });
    }
  }

  /**
   * Returns the first restore since the member's latest request, provided that the store has
   * recorded that restore and that `log` shows the member's true state.
   */
  #findDetectableRestore(member: MemberNumber, log: MemberNumber): RecordedRestore | undefined {
    const ledger = this.#ledgers[member]!;
    if (!ledger.isAccurateIn(log)) return undefined;
    const firstRestoreIndex = this.#timeline.restoreIndexes.find((index) =>
      index > ledger.lastRequest!.index
    );
    return this.#recordedRestores.find(({ restoredIndex }) => restoredIndex === firstRestoreIndex);
  }

  /** Checks a readmission or removal that the coordinator made because of a participant's log. */
  #onReconciled(event: ReconciledEvent, index: number): void {
    const { member, log, lastSeq } = event;
    const ledger = this.#ledgers[member]!;
    const isReadmitted = event.event === "readmitted";
    if (this.#recordedRestores.length === 0 || !ledger.mayHaveClaimed(log, isReadmitted)) {
      this.#report("loss", member, lastSeq, (name) => `${name} was ${event.event} without cause`);
    }
    if (!isReadmitted) return void (ledger.isMember = false);
    const retained = new Set(this.#retainedMessages(member, log, index));
    for (const message of this.#messagesStoredBefore(index)) {
      if (!retained.has(message)) ledger.waivedMessages.add(message);
    }
    const { lastRequest } = ledger;
    const earlierRestore = this.#recordedRestores.findLast(({ recordedIndex }) =>
      recordedIndex < (lastRequest?.index ?? 0)
    );
    if (earlierRestore !== undefined && earlierRestore !== lastRequest!.recordedRestore) {
      ledger.reinstate();
    }
  }

  /**
   * Handles the start of a session. Until now, the store's record of the member may have been
   * outdated.
   */
  #onSessionStart({ event, member, log = member, at }: MembershipChange, index: number): void {
    const ledger = this.#ledgers[member]!;
    if (!ledger.isMember && event === "reconnect" && !this.#findDetectableRestore(member, log)) {
      ledger.reinstate();
    }
    if (!this.#forgottenMembers.delete(member)) return;
    const owedMessage = this.#retainedMessages(member, log, index).find((message) =>
      message.at >= at - this.#history.tdMs && !this.#deletedMessages.has(message) &&
      !ledger.loggedMessages.has(message)
    );
    if (
      owedMessage === undefined ||
      this.#currentMemberships[member]!.entitlement(owedMessage.seq) !== "never"
    ) return;
    this.#report(
      "promised",
      member,
      owedMessage.seq,
      (name) => `${name} was forgotten in a restore, and never got message ${owedMessage.seq}`,
    );
  }

  /**
   * Returns the messages that the store must have kept for a member that a restore has removed from
   * the store. The caller filters them by td.
   */
  #retainedMessages(member: MemberNumber, log: MemberNumber, index: number): StoredEvent[] {
    const { isMember, logEnds } = this.#ledgers[member]!;
    const restore = isMember ? this.#findDetectableRestore(member, log) : undefined;
    if (restore === undefined) return [];
    const backupMessages = this.#timelines.at(restore.restoredIndex).inheritedEvents.filter((
      event,
    ) => event.event === "stored");
    const logEnd = logEnds.get(log)!;
    if (
      typeof logEnd === "number"
        ? logEnd < backupMessages.length
        : backupMessages.slice(0, -1).includes(logEnd)
    ) {
      return [];
    }
    const { tdMs, offlineTimeoutMs = tdMs } = this.#history;
    const retained = this.#messagesStoredBefore(index)
      .filter((message) => this.#timelines.indexOf(message) > restore.recordedIndex);
    const isTooLate = retained.length > 0 &&
      retained.at(-1)!.at - this.#recordedAt(restore) > offlineTimeoutMs;
    return isTooLate ? [] : retained;
  }

  #messagesStoredBefore(index: number): StoredEvent[] {
    return [...this.#timeline.messages.values()]
      .filter((message) => this.#timelines.indexOf(message) < index);
  }

  /** Returns when a restore was recorded, by the coordinator's clock. */
  #recordedAt({ recordedIndex }: RecordedRestore): Millis {
    for (const event of this.#history.events.slice(recordedIndex)) {
      if (event.event === "renamed" || event.event === "restart") return event.at;
    }
    return Infinity;
  }
}

/**
 * Describes a violation in which a replaced process acts for a member, or the current process is
 * prevented from acting. Returns null if there is no such violation.
 */
function describeSessionViolation(
  event: PersistentEvent,
  membership: Membership,
  name: string,
): string | null {
  if (membership.isFromReplacedProcess(event)) {
    const subject = event.event === "stored" ? `message ${event.seq}` : `its ${event.event}`;
    return `a process of ${name} that had been replaced was granted ${subject}`;
  }
  if (membership.isMarkedOfflineEarly(event)) {
    return `the coordinator marked ${name} offline despite a recent heartbeat`;
  }
  if (membership.isSessionEndedWrongly(event)) {
    return `${name} was wrongly notified that its session had ended`;
  }
  if (!membership.isUnrequestedTakeover(event)) return null;
  return `another process replaced ${name}, which was still alive`;
}

/** Returns the sequence number of the latest message at the time of a request. */
function latestSeq(event: PersistentEvent): number {
  if ("lastSeq" in event) return event.lastSeq;
  return "seq" in event ? event.seq : 0;
}
