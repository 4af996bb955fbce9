/**
 * How the sequence that a member has delivered differs from that of the group it has joined.
 *
 * @module
 */

/** The most senders that an error names. */
const MAX_NAMED = 20;

/** Consecutive messages of one program, by their `seq` in `deliver` events. */
export interface MessageRange {
  readonly name: string;
  readonly first: number;
  readonly last: number;
}

/** What a member has delivered that its group's state contradicts. */
export interface Divergence {
  /** The messages that the group lacks. If there are none, it has them in another order. */
  readonly missing: readonly MessageRange[];
}

/** Says in one line why the member stops. */
export function describeDivergence({ missing }: Divergence): string {
  const difference = missing.length === 0
    ? "it has delivered the same messages in another order"
    : `delivered only here: ${listRanges(missing)}`;
  return "the group was split, and this member stops because the other side lacks part of its " +
    `history; ${difference}. Start it again to take over the group's state`;
}

/** The same for a member that the other side didn't admit, so that the two couldn't be compared. */
export function describeUnmerged(delivered: readonly MessageRange[]): string {
  return "the group was split, and this member stops because the other side didn't admit it; " +
    `that side may lack what was delivered here: ${listRanges(delivered)}`;
}

function listRanges(ranges: readonly MessageRange[]): string {
  const named = ranges.slice(0, MAX_NAMED).map(({ name, first, last }) =>
    first === last ? `message ${first} of ${name}` : `messages ${first} to ${last} of ${name}`
  );
  const rest = ranges.length - named.length;
  return [...named, ...rest > 0 ? [`messages of ${rest} more senders`] : []].join(", ");
}
