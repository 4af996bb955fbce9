/** The steps of scripted scenes. Every datagram takes a millisecond, and only the script drops any. */

import assert from "node:assert/strict";
import type { Order } from "../../../../src/base/process.ts";
import type { ViewMessageBody } from "../../../../src/multicast/protocol/views/view_messages.ts";
import { type Peer, World } from "./members_world.ts";

/** Selects datagrams. A field that is left out matches all. */
interface Pattern {
  readonly from?: Peer;
  readonly to?: Peer;
  readonly type?: ViewMessageBody["type"] | "frame";
  readonly view?: number;
}

export class Scene extends World {
  #dropped: Pattern[] = [];
  #separated: Peer[] = [];
  readonly #sent: Pattern[] = [];

  /** Starts an idle group. */
  constructor(size: number, order: Order, { failureTimeoutMs = 1000, limits = {} } = {}) {
    super(order, failureTimeoutMs);
    this.limits = limits;
    this.delayOf = () => 1;
    this.filter = (from, to, message) => {
      const datagram: Pattern = {
        from,
        to,
        type: message?.body.type ?? "frame",
        view: message?.view,
      };
      this.#sent.push(datagram);
      return this.#separated.includes(from) === this.#separated.includes(to) &&
        !this.#dropped.some((pattern) => matches(datagram, pattern));
    };
    const members = Array.from({ length: size }, () => this.add().self);
    for (const { group } of this.peers) group.create(77, members, 0);
    this.runFor(50);
  }

  /** From now on, drops these datagrams and no others. */
  drop(...patterns: Pattern[]): void {
    this.#dropped = patterns;
  }

  /** From now on, these peers reach only each other. */
  separate(...peers: Peer[]): void {
    this.#separated = peers;
  }

  heal(): void {
    this.drop();
    this.separate();
  }

  /** Multicasts a peer's next message, and gives it time to arrive. */
  multicast({ id, group }: Peer): void {
    group.multicast(new TextEncoder().encode(`${id}:${group.multicastCount + 1}`), this.now);
    this.runFor(5);
  }

  /** Counts the matching datagrams so far, including the dropped ones. */
  countSent(pattern: Pattern): number {
    return this.#sent.filter((datagram) => matches(datagram, pattern)).length;
  }

  waitUntil(condition: () => boolean, limitMs = 10_000): void {
    assert.ok(this.runUntil(condition, limitMs), `not within ${limitMs} ms: ${condition}`);
  }

  waitUntilSent(pattern: Pattern): void {
    this.waitUntil(() => this.countSent(pattern) > 0);
  }

  /** Runs until exactly these peers are ready in a common view. */
  waitForView(...peers: Peer[]): void {
    const ids = peers.map(({ id }) => id).toSorted().join();
    this.waitUntil(() =>
      peers.every(({ members, group }) =>
        group.isWritable && members.toSorted().join() === ids &&
        group.view!.number === peers[0].group.view!.number
      )
    );
  }
}

function matches(datagram: Pattern, pattern: Pattern): boolean {
  return Object.entries(pattern).every(([field, value]) => datagram[field] === value);
}
