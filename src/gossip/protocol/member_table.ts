/**
 * The membership list: the newest record of every other node, and which nodes are up.
 *
 * The table is bounded. When it is full, a new member evicts the member that has been down longest;
 * if all members are up, the new member is ignored.
 */

import { assert } from "../../base/assert.ts";
import { fnv1a } from "../../base/fnv.ts";
import type { Millis } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import { GOSSIP_COVERAGE_POINTS } from "./coverage.ts";
import { MAX_MEMBERS, type MemberRecord, type MemberState, type NodeName } from "./messages.ts";

/**
 * The effect of storing a record: no change, the member came up, it went down, or only its record
 * changed.
 */
export type MemberChange = "nothing" | "up" | "down" | "changed";

/** At equal incarnations, a higher rank overrides a lower one. */
const STATE_RANK: Readonly<Record<MemberState, number>> = {
  alive: 0,
  suspect: 1,
  dead: 2,
  left: 3,
};

/** A member, and its index among the members that are up (-1 if it is down). */
interface Entry {
  record: MemberRecord;
  upIndex: number;
  /** When to forget the member, if it is down. */
  forgetAt: Millis;
}

/** Returns whether this state counts as up. A suspect counts as up. */
export function isUpState(state: MemberState): boolean {
  return state === "alive" || state === "suspect";
}

/**
 * Returns whether `record` overrides `current` (SWIM, section 4.2). If two processes share a name
 * and an incarnation, the address breaks the tie, so that all nodes agree.
 */
export function isNewer(record: MemberRecord, current: MemberRecord): boolean {
  if (record.incarnation !== current.incarnation) return record.incarnation > current.incarnation;
  if (record.state !== current.state) return STATE_RANK[record.state] > STATE_RANK[current.state];
  return record.address > current.address;
}

/**
 * Returns a checksum of the members that are up, in any order. It excludes the others, because each
 * node forgets them at its own time.
 */
export function checksumOf(members: readonly MemberRecord[]): number {
  let checksum = 0;
  for (const { name, address, incarnation, state } of members) {
    if (!isUpState(state)) continue;
    checksum += fnv1a(encoder.encode(`${incarnation} ${state} ${name} ${address}`));
  }
  return checksum % 2 ** 32;
}

const encoder = new TextEncoder();

export class MemberTable {
  readonly #random: Random;
  readonly #capacity: number;
  readonly #entries = new Map<NodeName, Entry>();
  /** The members that are up, in any order. Invariant: `#upEntries[entry.upIndex] === entry`. */
  readonly #upEntries: Entry[] = [];
  /** The members that are dead or have left, in the order in which they went down. */
  readonly #downEntries = new Map<NodeName, Entry>();

  constructor(random: Random, capacity: number = MAX_MEMBERS - 1) {
    this.#random = random;
    this.#capacity = capacity;
  }

  get size(): number {
    return this.#entries.size;
  }

  get upCount(): number {
    return this.#upEntries.length;
  }

  get records(): MemberRecord[] {
    return [...this.#entries.values()].map(({ record }) => record);
  }

  get upNames(): NodeName[] {
    return this.#upEntries.map(({ record }) => record.name);
  }

  /** The dead members, in the order in which they went down. Excludes members that have left. */
  get dead(): MemberRecord[] {
    const downRecords = [...this.#downEntries.values()].map(({ record }) => record);
    return downRecords.filter(({ state }) => state === "dead");
  }

  get(name: NodeName): MemberRecord | undefined {
    return this.#entries.get(name)?.record;
  }

  /** Returns whether a node is alive or suspect. */
  isUp(name: NodeName): boolean {
    return (this.#entries.get(name)?.upIndex ?? -1) >= 0;
  }

  /**
   * Stores a record if it is newer than the known one.
   *
   * @param forgetAt When to forget the member, if this record is the first to say that it is down.
   */
  put(record: MemberRecord, forgetAt: Millis): MemberChange {
    assert(
      this.#upEntries.length + this.#downEntries.size === this.#entries.size,
      "every member is either up or down",
    );
    const entry = this.#entries.get(record.name);
    if (entry === undefined) return this.#add(record, forgetAt);
    if (!isNewer(record, entry.record)) return "nothing";
    const wasUp = entry.upIndex >= 0;
    const isUp = isUpState(record.state);
    entry.record = record;
    if (isUp === wasUp) return "changed";
    if (isUp) this.#markUp(entry);
    else this.#markDown(entry, forgetAt);
    return isUp ? "up" : "down";
  }

  /** Forgets the members that have been down for long enough. */
  forgetExpired(now: Millis): void {
    for (const [name, { forgetAt }] of this.#downEntries) {
      if (now < forgetAt) continue;
      GOSSIP_COVERAGE_POINTS.memberForgotten.hit();
      this.#downEntries.delete(name);
      this.#entries.delete(name);
    }
  }

  /** Returns up to `count` distinct members that are up, chosen uniformly at random. */
  sample(count: number, excludedName?: NodeName): MemberRecord[] {
    const sampled: MemberRecord[] = [];
    // A partial Fisher-Yates shuffle, which is uniform for any initial order.
    for (let i = 0; i < this.#upEntries.length && sampled.length < count; i++) {
      this.#swap(i, i + this.#random.below(this.#upEntries.length - i));
      const { record } = this.#upEntries[i]!;
      if (record.name !== excludedName) sampled.push(record);
    }
    return sampled;
  }

  /** Returns the member that follows `name` in the ring of the members that are up, sorted by name. */
  successorOf(name: NodeName): MemberRecord | undefined {
    let first: MemberRecord | undefined;
    let next: MemberRecord | undefined;
    for (const { record } of this.#upEntries) {
      if (first === undefined || record.name < first.name) first = record;
      if (record.name > name && (next === undefined || record.name < next.name)) next = record;
    }
    return next ?? first;
  }

  #add(record: MemberRecord, forgetAt: Millis): MemberChange {
    const isUp = isUpState(record.state);
    if (this.#entries.size >= this.#capacity && !(isUp && this.#evictLongestDown())) {
      return "nothing";
    }
    const entry = { record, upIndex: -1, forgetAt };
    this.#entries.set(record.name, entry);
    if (isUp) this.#markUp(entry);
    else this.#downEntries.set(record.name, entry);
    return isUp ? "up" : "changed";
  }

  /** Evicts the member that has been down longest. Returns whether there was one. */
  #evictLongestDown(): boolean {
    for (const name of this.#downEntries.keys()) {
      GOSSIP_COVERAGE_POINTS.memberEvicted.hit();
      this.#downEntries.delete(name);
      return this.#entries.delete(name);
    }
    return false;
  }

  #markUp(entry: Entry): void {
    this.#downEntries.delete(entry.record.name);
    entry.upIndex = this.#upEntries.length;
    this.#upEntries.push(entry);
  }

  #markDown(entry: Entry, forgetAt: Millis): void {
    assert(this.#upEntries[entry.upIndex] === entry, "a member that is up is at its index");
    entry.forgetAt = forgetAt;
    this.#swap(entry.upIndex, this.#upEntries.length - 1);
    this.#upEntries.pop();
    entry.upIndex = -1;
    this.#downEntries.set(entry.record.name, entry);
  }

  #swap(i: number, j: number): void {
    const a = this.#upEntries[i]!;
    const b = this.#upEntries[j]!;
    this.#upEntries[i] = b;
    this.#upEntries[j] = a;
    a.upIndex = j;
    b.upIndex = i;
  }
}
