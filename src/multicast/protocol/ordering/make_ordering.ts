/** Maps the name of a delivery order to its implementation. */

import type { Order } from "../../../base/process.ts";
import { CausalOrdering } from "./causal.ts";
import { FifoOrdering } from "./fifo.ts";
import { LamportOrdering } from "./lamport.ts";
import type { Ordering, OrderingContext } from "./ordering.ts";
import { SequencerOrdering } from "./sequencer.ts";

export function makeOrdering(order: Order, context: OrderingContext): Ordering {
  switch (order) {
    case "none": // Best-effort multicast sends its stop markers reliably, in FIFO order.
    case "fifo":
      return new FifoOrdering(context);
    case "causal":
      return new CausalOrdering(context);
    case "lamport":
      return new LamportOrdering(context);
    case "sequencer":
      return new SequencerOrdering(context, context.placement!);
  }
}
