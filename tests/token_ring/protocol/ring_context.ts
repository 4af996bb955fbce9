/** Builds the context for testing a part of a node on its own. */

import { Random } from "../../../src/base/random.ts";
import type { TokenRingOutbox } from "../../../src/token_ring/protocol/outbox.ts";
import {
  computeRingTiming,
  RING_RULES,
  type RingContext,
} from "../../../src/token_ring/protocol/ring_options.ts";

/** Returns the context of node 0 of three at its first start. Its outputs are ignored. */
export function ringContext(leaseMs: number, fields: Partial<RingContext> = {}): RingContext {
  return {
    self: 0,
    size: 3,
    incarnation: 1,
    next: null,
    leaseMs,
    idleHoldMs: 100,
    vote: { epoch: 0, candidate: 0 },
    isQuarantined: false,
    outbox: new Proxy({}, { get: () => () => {} }) as TokenRingOutbox,
    random: new Random(1),
    rules: RING_RULES,
    timing: computeRingTiming(leaseMs),
    ...fields,
  };
}
