/**
 * What a node knows of the other rings that it waits for.
 *
 * Their nodes answer each of this node's queries with their list. Silence proves nothing, since a
 * ring keeps granting the lock behind a partition. A machine is gone only if it, or the operator,
 * has said that it has stopped, and the leases that it may have supported have expired since.
 *
 * A ring can have a quorum without the machines that this node's file lists. So its other machines
 * are queried too.
 */

import type { Millis } from "../../base/process.ts";
import type { MachineId, MachineList, Rival } from "./messages.ts";
import { majoritySize, SMALL_RING_SIZE } from "./ring_options.ts";

export const QUERY_INTERVAL_MS: Millis = 250;

/** A machine that runs after all has this long to say so, in addition to the lease. */
const STOP_MARGIN_MS: Millis = 1000;

/**
 * A list from the network may name any address, so its machines get only this many queries for each
 * answer or stop. The queries are spread over a lease.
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
  /** Its `hasQuorum` stays set if the sender loses the quorum. */
  readonly ring: OtherRing;
  /** When the sender last had a quorum. */
  readonly quorumAt: Millis;
  queryCount: number;
}

export class OtherRings {
  /** The latest answer of each sender. */
  readonly #answers = new Map<MachineId, Answer>();
  readonly #stoppedAt = new Map<MachineId, Millis>();

  get rings(): OtherRing[] {
    return Array.from(this.#answers.values(), ({ ring }) => ring);
  }

  get lists(): MachineList[] {
    return this.rings.map(({ list }) => list);
  }

  /** The distinct lists that have had a quorum. */
  get listsWithQuorum(): MachineList[] {
    const lists = this.rings.filter(({ hasQuorum }) => hasQuorum).map(({ list }) => list);
    return [...new Map(lists.map((list) => [list.join(), list])).values()];
  }

  includes(list: MachineList): boolean {
    return this.lists.some((other) => haveSameMachines(other, list));
  }

  /** Returns what to store. Rings with a quorum come last, since a full file keeps the last ones. */
  toRivals(isYielding: boolean): Rival[] {
    const rings = this.rings.sort((a, b) => Number(a.hasQuorum) - Number(b.hasQuorum));
    return rings.map(({ sender, list, leaseMs, hasQuorum }) => {
      const stopped = list.filter((id) => this.#stoppedAt.has(id));
      return { sender, list, leaseMs, hasQuorum, isYielding, stopped };
    });
  }

  /** Returns whether an answer revokes its sender's stop, or is the first to show its quorum. */
  isUnexpected({ sender, hasQuorum }: OtherRing): boolean {
    return this.#stoppedAt.has(sender) || (hasQuorum && !this.#answers.get(sender)?.ring.hasQuorum);
  }

  /** Records an answer. */
  record(other: OtherRing, now: Millis): void {
    const answer = this.#answers.get(other.sender);
    const last = answer?.ring;
    const quorumAt = other.hasQuorum ? now : answer?.quorumAt ?? -Infinity;
    // The sender's previous process may have had a longer lease.
    const leaseMs = Math.max(other.leaseMs, last?.leaseMs ?? 0);
    const ring = last?.hasQuorum && !other.hasQuorum ? last : { ...other, leaseMs };
    this.#answers.set(other.sender, { ring, quorumAt, queryCount: 0 });
    this.#stoppedAt.delete(other.sender);
    if (!other.hasQuorum) return;
    const noticedBy = now - quorumLossNoticeMs(other);
    const running = other.list.filter((id) => (this.#stoppedAt.get(id) ?? Infinity) > noticedBy);
    // Such a quorum includes a machine that has restarted unnoticed.
    if (running.length < majoritySize(other.list.length)) this.#stoppedAt.clear();
  }

  /** Records that machines have left their ring, unless that is known. */
  recordStop(machines: readonly MachineId[], now: Millis): void {
    for (const id of machines) if (!this.#stoppedAt.has(id)) this.recordStopNotice(id, now);
  }

  recordStopNotice(sender: MachineId, now: Millis): void {
    this.#stoppedAt.set(sender, now);
    // A partition may have used up the queries, and only an answer can revoke the stop.
    for (const answer of this.#answers.values()) {
      if (answer.ring.list.includes(sender)) answer.queryCount = 0;
    }
  }

  /** Returns whether an answer may have been overtaken by its sender's stop notice. */
  isOvertaken({ sender }: OtherRing, now: Millis): boolean {
    return now < (this.#stoppedAt.get(sender) ?? -Infinity) + QUERY_INTERVAL_MS;
  }

  /** Returns the machines that have stopped, and on which no lease can rest any more. */
  findGone(now: Millis): MachineId[] {
    const isGone = ([machine, stoppedAt]: [MachineId, Millis]) => {
      const answers = [...this.#answers.values()].filter(({ ring }) => ring.list.includes(machine));
      return answers.length > 0 &&
        answers.every(({ ring, quorumAt }) =>
          now >= Math.max(stoppedAt, quorumAt) + ring.leaseMs + STOP_MARGIN_MS
        );
    };
    return [...this.#stoppedAt].filter(isGone).map(([machine]) => machine);
  }

  /**
   * Handles senders that have switched to this node's list. A ring that had a quorum may continue
   * without them. Any other list may be a typo, and is forgotten and returned.
   */
  recordSwitch(senders: readonly MachineId[], now: Millis): MachineList[] {
    const rings = this.rings.filter(({ sender }) => senders.includes(sender));
    for (const { sender, hasQuorum } of rings) {
      if (hasQuorum) this.recordStop([sender], now);
      else this.#answers.delete(sender);
    }
    return rings.filter(({ hasQuorum }) => !hasQuorum).map(({ list }) => list);
  }

  clear(): void {
    this.#answers.clear();
    this.#stoppedAt.clear();
  }

  /** Counts a query to this node's own list. Returns the other rings' machines to query as well. */
  countQuery(): Set<MachineId> {
    const machines = new Set<MachineId>();
    for (const answer of this.#answers.values()) {
      const { list, leaseMs, hasQuorum } = answer.ring;
      const stride = Math.ceil(leaseMs / QUERY_INTERVAL_MS / MAX_QUERIES_PER_ANSWER);
      const count = answer.queryCount++;
      if (!hasQuorum || count % stride !== 0 || count >= stride * MAX_QUERIES_PER_ANSWER) continue;
      for (const machine of list) machines.add(machine);
    }
    return machines;
  }
}

/** Returns how long a node of the ring may take to notice that it has lost its quorum. */
export function quorumLossNoticeMs({ list, leaseMs }: OtherRing): Millis {
  return 2 * leaseMs * Math.max(1, list.length / SMALL_RING_SIZE);
}

export function haveSameMachines(a: MachineList, b: MachineList): boolean {
  return a.length === b.length && a.every((id) => b.includes(id));
}
