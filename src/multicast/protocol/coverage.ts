/** Coverage points that simulation campaigns of ordered multicast must reach. */

import { CoveragePoint } from "../../base/coverage.ts";
import { ORDER_TRAITS } from "../../base/order_traits.ts";
import type { Order } from "../../base/process.ts";

/** Points in the transport, which all orders use. */
export const TRANSPORT_COVERAGE = {
  // Loss recovery.
  nackSent: new CoveragePoint("a receiver requested missing segments"),
  nackRepeated: new CoveragePoint("a receiver repeated a request, because the repair was lost too"),
  nackSpurious: new CoveragePoint("a requested segment had only been reordered"),
  repairedTwice: new CoveragePoint("a retransmission was followed by a second copy"),
  gapLimitExceeded: new CoveragePoint("more gaps were open than fit into one request"),
  resentOnTimeout: new CoveragePoint("a sender retransmitted after a timeout"),
  maxTimeoutReached: new CoveragePoint("the retransmission timeout reached its maximum"),
  probed: new CoveragePoint("a process probed for an acknowledgement that it needed"),
  backoffReset: new CoveragePoint(
    "an acknowledgement arrived after many timeouts, and reset the backoff",
  ),
  // Round-trip estimation.
  estimateRestarted: new CoveragePoint("a round trip was so short that the estimate was reset"),
  estimateRemeasured: new CoveragePoint(
    "an acknowledgement was so late that the round trip was measured again",
  ),
  // Congestion control.
  windowShrunk: new CoveragePoint("a loss made the window smaller"),
  windowGrew: new CoveragePoint("the window grew beyond its share of the receive buffer"),
  // The handshake.
  helloRepeated: new CoveragePoint("a hello was repeated"),
  dataAsHello: new CoveragePoint("data arrived from a process whose hello was lost"),
} as const satisfies Readonly<Record<string, CoveragePoint>>;

/** Points in the choice between UDP and TCP, which only runs with a backlog reach. */
export const CARRIER_COVERAGE = {
  tcpChosen: new CoveragePoint("a backlog went through TCP"),
  tcpFailed: new CoveragePoint("a connection was refused or reset, and UDP carried the backlog"),
  tcpTooSlow: new CoveragePoint("a slow or stalled connection gave way to UDP"),
  rewound: new CoveragePoint("segments that had gone through TCP were sent again by UDP"),
} as const satisfies Readonly<Record<string, CoveragePoint>>;

/** Points in taking turns, which only large groups with a backlog reach. */
export const TURN_COVERAGE = {
  taken: new CoveragePoint("a sender took a turn"),
  tooSlow: new CoveragePoint("a burst was so slow that its sender stopped taking turns"),
  tooLate: new CoveragePoint("a sender gave up waiting for its turn"),
} as const satisfies Readonly<Record<string, CoveragePoint>>;

/** Points in forward error correction, which only runs with long and lossy links reach. */
export const FEC_COVERAGE = {
  paritySent: new CoveragePoint("a sender added a parity datagram"),
  recovered: new CoveragePoint("a missing datagram was reconstructed from parities"),
} as const satisfies Readonly<Record<string, CoveragePoint>>;

/** Points at which a receiver's buffers reach their limits. */
export const BUFFER_COVERAGE = {
  reorderLimitExceeded: new CoveragePoint("a segment was too far ahead to be buffered"),
  bufferFull: new CoveragePoint("a receiver's buffer was full, and the sender had to wait"),
  resumed: new CoveragePoint("a full receiver resumed"),
} as const satisfies Readonly<Record<string, CoveragePoint>>;

/** Points that are specific to one order. */
export const ORDER_COVERAGE = {
  causal: {
    clockSplit: new CoveragePoint("a vector clock took several segments"),
    waitedForPredecessor: new CoveragePoint("a message waited for a causal predecessor"),
  },
  sequencer: {
    waitedForMessage: new CoveragePoint("a position from the sequencer arrived before its message"),
  },
  lamport: {
    waitedForStability: new CoveragePoint("the next message waited until it was stable"),
  },
  none: {
    tooOld: new CoveragePoint("a message arrived so late that it was dropped as a duplicate"),
    evicted: new CoveragePoint("an incomplete message was evicted by later ones"),
  },
} as const satisfies Readonly<Record<string, Readonly<Record<string, CoveragePoint>>>>;

/**
 * Returns the points that a campaign of this order must reach. With `none`, only stop markers use
 * the reliable transport, and in FIFO order nothing is held back.
 */
export function requiredCoverage(order: Order): CoveragePoint[] {
  const { windowShrunk, ...commonPoints } = TRANSPORT_COVERAGE;
  const { isReliable, isTotal, hasClock, hasVectorClock, hasSequencer } = ORDER_TRAITS[order];
  return [
    ...Object.values(commonPoints),
    ...(isReliable
      ? [windowShrunk, BUFFER_COVERAGE.reorderLimitExceeded]
      : Object.values(ORDER_COVERAGE.none)),
    ...(isTotal || hasVectorClock ? [BUFFER_COVERAGE.bufferFull, BUFFER_COVERAGE.resumed] : []),
    ...(hasVectorClock ? Object.values(ORDER_COVERAGE.causal) : []),
    ...(hasClock ? Object.values(ORDER_COVERAGE.lamport) : []),
    ...(hasSequencer ? Object.values(ORDER_COVERAGE.sequencer) : []),
  ];
}
