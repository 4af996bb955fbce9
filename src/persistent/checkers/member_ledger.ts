/**
 * What is true of a member whatever its store has lost: what it has, when it really was a member, and
 * what it is no longer owed. `td_rule.ts` goes by the store's state, and asks here.
 *
 * A member must get what the td rule promises of everything stored after a restore, even if the backup is
 * older than the member. It must get nothing from a period of deregistration, even if the backup is older
 * than that. These cases are unknowable for a coordinator, and exempt:
 *
 * - **The restore isn't recorded yet**, because no log has shown it. A member that has deregistered since
 *   the backup may then reconnect. One that is newer than the backup is owed only what is stored once the
 *   restore is recorded, and nothing if it has registered again before.
 * - **The member's log lacks the change** that the restore undid, because the answer was lost, its process
 *   crashed, or a process with another log made the change. Then the log that returns first decides.
 * - **After a second restore, the member's log is a prefix of a backup that lacks the member.** It looks like
 *   the log of a member that was removed before that backup.
 * - **A third restore brings back an earlier one**, and the member's log is from another timeline. The
 *   earlier restore may look like the one that lost the member, which then gets the messages from there on.
 *   Or the member is brought back with messages from a deregistration that it has ended since.
 * - **A member that is newer than the backup stays away** for longer than a silent member is waited for.
 *   It is owed only what is stored after its return.
 *
 * A deleted message is no longer owed once a log says that it is skipped, or if a log begins after it.
 *
 * @module
 */

import type {
  MemberNumber,
  MembershipChange,
  Remarked,
  Stored,
} from "../history/persistent_history.ts";
import type { KnownRestore } from "../history/timelines.ts";

/** The latest request that changed a member or its session. */
interface Contact {
  /** The index of its event. */
  readonly index: number;
  /** The process that asked, by its log. */
  readonly log: MemberNumber;
  /** The latest restore that the store knew of. */
  readonly known: KnownRestore | undefined;
}

/** One member, in all timelines. */
export class MemberLedger {
  /** In the logs of all its processes. */
  readonly logged = new Set<Stored>();
  /** What it should have had before a later message, or at the end, but hadn't. */
  readonly missed: Stored[] = [];
  /** What it may get, but is no longer owed. */
  readonly waived = new Set<Stored>();
  /** What was stored while it was no member. Only kept if there are restores. */
  readonly outside = new Set<Stored>();
  /** According to the latest change, even if a restore has undone that. */
  isMember = false;
  contact: Contact | null = null;
  /** By log: its last message, or the number of the last one that it doesn't need. */
  readonly ends = new Map<MemberNumber, Stored | number>();
  /** By log: whether it says that it is a member's. A new one says nothing. */
  readonly #claims = new Map<MemberNumber, boolean>();

  /** The same when its process last made a request. A request that is repeated still says that. */
  readonly #claimsAsked = new Map<MemberNumber, boolean | undefined>();

  /** The first message that it should have got, but never did. */
  get missing(): Stored | undefined {
    return this.missed.find((message) => !this.logged.has(message) && !this.waived.has(message));
  }

  /** Whether the latest request of a process may have said that it is a member, or that it isn't. */
  mayHaveClaimed(log: MemberNumber, isMember: boolean): boolean {
    return this.#claims.get(log) === isMember || this.#claimsAsked.get(log) === isMember;
  }

  /** Whether a log shows the member's true state, because its process made the latest change. */
  isKnownTo(log: MemberNumber): boolean {
    return this.contact?.log === log && this.#claims.get(log) === this.isMember &&
      this.#claimsAsked.get(log) === this.isMember;
  }

  /** The process with this log makes a request. */
  asked(log: MemberNumber): void {
    this.#claimsAsked.set(log, this.#claims.get(log));
  }

  /** A request was granted. */
  changed({ event }: MembershipChange, contact: Contact): void {
    this.contact = contact;
    this.isMember = event !== "deregister";
  }

  /** It is a member, and the store can't know since when. */
  revive(): void {
    this.isMember = true;
    for (const message of this.outside) this.waived.add(message);
    this.outside.clear();
  }

  /** One of its logs has a new remark.
   *
   * @param deleted The messages that were deleted so far. */
  remarked({ member: log, remark }: Remarked, deleted: ReadonlySet<Stored>): void {
    if (remark.type === "deleted") this.#waive(deleted, remark.first, remark.last);
    if (remark.type === "deregistered") this.#claims.set(log, false);
    if (remark.type !== "store") return;
    if (!this.#claims.has(log)) this.#waive(deleted, 1, remark.after);
    this.#claims.set(log, true);
    this.ends.set(log, remark.after);
  }

  #waive(messages: ReadonlySet<Stored>, first: number, last: number): void {
    for (const message of messages) {
      if (first <= message.seq && message.seq <= last) this.waived.add(message);
    }
  }
}
