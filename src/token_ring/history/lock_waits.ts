/**
 * Measures how long each request waited for the lock, and counts the token hops and the grants
 * during the wait, which account for most of that time.
 */

import type { Millis } from "../../base/process.ts";
import type { LockGranted, LockRequested, RingEvent } from "./ring_history.ts";

interface RunningTotals {
  /** How long the lock was in use. */
  readonly inUseMs: Millis;
  readonly hops: number;
  readonly grants: number;
}

/** A granted request, with the totals accumulated while it waited. */
export interface LockWait extends RunningTotals {
  readonly asked: LockRequested;
  readonly granted: LockGranted;
  /** How long the request waited while the lock was free. */
  readonly idleMs: Millis;
}

/** Yields the waits that started at `since` or later, in the order of their grants. */
export function* lockWaits(events: readonly RingEvent[], since: Millis): Generator<LockWait> {
  const pendingRequests = new Map<
    number,
    { readonly asked: LockRequested; readonly totalsAtRequest: RunningTotals }
  >();
  const activeGrants = new Set<number>();
  let inUseSince = 0;
  let inUseMs = 0;
  let hops = 0;
  let grants = 0;
  const inUseMsAt = (now: Millis) => inUseMs + (activeGrants.size > 0 ? now - inUseSince : 0);
  for (const event of events) {
    switch (event.event) {
      case "asked":
        if (event.at < since) break;
        pendingRequests.set(event.request, {
          asked: event,
          totalsAtRequest: { inUseMs: inUseMsAt(event.at), hops, grants },
        });
        break;
      case "arrived":
        hops++;
        break;
      case "withdrawn":
        pendingRequests.delete(event.request);
        break;
      case "granted": {
        const wait = pendingRequests.get(event.request);
        if (wait !== undefined) {
          const { asked, totalsAtRequest } = wait;
          const inUseDuringWaitMs = inUseMsAt(event.at) - totalsAtRequest.inUseMs;
          yield {
            asked,
            granted: event,
            inUseMs: inUseDuringWaitMs,
            hops: hops - totalsAtRequest.hops,
            grants: grants - totalsAtRequest.grants,
            idleMs: event.at - asked.at - inUseDuringWaitMs,
          };
          pendingRequests.delete(event.request);
        }
        grants++;
        if (activeGrants.size === 0) inUseSince = event.at;
        activeGrants.add(event.request);
        break;
      }
      case "ended":
        if (!activeGrants.delete(event.request) || activeGrants.size > 0) break;
        inUseMs += event.at - inUseSince;
    }
  }
}
