/**
 * Lamport's order as a durable group uses it. Two changes let a member order a message as soon as it
 * arrives, so that a commit takes one round trip:
 *
 * - A message needn't be stable. The members' `stored` acknowledgements prove more.
 * - A receiver's clock skips ahead, as an idle server skips its turns in Mencius (Mao et al. 2008).
 *   The sender's next timestamps are then below every clock that the others have announced.
 *
 * The first message after another member's still waits for the clocks. docs/durable-safety.md has the
 * argument for both changes.
 */

import type { ProcessId } from "../../../base/process.ts";
import { LamportOrdering } from "../../../multicast/protocol/ordering/lamport.ts";
import { LamportClock } from "../../../multicast/protocol/ordering/logical_clocks.ts";
import type { OrderingContext } from "../../../multicast/protocol/ordering/ordering.ts";

/**
 * How far a clock skips past a received timestamp. A sender may have this many segments in flight
 * that are ordered on arrival.
 *
 * Trade-off: with more, a view change may have to copy more entries that only their sender has.
 */
export const CLOCK_SKIP = 256;

class SkippingClock extends LamportClock {
  override merge(time: number): number {
    return super.merge(time + CLOCK_SKIP);
  }
}

export class DurableOrdering extends LamportOrdering {
  readonly #needsStability: () => boolean;

  /** @param needsStability Whether this member now relies on the transport's acknowledgements. */
  constructor(context: OrderingContext, needsStability: () => boolean) {
    super(context, { clock: new SkippingClock(context.initialTime) });
    this.#needsStability = needsStability;
  }

  protected override isHeadStable(p: ProcessId): boolean {
    return !this.#needsStability() || super.isHeadStable(p);
  }
}
