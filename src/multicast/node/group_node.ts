/**
 * The entry point of the multicast library: one member of a view-synchronous group, without I/O.
 * Datagrams and time go in, and datagrams come out.
 *
 * - commands: `create` or `join` once, then `multicast`, and finally `leave`;
 * - input: `receive`;
 * - output: call `poll` after any of these and at `deadline`, and send what it returns. The network
 *   may lose, duplicate and reorder datagrams.
 *
 * ARCHITECTURE.md has an example. The node copies all bytes, so the caller owns what it passes and
 * gets. The hosts avoid those copies by using {@linkcode ViewSyncGroup} directly.
 */

import { findOrderTraits } from "../../base/order_traits.ts";
import type { Millis, Order } from "../../base/process.ts";
import { type Member, positionOf } from "../protocol/views/view.ts";
import { type ViewSyncEvent, ViewSyncGroup } from "../protocol/views/view_sync_group.ts";
import { GroupNetwork } from "../wire/group_network.ts";
import { decodeViewMessage, encodeViewMessage } from "../wire/view_messages.ts";

export type { Member, ViewSyncEvent };

/** The replicated state. Its methods run inside the node's, and must not call the node or throw. */
export interface Application {
  deliver(payload: Uint8Array, senderId: number): void;
  /** Returns the state after all deliveries so far, for a joiner. */
  saveState(): Uint8Array;
  /** Replaces the state, when this node has joined or rejoined. */
  restoreState(state: Uint8Array): void;
  /** Reports views, exclusion and the loss of the quorum, in order with the deliveries. */
  onEvent?(event: ViewSyncEvent): void;
}

export interface GroupNodeOptions {
  /**
   * A reliable order, the same for all members.
   *
   * @default {"lamport"}
   */
  readonly order?: Order;
  /**
   * How long a member may be silent before a majority excludes it.
   *
   * @default {1000}
   */
  readonly failureTimeoutMs?: Millis;
}

export interface Datagram {
  readonly to: Member;
  readonly bytes: Uint8Array;
}

export class GroupNode {
  readonly #group: ViewSyncGroup;
  readonly #network: GroupNetwork;
  readonly #outgoing: Datagram[] = [];
  #hasStarted = false;
  #isBusy = false;

  /** @throws {RangeError} if an option is invalid. */
  constructor(self: Member, application: Application, options: GroupNodeOptions = {}) {
    const { order = "lamport", failureTimeoutMs = 1000 } = options;
    if (!findOrderTraits(order)?.isReliable) {
      throw new RangeError(`The order ${order} has no views`);
    }
    if (!(failureTimeoutMs > 0)) throw new RangeError("The failure timeout must be positive");
    const network = this.#network = new GroupNetwork({
      order,
      send: (to, bytes) => this.#outgoing.push({ to, bytes: new Uint8Array(bytes) }),
    });
    const { fragmentBytes } = network;
    this.#group = new ViewSyncGroup(self, { order, failureTimeoutMs, fragmentBytes }, {
      open: (...channel) => network.open(...channel),
      close: (channelId) => network.close(channelId),
      sendViewMessage: (to, message) => network.sendViewMessage(to, message),
      // These two are for hosts that keep a journal.
      onMulticast: () => {},
      onReceive: () => {},
      deliver: (sender, _seq, _time, payload) =>
        application.deliver(new Uint8Array(payload), sender),
      saveState: () => new Uint8Array(application.saveState()),
      restoreState: (state) => application.restoreState(new Uint8Array(state)),
      onEvent: (event) => application.onEvent?.(event),
    });
  }

  /** When to call `poll` next. It may be in the past. */
  get deadline(): Millis {
    return this.#outgoing.length > 0 ? -Infinity : this.#group.deadline;
  }

  /** Whether `leave` is complete, so that the node can be dropped. */
  get hasLeft(): boolean {
    return this.#group.hasLeft && this.#outgoing.length === 0;
  }

  /**
   * Starts a group. All initial members pass the same number and the same list.
   *
   * @param groupNumber From 1 to 2^48 - 1. It tells this group from earlier ones at its addresses.
   * @throws {RangeError} if the number or a member is invalid, or this node isn't in the list.
   */
  create(groupNumber: number, members: readonly Member[], now: Millis): void {
    if (groupNumber === 0) throw new RangeError("The group number must be positive");
    if (positionOf(this.#group.self, members) === -1) {
      throw new RangeError("The initial members must include this node");
    }
    this.#start(groupNumber, members);
    this.#run(() => this.#group.create(groupNumber, [...members], now));
  }

  /**
   * Asks these members to admit this node. A restarted process must have a new ID.
   *
   * @throws {RangeError} if there is no contact other than this node, or one is invalid.
   */
  join(contacts: readonly Member[]): void {
    if (contacts.every(({ id }) => id === this.#group.self.id)) {
      throw new RangeError("The contacts must include another node");
    }
    this.#start(0, contacts);
    this.#group.join(contacts);
  }

  /**
   * Multicasts a message. Returns false, and sends nothing, while this node has no view or no room;
   * try again after a later `poll`. After `leave`, it always returns false.
   *
   * @throws {RangeError} if the payload is too large.
   */
  multicast(payload: Uint8Array, now: Millis): boolean {
    return this.#run(() => {
      if (!this.#group.isWritable) return false;
      this.#group.multicast(new Uint8Array(payload), now);
      return true;
    });
  }

  /** Leaves the group, once the other members have all of this node's messages. */
  leave(): void {
    this.#run(() => this.#group.leave());
  }

  /** Handles a datagram. A malformed one is dropped, and so are all before `create` or `join`. */
  receive(bytes: Uint8Array, now: Millis): void {
    if (!this.#hasStarted) return;
    this.#run(() => this.#network.receive(new Uint8Array(bytes), this.#group, now));
  }

  /** Does the work that is due, and returns the datagrams to send. */
  poll(now: Millis): Datagram[] {
    this.#run(() => this.#group.tick(now));
    return this.#outgoing.splice(0);
  }

  #start(group: number, members: readonly Member[]): void {
    if (this.#hasStarted) throw new TypeError("The node has already created or joined a group");
    if (this.#group.hasLeft) throw new TypeError("The node has left");
    // The other members would silently drop every message with a value that they can't decode.
    try {
      const from = this.#group.self;
      decodeViewMessage(
        encodeViewMessage({ group, view: 1, from, body: { type: "inside", members } }),
      );
    } catch (cause) {
      throw new RangeError(`Invalid group or member: ${(cause as Error).message}`, { cause });
    }
    this.#hasStarted = true;
  }

  /** Runs a step of the protocol, which isn't reentrant. */
  #run<T>(step: () => T): T {
    if (this.#isBusy) throw new TypeError("The application must not call the node from a callback");
    this.#isBusy = true;
    try {
      return step();
    } finally {
      this.#isBusy = false;
    }
  }
}
