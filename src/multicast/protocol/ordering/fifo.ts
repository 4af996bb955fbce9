/**
 * FIFO order, which the reliable transport already provides. The order `none` uses it for stop
 * markers.
 *
 * ```text
 * to multicast m:   send m to all on FIFO links; deliver m
 * on receipt of m:  deliver m
 * ```
 */

import type { ProcessId } from "../../../base/process.ts";
import type { Ordering, OrderingContext } from "./ordering.ts";

export class FifoOrdering implements Ordering {
  readonly #context: OrderingContext;

  readonly time = NaN;
  readonly isUniform = false;
  readonly isWritable = true;
  readonly freeSlots = Infinity;

  constructor(context: OrderingContext) {
    this.#context = context;
  }

  multicast(kind: number, payload: Uint8Array): void {
    const { self, transport, sink } = this.#context;
    transport.multicast(0, kind, payload);
    sink.deliverSegment(self, kind, payload);
  }

  hasRoom(): boolean {
    return true; // Nothing is ever held back.
  }

  accept(sender: ProcessId, _seq: number, _time: number, kind: number, payload: Uint8Array): void {
    this.#context.sink.deliverSegment(sender, kind, payload);
  }

  advance(): void {
    // Segments are delivered as soon as they are accepted.
  }

  flush(): void {
    // Nothing is held back, so nothing is left to flush.
  }

  listHeld(): never[] {
    return [];
  }

  collectAwaited(): void {
    // No process can block a delivery.
  }
}
