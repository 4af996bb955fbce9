/**
 * What a participant's log says besides its messages: remarks, the state that they amount to, and the
 * gaps that its user is told of.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import type { MemberId } from "./messages.ts";
import {
  type Deletion,
  type Epoch,
  type LogPosition,
  type Loss,
  relate,
  type Relation,
  type Timeline,
} from "./store_history.ts";

/** What a log says at its end. */
export interface LogState {
  /** The store that its latest messages came from; null if it never had any. */
  readonly store: string | null;
  /** The last message of that store: it has this one and needs none before. */
  readonly logged: number;
  /** When that message was sent, if the log has it. */
  readonly at?: Millis | undefined;
  /** Whether it was a member when its process ended. */
  readonly isMember: boolean;
  /** That store's latest epochs, if a coordinator has sent any. */
  readonly epochs?: readonly Epoch[] | undefined;
}

/** A line of a log that isn't a message. */
export type Remark =
  /** From here on, messages are from this store; those up to `after` aren't needed. */
  | {
    readonly type: "store";
    readonly store: string;
    readonly after: number;
    readonly id: MemberId;
  }
  /** The epochs of the store that was named last. */
  | { readonly type: "epochs"; readonly epochs: readonly Epoch[] }
  /** The membership has ended. */
  | { readonly type: "deregistered" }
  /** The coordinator has a store that knows nothing of the earlier one. */
  | { readonly type: "replaced" }
  | LossRemark;

/** What the store has lost. */
export type LossRemark =
  | ({ readonly type: "restored" } & Loss)
  | ({ readonly type: "deleted" } & Deletion);

/** What a participant's log lacks when it has come online. */
export type Gap =
  /** Messages from the log's own store: too old, or from before a new membership. */
  | {
    readonly type: "missed";
    readonly first: number;
    readonly last: number;
    readonly isNewMember: boolean;
  }
  /** What the member got before, because the log is new. */
  | { readonly type: "new log"; readonly last: number }
  /** What the member missed in the log's own store, because the coordinator has another one. */
  | { readonly type: "other store" }
  | LossRemark;

/** What the host must append to the log, and tell its user. */
export interface LogUpdate {
  readonly remarks: readonly Remark[];
  readonly gaps: readonly Gap[];
}

/** Nothing to write or tell. */
export const NO_UPDATE: LogUpdate = { remarks: [], gaps: [] };

/** A coordinator offers the messages above `after`. */
export interface Offer extends Timeline {
  readonly id: MemberId;
  readonly after: number;
  /** The request that is being granted, which showed the coordinator where the log ends; null within a
   * session. */
  readonly granted: "register" | "reconnect" | null;
}

/** How a log goes on. */
export interface Continuation extends LogUpdate {
  /** Up to here, the messages in the log are those of the offered store. */
  readonly kept: number;
}

/** The state after a remark. */
export function applyRemark(state: LogState, remark: Remark): LogState {
  switch (remark.type) {
    case "store":
      return { store: remark.store, logged: remark.after, isMember: true };
    case "epochs":
      return { ...state, epochs: remark.epochs };
    case "deregistered":
      return { ...state, isMember: false };
    case "restored":
    case "deleted":
    case "replaced":
      return state;
  }
}

/** The remarks with which a new file continues a log. */
export function remarksOf({ store, logged, isMember, epochs = [] }: LogState, id: MemberId) {
  const remarks: Remark[] = [];
  if (store === null) return remarks;
  remarks.push({ type: "store", store, after: logged, id });
  if (epochs.length > 0) remarks.push({ type: "epochs", epochs });
  if (!isMember) remarks.push({ type: "deregistered" });
  return remarks;
}

/** Where a log ends; undefined if it is new. */
export function positionOf(state: LogState): LogPosition | undefined {
  const { store, logged, at, isMember, epochs = [] } = state;
  if (store === null) return undefined;
  return { store, logged, isMember, epochs, ...(at === undefined ? {} : { at }) };
}

/** How a log takes an offer. Null if it can't: the store was restored and doesn't know it yet. */
export function continueLog(state: LogState, offer: Offer): Continuation | null {
  const position = positionOf(state);
  const relation: Relation = position ? relate(position, offer) : { type: "unrelated" };
  if (relation.type === "diverged") return null;
  const kept = relation.type === "same"
    ? state.logged
    : relation.type === "restored"
    ? relation.kept
    : 0;
  const gaps = gapsOf(state, offer, relation, kept);
  const remarks: Remark[] = gaps.filter((gap) => gap.type === "restored" || gap.type === "deleted");
  if (relation.type === "unrelated" && state.store !== null) remarks.push({ type: "replaced" });

  const { store, id, after } = offer;
  const isNewSection = relation.type !== "same" || !state.isMember || after > kept;
  if (isNewSection) remarks.push({ type: "store", store, after: Math.max(after, kept), id });

  const before = isNewSection ? [] : state.epochs ?? [];
  // A log without epochs may have diverged unnoticed, unless the coordinator has checked its end.
  const isVerified = before.length > 0 || isNewSection || offer.granted !== null || after === kept;
  const epochs = offer.history?.epochs ?? [];
  if (isVerified && epochs.at(-1)?.id !== before.at(-1)?.id) {
    remarks.push({ type: "epochs", epochs });
  }
  return { remarks, gaps, kept };
}

function gapsOf(state: LogState, offer: Offer, relation: Relation, kept: number): Gap[] {
  const { after, granted, history } = offer;
  const gaps: Gap[] = relation.type === "restored"
    ? relation.losses.map((loss) => ({ type: "restored", ...loss }))
    : [];
  const isNewMember = granted === "register";
  if (isNewMember && !state.isMember) return gaps;
  if (state.store === null) {
    // A member that has acknowledged nothing since a restore may not have been told of it.
    for (const restore of history?.restores ?? []) {
      if (after > restore.after) continue;
      gaps.push({ type: "restored", after: restore.after, upTo: restore.upTo });
    }
    return after === 0 ? gaps : [{ type: "new log", last: after }, ...gaps];
  }
  if (relation.type === "unrelated") return [{ type: "other store" }];

  const deletions = isNewMember ? [] : history?.deletions.toSorted((a, b) => a.first - b.first);
  let first = kept + 1;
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
