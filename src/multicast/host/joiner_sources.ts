/**
 * The addresses from which joiners' datagrams come.
 *
 * A host name in a members file may lead to a joiner's predecessor, or to nobody, while the joiner runs
 * elsewhere. Answers that go to the source of its requests still tell it why it waits.
 *
 * @module
 */

import { isIP } from "../../core/host/resolve.ts";
import type { Address } from "../../core/protocol/address.ts";
import type { Member, View } from "../protocol/views/view.ts";
import type { ViewMessage } from "../protocol/views/view_messages.ts";

/** How many joiners are remembered: the latest. */
const MAX_JOINERS = 100;

/** What one process has seen. */
export class JoinerSources {
  readonly #byId = new Map<number, Address>();

  /** Takes in a message and its datagram's source. */
  note({ from, news }: ViewMessage, source: Deno.NetAddr): void {
    if (news.type !== "join") return;
    this.#byId.delete(from.id);
    this.#byId.set(from.id, { host: source.hostname, port: source.port });
    if (this.#byId.size > MAX_JOINERS) this.#byId.delete(this.#byId.keys().next().value!);
  }

  /** Where to send a copy of a message for `to`, which goes to `usual`; undefined for nowhere. */
  copyTo(to: Member, usual: Address, message: ViewMessage, view: View | null): Address | undefined {
    if (message.news.type !== "inside" || isIP(usual.host) !== 0) return undefined;
    return view?.members.some(({ id }) => id === to.id) ? undefined : this.#byId.get(to.id);
  }
}
