/** Describes how a member's delivered sequence differs from that of the group it has joined. */

/** The maximum number of senders named in an error. */
const MAX_LISTED_SENDERS = 20;

/** Consecutive messages of one program, by their `seq` in `deliver` events. */
export interface MessageRange {
  readonly name: string;
  readonly first: number;
  readonly last: number;
}

/** The part of a member's history that conflicts with the group's state. */
export interface Divergence {
  /**
   * The messages that the group is missing. Empty if the group has the same messages in another
   * order.
   */
  readonly missing: readonly MessageRange[];
}

/** Explains in one line why the member stops. */
export function describeDivergence({ missing }: Divergence): string {
  const difference = missing.length === 0
    ? "it has delivered the same messages in another order"
    : `delivered only here: ${formatRanges(missing)}`;
  return "the group was split, and this member stops because the other side lacks part of its " +
    `history; ${difference}. Start it again to take over the group's state`;
}

/**
 * Like `describeDivergence`, but for a member that the other side didn't admit. In that case the
 * histories can't be compared.
 */
export function describeFailedMerge(delivered: readonly MessageRange[]): string {
  return "the group was split, and this member stops because the other side didn't admit it; " +
    `that side may lack what was delivered here: ${formatRanges(delivered)}`;
}

function formatRanges(ranges: readonly MessageRange[]): string {
  const descriptions = ranges.slice(0, MAX_LISTED_SENDERS).map(({ name, first, last }) =>
    first === last ? `message ${first} of ${name}` : `messages ${first} to ${last} of ${name}`
  );
  const omittedCount = ranges.length - descriptions.length;
  return [...descriptions, ...omittedCount > 0 ? [`messages of ${omittedCount} more senders`] : []]
    .join(", ");
}
