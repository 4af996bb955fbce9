/**
 * Measures how long each request waited for the lock, and the hops and grants that explain most of
 * the wait.
 */

import type { Millis } from "../../base/process.ts";
import type { LockAsked, LockGranted, RingEvent } from "./ring_history.ts";

/** Running totals. */
interface Progress {
  /** How long the lock had been in use. */
  readonly inUseMs: Millis;
  readonly hops: number;
  readonly grants: number;
}

/** A granted request, with the totals during its wait. */
export interface LockWait extends Progress {
  readonly asked: LockAsked;
  readonly granted: LockGranted;
  /** How long it waited while the lock was free. */
  readonly idleMs: Millis;
}

/** Yields the waits that started at `since` or later, in the order of their grants. */
export function* lockWaits(events: readonly RingEvent[], since: Millis): Generator<LockWait> {
  const waiting = new Map<number, { readonly asked: LockAsked; readonly before: Progress }>();
  const uses = new Set<number>();
  let usedSince = 0;
  let inUseMs = 0;
  let hops = 0;
  let grants = 0;
  const used = (now: Millis) => inUseMs + (uses.size > 0 ? now - usedSince : 0);
  for (const event of events) {
    switch (event.event) {
      case "asked":
        if (event.at < since) break;
        waiting.set(event.request, {
          asked: event,
          before: { inUseMs: used(event.at), hops, grants },
        });
        break;
      case "arrived":
        hops++;
        break;
      case "withdrawn":
        waiting.delete(event.request);
        break;
      case "granted": {
        const wait = waiting.get(event.request);
        if (wait !== undefined) {
          const { asked, before } = wait;
          const usedMs = used(event.at) - before.inUseMs;
          yield {
            asked,
            granted: event,
            inUseMs: usedMs,
            hops: hops - before.hops,
            grants: grants - before.grants,
            idleMs: event.at - asked.at - usedMs,
          };
          waiting.delete(event.request);
        }
        grants++;
        if (uses.size === 0) usedSince = event.at;
        uses.add(event.request);
        break;
      }
      case "ended":
        if (!uses.delete(event.request) || uses.size > 0) break;
        inUseMs += event.at - usedSince;
    }
  }
}
