/**
 * What a check finds in a store of either kind.
 *
 * @module
 */

import type { MemberId } from "../../protocol/messages.ts";
import { type Deletion, type HistoryLog, type Loss, MAX_DELETIONS, recordDeletion, recordRestore, type StoreHistory } from "../../protocol/store_history.ts";
import type { StoreState } from "../copy/store_copy.ts";

/** Something that a store has lost, and that its history doesn't record yet. */
export type Lost =
  /** Their numbers aren't reused. */
  | ({ readonly what: "messages" } & Deletion)
  /** The latest changes may be missing. */
  | ({ readonly what: "end" } & Loss)
  /** Those in `ids`, and an unknown number of others if `hasUnknown`. */
  | { readonly what: "members"; readonly ids: readonly MemberId[]; readonly hasUnknown: boolean }
  /** The answers to at least so many requests. */
  | { readonly what: "answers"; readonly count: number }
  | { readonly what: "name" | "history" };

/** Members are lost, and nothing tells which. */
export const UNKNOWN_MEMBERS: Lost = { what: "members", ids: [], hasUnknown: true };

/** The result of reading a whole store. */
export interface Findings {
  /** What is wrong with the files or the stream themselves, a phrase for each. */
  readonly problems: readonly string[];
  readonly lost: readonly Lost[];
  /** What is left, without any record of `lost`. Null if nothing is. */
  readonly state: StoreState | null;
  /** How many can be read. */
  readonly messages: number;
  readonly answers: number;
  /** False for a file in which changed bytes may go unnoticed. */
  readonly hasChecksums?: boolean;
}

/** Whether nothing is wrong. */
export function isWhole({ problems, lost, state }: Findings): boolean {
  return state !== null && problems.length === 0 && lost.length === 0;
}

/** How a check or a repair ends. */
export interface Outcome {
  readonly result: "whole" | "damaged" | "repaired";
  readonly findings: Findings;
  /** Where a repair has kept the damaged file. */
  readonly original?: string;
}

/** That of a check. */
export function outcomeOf(findings: Findings): Outcome {
  return { result: isWhole(findings) ? "whole" : "damaged", findings };
}

/** The known members that a loss affects. Their cursors may be a second behind their logs. */
export function affectedBy(loss: Lost, state: StoreState | null): MemberId[] {
  if (loss.what === "members") return [...loss.ids];
  return (state?.members ?? [])
    .filter(({ cursor }) => loss.what !== "messages" || cursor < loss.last)
    .map(({ id }) => id)
    .sort();
}

/** What is left of a store, with the losses in its history so that members are told. */
export function repairedState(state: StoreState, lost: readonly Lost[]): StoreState {
  const { lastSeq, prunedUpTo } = state;
  const log = historyLog(state.store, withDeletions(state.history, lost));
  const end = lost.find((loss) => loss.what === "end");
  const hasLostMembers = lost.some(({ what }) => what === "members");
  if (end !== undefined || hasLostMembers) {
    const membersAfter = hasLostMembers ? prunedUpTo : undefined;
    const restore = { after: end?.after ?? lastSeq, upTo: end?.upTo ?? lastSeq, membersAfter };
    recordRestore(log, crypto.randomUUID(), restore, Math.max(Date.now(), state.lastAt));
  }
  // Numbers above `lastSeq` will be given to new messages.
  const members = state.members.map(({ queued, ...record }) => ({
    ...record,
    cursor: Math.min(record.cursor, lastSeq),
    ...(queued !== undefined && queued.seq <= lastSeq ? { queued } : {}),
  }));
  return { ...state, store: log.store, history: log.history, members };
}

/** A history that records the lost messages too. */
export function withDeletions(history: StoreHistory, lost: readonly Lost[]): StoreHistory {
  const log = historyLog("", { ...history, deletions: [] });
  const gaps = [...history.deletions, ...lost.filter((loss) => loss.what === "messages")];
  for (const gap of joinClosest(gaps)) recordDeletion(log, gap);
  return log.history;
}

function historyLog(store: string, history: StoreHistory): HistoryLog {
  const log: HistoryLog = {
    store,
    history,
    saveHistory: (store, history) => void Object.assign(log, { store, history }),
  };
  return log;
}

/** As many ranges as a history holds, covering all of these. Messages within such a range that the
 * store still has are delivered. */
function joinClosest(gaps: readonly Deletion[]): Deletion[] {
  const sorted = gaps.toSorted((one, other) => one.first - other.first);
  const distanceBefore = (i: number) => sorted[i]!.first - sorted[i - 1]!.last;
  const starts = new Set(
    [...sorted.keys()].slice(1)
      .sort((one, other) => distanceBefore(other) - distanceBefore(one))
      .slice(0, MAX_DELETIONS - 1),
  );
  const joined: Deletion[] = [];
  for (const [i, { first, last }] of sorted.entries()) {
    const before = i === 0 || starts.has(i) ? undefined : joined.pop();
    joined.push({ first: before?.first ?? first, last: Math.max(last, before?.last ?? 0) });
  }
  return joined;
}

/** The parts of a gap that a history doesn't record. */
export function unrecorded({ first, last }: Deletion, { deletions }: StoreHistory): Deletion[] {
  const parts: Deletion[] = [];
  for (const known of deletions.toSorted((one, other) => one.first - other.first)) {
    if (known.last < first || known.first > last) continue;
    if (known.first > first) parts.push({ first, last: known.first - 1 });
    first = known.last + 1;
  }
  return first <= last ? [...parts, { first, last }] : parts;
}
