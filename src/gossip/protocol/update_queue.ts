/**
 * The dissemination queue of SWIM (sections 3.2 and 4.1). Membership updates are piggybacked on
 * every message that a node sends. Each update is transmitted a limited number of times, and the
 * least transmitted updates go first.
 *
 * An epidemic among n members needs about log2 n transmissions from each informed node. Half of the
 * transmissions are replies to a node that already has the update, so an update is urgent for twice
 * that many transmissions. A few more make up for lost messages.
 */

import type { Millis } from "../../base/process.ts";
import { GOSSIP_COVERAGE_POINTS } from "./coverage.ts";
import type { MemberRecord, NodeName } from "./messages.ts";

/** The maximum number of updates per message. */
export const MAX_UPDATES_PER_MESSAGE = 8;

/**
 * The maximum number of queued updates. When a large burst arrives, a full state sync is quicker,
 * and later updates must not wait behind the burst.
 */
export const MAX_QUEUED = 128;

/**
 * Multiples of `epidemicRounds`: the number of transmissions for which an update is urgent, and its
 * total number of transmissions.
 */
const URGENT_FACTOR = 2;
const RETRANSMIT_FACTOR = 3;

/**
 * Returns how many times each member must transmit an update for it to reach all members:
 * `ceil(log2(memberCount + 1))`.
 */
export function epidemicRounds(memberCount: number): number {
  return 32 - Math.clz32(memberCount); // The bit length; `Math.log2` may differ between engines.
}

interface Update {
  readonly record: MemberRecord;
  /** The update stays queued until this time, regardless of its transmission count. */
  readonly keepUntil: Millis;
}

/** The updates to disseminate, at most one per node. */
export class UpdateQueue {
  readonly #minLifetimeMs: Millis;
  readonly #maxQueued: number;
  /** How many times each update has been transmitted. */
  readonly #transmitCounts = new Map<NodeName, number>();
  /** The updates, indexed by transmission count; oldest first within each count. */
  readonly #updatesByTransmitCount: Map<NodeName, Update>[] = [];
  /**
   * Records for the next message only. They precede the updates, and their transmissions aren't
   * counted.
   */
  #nextMessageRecords: MemberRecord[] = [];

  /**
   * @param minLifetimeMs The minimum time for which an update stays queued. Without this minimum, a
   * burst of messages could use up the update's transmissions before the update reaches a node that
   * only gets updates in replies.
   */
  constructor(minLifetimeMs: Millis, maxQueued = MAX_QUEUED) {
    this.#minLifetimeMs = minLifetimeMs;
    this.#maxQueued = maxQueued;
  }

  get size(): number {
    return this.#transmitCounts.size;
  }

  /** Queues an update, replacing any older one about the same node. */
  add(record: MemberRecord, now: Millis): void {
    this.#remove(record.name);
    if (this.#transmitCounts.size >= this.#maxQueued) this.#dropMostTransmitted();
    this.#put({ record, keepUntil: now + this.#minLifetimeMs }, 0);
  }

  /** Adds a record to the next message only, because it concerns that message's receiver. */
  addToNextMessage(record: MemberRecord): void {
    if (this.#nextMessageRecords.length < MAX_UPDATES_PER_MESSAGE) {
      this.#nextMessageRecords.push(record);
    }
  }

  /** Returns whether any update has been transmitted too few times for a network of this size. */
  isUrgent(memberCount: number): boolean {
    const urgentTransmits = URGENT_FACTOR * epidemicRounds(memberCount);
    return this.#updatesByTransmitCount.some((updates, transmits) =>
      transmits < urgentTransmits && updates.size > 0
    );
  }

  /**
   * Returns the updates for one message, and counts the transmission. Drops updates that have been
   * transmitted often enough for a network of this size.
   */
  take(memberCount: number, now: Millis): MemberRecord[] {
    const records = this.#nextMessageRecords;
    this.#nextMessageRecords = [];
    const maxTransmits = RETRANSMIT_FACTOR * epidemicRounds(memberCount);
    for (const update of this.#leastTransmitted(MAX_UPDATES_PER_MESSAGE - records.length)) {
      records.push(update.record);
      const transmits = this.#remove(update.record.name) + 1;
      if (transmits < maxTransmits || now < update.keepUntil) {
        this.#put(update, Math.min(transmits, maxTransmits));
      }
    }
    return records;
  }

  #leastTransmitted(count: number): Update[] {
    const updates: Update[] = [];
    for (const group of this.#updatesByTransmitCount) {
      for (const update of group.values()) {
        if (updates.length >= count) return updates;
        updates.push(update);
      }
    }
    return updates;
  }

  #dropMostTransmitted(): void {
    for (
      const name of this.#updatesByTransmitCount.findLast((group) => group.size > 0)?.keys() ?? []
    ) {
      GOSSIP_COVERAGE_POINTS.updateDropped.hit();
      this.#remove(name);
      return;
    }
  }

  #put(update: Update, transmits: number): void {
    const { name } = update.record;
    while (this.#updatesByTransmitCount.length <= transmits) {
      this.#updatesByTransmitCount.push(new Map());
    }
    this.#updatesByTransmitCount[transmits]!.set(name, update);
    this.#transmitCounts.set(name, transmits);
  }

  /** Removes an update, and returns its transmission count. */
  #remove(name: NodeName): number {
    const transmits = this.#transmitCounts.get(name) ?? 0;
    this.#transmitCounts.delete(name);
    this.#updatesByTransmitCount[transmits]?.delete(name);
    return transmits;
  }
}
