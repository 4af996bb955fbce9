/**
 * The facts about a member that survive any restore: which messages it has, when it really was a
 * member, and which messages it is no longer owed. `td_rule.ts` tracks the store's state and
 * consults this ledger.
 *
 * A member must get every message that is stored after a restore and that the td rule promises,
 * even if the backup predates the member's registration. The member must get nothing from a period
 * in which it was deregistered, even if the backup predates that period. A coordinator can't detect
 * the following cases, so they are exempt:
 *
 * - **The restore isn't recorded yet**, because no log has revealed it. A member that has
 *   deregistered since the backup may then reconnect. A member that registered after the backup is
 *   owed only the messages stored after the restore is recorded, and nothing if it has registered
 *   again before that.
 * - **The member's log is missing the change** that the restore undid, because the reply was lost,
 *   the process crashed, or a process with another log made the change. The log of the first
 *   process to reconnect then determines the membership.
 * - **After a second restore, the member's log is a prefix of a backup that doesn't list the
 *   member.** The log looks like that of a member that was removed before that backup.
 * - **A third restore brings back the record of an earlier restore**, and the member's log is from
 *   another timeline. The earlier restore may look like the one that lost the member, so the member
 *   gets the messages from that restore on. Alternatively, the member is restored with messages
 *   from a period of deregistration that has since ended.
 * - **A member that registered after the backup stays offline** for longer than the coordinator
 *   waits for a silent member. It is owed only the messages stored after its return.
 *
 * A deleted message is no longer owed once a log records that it was skipped, or if a log starts
 * after that message.
 */

import type {
  MarkerEvent,
  MemberNumber,
  MembershipChange,
  StoredEvent,
} from "../history/persistent_history.ts";
import type { RecordedRestore } from "../history/timelines.ts";

/** The latest request that changed a member or its session. */
interface LastRequest {
  /** The index of the request's event. */
  readonly index: number;
  /** The log of the requesting process. */
  readonly log: MemberNumber;
  /** The latest restore that the store had recorded. */
  readonly recordedRestore: RecordedRestore | undefined;
}

/** One member, across all timelines. */
export class MemberLedger {
  /** The messages in the logs of all the member's processes. */
  readonly loggedMessages = new Set<StoredEvent>();
  /** The messages that were due before a later message, or at the end, but weren't logged. */
  readonly overdueMessages: StoredEvent[] = [];
  /** The messages that the member may get, but is no longer owed. */
  readonly waivedMessages = new Set<StoredEvent>();
  /**
   * The messages stored while the participant wasn't a member. Only tracked if the run has
   * restores.
   */
  readonly storedWhileAbsent = new Set<StoredEvent>();
  /** Membership according to the latest change, even if a restore has undone that change. */
  isMember = false;
  lastRequest: LastRequest | null = null;
  /** For each log: its last message, or the sequence number after which the log starts. */
  readonly logEnds = new Map<MemberNumber, StoredEvent | number>();
  /**
   * For each log: its claim, that is, whether the log says that the participant is a member. A new
   * log has no entry.
   */
  readonly #claims = new Map<MemberNumber, boolean>();

  /** `#claims` as of each process's latest request. A retry still carries the old claim. */
  readonly #claimsAtRequest = new Map<MemberNumber, boolean | undefined>();

  /** The first message that the member was owed and never got. */
  get firstMissingMessage(): StoredEvent | undefined {
    return this.overdueMessages.find((message) =>
      !this.loggedMessages.has(message) && !this.waivedMessages.has(message)
    );
  }

  /**
   * Returns whether the latest request from the process with this log may have claimed the given
   * value of `isMember`.
   */
  mayHaveClaimed(log: MemberNumber, isMember: boolean): boolean {
    return this.#claims.get(log) === isMember || this.#claimsAtRequest.get(log) === isMember;
  }

  /**
   * Returns whether a log shows the member's true state, which is the case if the log's process
   * made the latest change.
   */
  isAccurateIn(log: MemberNumber): boolean {
    return this.lastRequest?.log === log && this.#claims.get(log) === this.isMember &&
      this.#claimsAtRequest.get(log) === this.isMember;
  }

  /** Records that the process with this log has sent a request. */
  recordRequest(log: MemberNumber, unsyncedClaim: boolean | undefined): void {
    this.#claimsAtRequest.set(log, unsyncedClaim ?? this.#claims.get(log));
  }

  /** Records a granted membership change. */
  recordChange({ event }: MembershipChange, lastRequest: LastRequest): void {
    this.lastRequest = lastRequest;
    this.isMember = event !== "deregister";
  }

  /**
   * Marks the participant as a member again, for cases in which the store can't know when the
   * membership started.
   */
  reinstate(): void {
    this.isMember = true;
    for (const message of this.storedWhileAbsent) this.waivedMessages.add(message);
    this.storedWhileAbsent.clear();
  }

  /**
   * Records a new marker in one of the member's logs.
   *
   * @param deletedMessages The messages that have been deleted so far.
   */
  recordMarker(
    { member: log, marker }: MarkerEvent,
    deletedMessages: ReadonlySet<StoredEvent>,
  ): void {
    if (marker.type === "deleted") this.#waive(deletedMessages, marker.first, marker.last);
    if (marker.type === "deregistered") this.#claims.set(log, false);
    if (marker.type !== "store") return;
    if (!this.#claims.has(log)) this.#waive(deletedMessages, 1, marker.after);
    this.#claims.set(log, true);
    this.logEnds.set(log, marker.after);
  }

  #waive(messages: ReadonlySet<StoredEvent>, first: number, last: number): void {
    for (const message of messages) {
      if (first <= message.seq && message.seq <= last) this.waivedMessages.add(message);
    }
  }
}
