/** Coverage points that simulation campaigns of ordered multicast must reach. */

import { Landmark } from "../../core/protocol/landmark.ts";
import type { Order } from "../../core/protocol/process.ts";

/** Points in the transport, which all orders use. */
export const LINK_LANDMARKS = {
  // Loss recovery.
  askedFirst: new Landmark("a receiver requested missing segments"),
  askedAgain: new Landmark("a receiver repeated a request, because the repair was lost too"),
  askedInVain: new Landmark("a requested segment had only been reordered"),
  repairedTwice: new Landmark("a retransmission was followed by a second copy"),
  gapsLeftOver: new Landmark("more gaps were open than fit into one request"),
  resentUnasked: new Landmark("a sender retransmitted after a timeout"),
  slowestResend: new Landmark("the retransmission timeout reached its maximum"),
  probed: new Landmark("a process probed for an acknowledgement that it needed"),
  recoveredPace: new Landmark(
    "an acknowledgement arrived after many timeouts, and reset the backoff",
  ),
  // Round-trip estimation.
  estimateRestarted: new Landmark("a round trip was so short that the estimate was reset"),
  estimateDoubted: new Landmark(
    "an acknowledgement was so late that the round trip was measured again",
  ),
  // Congestion control.
  windowShrunk: new Landmark("a loss made the window smaller"),
  windowGrew: new Landmark("the window grew beyond its share"),
  // The handshake.
  helloRepeated: new Landmark("a hello was repeated"),
  dataAsHello: new Landmark("data came from a process whose hello was lost"),
} as const satisfies Readonly<Record<string, Landmark>>;

/** Limits of a receiver's buffers. */
export const ROOM_LANDMARKS = {
  beyondAhead: new Landmark("a segment was too far ahead to be buffered"),
  noRoom: new Landmark("a receiver's buffer was full, and the sender had to wait"),
  resumed: new Landmark("a full receiver resumed"),
} as const satisfies Readonly<Record<string, Landmark>>;

/** Points in the individual orders. */
export const ORDER_LANDMARKS = {
  causal: {
    clockSplit: new Landmark("a vector clock took several segments"),
    waitedForCause: new Landmark("a message waited for a causal predecessor"),
  },
  sequencer: {
    waitedForMessage: new Landmark("a position from the sequencer arrived before its message"),
  },
  lamport: {
    waitedForStability: new Landmark("the next message waited until it was stable"),
  },
  none: {
    forgotten: new Landmark("a message arrived so late that it was dropped as a duplicate"),
    gaveWay: new Landmark("an incomplete message was evicted by later ones"),
  },
  fifo: {},
} as const satisfies Readonly<Record<string, Readonly<Record<string, Landmark>>>>;

/**
 * Returns the points that a campaign of this order must reach. With `none`, only stop markers use
 * the reliable transport, and in FIFO order nothing is held back.
 */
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
