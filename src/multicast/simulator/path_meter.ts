/**
 * How fast flows get through a path, over time.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";

/** Bytes are counted for each of these spans. */
const SPAN_MS: Millis = 10;

/** What a datagram was good for: it brought something, had come before, or would only have made up for
 * others. */
export type Use = "new" | "repeated" | "spare";

/** Counts what arrives of a flow. */
export class FlowMeter {
  /** What came for the first time, for each span since the start. */
  readonly spans: number[] = [];
  /** All that came. */
  bytes = 0;
  /** What had come before. */
  repeatedBytes = 0;

  /** Something arrives. */
  add(now: Millis, bytes: number, use: Use = "new"): void {
    this.bytes += bytes;
    if (use === "repeated") this.repeatedBytes += bytes;
    const span = Math.floor(now / SPAN_MS);
    while (this.spans.length <= span) this.spans.push(0);
    if (use === "new") this.spans[span]! += bytes;
  }
}

/** How much of some flows arrived in a second, without what had come before. */
export function rateOf(flows: readonly FlowMeter[], from: Millis, to: Millis): number {
  let bytes = 0;
  const first = Math.round(from / SPAN_MS);
  const end = Math.round(to / SPAN_MS);
  for (const { spans } of flows) {
    for (let span = first; span < end; span++) bytes += spans[span] ?? 0;
  }
  return bytes / (end - first) / SPAN_MS * 1000;
}
