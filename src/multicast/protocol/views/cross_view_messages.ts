/**
 * The message state that a process carries from one view to the next: its unsettled messages, its
 * counts of the other members' messages, and the group's state. A message is settled once the other
 * members are sure to deliver it, even if its sender fails.
 *
 * Messages that weren't delivered in one view are multicast again in the next. The application sees
 * each message only once.
 */

import { assert } from "../../../base/assert.ts";
import type { Millis } from "../../../base/process.ts";
import { sum } from "../../../base/sum.ts";
import { SendQueue } from "../send_queue.ts";
import type { GroupState } from "./transfer_encoding.ts";
import type { View } from "./view.ts";
import type { ViewOutbox, ViewProcess, ViewStart } from "./view_process.ts";
import type { ViewSyncOutbox } from "./view_sync_outbox.ts";

/** Message counts over all views, by sender ID. */
class MessageCounts {
  /** The number of messages that the group delivered before the current view. */
  deliveredCounts: ReadonlyMap<number, number> = new Map();
  readonly #receivedCounts = new Map<number, number>();
  /**
   * The number of messages that this process had delivered when it was excluded. These counts may
   * stay above the group's counts across several exclusions.
   */
  readonly #aheadCounts = new Map<number, number>();

  /** The sum of `deliveredCounts`. */
  deliveredTotal = 0;
  /** The totals of the earlier views' `GroupProcess` counters. */
  retransmittedCount = 0;
  stopMarkerMismatches = 0;

