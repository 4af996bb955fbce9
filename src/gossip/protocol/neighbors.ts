/**
 * A node's neighbors: the nodes that it has added, and those that have added it.
 *
 * A link belongs to the process that added it, and ends with that process. The other end keeps it
 * as soft state: every message that names its receiver also says whether the sender has added it.
 *
 * Neighbors are contacted in rotation. A sparse graph has no second path to a neighbor that random
 * choices happen to skip.
 */

import type { Envelope, MemberRecord, NodeName } from "./messages.ts";

/** Each of these has its own rotation, so that none makes another skip a neighbor. */
export type PartnerUse = "mongering" | "anti-entropy" | "catch-up";

export interface MemberLookup {
  find(name: NodeName): MemberRecord | undefined;
  isUp(name: NodeName): boolean;
}

export class Neighbors {
  readonly #members: MemberLookup;
  readonly #onChange: (record: MemberRecord, isUp: boolean) => void;
  readonly #added = new Set<NodeName>();
  /** The members that have added this node, with the highest incarnation that said so. */
  readonly #addedBy = new Map<NodeName, number>();
  /** All sets hold exactly the neighbors that are up, least recently contacted first. */
  readonly #rotations: Readonly<Record<PartnerUse, Set<NodeName>>> = {
    "mongering": new Set(),
    "anti-entropy": new Set(),
    "catch-up": new Set(),
  };

  /** @param onChange Called when a member starts or ceases to be a neighbor that is up. */
  constructor(members: MemberLookup, onChange: (record: MemberRecord, isUp: boolean) => void) {
    this.#members = members;
    this.#onChange = onChange;
  }

  /** The neighbors that are up, sorted. */
  get upNames(): NodeName[] {
    return [...this.#rotations.mongering].sort();
  }

  hasAdded(name: NodeName): boolean {
    return this.#added.has(name);
  }

  /** Adds a link to a node, which need not be running yet. */
  add(name: NodeName): void {
    this.#added.add(name);
    this.#refresh(name);
  }

  /** Learns whether a message's sender has added this node. */
  receiveEnvelope({ from: { name, incarnation }, to, isLink }: Envelope): void {
    if (to === undefined || !this.#members.isUp(name)) return;
    // A process never removes a link, so only a later one can. Other messages were overtaken.
    if (incarnation <= (this.#addedBy.get(name) ?? -1)) return;
    if (isLink) this.#addedBy.set(name, incarnation);
    else this.#addedBy.delete(name);
    this.#refresh(name);
  }

  /** Handles a member that has come up or gone down. If it returns, it announces its link again. */
  peerChanged(name: NodeName, isUp: boolean): void {
    if (!isUp) this.#addedBy.delete(name);
    this.#refresh(name);
  }

  /** Returns the next `count` neighbors that are up, or all if there are fewer. */
  take(count: number, use: PartnerUse): MemberRecord[] {
    const rotation = this.#rotations[use];
    const names = rotation.values().take(count).toArray();
    for (const name of names) {
      rotation.delete(name);
      rotation.add(name);
    }
    return names.map((name) => this.#members.find(name)!);
  }

  #refresh(name: NodeName): void {
    const isUp = (this.#added.has(name) || this.#addedBy.has(name)) && this.#members.isUp(name);
    if (isUp === this.#rotations.mongering.has(name)) return;
    for (const rotation of Object.values(this.#rotations)) {
      if (isUp) rotation.add(name);
      else rotation.delete(name);
    }
    this.#onChange(this.#members.find(name)!, isUp);
  }
}
