/**
 * The dissemination queue of SWIM (sections 3.2 and 4.1). Membership updates are piggybacked on
 * every message that a node sends. Each is transmitted a limited number of times, and the least
 * transmitted go first.
 *
 * An epidemic among n members needs about log2 n transmissions from each informed node. Half of the
 * transmissions are replies to a node that already has the update, so an update is urgent for twice
 * that many. A few more make up for lost messages.
 */

import type { Millis } from "../../base/process.ts";
import { GOSSIP_COVERAGE_POINTS } from "./coverage.ts";
import type { MemberRecord, NodeName } from "./messages.ts";

/** The maximum number of updates per message. */
export const MAX_UPDATES_PER_MESSAGE = 8;

/**
 * The maximum number of queued updates. When very many arrive together, a full state sync is
 * quicker, and later updates must not wait behind them.
 */
export const MAX_QUEUED = 128;

/**
 * Multiples of `epidemicRounds`: for how many transmissions an update is urgent, and how many it
 * gets in all.
 */
const URGENT_FACTOR = 2;
const RETRANSMIT_FACTOR = 3;

/**
 * Returns how often each member must transmit an update to reach this many members: ceil(log2(n +
 * 1)).
 */
export function epidemicRounds(memberCount: number): number {
  return 32 - Math.clz32(memberCount); // The bit length; `Math.log2` may differ between engines.
}

interface Update {
  readonly record: MemberRecord;
  /** The update stays queued until then, however often it has been transmitted. */
  readonly keepUntil: Millis;
}

/** The updates to disseminate, at most one per node. */
export class UpdateQueue {
  readonly #minLifetimeMs: Millis;
  readonly #maxQueued: number;
  /** How often each update has been transmitted. */
  readonly #transmits = new Map<NodeName, number>();
  /** The updates, indexed by transmission count; oldest first within each count. */
  readonly #byTransmits: Map<NodeName, Update>[] = [];
  /** Records for the next message only. They go first, and aren't counted. */
  #nextMessageRecords: MemberRecord[] = [];

  /**
   * @param minLifetimeMs The minimum time for which an update stays queued. Otherwise a burst could
   * use up its transmissions before it reaches a node that only gets updates in replies.
   */
  constructor(minLifetimeMs: Millis, maxQueued = MAX_QUEUED) {
    this.#minLifetimeMs = minLifetimeMs;
    this.#maxQueued = maxQueued;
  }

  get size(): number {
    return this.#transmits.size;
  }

  /** Queues an update, replacing any older one about the same node. */
  add(record: MemberRecord, now: Millis): void {
    this.#remove(record.name);
    if (this.#transmits.size >= this.#maxQueued) this.#dropMostTransmitted();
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
    return this.#byTransmits.some((updates, transmits) =>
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
    const limit = RETRANSMIT_FACTOR * epidemicRounds(memberCount);
    for (const update of this.#leastTransmitted(MAX_UPDATES_PER_MESSAGE - records.length)) {
      records.push(update.record);
      const transmits = this.#remove(update.record.name) + 1;
      if (transmits < limit || now < update.keepUntil) {
        this.#put(update, Math.min(transmits, limit));
      }
    }
    return records;
  }

  #leastTransmitted(count: number): Update[] {
    const updates: Update[] = [];
    for (const group of this.#byTransmits) {
      for (const update of group.values()) {
        if (updates.length >= count) return updates;
        updates.push(update);
      }
    }
    return updates;
  }

  #dropMostTransmitted(): void {
    for (const name of this.#byTransmits.findLast((group) => group.size > 0)?.keys() ?? []) {
      GOSSIP_COVERAGE_POINTS.updateDropped.hit();
      this.#remove(name);
      return;
    }
  }

  #put(update: Update, transmits: number): void {
    const { name } = update.record;
    while (this.#byTransmits.length <= transmits) this.#byTransmits.push(new Map());
    this.#byTransmits[transmits]!.set(name, update);
    this.#transmits.set(name, transmits);
  }

  /** Removes an update, and returns its transmission count. */
  #remove(name: NodeName): number {
    const transmits = this.#transmits.get(name) ?? 0;
    this.#transmits.delete(name);
    this.#byTransmits[transmits]?.delete(name);
    return transmits;
  }
}
