/** The findings of a store check, for both kinds of store. */

import type { MemberId } from "../../../persistent/protocol/messages.ts";
import {
  type Deletion,
  type Loss,
  MAX_DELETIONS,
  recordDeletion,
  type StoreHistory,
} from "../../../persistent/protocol/store_history.ts";
import { createHistoryLog, type StoreState, withRestore } from "../copy/store_copy.ts";

/**
 * Data that a store has lost and that its history doesn't record yet. The field names are part of
 * the `--json` output.
 */
export type LostData =
  /** A range of messages. Their sequence numbers aren't reused. */
  | ({ readonly what: "messages" } & Deletion)
  /** The latest changes may be missing. */
  | ({ readonly what: "end" } & Loss)
  /** The members in `ids`, and an unknown number of others if `hasUnknown`. */
  | { readonly what: "members"; readonly ids: readonly MemberId[]; readonly hasUnknown: boolean }
  /** The stored replies to at least `count` requests. */
  | { readonly what: "answers"; readonly count: number }
  | { readonly what: "name" | "history" };

/** Some members' records are lost, but their IDs are unknown. */
export const UNKNOWN_MEMBERS: LostData = { what: "members", ids: [], hasUnknown: true };

/** The result of reading a whole store. */
export interface Findings {
  /** Short descriptions of the damage to the files or the stream. */
  readonly problems: readonly string[];
  readonly lost: readonly LostData[];
  /** The surviving state, before `lost` is recorded in its history. Null if nothing survives. */
  readonly state: StoreState | null;
  /** The number of readable messages and answers. */
  readonly messages: number;
  readonly answers: number;
  /** False for a file in which corruption may go undetected. */
  readonly hasChecksums?: boolean;
  /** Whether `sqlite3 .recover` may find some of the lost data. */
  readonly mayRecoverMore?: boolean;
}

export function isIntact({ problems, lost, state }: Findings): boolean {
  return state !== null && problems.length === 0 && lost.length === 0;
}

/** The result of a check or a repair. */
export interface CheckOutcome {
  /** `"whole"` means intact. These values are part of the `--json` output. */
  readonly result: "whole" | "damaged" | "repaired";
  readonly findings: Findings;
  /** The path at which a repair has kept the damaged file. */
  readonly original?: string;
}

/** Returns the outcome of a check without a repair. */
export function toCheckOutcome(findings: Findings): CheckOutcome {
  return { result: isIntact(findings) ? "whole" : "damaged", findings };
}

/**
 * Returns the known members that a loss affects. A member's stored cursor may be up to a second
 * behind its log.
 */
export function affectedMembers(loss: LostData, state: StoreState | null): MemberId[] {
  if (loss.what === "members") return [...loss.ids];
  return (state?.members ?? [])
    .filter(({ cursor }) => loss.what !== "messages" || cursor < loss.last)
    .map(({ id }) => id)
    .sort();
}

/**
 * Returns the surviving state with the losses recorded in its history, so that members are
 * notified.
 */
export function toRepairedState(state: StoreState, lost: readonly LostData[]): StoreState {
  const { lastSeq, prunedUpTo } = state;
  // Sequence numbers above `lastSeq` will be reused for new messages.
  const members = state.members.map(({ queued, ...record }) => ({
    ...record,
    cursor: Math.min(record.cursor, lastSeq),
    ...(queued !== undefined && queued.seq <= lastSeq ? { queued } : {}),
  }));
  const repaired = { ...state, history: withDeletions(state.history, lost), members };
  const endLoss = lost.find((loss) => loss.what === "end");
  const membersAfter = lost.some(({ what }) => what === "members") ? prunedUpTo : undefined;
  if (endLoss === undefined && membersAfter === undefined) return repaired;
  const { after = lastSeq, upTo = lastSeq } = endLoss ?? {};
  return withRestore(repaired, { after, upTo, membersAfter });
}

/** Returns the history with the lost messages recorded as deletions. */
export function withDeletions(history: StoreHistory, lost: readonly LostData[]): StoreHistory {
  const log = createHistoryLog("", { ...history, deletions: [] });
  const gaps = [...history.deletions, ...lost.filter((loss) => loss.what === "messages")];
  for (const gap of mergeClosestRanges(gaps)) recordDeletion(log, gap);
  return log.history;
}

/**
 * Merges the closest ranges until there are at most `MAX_DELETIONS`. A merged range may cover
 * messages that the store still has; those messages are delivered as usual.
 */
function mergeClosestRanges(gaps: readonly Deletion[]): Deletion[] {
  const sorted = gaps.toSorted((one, other) => one.first - other.first);
  const distanceBefore = (i: number) => sorted[i]!.first - sorted[i - 1]!.last;
  const rangeStarts = new Set(
    [...sorted.keys()].slice(1)
      .sort((one, other) => distanceBefore(other) - distanceBefore(one))
      .slice(0, MAX_DELETIONS - 1),
  );
  const merged: Deletion[] = [];
  for (const [i, { first, last }] of sorted.entries()) {
    const previous = i === 0 || rangeStarts.has(i) ? undefined : merged.pop();
    merged.push({ first: previous?.first ?? first, last: Math.max(last, previous?.last ?? 0) });
  }
  return merged;
}

/** Returns the parts of a gap that a history doesn't record. */
export function findUnrecordedGaps(
  { first, last }: Deletion,
  { deletions }: StoreHistory,
): Deletion[] {
  const parts: Deletion[] = [];
  for (const recorded of deletions.toSorted((one, other) => one.first - other.first)) {
    if (recorded.last < first || recorded.first > last) continue;
    if (recorded.first > first) parts.push({ first, last: recorded.first - 1 });
    first = recorded.last + 1;
  }
  return first <= last ? [...parts, { first, last }] : parts;
}
