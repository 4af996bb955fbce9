/**
 * Chooses the address at which to reach another process of a named group.
 *
 * The members files at different sites may list different addresses, so each process uses its own
 * file. Processes that the file doesn't list are reached at their advertised addresses. The source
 * addresses of datagrams override the file in three cases:
 *
 * - If a joiner sends from exactly the address that it advertises, it has moved to that address,
 *   and the file is stale.
 * - If a member doesn't reply to a joiner at its listed address, the joiner also tries the member's
 *   advertised address. A reply from there means that the member hasn't moved to the listed address
 *   yet.
 * - If a host name is stale (it resolves to the previous incarnation) or doesn't resolve, replies
 *   are also sent to the source address. This shows a joiner that the group exists but can't reach
 *   it yet, and lets two groups that formed separately discover each other.
 */

import type { Address } from "../../../base/address.ts";
import { hasSameAddress, isIpAddress, type Member, type View } from "../views/view.ts";
import { isForwarded, type ViewMessage } from "../views/view_messages.ts";
import type { Contact } from "./named_group_events.ts";

/**
 * The maximum number of source addresses remembered for processes outside the view. The oldest are
 * dropped.
 */
const MAX_SOURCES = 100;

/**
 * After this many join requests without a reply (about a second), the requests are also sent to the
 * member's advertised address.
 */
const MAX_UNANSWERED_JOINS = 6;

/** The source of a process's latest join request or group announcement. */
interface Source {
  readonly address: Address;
  readonly isJoiner: boolean;
  /** Whether this is the address that the process advertises and has bound itself. */
  readonly isAdvertised: boolean;
}

export class MemberRoutes {
  readonly #listedAddresses: ReadonlyMap<string, Address>;
  /** By process ID, oldest first. */
  readonly #sources = new Map<number, Source>();

  /** The number of join requests that each member has left unanswered, by ID. */
  readonly #unansweredCounts = new Map<number, number>();

  /** @param listedContacts The entries of the members file; empty with a manager. */
  constructor(listedContacts: readonly Contact[]) {
    this.#listedAddresses = new Map(listedContacts.map((contact) => [contact.name, contact]));
  }

  addressOf(member: Member): Address {
    const listedAddress = this.#listedAddresses.get(member.name);
    return listedAddress === undefined || this.#sources.get(member.id)?.isAdvertised
      ? member
      : listedAddress;
  }

  /** Records the source address of a message. */
  recordSource(
    { group, from, view: viewNumber, body }: ViewMessage,
    address: Address,
    view: View | null,
  ): void {
    const isJoiner = body.type === "join";
    const isAnnouncement = body.type === "inside";
    const isReplyFromAdvertised = isAnnouncement && hasSameAddress(address, from) &&
      (this.#unansweredCounts.get(from.id) ?? 0) > MAX_UNANSWERED_JOINS;
    const isFromOtherGroup = view !== null && group !== view.group;
    const mayNeedAnswer = isAnnouncement && (viewNumber === 0 || isFromOtherGroup);
    if (!isJoiner && !isReplyFromAdvertised && !mayNeedAnswer) return;
    const isAdvertised = isJoiner
      ? hasSameAddress(address, from) && !isForwarded(from, body.heard)
      : isReplyFromAdvertised || (this.#sources.get(from.id)?.isAdvertised ?? false);
    this.#sources.delete(from.id);
    this.#sources.set(from.id, { address, isJoiner, isAdvertised });
    const nonMemberIds = [...this.#sources.keys()].filter((id) => !isInView(id, view));
    for (const id of nonMemberIds.slice(0, -MAX_SOURCES)) this.#sources.delete(id);
  }

  /**
   * Returns a copy of the message to send to a second address of its receiver, or null if none is
   * needed.
   */
  extraCopy(
    message: ViewMessage,
    to: Member,
    view: View | null,
  ): { readonly message: ViewMessage; readonly address: Address } | null {
    if (message.body.type === "join") {
      const { heard: responderIds } = message.body;
      return this.#countJoinAndCheckLimit(to, responderIds) ? { message, address: to } : null;
    }
    const source = this.#sources.get(to.id);
    const { type } = message.body;
    // A process with another members file is answered with `settings`.
    if ((type !== "inside" && type !== "settings") || source === undefined) return null;
    if (isIpAddress(this.addressOf(to).host) || isInView(to.id, view)) return null;
    // A message with view 0 doesn't count as a reply, so a joiner isn't admitted while frames can't
    // reach it.
    return {
      message: source.isJoiner && type === "inside" ? { ...message, view: 0 } : message,
      address: source.address,
    };
  }

  /**
   * Counts a join request, and returns whether too many requests to the member's listed address
   * have gone without a reply.
   */
  #countJoinAndCheckLimit(member: Member, responderIds: readonly number[]): boolean {
    if (responderIds.includes(member.id) || hasSameAddress(this.addressOf(member), member)) {
      this.#unansweredCounts.delete(member.id);
      return false;
    }
    if (this.#unansweredCounts.size > MAX_SOURCES) this.#unansweredCounts.clear();
    const count = (this.#unansweredCounts.get(member.id) ?? 0) + 1;
    this.#unansweredCounts.set(member.id, count);
    return count > MAX_UNANSWERED_JOINS;
  }
}

function isInView(id: number, view: View | null): boolean {
  return view?.members.some((member) => member.id === id) ?? false;
}
