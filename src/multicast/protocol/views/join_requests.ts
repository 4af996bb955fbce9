/**
 * The members' side of the join protocol: the pending join requests. It also tracks crashed
 * processes across views, since a join request can prove that an earlier process is dead.
 */

import { MAX_GROUP_SIZE, type Millis, type ProcessId } from "../../../base/process.ts";
import { FailedAdmissions } from "./failed_admissions.ts";
import {
  hasSameAddress,
  hasTakenPort,
  isSameMember,
  type Member,
  positionOf,
  type View,
} from "./view.ts";
import { isForwarded, type ViewMessageBody } from "./view_messages.ts";

/** A request expires after this long. Joiners repeat their requests twice a second. */
const REQUEST_TTL_MS: Millis = 1500;

const MAX_REQUESTS = 1000;

/** In a large view, a reply that has arrived isn't repeated sooner. It lists all members. */
const REPLY_INTERVAL_MS: Millis = 400;

/** The part of a `ViewProcess` that is notified of crashes and join requests. */
interface CurrentView {
  readonly view: View;
  readonly self: ProcessId;
  readonly isRelayed: boolean;
  markDead(p: ProcessId): void;
  suspect(p: ProcessId): void;
  wake(): void;
}

interface JoinRequest {
  readonly member: Member;
  readonly responderIds: ReadonlySet<number>;
  readonly requestedAt: Millis;
  /** When this member last replied. */
  repliedAt: Millis;
}

export class JoinRequests {
  readonly #requests = new Map<number, JoinRequest>();
  /** The IDs of the processes that are proven dead, and haven't requested to join since. */
  readonly #deadIds = new Set<number>();
  /**
   * The IDs of the processes that were suspected of crashing since the current view was installed.
   */
  readonly #suspectedIds = new Set<number>();
  /** The IDs of the latest requesters, in the order of their first requests. */
  readonly #requesterIds: number[] = [];

  readonly failedAdmissions = new FailedAdmissions();
  /** When the latest joiner made its first request. */
  lastArrivalAt: Millis = -Infinity;

  /**
   * Handles a join request, and returns the reply or null. `responderIds` lists the members that
   * have replied to the joiner.
   */
  receive(
    from: Member,
    responderIds: readonly number[],
    currentView: CurrentView | null,
    now: Millis,
  ): ViewMessageBody | null {
    const members = currentView?.view.members ?? [];
    // A request from an earlier incarnation may arrive late.
    if (members.some(({ id, incarnation }) => id === from.id && incarnation > from.incarnation)) {
      return null;
    }
    if (!this.#requesterIds.includes(from.id)) this.#requesterIds.push(from.id);
    if (this.#requesterIds.length > MAX_REQUESTS) this.#requesterIds.shift();
    this.#deadIds.delete(from.id);
    this.#suspectedIds.delete(from.id);
    // A member that still sends requests hasn't learned yet that it was admitted. Don't record its
    // requests: if the member left soon afterwards, they would look like requests to rejoin.
    if (positionOf(from, members) === -1) this.#recordRequest(from, responderIds, now);
    if (currentView === null) return null;
    const isAnswered = responderIds.includes(members[currentView.self]!.id);
    for (const [p, member] of members.entries()) {
      if (isSameMember(member, from)) continue;
      // A late request may come from the member's predecessor at that address. The sender is its
      // successor only if it has received a reply that was sent after the member had started.
      const isSuccessor = hasTakenPort(from, isForwarded(from, responderIds), member) &&
        isAnswered && this.#requesterIds.indexOf(member.id) < this.#requesterIds.indexOf(from.id);
      // A process has one incarnation at a time.
      if (member.id === from.id || isSuccessor) currentView.markDead(p);
      else if (member.name === from.name && hasSameAddress(member, from)) currentView.suspect(p);
    }
    currentView.wake();
    const request = this.#requests.get(from.id);
    // A joiner without a request has been admitted.
    const isReplyDue = request !== undefined && now - request.repliedAt >= REPLY_INTERVAL_MS;
    if (currentView.isRelayed && isAnswered && !isReplyDue) return null;
    if (request !== undefined) request.repliedAt = now;
    return { type: "inside", members };
  }

  #recordRequest(member: Member, responderIds: readonly number[], now: Millis): void {
    const previous = this.#requests.get(member.id);
    if (previous === undefined && this.#requests.size >= MAX_REQUESTS) return;
    if (previous !== undefined && previous.member.incarnation > member.incarnation) return;
    for (const { member: other } of this.#requests.values()) {
      const isPredecessor = other.id !== member.id && hasSameAddress(other, member) &&
        (other.name === member.name || !isForwarded(member, responderIds));
      if (isPredecessor) this.#requests.delete(other.id); // Replies no longer reach the earlier process.
    }
    const earlier = previous?.member.incarnation === member.incarnation ? previous : undefined;
    if (earlier === undefined) this.lastArrivalAt = now;
    this.#requests.set(member.id, {
      member,
      responderIds: new Set(responderIds),
      requestedAt: now,
      repliedAt: earlier?.repliedAt ?? -Infinity,
    });
  }

