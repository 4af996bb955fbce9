/**
 * The failure detector for the other rings that a node waits for.
 *
 * Their nodes answer each of this node's queries with their list. A ring is gone once none of them
 * has answered for a lease: by then its last holder has lost the lock. The detector counts queries
 * instead of measuring silence, so a pause of this node doesn't end the wait.
 *
 * A ring can have a quorum without the machines that this node's file lists. So its other machines
 * are queried too.
 */

import type { Millis } from "../../base/process.ts";
import type { MachineId, MachineList } from "./messages.ts";

export const QUERY_INTERVAL_MS: Millis = 250;

/** Allows for lost answers, and for a lease that was renewed after the last answer. */
const EXTRA_QUERIES = 4;

/**
 * A list from the network may name any address, so its machines get only this many queries for each
 * answer. The queries are spread over the wait.
 */
const MAX_QUERIES_PER_ANSWER = 16;

/** A ring with another list, as one of its nodes has described it. */
export interface OtherRing {
  readonly sender: MachineId;
  readonly list: MachineList;
  readonly leaseMs: Millis;
  /** Whether the sender is known to have a quorum, so that its ring may be granting the lock. */
  readonly hasQuorum: boolean;
}

interface Answer {
  readonly list: MachineList;
  readonly hasHadQuorum: boolean;
  /** After this many queries without another answer, the sender is gone. */
  readonly queryLimit: number;
  queryCount: number;
}

export class OtherRings {
  readonly #ownLeaseMs: Millis;
  /** The latest answer of each sender. */
  readonly #answers = new Map<MachineId, Answer>();

  constructor(ownLeaseMs: Millis) {
    this.#ownLeaseMs = ownLeaseMs;
  }

  get lists(): MachineList[] {
    return Array.from(this.#answers.values(), ({ list }) => list);
  }

  get senders(): MachineId[] {
    return [...this.#answers.keys()];
  }

  includes(list: MachineList): boolean {
    return this.lists.some((other) => haveSameMachines(other, list));
  }

  record({ sender, list, leaseMs, hasQuorum }: OtherRing): void {
    const last = this.#answers.get(sender);
    const waitMs = Math.max(leaseMs, this.#ownLeaseMs);
    // The sender's previous process may have had a longer lease.
    const queriesLeft = last === undefined ? 0 : last.queryLimit - last.queryCount;
    const hadQuorum = last !== undefined && last.hasHadQuorum && haveSameMachines(last.list, list);
    this.#answers.set(sender, {
      list,
      hasHadQuorum: hasQuorum || hadQuorum,
      queryLimit: Math.max(queriesLeft, Math.ceil(waitMs / QUERY_INTERVAL_MS) + EXTRA_QUERIES),
      queryCount: 0,
    });
  }

  /** Forgets senders that have switched to this node's list. Returns their former lists. */
  forget(senders: readonly MachineId[]): MachineList[] {
    const answers = senders.flatMap((sender) => this.#answers.get(sender) ?? []);
    for (const sender of senders) this.#answers.delete(sender);
    return answers.map(({ list }) => list);
  }

  clear(): void {
    this.#answers.clear();
  }

  /** Forgets the senders that are gone. Returns whether there were any. */
  expire(): boolean {
    const { size } = this.#answers;
    for (const [sender, { queryCount, queryLimit }] of this.#answers) {
      if (queryCount >= queryLimit) this.#answers.delete(sender);
    }
    return this.#answers.size < size;
  }

  /** Counts a query to this node's own list. Returns the other rings' machines to query as well. */
  countQuery(): Set<MachineId> {
    const machines = new Set<MachineId>();
    for (const answer of this.#answers.values()) {
      const stride = Math.ceil(answer.queryLimit / MAX_QUERIES_PER_ANSWER);
      const isDue = answer.queryCount % stride === 0;
      answer.queryCount++;
      if (!isDue || !answer.hasHadQuorum) continue;
      for (const machine of answer.list) machines.add(machine);
    }
    return machines;
  }
}

export function haveSameMachines(a: MachineList, b: MachineList): boolean {
  return a.length === b.length && a.every((id) => b.includes(id));
}
