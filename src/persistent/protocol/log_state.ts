/**
 * The metadata in a participant's log: its marker lines, the state that results from them, and the
 * gaps that are reported to the user.
 */

import type { Millis } from "../../base/process.ts";
import type { MemberId } from "./messages.ts";
import {
  compareLogWithStore,
  type Deletion,
  type Epoch,
  type LogPosition,
  type LogRelation,
  type Loss,
  type Timeline,
} from "./store_history.ts";

/** The state at the end of a log. */
export interface LogState {
  /** The store that the latest messages came from, or null for a new log. */
  readonly store: string | null;
  /** The log needs no message from `store` up to and including this sequence number. */
  readonly logged: number;
  /** The send time of message `logged`, if that message is in the log. */
  readonly at?: Millis | undefined;
  /** Whether the participant was a member when its process exited. */
  readonly isMember: boolean;
  /** The latest epochs of `store`, if a coordinator has sent any. */
  readonly epochs?: readonly Epoch[] | undefined;
}

/** A log line that isn't a message. */
export type LogMarker =
  /** The following messages are from this store. Those up to `after` aren't needed. */
  | {
    readonly type: "store";
    readonly store: string;
    readonly after: number;
    readonly id: MemberId;
  }
  /** The epochs of the most recently named store. */
  | { readonly type: "epochs"; readonly epochs: readonly Epoch[] }
  /** The membership has ended. */
  | { readonly type: "deregistered" }
  | LossMarker;

/** Messages that the store has lost. */
export type LossMarker =
  | ({ readonly type: "restored" } & Loss)
  | ({ readonly type: "deleted" } & Deletion);

/** Messages that are missing from a participant's log when the participant comes online. */
export type Gap =
  /**
   * Messages from the store that the log follows, which are older than td or predate a new
   * membership.
   */
  | {
    readonly type: "missed";
    readonly first: number;
    readonly last: number;
    readonly isNewMember: boolean;
  }
  /** The log is new, so it doesn't have the messages that the member received earlier. */
  | { readonly type: "new log"; readonly last: number }
  /**
   * The coordinator has a different store, so the remaining messages of the log's store are lost.
   */
  | { readonly type: "other store" }
  | LossMarker;

/**
 * The markers that the host must append to the log, and the gaps that it must report to the user.
 */
export interface LogUpdate {
  readonly markers: readonly LogMarker[];
  readonly gaps: readonly Gap[];
}

export const NO_UPDATE: LogUpdate = { markers: [], gaps: [] };

/** A coordinator's offer to deliver the messages after `after`. */
export interface Offer extends Timeline {
  readonly id: MemberId;
  readonly after: number;
  /**
   * The type of the request that this offer grants. Such a request included the log's end position.
   * Null for an offer within a session.
   */
  readonly grantedRequest: "register" | "reconnect" | null;
}

/** The result of applying an offer to a log. */
export interface OfferResult extends LogUpdate {
  /** The log agrees with the offered store up to this message. */
  readonly agreedUpTo: number;
}

/** Returns the state after a marker. */
export function applyMarker(state: LogState, marker: LogMarker): LogState {
  switch (marker.type) {
    case "store":
      return { store: marker.store, logged: marker.after, isMember: true };
    case "epochs":
      return { ...state, epochs: marker.epochs };
    case "deregistered":
      return { ...state, isMember: false };
    case "restored":
    case "deleted":
      return state;
  }
}

/**
 * Whether a `store` marker that follows this state is complete only with an `epochs` marker. Alone,
 * it would erase the epochs that reveal a restore. So if a crash leaves it as the log's last line, it
 * is removed like any torn write.
 */
export function storeMarkerNeedsEpochs({ epochs = [] }: LogState): boolean {
  return epochs.length > 0;
}

/** Returns the markers that start a new file of an existing log. */
export function headerMarkers({ store, logged, isMember, epochs = [] }: LogState, id: MemberId) {
  const markers: LogMarker[] = [];
  if (store === null) return markers;
  markers.push({ type: "store", store, after: logged, id });
  if (epochs.length > 0) markers.push({ type: "epochs", epochs });
  if (!isMember) markers.push({ type: "deregistered" });
  return markers;
}

/** Returns the end position of a log, or undefined if the log is new. */
export function logEndPosition(state: LogState): LogPosition | undefined {
  const { store, logged, at, isMember, epochs = [] } = state;
  if (store === null) return undefined;
  return { store, logged, isMember, epochs, ...(at === undefined ? {} : { at }) };
}

/**
 * Applies an offer to a log. Returns null if the store was restored and hasn't recorded the restore
 * yet.
 */
export function applyOffer(state: LogState, offer: Offer): OfferResult | null {
  const position = logEndPosition(state);
  const relation: LogRelation = position
    ? compareLogWithStore(position, offer)
    : { type: "unrelated" };
  if (relation.type === "diverged") return null;
  const agreedUpTo = relation.type === "same"
    ? state.logged
    : relation.type === "restored"
    ? relation.agreedUpTo
    : 0;
  const gaps = findGaps(state, offer, relation, agreedUpTo);
  const markers: LogMarker[] = gaps.filter((gap) =>
    gap.type === "restored" || gap.type === "deleted"
  );

  const { store, id, after } = offer;
  const needsStoreMarker = relation.type !== "same" || !state.isMember || after > agreedUpTo;
  if (needsStoreMarker) {
    markers.push({ type: "store", store, after: Math.max(after, agreedUpTo), id });
  }

  const previousEpochs = needsStoreMarker ? [] : state.epochs ?? [];
  // A log without epochs may have diverged unnoticed, unless the coordinator has checked the log's
  // end position.
  const isVerified = previousEpochs.length > 0 || needsStoreMarker ||
    offer.grantedRequest !== null ||
    after === agreedUpTo;
  const epochs = offer.history?.epochs ?? [];
  const hasNewEpochs = isVerified && epochs.at(-1)?.id !== previousEpochs.at(-1)?.id;
  if (hasNewEpochs || needsStoreMarker && storeMarkerNeedsEpochs(state)) {
    markers.push({ type: "epochs", epochs });
  }
  return { markers, gaps, agreedUpTo };
}

function findGaps(state: LogState, offer: Offer, relation: LogRelation, agreedUpTo: number): Gap[] {
  const { after, grantedRequest, history } = offer;
  const gaps: Gap[] = relation.type === "restored"
    ? relation.losses.map((loss) => ({ type: "restored", ...loss }))
    : [];
  const isNewMember = grantedRequest === "register";
  if (isNewMember && !state.isMember) return gaps;
  if (state.store === null) {
    // A member that has acknowledged nothing since a restore may not have been notified of the
    // restore.
    for (const restore of history?.restores ?? []) {
      if (after > restore.after) continue;
      gaps.push({ type: "restored", after: restore.after, upTo: restore.upTo });
    }
    return after === 0 ? gaps : [{ type: "new log", last: after }, ...gaps];
  }
  if (relation.type === "unrelated") return [{ type: "other store" }];

  const deletions = isNewMember ? [] : history?.deletions.toSorted((a, b) => a.first - b.first);
  let first = agreedUpTo + 1;
  for (const deletion of deletions ?? []) {
    const last = Math.min(deletion.last, after);
    if (last < Math.max(first, deletion.first)) continue;
    if (first < deletion.first) {
      gaps.push({ type: "missed", first, last: deletion.first - 1, isNewMember });
    }
    gaps.push({ type: "deleted", first: Math.max(first, deletion.first), last });
    first = last + 1;
  }
  if (first <= after) gaps.push({ type: "missed", first, last: after, isNewMember });
  return gaps;
}
