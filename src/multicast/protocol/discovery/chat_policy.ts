/**
 * Discovery in a chat. Its members resend the messages that the others are missing, so nothing is
 * lost if two chats merge. A process therefore starts a new chat rather than wait for proof that
 * the old one has ended.
 */

import type { Millis } from "../../../base/process.ts";
import { hasSameAddress, type Member, type View } from "../views/view.ts";
import type { ViewMessage } from "../views/view_messages.ts";
import type { Bootstrap, BootstrapRules } from "./bootstrap.ts";
import {
  ANNOUNCE_INTERVAL_MS,
  type DiscoveryContext,
  type DiscoveryPolicy,
} from "./discovery_policy.ts";
import type { Membership } from "./membership.ts";
import type { AwaitedMembers } from "./named_group_events.ts";
import type { NamedGroupOptions } from "./named_group_options.ts";
import { isSmaller, type RivalGroup } from "./split_brain.ts";

/**
 * How long to wait for other processes: long enough for them to register again after a manager
 * restart.
 */
const DISCOVERY_TIMEOUT_MS: Millis = 5000;

export class ChatPolicy implements DiscoveryPolicy {
  static readonly bootstrapRules: BootstrapRules = {
    awaitsAllContacts: false,
    recreateTimeoutMs: 2000,
    announceTimeoutMs: 0,
    isFormerMember: ({ incarnation }) => incarnation > 0,
  };

  readonly #options: NamedGroupOptions;
  readonly #context: DiscoveryContext;
  readonly #membership: Membership;
  readonly #bootstrap: Bootstrap;
  readonly #startedAt: Millis;

  readonly announceIntervalMs = ANNOUNCE_INTERVAL_MS;
  readonly isOutranked = false;
  readonly isSplit = false;
  readonly mustConfirmMessages = false;

  constructor(
    options: NamedGroupOptions,
    context: DiscoveryContext,
    membership: Membership,
    bootstrap: Bootstrap,
    now: Millis,
  ) {
    this.#options = options;
    this.#context = context;
    this.#membership = membership;
    this.#bootstrap = bootstrap;
    this.#startedAt = now;
  }

  /** Abandons the chat if the state transfer has failed, or if the majority has died. */
  tick(hasTransferFailed: boolean, now: Millis): void {
    if (hasTransferFailed || this.#membership.group.hasLostQuorumPermanently) {
      this.#membership.switchGroup([], now);
    }
  }

  // --- creating and joining a group

  get reportsWaiting(): boolean {
    return !this.#context.roster.hasJoined;
  }

  /** Any former member may recreate a chat, so its last view doesn't matter. */
  lastViewNumber(): number {
    return 0;
  }

  awaitedByNonMember(): AwaitedMembers {
    return { names: [] };
  }

  recordGroup({ from, view }: ViewMessage, members: readonly Member[], now: Millis): boolean {
    this.#bootstrap.recordGroup(from, members, view > 0, now);
    return true;
  }

  hasReplaced(joiner: Member, _isForwarded: boolean, member: Member): boolean {
    return hasSameAddress(joiner, member);
  }

  confirmsNameHolder(): boolean {
    return true;
  }

  /** Drops the holder if it is unreachable. */
  tryReleaseName(nameHolder: Member): boolean {
    const isUnreachable = this.#context.roster.unreachable.includes(nameHolder);
    if (isUnreachable) this.#membership.group.suspect(nameHolder);
    return isUnreachable;
  }

  receiveFromOtherList({ from, body }: ViewMessage): void {
    if (body.type === "terms") return; // Only program groups adopt another list.
    if (!this.#bootstrap.contacts.some(({ name }) => name === from.name)) return;
    this.#context.notifier.warn(
      `${from.name} has a different list of members, or a different manager: restart the ` +
        "members with the same machines file or --manager",
    );
  }

  // --- losing the quorum

  /** The survivors start a new chat instead. */
  mayContinue(): boolean {
    return false;
  }

  awaitedByMember(): AwaitedMembers {
    const { unreachable } = this.#context.roster;
    return { names: unreachable.map(({ name }) => name), reason: "unreachable" };
  }

  recordRemoval(): boolean {
    return false;
  }

  // --- two groups with one name

  get announcedMembers(): readonly Member[] {
    return this.#membership.members;
  }

  replyRecipients(announcer: Member): readonly Member[] {
    return [announcer];
  }

  resolveSplitBrain(ownView: View, other: RivalGroup, _message: ViewMessage, now: Millis): void {
    if (isSmaller(ownView, other)) this.#membership.switchGroup(other.members, now);
  }

  // --- leaving

  mayDiscoverOthers(now: Millis): boolean {
    return this.#options.kind === "open" && this.#membership.members.length === 1 &&
      now - this.#startedAt < DISCOVERY_TIMEOUT_MS;
  }
}
