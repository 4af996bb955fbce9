/**
 * Reads all rows of a store's file, decides which can be kept, and finds what is missing. Checks
 * and repairs use the same rules, whether the rows come from SQLite or from salvaged pages.
 */

import { sumBy } from "../../../base/sum.ts";
import type { Answer, MemberRecord } from "../../../persistent/protocol/message_log.ts";
import {
  isMemberId,
  MAX_MEMBERS,
  type MemberId,
  type Message,
} from "../../../persistent/protocol/messages.ts";
import { MAX_LOAD_BYTES, MAX_LOAD_MESSAGES } from "../../../persistent/protocol/page_cache.ts";
import { type Deletion, EMPTY_HISTORY } from "../../../persistent/protocol/store_history.ts";
import type { StoreSink } from "../copy/store_copy.ts";
import { LATEST_FORMAT } from "../sqlite/sqlite_schema.ts";
import { lossSince, type StoreMarker } from "../sqlite/store_marker.ts";
import { type Findings, findUnrecordedGaps, type LostData } from "./findings.ts";
import { DECODERS, type Row, type RowItems, type StoreRows } from "./store_rows.ts";

/** What is known about a store apart from its rows. */
export interface StoreHints {
  /** Null if the header is damaged. */
  readonly format: number | null;
  readonly marker: StoreMarker | null;
  /** Whether the latest commits may be missing. */
  readonly mayBeTruncated: boolean;
}

export interface FileFindings extends Findings {
  /** Whether the file is marked as a backup. */
  readonly isBackup: boolean;
}

/** The result of one pass over a table of messages or answers. */
interface TableScan {
  /** The first and last numbers that are kept, or 0 if there are none. */
  first: number;
  last: number;
  lastAt: number;
  count: number;
  readonly gaps: Deletion[];
  /** Whether rows are unreadable: anywhere, before the first, and after the last. */
  isDamaged: boolean;
  isStartDamaged: boolean;
  isEndDamaged: boolean;
}

interface MemberScan {
  readonly records: readonly MemberRecord[];
  readonly lost: LostData | null;
}

/** Copies the usable rows into the sink, and returns the findings. */
export async function scanRows(
  rows: StoreRows,
  hints: StoreHints,
  sink: StoreSink,
): Promise<FileFindings> {
  const { head, hasName, ...identity } = readHead(rows, hints);
  const { store, history } = head;
  const members = readMembers(rows("members"));
  const messages = await readMessages(rows("messages"), sink);

  // A message that a member has acknowledged did exist, so its number isn't reused. But if the end
  // of the table is intact, it is just as likely that the cursor is corrupt.
  const mayBeTruncated = hints.mayBeTruncated || messages.isEndDamaged;
  const acknowledged = Math.max(0, ...members.records.map(({ cursor }) => cursor));
  const lastSeq = Math.max(messages.last, head.lastSeq, mayBeTruncated ? acknowledged : 0);
  const prunedUpTo = findFirstNeededSeq(members, messages, lastSeq, hints) - 1;
  const lost = findGaps(messages, prunedUpTo, lastSeq)
    .flatMap((gap) => findUnrecordedGaps(gap, history))
    .map((range): LostData => ({ what: "messages", ...range }));

  const answers = await readAnswers(rows("answers"), lastSeq, sink);
  // A backup is expected to be behind a marker file; a coordinator that starts with it records the
  // loss.
  const marker = head.isBackup ? null : hints.marker;
  const markerLoss = marker && lossSince(marker, { ...head, lastSeq });
  const upTo = Math.max(
    lastSeq,
    acknowledged,
    answers.highestSeq,
    markerLoss?.upTo ?? 0,
    ...members.records.map(({ queued }) => queued?.seq ?? 0),
    // After a restore, the history keeps epochs beyond the end until the next message is stored.
    history.restores.length === 0 ? history.epochs.at(-1)?.after ?? 0 : 0,
  );
  if (mayBeTruncated || markerLoss !== null || upTo > lastSeq) {
    lost.push({ what: "end", after: markerLoss?.after ?? lastSeq, upTo });
  }
  if (members.lost !== null) lost.push(members.lost);
  if (answers.lost !== null) lost.push({ what: "answers", count: answers.lost });

  const lastAt = Math.max(messages.lastAt, head.lastAt);
  const state = { store, history, lastSeq, lastAt, prunedUpTo, members: members.records };
  return {
    problems: messages.isDamaged
      ? [...identity.problems, "some rows of messages can't be read"]
      : identity.problems,
    lost: [...lost, ...identity.lost],
    state: hasName || members.records.length + messages.count > 0 ? state : null,
    messages: messages.count,
    answers: answers.count,
    isBackup: head.isBackup,
  };
}

