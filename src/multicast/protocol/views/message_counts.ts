/**
 * How many messages of each process there have been, over all views.
 *
 * @module
 */

import type { GroupState } from "./transfer_parts.ts";
import type { View } from "./view.ts";
import type { ViewProcess } from "./view_process.ts";

/** One process's counts, by the others' `id`. */
export class MessageCounts {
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
    this.deliveredInAll = [...delivered.values()].reduce((sum, count) => sum + count, 0);
  }
}
