/** The log that the disks of one group share, and its views, as the steps so far show them. */

import type { DiskImage, DurableView } from "../../history/durable_steps.ts";
import type { MessageNumber } from "../../history/member_history.ts";
import { type Entry, firstWrittenIndex, viewOfEntry } from "./observed_disk.ts";
import { ObservedView } from "./observed_view.ts";

export class ObservedLog {
  /** The entries that are committed, or that are below the cut of a view. */
  readonly #history: Entry[];

  /** By number. */
  readonly views = new Map<number, ObservedView>();
  /** The view that a bootstrap, a recovery or a restore has created. */
  readonly firstView: DurableView;
  latest: ObservedView;
  /** All members of some view have synced the log up to here, before any of them promised. */
  committedIndex: number;
  /** All members of some view have acknowledged the log up to here, or a program has got it. */
  acknowledgedIndex = 0;
  /** Whether a disk has gone back in time beyond the protocol's assumptions. */
  hasRollback = false;
  /** Whether that has led to a second history, of which the invariants say nothing. */
  isForked = false;

  /** @param messages Those in the founder's snapshot and log. */
  constructor(view: DurableView, founder: DiskImage, messages: readonly MessageNumber[]) {
    this.#history = messages.slice(0, view.baseIndex)
      .map((message, i) => ({ message, view: viewOfEntry(founder, i + 1) }));
    this.firstView = view;
    this.latest = this.views.getOrInsert(view.number, new ObservedView(view));
    this.committedIndex = founder.state?.snapshot?.index ?? 0;
  }

  /** Returns the entry at this index, if it is final. */
  finalEntry(index: number): Entry | undefined {
    return this.#history[index - 1];
  }

  /** Extends the order of each view by the entries that no disk has synced before. */
  recordEntries(image: DiskImage): void {
    const firstIndex = firstWrittenIndex(image);
    for (const [i, message] of image.written.entries()) {
      const observed = this.views.get(viewOfEntry(image, firstIndex + i));
      if (observed === undefined) continue;
      const { order, view: { baseIndex } } = observed;
      if (firstIndex + i === baseIndex + order.length + 1) order.push(message);
    }
  }

  addView(view: DurableView): void {
    this.#makeFinal(this.latest, view.baseIndex);
    this.latest = this.views.getOrInsert(view.number, new ObservedView(view));
  }

  commit(observed: ObservedView, index: number): void {
    observed.isRunning = true;
    this.committedIndex = Math.max(this.committedIndex, index);
    this.#makeFinal(observed, index);
  }

  #makeFinal(observed: ObservedView, lastIndex: number): void {
    while (this.#history.length < lastIndex) {
      const message = observed.messageAt(this.#history.length + 1);
      if (message === undefined) return; // The checks of this step report the gap.
      this.#history.push({ message, view: observed.view.number });
    }
  }
}