/** Reads the name and the history. The name is stored twice, and also in the marker file. */
function readHead(rows: StoreRows, { format, marker }: StoreHints) {
  const [name] = [...rows("name")].map(DECODERS.name).filter((name) => name !== null);
  const historyRows = [...rows("history")].map(DECODERS.history);
  // An earlier version may have renamed a store of its own format, which makes the history obsolete.
  const mayBeRenamed = name !== undefined && format !== null && format < LATEST_FORMAT;
  const row = historyRows.find((row) => row !== null && (!mayBeRenamed || row.store === name));
  const store = row?.store ?? name ?? marker?.store;
  const lost: LostData[] = [];
  if (!row && (historyRows.includes(null) || format === LATEST_FORMAT)) {
    lost.push({ what: "history" });
  }
  if (store === undefined) lost.push({ what: "name" });
  const head = row ?? {
    store: store ?? crypto.randomUUID(),
    history: EMPTY_HISTORY,
    lastSeq: 0,
    lastAt: 0,
    changedAt: marker?.changedAt ?? 0,
    isBackup: false,
  };
  const problems = name === head.store ? [] : ["the row with the store's name is damaged"];
  return { head, hasName: (row?.store ?? name) !== undefined, lost, problems };
}

function readMembers(rows: Iterable<Row | null>): MemberScan {
  const records = new Map<MemberId, MemberRecord>();
  const lostIds: MemberId[] = [];
  let hasUnknown = false;
  for (const row of rows) {
    const record = DECODERS.members(row);
    const id = row?.[0];
    if (record !== null && !records.has(record.id) && records.size < MAX_MEMBERS) {
      records.set(record.id, record);
    } else if (typeof id === "string" && isMemberId(id) && !records.has(id)) lostIds.push(id);
    else hasUnknown = true;
  }
  const isAnyLost = hasUnknown || lostIds.length > 0;
  return {
    records: [...records.values()],
    lost: isAnyLost ? { what: "members", ids: lostIds, hasUnknown } : null,
  };
}

async function readMessages(rows: Iterable<Row | null>, sink: StoreSink): Promise<TableScan> {
  const scan = newTableScan();
  let batch: Message[] = [];
  let bytes = 0;
  const isInOrder = (previous: RowItems<Message>, next: RowItems<Message>) =>
    previous.last < next.first && previous.at <= next.items[0]!.at;
  for (const run of consistentRuns(Iterator.from(rows).map(DECODERS.messages), isInOrder, scan)) {
    const isFull = batch.length >= MAX_LOAD_MESSAGES || bytes >= MAX_LOAD_BYTES;
    if (isFull || batch.length > 0 && batch.at(-1)!.seq + 1 !== run.first) {
      await sink.addMessages(batch);
      batch = [];
      bytes = 0;
    }
    for (const message of run.items) {
      batch.push(message);
      bytes += message.payload.length;
    }
  }
  if (batch.length > 0) await sink.addMessages(batch);
  return scan;
}

