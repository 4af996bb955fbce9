/**
 * What the rest of the stack must know about each delivery order. Code asks for a trait, and never
 * compares an order with a name.
 *
 * The checkers have their own table of what each order promises, so that one bug can't change
 * both a protocol and its check.
 */

import { type Order, ORDERS } from "./process.ts";

export interface OrderTraits {
  /** Whether messages are acknowledged and retransmitted. View changes require it. */
  readonly isReliable: boolean;
  /** Whether all members deliver the same sequence. */
  readonly isTotal: boolean;
  /**
   * Who has a message before anyone delivers it, if members may fail. With `all`, a view's cut is
   * what every survivor has. Otherwise it is what any survivor has, so members retain segments.
   */
  readonly heldBy: "sender" | "half" | "all";
  /** Whether segments carry the timestamps of a Lamport clock. */
  readonly hasClock: boolean;
  /** Whether each sender's `order` segments carry its vector clock. */
  readonly hasVectorClock: boolean;
  /** Whether one member assigns the positions of all messages, in its `order` segments. */
  readonly hasSequencer: boolean;
}

export const ORDER_TRAITS: Readonly<Record<Order, OrderTraits>> = {
  none: {
    isReliable: false,
    isTotal: false,
    heldBy: "sender",
    hasClock: false,
    hasVectorClock: false,
    hasSequencer: false,
  },
  fifo: {
    isReliable: true,
    isTotal: false,
    heldBy: "sender",
    hasClock: false,
    hasVectorClock: false,
    hasSequencer: false,
  },
  causal: {
    isReliable: true,
    isTotal: false,
    heldBy: "sender",
    hasClock: false,
    hasVectorClock: true,
    hasSequencer: false,
  },
  lamport: {
    isReliable: true,
    isTotal: true,
    heldBy: "all",
    hasClock: true,
    hasVectorClock: false,
    hasSequencer: false,
  },
  sequencer: {
    isReliable: true,
    isTotal: true,
    heldBy: "half",
    hasClock: false,
    hasVectorClock: false,
    hasSequencer: true,
  },
};

export const TOTAL_ORDERS: readonly Order[] = ORDERS.filter((order) => ORDER_TRAITS[order].isTotal);

/** The order of durable groups, whose log relies on all members having each delivered message. */
export const DURABLE_ORDER: Order = "lamport";

/** Whether a name is one of mpcomm's orders. Logs and reports may have any name. */
export function isOrder(name: unknown): name is Order {
  return ORDERS.some((order) => order === name);
}

/** Returns the traits of the order that a log or report names; undefined if it isn't mpcomm's. */
export function findOrderTraits(name: string): OrderTraits | undefined {
  return isOrder(name) ? ORDER_TRAITS[name] : undefined;
}
