/**
 * What simulated campaigns of ordered multicast must come to.
 *
 * @module
 */

import { Landmark } from "../../core/protocol/landmark.ts";
import type { Order } from "../../core/protocol/process.ts";

/** Places in the links, which all orders use. */
export const LINK_LANDMARKS = {
  // Recovery.
  askedFirst: new Landmark("a receiver asked for what it missed"),
  askedAgain: new Landmark("it asked again, because the repair was lost too"),
  askedInVain: new Landmark("what it asked for had only been overtaken"),
  repairedTwice: new Landmark("a retransmission was followed by a second copy"),
  gapsLeftOver: new Landmark("more was missing than fits into one request"),
  resentUnasked: new Landmark("a sender got no answer and sent again"),
  slowestResend: new Landmark("the pauses between attempts to send were at their longest"),
  probed: new Landmark("a process asked for news that it needed"),
  recoveredPace: new Landmark("after many attempts an answer came, and pauses were short again"),
  // Estimates.
  estimateRestarted: new Landmark("an answer was so fast that the estimate began anew"),
  estimateDoubted: new Landmark(
    "an acknowledgement was so late that the round trip was measured again",
  ),
  // Windows.
  windowShrunk: new Landmark("a loss made the window smaller"),
  windowGrew: new Landmark("the window grew beyond its share"),
  // The handshake.
  helloRepeated: new Landmark("a hello was repeated"),
  dataAsHello: new Landmark("data came from a process whose hello was lost"),
} as const satisfies Readonly<Record<string, Landmark>>;

/** Limits of what a receiver keeps. */
export const ROOM_LANDMARKS = {
  beyondAhead: new Landmark("a segment came too early to be kept"),
  noRoom: new Landmark("a receiver had no room, and the sender had to wait"),
  resumed: new Landmark("there was room again"),
} as const satisfies Readonly<Record<string, Landmark>>;

/** Places in single orders. */
export const ORDER_LANDMARKS = {
  causal: {
    clockSplit: new Landmark("a vector clock took several segments"),
    waitedForCause: new Landmark("a message waited for what it depends on"),
  },
  sequencer: {
    waitedForMessage: new Landmark("a place in the order came before its message"),
  },
  lamport: {
    waitedForStability: new Landmark("the next message waited until all had it"),
  },
  none: {
    forgotten: new Landmark("a message came so late that it was taken for a duplicate"),
    gaveWay: new Landmark("an unfinished message gave way to later ones"),
  },
  fifo: {},
} as const satisfies Readonly<Record<string, Readonly<Record<string, Landmark>>>>;

/** What campaigns of this order must come to. Without an order, only stop markers use the links, and
 * in FIFO order nothing is held back. */
export function landmarksOf(order: Order): Landmark[] {
  const { windowShrunk, ...always } = LINK_LANDMARKS;
  return [
    ...Object.values(always),
    ...(order === "none" ? [] : [windowShrunk, ROOM_LANDMARKS.beyondAhead]),
    ...(order === "none" || order === "fifo"
      ? []
      : [ROOM_LANDMARKS.noRoom, ROOM_LANDMARKS.resumed]),
    ...Object.values(ORDER_LANDMARKS[order]),
  ];
}