  /** Returns the number of messages received from each member of the view, by position. */
  receivedByPosition({ members }: View): number[] {
    return members.map(({ id }) => this.#receivedCounts.get(id) ?? 0);
  }

  /** Whether this process already delivered the message before it was excluded. */
  isDuplicate(sender: number, seq: number): boolean {
    return this.#aheadCounts.size > 0 && seq <= (this.#aheadCounts.get(sender) ?? 0);
  }

  /** Adds the counts of a view that has ended. */
  addEndedView(
    { view: { members }, process, hasState, deliveredCounts, receivedCounts }: ViewProcess,
  ): void {
    this.retransmittedCount += process.retransmittedCount;
    this.stopMarkerMismatches += process.stopMarkerMismatches;
    const updatedCounts = new Map(this.deliveredCounts);
    for (const [p, { id }] of members.entries()) {
      if (hasState) updatedCounts.set(id, deliveredCounts[p]!);
      this.#receivedCounts.set(id, receivedCounts[p]!);
    }
    this.setDelivered({ deliveredCounts: updatedCounts });
  }

  /** Records that this process has been excluded. */
  onExcluded(): void {
    this.markAlreadyDelivered(this.deliveredCounts);
  }

  /** The delivery counts of the senders for which this process is ahead of the group. */
  get aheadCounts(): ReadonlyMap<number, number> {
    return new Map(
      [...this.#aheadCounts].filter(([id, count]) => count > (this.deliveredCounts.get(id) ?? 0)),
    );
  }

  /**
   * Records that the application already has these messages, even if the group hasn't delivered
   * them yet.
   */
  markAlreadyDelivered(counts: ReadonlyMap<number, number>): void {
    for (const [id, count] of counts) {
      this.#aheadCounts.set(id, Math.max(count, this.#aheadCounts.get(id) ?? 0));
    }
  }

  setDelivered({ deliveredCounts }: Pick<GroupState, "deliveredCounts">): void {
    this.deliveredCounts = deliveredCounts;
    this.deliveredTotal = sum(deliveredCounts.values());
  }
}

const EMPTY_STATE = new Uint8Array(0);

export class CrossViewMessages {
  readonly #application: ViewSyncOutbox;
  readonly #queue = new SendQueue();
  /**
   * The sequence number of this process's latest multicast that was reported to the application.
   */
  #reportedSeq = 0;
  /**
   * This process's logical clock in earlier views. It may be ahead of the other members' clocks.
   */
  #logicalTime = 0;
  #roundTripMs: Millis = 0;
  #frozenAt: Millis = -Infinity;
  #backoffMs: Millis = 0;
  #lastContactAt: Millis = -Infinity;

  readonly counts = new MessageCounts();
  /** Receives a view's output, and passes it on to the application without duplicates. */
  readonly outbox: Pick<ViewOutbox, "onMulticast" | "onReceive" | "deliver">;
  /** Whether `ViewSyncGroup.stop` has been called. */
  isStopping = false;

  constructor(application: ViewSyncOutbox) {
    this.#application = application;
    this.outbox = {
      onMulticast: (seq, time, sizeBytes) => {
        if (seq <= this.#reportedSeq) return;
        this.#reportedSeq = seq;
        application.onMulticast(seq, time, sizeBytes);
      },
      onReceive: (sender, seq, time) => application.onReceive(sender, seq, time),
      deliver: (sender, seq, time, payload, stamp) => {
        if (!this.counts.isDuplicate(sender, seq)) {
          application.deliver(sender, seq, time, payload, stamp);
        }
      },
    };
  }

  get multicastCount(): number {
    return this.#queue.count;
  }

  /**
   * Whether the other members have received, or are sure to receive, all of this process's
   * messages.
   */
  get areAllSettled(): boolean {
    return this.#queue.unsettledCount === 0;
  }

  /** Whether a new message can be multicast in this view. Messages from earlier views go first. */
  hasRoom({ isOpen, process }: ViewProcess): boolean {
    return !this.isStopping && isOpen && this.#queue.waitingCount === 0 && process.isWritable;
  }

  /**
   * Whether a message or the stop marker is waiting to be multicast, and the view has room for it.
   */
  canSendPending({ isOpen, process }: ViewProcess): boolean {
    if (!isOpen) return false;
    if (this.#queue.waitingCount > 0) return process.isWritable;
    return this.isStopping && process.state === "running" && process.freeSlots > 0;
  }

  /**
   * Multicasts the messages that weren't delivered in the previous view, and then the stop marker.
   */
  sendPending(viewProcess: ViewProcess, now: Millis): void {
    while (this.canSendPending(viewProcess)) {
      if (this.#queue.waitingCount > 0) viewProcess.process.multicast(this.#queue.take(), now);
      else viewProcess.process.stop(now);
    }
  }

  /**
   * Multicasts a new message and returns its number.
   *
   * @throws {RangeError} In the same cases as `GroupProcess.multicast`.
   */
  multicast(payload: Uint8Array, { process }: ViewProcess, now: Millis): number {
    const seq = this.#queue.push(payload);
    try {
      process.multicast(this.#queue.take(), now);
    } catch (error) {
      this.#queue.dropRejected();
      throw error;
    }
    return seq;
  }

  /** Marks this process's first `count` messages as settled. */
  settle(count: number): void {
    assert(count <= this.#queue.count, "a view settles only messages that were multicast");
    this.#queue.settle(count);
  }

  /**
   * Returns the group's state at the end of the previous view.
   *
   * @param includesApplicationState Whether a joiner needs the application's state.
   */
  captureState(includesApplicationState: boolean): GroupState {
    const applicationState = includesApplicationState ? this.#application.saveState() : EMPTY_STATE;
    return {
      deliveredCounts: this.counts.deliveredCounts,
      aheadCounts: this.counts.aheadCounts,
      applicationState,
    };
  }

  /**
   * Returns the initial state of a new view, and queues all unsettled messages to be multicast
   * again.
   */
  startView(view: View, time: number, state: GroupState | null): ViewStart {
    this.#queue.rewind();
    return {
      time: Math.max(time, this.#logicalTime),
      state,
      receivedCounts: this.counts.receivedByPosition(view),
      roundTripMs: this.#roundTripMs,
      frozenAt: this.#frozenAt,
      backoffMs: this.#backoffMs,
      lastContactAt: this.#lastContactAt,
    };
  }

  /**
   * Applies a transferred state. The group may have delivered messages while this process was
   * absent, including messages that this process had sent.
   */
  restore(state: GroupState, selfId: number): void {
    this.counts.setDelivered(state);
    if (state.aheadCounts !== undefined) this.counts.markAlreadyDelivered(state.aheadCounts);
    this.#queue.settle(state.deliveredCounts.get(selfId) ?? 0);
    this.#application.restoreState(state.applicationState);
  }

  /** Keeps the counts, the clock and the measurements of a view that has ended. */
  endView(endedView: ViewProcess): void {
    this.counts.addEndedView(endedView);
    this.#logicalTime = Math.max(this.#logicalTime, endedView.process.time);
    this.#roundTripMs = endedView.roundTripBoundMs || this.#roundTripMs;
    this.#frozenAt = endedView.frozenAt;
    this.#backoffMs = endedView.nextBackoffMs;
    this.#lastContactAt = endedView.lastContactAt;
  }
}