/** Answers above `lastSeq` are dropped, so a retry of such a request is executed again. */
async function readAnswers(rows: Iterable<Row | null>, lastSeq: number, sink: StoreSink) {
  const scan = newTableScan();
  let batch: Answer[] = [];
  let highestSeq = 0;
  let count = 0;
  const isInOrder = (previous: RowItems<Answer>, next: RowItems<Answer>) =>
    previous.last < next.first;
  for (const run of consistentRuns(Iterator.from(rows).map(DECODERS.answers), isInOrder, scan)) {
    for (const answer of run.items) {
      highestSeq = Math.max(highestSeq, answer.seq);
      if (answer.seq <= lastSeq) batch.push(answer);
    }
    if (batch.length < MAX_LOAD_MESSAGES) continue;
    await sink.addAnswers(batch, run.at);
    count += batch.length;
    batch = [];
  }
  if (batch.length > 0) await sink.addAnswers(batch, scan.lastAt);
  const missing = sumBy(scan.gaps, ({ first, last }) => last - first + 1);
  const isAnyLost = missing > 0 || scan.isStartDamaged || scan.isEndDamaged;
  return { count: count + batch.length, highestSeq, lost: isAnyLost ? missing : null };
}

function newTableScan(): TableScan {
  return {
    first: 0,
    last: 0,
    lastAt: 0,
    count: 0,
    gaps: [],
    isDamaged: false,
    isStartDamaged: false,
    isEndDamaged: false,
  };
}

/**
 * Yields the rows that are in order. Each row is held back until the next one is consistent with
 * it. Otherwise one corrupt row, whose number or time is too high and which has no checksum, would
 * disqualify all later rows.
 */
function* consistentRuns<T>(
  runs: Iterable<RowItems<T> | null>,
  isInOrder: (previous: RowItems<T>, next: RowItems<T>) => boolean,
  scan: TableScan,
): Generator<RowItems<T>> {
  let lastKept: RowItems<T> | null = null;
  let pendingRun: RowItems<T> | null = null;
  const keep = (run: RowItems<T>): RowItems<T> => {
    if (lastKept !== null && run.first > lastKept.last + 1) {
      scan.gaps.push({ first: lastKept.last + 1, last: run.first - 1 });
    }
    scan.first ||= run.first;
    scan.last = run.last;
    scan.lastAt = run.at;
    scan.count += run.items.length;
    return lastKept = run;
  };
  for (const run of runs) {
    if (run === null || lastKept !== null && !isInOrder(lastKept, run)) {
      scan.isDamaged = scan.isEndDamaged = true;
      scan.isStartDamaged ||= pendingRun === null && lastKept === null;
      continue;
    }
    scan.isEndDamaged = false;
    if (pendingRun !== null && !isInOrder(pendingRun, run)) {
      // Either row may be the corrupt one, so neither is kept.
      scan.isDamaged = scan.isEndDamaged = true;
      scan.isStartDamaged ||= lastKept === null;
      pendingRun = null;
      continue;
    }
    if (pendingRun !== null) yield keep(pendingRun);
    pendingRun = run;
  }
  if (pendingRun !== null) yield keep(pendingRun);
}

/** Returns the first message that the store should have. */
function findFirstNeededSeq(
  members: MemberScan,
  messages: TableScan,
  lastSeq: number,
  hints: StoreHints,
): number {
  // It is unknown what the lost members still need, and which of the unreadable messages were
  // pruned.
  if (members.lost !== null && messages.isStartDamaged) return 1;
  // Format 1 pruned past members that were offline for longer than td, without moving their
  // cursors.
  const mayBeStale = hints.format === 1 && !messages.isStartDamaged;
  const cursors = members.records
    .filter(({ offlineSince }) => !mayBeStale || offlineSince === null)
    .map(({ cursor }) => cursor + 1);
  return Math.min(messages.first || lastSeq + 1, ...cursors);
}

function findGaps(
  { first, last, gaps }: TableScan,
  neededAfter: number,
  lastSeq: number,
): Deletion[] {
  const candidates = first === 0 ? [{ first: neededAfter + 1, last: lastSeq }] : [
    { first: neededAfter + 1, last: first - 1 },
    ...gaps,
    { first: last + 1, last: lastSeq },
  ];
  return candidates.filter((gap) => gap.first <= gap.last);
}
