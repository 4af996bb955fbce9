/**
 * The metadata in a participant's log: its marker lines, the state that results from them, and the
 * gaps that are reported to the user.
 *
 * A restore makes a log leave a branch of the store's history, and a later restore may bring that
 * branch back. Branches have no order, so the log remembers how far it got in each one.
 */

import type { Millis } from "../../base/process.ts";
import { PERSISTENT_COVERAGE_POINTS } from "./coverage.ts";
import type { MemberId } from "./messages.ts";
import {
  compareLogWithStore,
  type Deletion,
  type Epoch,
  type LogPosition,
  type LogRelation,
  type Loss,
  MAX_EPOCHS,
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
  /**
   * The epochs of the branches that the log has left, oldest first. Here, `after` is the last
   * message of the epoch that the log has or doesn't need.
   */
  readonly abandoned?: readonly Epoch[] | undefined;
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
  /** See {@linkcode LogState.abandoned}. It follows each `store` marker, unless it is empty. */
  | { readonly type: "abandoned"; readonly epochs: readonly Epoch[] }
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
  /** The branch that the log was on agrees with the offered store up to this message. */
  readonly agreedUpTo: number;
}

/** Returns the state after a marker. */
export function applyMarker(state: LogState, marker: LogMarker): LogState {
  switch (marker.type) {
    case "store":
      return { store: marker.store, logged: marker.after, isMember: true };
    case "abandoned":
      return { ...state, abandoned: marker.epochs };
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
 * it would erase the epochs that reveal a restore. So if a crash leaves it as the log's last line, or
 * with only its `abandoned` marker, it is removed like any torn write.
 */
export function storeMarkerNeedsEpochs({ epochs = [], abandoned }: LogState): boolean {
  return epochs.length > 0 || abandoned !== undefined;
}

/** Returns the markers that start a new file of an existing log. */
export function headerMarkers(state: LogState, id: MemberId) {
  const { store, logged, isMember, epochs = [], abandoned } = state;
  const markers: LogMarker[] = [];
  if (store === null) return markers;
  markers.push({ type: "store", store, after: logged, id });
  if (abandoned !== undefined) markers.push({ type: "abandoned", epochs: abandoned });
  if (storeMarkerNeedsEpochs(state)) markers.push({ type: "epochs", epochs });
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
  const epochs = offer.history?.epochs ?? [];
  const loggedUpTo = Math.max(agreedUpTo, lastAbandonedSeq(state, epochs));
  if (loggedUpTo > agreedUpTo) PERSISTENT_COVERAGE_POINTS.branchRevisited.hit();
  const gaps = findGaps(state, offer, relation, loggedUpTo);
  const markers: LogMarker[] = gaps.filter((gap) =>
    gap.type === "restored" || gap.type === "deleted"
  );

  const { store, id, after } = offer;
  const resumeAfter = Math.max(after, loggedUpTo);
  const needsStoreMarker = relation.type !== "same" || !state.isMember || resumeAfter > agreedUpTo;
  if (needsStoreMarker) {
    markers.push({ type: "store", store, after: resumeAfter, id });
    const abandoned = abandonAfter(state, agreedUpTo);
    if (abandoned.length > 0) markers.push({ type: "abandoned", epochs: abandoned });
  }

  const previousEpochs = needsStoreMarker ? [] : state.epochs ?? [];
  // A log without epochs may have diverged unnoticed, unless the coordinator has checked the log's
  // end position.
  const isVerified = previousEpochs.length > 0 || needsStoreMarker ||
    offer.grantedRequest !== null ||
    after === agreedUpTo;
  const hasNewEpochs = isVerified && epochs.at(-1)?.id !== previousEpochs.at(-1)?.id;
  if (hasNewEpochs || needsStoreMarker && storeMarkerNeedsEpochs(state)) {
    markers.push({ type: "epochs", epochs });
  }
  return { markers, gaps, agreedUpTo };
}

/** Returns the abandoned epochs of a log that leaves its branch after message `agreedUpTo`. */
function abandonAfter(state: LogState, agreedUpTo: number): readonly Epoch[] {
  const { logged, epochs = [] } = state;
  let { abandoned = [] } = state;
  for (const [i, { id, after }] of epochs.entries()) {
    const end = Math.min(logged, epochs[i + 1]?.after ?? Infinity);
    const earlierEnd = abandoned.find((epoch) => epoch.id === id)?.after ?? 0;
    if (end <= Math.max(after, agreedUpTo, earlierEnd)) continue;
    abandoned = [...abandoned.filter((epoch) => epoch.id !== id), { id, after: end }];
  }
  return abandoned.slice(-MAX_EPOCHS);
}

/**
 * Returns a store's last message that a log has passed on an abandoned branch, or 0. The log has
 * passed all earlier ones too, because the messages before an epoch are the same in every branch.
 */
function lastAbandonedSeq({ abandoned = [] }: LogState, storeEpochs: readonly Epoch[]): number {
  let last = 0;
  for (const { id, after } of abandoned) {
    const i = storeEpochs.findIndex((epoch) => epoch.id === id);
    if (i >= 0) last = Math.max(last, Math.min(after, storeEpochs[i + 1]?.after ?? Infinity));
  }
  return last;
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
  if (relation.type === "unrelated") gaps.push({ type: "other store" });
  if (relation.type === "unrelated" && agreedUpTo === 0) return gaps;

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
