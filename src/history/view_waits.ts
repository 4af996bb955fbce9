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
  readonly delayedCount: number;
  /**
   * The longest wait among those messages, measured from the message's arrival or from the previous
   * view, whichever is later.
   */
  readonly longestMs: Millis;
}

/** Returns the delays for each view in a journal. */
export function measureViewWaits(journal: Journal): ViewWait[] {
  const { views } = journal;
  const waits = views.map(() => ({ delayedCount: 0, longestMs: 0 }));
  const { kind, sender, seq, at } = journal.columns();
  const arrivalIndexByMessage = new Map<number, number>();
  for (let eventIndex = 0; eventIndex < kind.length; eventIndex++) {
    const messageKey = sender[eventIndex]! * 2 ** 32 + seq[eventIndex]!;
    if (kind[eventIndex] !== DELIVER) {
      if (!arrivalIndexByMessage.has(messageKey)) arrivalIndexByMessage.set(messageKey, eventIndex);
      continue;
    }
    const arrivalIndex = arrivalIndexByMessage.get(messageKey);
    arrivalIndexByMessage.delete(messageKey);
    // A message that was delivered on arrival didn't wait.
    if (arrivalIndex === undefined || !(at[eventIndex]! - at[arrivalIndex]! >= IMMEDIATE_MS)) {
      continue;
    }
    for (
      let viewIndex = views.length - 1;
      viewIndex >= 0 && views[viewIndex]!.after > arrivalIndex;
      viewIndex--
    ) {
      if (views[viewIndex]!.since > at[eventIndex]!) continue;
      waits[viewIndex]!.delayedCount++;
      // Time before the previous view is attributed to that view.
      const waitStart = Math.max(at[arrivalIndex]!, views[viewIndex - 1]?.at ?? -Infinity);
      waits[viewIndex]!.longestMs = Math.max(
        waits[viewIndex]!.longestMs,
        views[viewIndex]!.at - waitStart,
      );
    }
  }
  return waits;
}