  withdraw({ id }: Member): void {
    this.#requests.delete(id);
  }

  /** Records that the given member seems to have crashed. */
  suspect({ id }: Member, currentView: CurrentView | null): void {
    this.#suspectedIds.add(id);
    const p = currentView?.view.members.findIndex((member) => member.id === id) ?? -1;
    if (p !== -1) currentView!.suspect(p);
  }

  /** Records that the given member is proven dead. */
  markDead({ id }: Member, currentView: CurrentView | null): void {
    this.#deadIds.add(id);
    if (currentView !== null) this.#reportDead(currentView);
  }

  /**
   * Call this when a view is installed. Drops the join requests of the view's members, and notifies
   * the view of known crashes.
   */
  onViewInstalled(currentView: CurrentView): void {
    const { view: { members, joiners }, self } = currentView;
    for (const { id } of members) this.#requests.delete(id);
    if (joiners.includes(self)) this.#suspectedIds.clear(); // All members have since replied.
    // The view may have been decided before some of its members were known to be dead.
    this.#reportDead(currentView);
    for (const [p, { id }] of members.entries()) {
      if (this.#suspectedIds.has(id)) currentView.suspect(p);
    }
    this.#suspectedIds.clear(); // A false suspicion must not end every later view.
  }

  #reportDead(currentView: CurrentView): void {
    for (const [p, { id }] of currentView.view.members.entries()) {
      if (this.#deadIds.has(id)) currentView.markDead(p);
    }
  }

  /** Returns the processes whose requests haven't expired. */
  pendingJoiners(now: Millis): Member[] {
    for (const [id, { requestedAt }] of this.#requests) {
      if (now - requestedAt > REQUEST_TTL_MS) this.#requests.delete(id);
    }
    return [...this.#requests.values()].map(({ member }) => member);
  }

  /** Whether a joiner is still collecting the replies of `members`. */
  isAnyCollecting(members: readonly Member[], now: Millis): boolean {
    return this.pendingJoiners(now).some((joiner) => !this.#hasAllReplies(joiner, members));
  }

  #hasAllReplies(joiner: Member, members: readonly Member[]): boolean {
    const { responderIds } = this.#requests.get(joiner.id)!;
    return members.every(({ id }) => responderIds.has(id));
  }

  /**
   * Returns the joiners that have received a reply from all of `members`. A joiner that only some
   * members can reach would be excluded again immediately. Of several with one name, only the latest
   * is returned, since it has probably replaced the others. A full group admits nobody.
   */
  admissibleJoiners(members: readonly Member[], now: Millis): Member[] {
    const joiners = this.pendingJoiners(now).filter((member) =>
      this.#hasAllReplies(member, members) && this.failedAdmissions.mayRetry(member, now) &&
      !members.some((other) => isSameMember(other, member))
    );
    return [...new Map(joiners.map((member) => [member.name, member])).values()]
      .slice(0, MAX_GROUP_SIZE - members.length);
  }
}
