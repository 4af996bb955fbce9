/** Measures how view changes delayed deliveries. */

import type { Millis } from "../base/process.ts";
import { DELIVER, type Journal } from "./journal.ts";

/** A delivery within this time of the arrival counts as immediate. */
const IMMEDIATE_MS: Millis = 1;

/** The delays that one view change caused at one process. */
export interface ViewWait {
  /**
   * The number of messages that arrived before the view was installed, but were delivered only
   * after the view change had blocked the process.
   */
  readonly waiting: number;
  /**
   * The longest wait among them, measured from the arrival or from the previous view, whichever is
   * later.
   */
  readonly longestMs: Millis;
}

/** Returns the delays for each view in a journal. */
export function measureViewWaits(journal: Journal): ViewWait[] {
  const { views } = journal;
  const waits = views.map(() => ({ waiting: 0, longestMs: 0 }));
  const { kind, sender, seq, at } = journal.columns();
  const arrivals = new Map<number, number>();
  for (let event = 0; event < kind.length; event++) {
    const message = sender[event]! * 2 ** 32 + seq[event]!;
    if (kind[event] !== DELIVER) {
      if (!arrivals.has(message)) arrivals.set(message, event);
      continue;
    }
    const arrival = arrivals.get(message);
    arrivals.delete(message);
    // A message that was delivered on arrival didn't wait.
    if (arrival === undefined || !(at[event]! - at[arrival]! >= IMMEDIATE_MS)) continue;
    for (let view = views.length - 1; view >= 0 && views[view]!.after > arrival; view--) {
      if (views[view]!.since > at[event]!) continue;
      waits[view]!.waiting++;
      // Time before the previous view is attributed to that view.
      const since = Math.max(at[arrival]!, views[view - 1]?.at ?? -Infinity);
      waits[view]!.longestMs = Math.max(waits[view]!.longestMs, views[view]!.at - since);
    }
  }
  return waits;
}
