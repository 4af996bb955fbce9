/**
 * The decisions in which the discovery of a chat differs from that of a program group. Two chats
 * merge without loss, so `ChatPolicy` prefers availability. A program may have given answers that a
 * merge would revoke, so `ProgramPolicy` prevents split brain.
 */

import type { Millis } from "../../../base/process.ts";
import type { Member, View } from "../views/view.ts";
import type { ViewMessage } from "../views/view_messages.ts";
import type { Minority } from "../views/view_options.ts";
import type { ViewSyncEvent } from "../views/view_sync_group.ts";
import type { EventNotifier } from "./event_notifier.ts";
import type { MembershipContext, MembershipRules } from "./membership.ts";
import type { NameRules } from "./name_conflicts.ts";
import type { AwaitedMembers } from "./named_group_events.ts";
import type { RivalGroup } from "./split_brain.ts";

/**
 * How often a group's first member announces the group, so that groups with the same name find each
 * other.
 */
export const ANNOUNCE_INTERVAL_MS: Millis = 1000;

/** What discovery needs from the `NamedGroup` that owns it. */
export interface DiscoveryContext extends MembershipContext {
  readonly notifier: EventNotifier;
  /** Whether the process wants to leave, and has nothing more to send. */
  isReadyToLeave(): boolean;
  /** Whether the application has stopped the process, as it may in any callback. */
  isAbandoned(): boolean;
  /** Whether the process has delivered messages that would be lost with its state. */
  hasHistory(): boolean;
  /** Called when the process has yielded to a second group that doesn't admit it. */
  onMergeFailed(): void;
}

export interface DiscoveryPolicy extends MembershipRules, NameRules {
  /** Starts an event loop turn. */
  advance?(now: Millis): void;
  /**
   * Ends an event loop turn, and abandons a group that can never make progress.
   *
   * @param hasTransferFailed Whether this process has stopped waiting for the group's state.
   */
  tick(hasTransferFailed: boolean, now: Millis): void;
  /** Called for each event of the group, before the application learns of it. */
  onEvent?(event: ViewSyncEvent): void;

  // --- creating and joining a group

  /** Whether a process that is in no view tells its application whom it is waiting for. */
  readonly reportsWaiting: boolean;
  /** Returns the processes that may have a newer state, and so keep this one from creating a group. */
  awaitedByNonMember(joiners: readonly Member[]): AwaitedMembers;
  /** Called just before this process installs the first view of a group. */
  onCreate?(): void;
  /** Records an existing group's member list at a joiner. Returns false if it has to be ignored. */
  recordGroup(message: ViewMessage, members: readonly Member[], now: Millis): boolean;
  /** Called at a joiner for a member list in which another process has the joiner's name. */
  onRejected?(message: ViewMessage, members: readonly Member[], now: Millis): void;
  /** Returns whether a joiner may take this member's name. */
  tryReleaseName(nameHolder: Member): boolean;
  /** Handles a message from a process with a different list of members. */
  receiveFromOtherList(message: ViewMessage, now: Millis): void;

  // --- losing the quorum

  /** Returns the processes that a member without a quorum waits for. */
  awaitedByMember(minority: Minority, joiners: readonly Member[]): AwaitedMembers;
  /**
   * Records that an operator has removed the unreachable processes with this name, among them
   * `members` of the current view. Returns whether one of them may have had a newer state.
   */
  recordRemoval(name: string, members: readonly Member[], reachable: readonly Member[]): boolean;

  // --- two groups with one name

  readonly announceIntervalMs: Millis;
  /** The members that this process announces to another group. */
  readonly announcedMembers: readonly Member[];
  /** Whether this group loses against any working group, whatever their sizes and view numbers. */
  readonly isOutranked: boolean;
  /** Whether this process has recently seen a second group, whose messages may conflict. */
  readonly isSplit: boolean;
  /** Whether this group admits nobody for now, since it would take back members that have yielded. */
  readonly isAboutToYield?: boolean;
  /** Returns the processes that get the reply to another group's announcement. */
  replyRecipients(announcer: Member, members: readonly Member[]): readonly Member[];
  /** Handles the message that shows a second group, and yields to that group if this side loses. */
  resolveSplitBrain(ownView: View, other: RivalGroup, message: ViewMessage, now: Millis): void;

  // --- leaving

  /** Whether this process has to rejoin to find out if the others have its messages. */
  readonly mustConfirmMessages: boolean;
  /** Whether this process may be alone only because it hasn't discovered the others yet. */
  mayDiscoverOthers(now: Millis): boolean;
}
