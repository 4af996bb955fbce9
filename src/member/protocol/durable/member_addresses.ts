/**
 * Where to send to the other members of a durable group.
 *
 * The members file says where a name is, since sites may reach a machine at different addresses. A
 * process that sends from exactly the address that it advertises has moved there, though. That never
 * holds for a host name or behind NAT, so such a member is found only through the file.
 */

import { type Address, unmapHost } from "../../../base/address.ts";
import type { Contact } from "../../../multicast/protocol/discovery/named_group_events.ts";
import { hasSameAddress, type Member } from "../../../multicast/protocol/views/view.ts";
import type { DurableMessage } from "./messages.ts";
import type { Roster } from "./roster.ts";

/** The number of processes whose verified addresses are remembered. */
const MAX_VERIFIED_PROCESSES = 256;

export class MemberAddresses {
  readonly #listed: ReadonlyMap<string, Address>;
  /** The IDs of the processes that send from the address that they advertise, oldest first. */
  readonly #verifiedIds = new Set<number>();

  /** @param contacts The members file. */
  constructor(contacts: readonly Contact[]) {
    this.#listed = new Map(contacts.map(({ name, host, port }) => [name, { host, port }]));
  }

  /** Must be called with each message and its source, before the group receives it. */
  observe(message: DurableMessage, source: Address): void {
    if (message.type !== "heartbeat") return;
    const { from } = message;
    if (!hasSameAddress(from, { host: unmapHost(source.host), port: source.port })) return;
    this.#verifiedIds.delete(from.id);
    this.#verifiedIds.add(from.id);
    if (this.#verifiedIds.size > MAX_VERIFIED_PROCESSES) {
      this.#verifiedIds.delete(this.#verifiedIds.values().next().value!);
    }
  }

  /** Returns the address for datagrams and connections to a process. */
  addressOf(member: Member): Address {
    return this.#verifiedIds.has(member.id) ? member : this.#listed.get(member.name) ?? member;
  }

  /** Returns where each name in the file or the roster is sought while none of its processes is heard. */
  listContacts(roster: Roster): Contact[] {
    const addresses = new Map(this.#listed);
    for (const entry of roster) addresses.getOrInsert(entry.name, entry);
    return Array.from(addresses, ([name, { host, port }]) => ({ name, host, port }));
  }
}
