/**
 * What a process takes along from one view to the next: its own messages, what it knows of the
 * others', and the group's state.
 *
 * What a view hasn't delivered is multicast again in the next one. The application hears of each
 * message only once.
 *
 * @module
 */

import { sum } from "../../../core/protocol/sum.ts";
import type { Millis } from "../../../core/protocol/process.ts";
import { SendQueue } from "../send_queue.ts";
import type { LastingOutbox } from "./lasting_outbox.ts";
import type { GroupState } from "./transfer_parts.ts";
import type { View } from "./view.ts";
import type { ViewOutbox, ViewProcess, ViewStart } from "./view_process.ts";

/** One process's counts, by the others' `id`. */
class MessageCounts {
  /** Delivered before the current view, by the group. */
  delivered: ReadonlyMap<number, number> = new Map();
  readonly #received = new Map<number, number>();
  /** Delivered here when the others went on without this process: perhaps more than there, even when
   * it is left out again. */
  readonly #ahead = new Map<number, number>();

  /** How many messages of all processes were delivered before the current view. */
  deliveredInAll = 0;
  /** What earlier views counted, as in a `GroupProcess`. */
  retransmitted = 0;
  inconsistencies = 0;

  /** How many have come of each member of a view, by position. */
  receivedOf({ members }: View): number[] {
    return members.map(({ id }) => this.#received.get(id) ?? 0);
  }

  /** Whether this process has delivered a message although the group hadn't yet. */
  isRepeated(sender: number, seq: number): boolean {
    return this.#ahead.size > 0 && seq <= (this.#ahead.get(sender) ?? 0);
  }

  /** Adds what happened in a view. */
  add(
    { view: { members }, process, hasState, deliveredCounts, receivedCounts }: ViewProcess,
  ): void {
    this.retransmitted += process.retransmitted;
    this.inconsistencies += process.inconsistencies;
    const delivered = new Map(this.delivered);
    for (const [p, { id }] of members.entries()) {
      if (hasState) delivered.set(id, deliveredCounts[p]!);
      this.#received.set(id, receivedCounts[p]!);
    }
    this.take({ delivered });
  }

  /** The others go on without this process. */
  leave(): void {
    this.skip(this.delivered);
  }

  /** The counts that are higher here than in the group. */
  get ahead(): ReadonlyMap<number, number> {
    return new Map([...this.#ahead].filter(([id, count]) => count > (this.delivered.get(id) ?? 0)));
  }

  /** The application has this many messages of each process, whatever the group has delivered. */
  skip(counts: ReadonlyMap<number, number>): void {
    for (const [id, count] of counts) {
      this.#ahead.set(id, Math.max(count, this.#ahead.get(id) ?? 0));
    }
  }

  /** This process knows what the group had delivered. */
  take({ delivered }: Pick<GroupState, "delivered">): void {
    this.delivered = delivered;
    this.deliveredInAll = sum(delivered.values());
  }
}

const NOTHING = new Uint8Array(0);

/** One process's messages, in whatever view. */
export class LastingMessages {
  readonly #application: LastingOutbox;
  readonly #queue = new SendQueue();
  /** The latest own message that was reported to the application as multicast. */
  #reportedSeq = 0;
  /** This process's logical clock in earlier views, which may have been ahead of the others'. */
  #time = 0;
  #roundTripMs: Millis = 0;
  #contactAt: Millis = -Infinity;

  /** What earlier views came to. */
  readonly counts = new MessageCounts();
  /** Takes what happens in a view, and tells the application what is new to it. */
  readonly outbox: Pick<ViewOutbox, "multicasted" | "received" | "deliver">;
  /** Whether this process multicasts nothing more. */
  isStopping = false;

  constructor(application: LastingOutbox) {
    this.#application = application;
    this.outbox = {
      multicasted: (seq, time, sizeBytes) => {
        if (seq <= this.#reportedSeq) return;
        this.#reportedSeq = seq;
        application.multicasted(seq, time, sizeBytes);
      },
      received: (sender, seq, time) => application.received(sender, seq, time),
      deliver: (sender, seq, time, payload) => {
        if (!this.counts.isRepeated(sender, seq)) application.deliver(sender, seq, time, payload);
      },
    };
  }

  /** How many messages this process has multicast. */
  get multicastCount(): number {
    return this.#queue.count;
  }

  /** Whether the others have, or will have, all of them. */
  get areSettled(): boolean {
    return this.#queue.unsettledCount === 0;
  }

  /** Whether there is room for a new one in this view. Those of earlier views come first. */
  haveRoom({ isOpen, process }: ViewProcess): boolean {
    return !this.isStopping && isOpen && this.#queue.waitingCount === 0 && process.writable;
  }

  /** Whether there is something to multicast again in this view, and room for it. */
  areBehind({ isOpen, process }: ViewProcess): boolean {
    if (!isOpen) return false;
    if (this.#queue.waitingCount > 0) return process.writable;
    return this.isStopping && process.state === "running" && process.room > 0;
  }

  /** Multicasts again what the last view didn't deliver, and then the stop marker. */
  catchUp(current: ViewProcess, now: Millis): void {
    while (this.areBehind(current)) {
      if (this.#queue.waitingCount > 0) current.process.multicast(this.#queue.take(), now);
      else current.process.stop(now);
    }
  }

  /** Multicasts a new one and returns its number.
   *
   * @throws {RangeError} As `GroupProcess.multicast`. */
  multicast(payload: Uint8Array, { process }: ViewProcess, now: Millis): number {
    const number = this.#queue.push(payload);
    try {
      process.multicast(this.#queue.take(), now);
    } catch (error) {
      this.#queue.dropRejected();
      throw error;
    }
    return number;
  }

  /** The first `count` of this process's messages are settled. */
  settle(count: number): void {
    this.#queue.settle(count);
  }

  /** The group's state after the last view.
   *
   * @param isWanted Whether somebody needs the application's part of it. */
  state(isWanted: boolean): GroupState {
    const application = isWanted ? this.#application.save() : NOTHING;
    return { delivered: this.counts.delivered, ahead: this.counts.ahead, application };
  }

  /** A view begins, without any of the messages that aren't settled. */
  begin(view: View, time: number, state: GroupState | null): ViewStart {
    this.#queue.rewind();
    return {
      time: Math.max(time, this.#time),
      state,
      received: this.counts.receivedOf(view),
      roundTripMs: this.#roundTripMs,
      contactAt: this.#contactAt,
    };
  }

  /** Replaces the state of process `self`: the others may have delivered messages without it, its own
   * among them. */
  restore(state: GroupState, self: number): void {
    this.counts.take(state);
    if (state.ahead !== undefined) this.counts.skip(state.ahead);
    this.#queue.settle(state.delivered.get(self) ?? 0);
    this.#application.restore(state.application);
  }

  /** Keeps what this process knows from a view that it leaves. */
  keep(ended: ViewProcess): void {
    this.counts.add(ended);
    this.#time = Math.max(this.#time, ended.process.time);
    this.#roundTripMs = ended.roundTripMs || this.#roundTripMs;
    this.#contactAt = ended.contactAt;
  }
}
