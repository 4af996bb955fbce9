/**
 * Reads all rows of a store's file, decides which of them can be kept, and finds what is missing. The
 * same rules serve a check and a repair, whether SQLite reads the rows or they are salvaged.
 *
 * @module
 */

import { LOAD_BYTES, LOAD_MESSAGES } from "../../protocol/loaded_messages.ts";
import type { Answer, MemberRecord } from "../../protocol/message_log.ts";
import { isMemberId, MAX_MEMBERS, type MemberId, type Message } from "../../protocol/messages.ts";
import { type Deletion, EMPTY_HISTORY } from "../../protocol/store_history.ts";
import type { StoreSink } from "../copy/store_copy.ts";
import { LATEST_FORMAT } from "../sqlite_schema.ts";
import { lossSince, type Marker } from "../store_marker.ts";
import { type Findings, type Lost, unrecorded } from "./findings.ts";
import { DECODERS, type Row, type Run, type StoreRows } from "./store_rows.ts";

/** What is known about a store besides its rows. */
export interface Evidence {
  /** Null if the header is damaged. */
  readonly format: number | null;
  readonly marker: Marker | null;
  /** Whether its latest commits may be missing. */
  readonly isEndInDoubt: boolean;
}

/** What a file has. */
export interface FileFindings extends Findings {
  /** Whether it is marked as a backup. */
  readonly isBackup: boolean;
}

/** What one pass over a table of messages or answers has found. */
interface Pass {
  /** The first and the last that are kept; 0 without any. */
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

interface Members {
  readonly records: readonly MemberRecord[];
  readonly lost: Lost | null;
}

/** Gives the sink what can be kept. */
export async function surveyRows(
  rows: StoreRows,
  evidence: Evidence,
  sink: StoreSink,
): Promise<FileFindings> {
  const { head, isNamed, ...identity } = readHead(rows, evidence);
  const { store, history } = head;
  const members = readMembers(rows("members"));
  const messages = await readMessages(rows("messages"), sink);

  // What a member has acknowledged did exist, so those numbers aren't reused. But if the end of the table
  // is intact, it is as likely that the cursor is wrong.
  const isEndInDoubt = evidence.isEndInDoubt || messages.isEndDamaged;
  const acknowledged = Math.max(0, ...members.records.map(({ cursor }) => cursor));
  const lastSeq = Math.max(messages.last, head.lastSeq, isEndInDoubt ? acknowledged : 0);
  const prunedUpTo = firstNeeded(members, messages, lastSeq, evidence) - 1;
  const lost = gapsOf(messages, prunedUpTo, lastSeq)
    .flatMap((gap) => unrecorded(gap, history))
    .map((range): Lost => ({ what: "messages", ...range }));

  const answers = await readAnswers(rows("answers"), lastSeq, sink);
  // A backup is expected to be behind a marker, and its coordinator records that.
  const marker = head.isBackup ? null : evidence.marker;
  const behind = marker && lossSince(marker, { ...head, lastSeq });
  const upTo = Math.max(
    lastSeq,
    acknowledged,
    answers.highestSeq,
    behind?.upTo ?? 0,
    ...members.records.map(({ queued }) => queued?.seq ?? 0),
    // A restore leaves later epochs until the next message is stored.
    history.restores.length === 0 ? history.epochs.at(-1)?.after ?? 0 : 0,
  );
  if (isEndInDoubt || behind !== null || upTo > lastSeq) {
    lost.push({ what: "end", after: behind?.after ?? lastSeq, upTo });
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
    state: isNamed || members.records.length + messages.count > 0 ? state : null,
    messages: messages.count,
    answers: answers.count,
    isBackup: head.isBackup,
  };
}

/** The name and the history. The name is stored twice, and the marker has it too. */
function readHead(rows: StoreRows, { format, marker }: Evidence) {
  const [name] = [...rows("name")].map(DECODERS.name).filter((name) => name !== null);
  const historyRows = [...rows("history")].map(DECODERS.history);
  // An earlier version may have renamed a store of its own format, which makes the history obsolete.
  const mayBeRenamed = name !== undefined && format !== null && format < LATEST_FORMAT;
  const row = historyRows.find((row) => row !== null && (!mayBeRenamed || row.store === name));
  const store = row?.store ?? name ?? marker?.store;
  const lost: Lost[] = [];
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
  return { head, isNamed: (row?.store ?? name) !== undefined, lost, problems };
}

function readMembers(rows: Iterable<Row | null>): Members {
  const records = new Map<MemberId, MemberRecord>();
  const ids: MemberId[] = [];
  let hasUnknown = false;
  for (const row of rows) {
    const record = DECODERS.members(row);
    const id = row?.[0];
    if (record !== null && !records.has(record.id) && records.size < MAX_MEMBERS) {
      records.set(record.id, record);
    } else if (typeof id === "string" && isMemberId(id) && !records.has(id)) ids.push(id);
    else hasUnknown = true;
  }
  const isAnyLost = hasUnknown || ids.length > 0;
  return {
    records: [...records.values()],
    lost: isAnyLost ? { what: "members", ids, hasUnknown } : null,
  };
}

async function readMessages(rows: Iterable<Row | null>, sink: StoreSink): Promise<Pass> {
  const pass = newPass();
  let batch: Message[] = [];
  let bytes = 0;
  const isInOrder = (one: Run<Message>, next: Run<Message>) =>
    one.last < next.first && one.at <= next.items[0]!.at;
  for (const run of keptRuns(Iterator.from(rows).map(DECODERS.messages), isInOrder, pass)) {
    const isFull = batch.length >= LOAD_MESSAGES || bytes >= LOAD_BYTES;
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
  return pass;
}

/** Answers above `lastSeq` aren't kept: a client that repeats such a request has it done again. */
async function readAnswers(rows: Iterable<Row | null>, lastSeq: number, sink: StoreSink) {
  const pass = newPass();
  let batch: Answer[] = [];
  let highestSeq = 0;
  let count = 0;
  const isInOrder = (one: Run<Answer>, next: Run<Answer>) => one.last < next.first;
  for (const run of keptRuns(Iterator.from(rows).map(DECODERS.answers), isInOrder, pass)) {
    for (const answer of run.items) {
      highestSeq = Math.max(highestSeq, answer.seq);
      if (answer.seq <= lastSeq) batch.push(answer);
    }
    if (batch.length < LOAD_MESSAGES) continue;
    await sink.addAnswers(batch, run.at);
    count += batch.length;
    batch = [];
  }
  if (batch.length > 0) await sink.addAnswers(batch, pass.lastAt);
  const missing = pass.gaps.reduce((sum, { first, last }) => sum + last - first + 1, 0);
  const isAnyLost = missing > 0 || pass.isStartDamaged || pass.isEndDamaged;
  return { count: count + batch.length, highestSeq, lost: isAnyLost ? missing : null };
}

function newPass(): Pass {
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

/** The rows that are in order. Each is held back until the next one agrees with it, or else a row
 * without a checksum whose number or time is too high would rule out all that follow it. */
function* keptRuns<T>(
  runs: Iterable<Run<T> | null>,
  isInOrder: (one: Run<T>, next: Run<T>) => boolean,
  pass: Pass,
): Generator<Run<T>> {
  let kept: Run<T> | null = null;
  let held: Run<T> | null = null;
  const keep = (run: Run<T>): Run<T> => {
    if (kept !== null && run.first > kept.last + 1) {
      pass.gaps.push({ first: kept.last + 1, last: run.first - 1 });
    }
    pass.first ||= run.first;
    pass.last = run.last;
    pass.lastAt = run.at;
    pass.count += run.items.length;
    return kept = run;
  };
  for (const run of runs) {
    if (run === null || kept !== null && !isInOrder(kept, run)) {
      pass.isDamaged = pass.isEndDamaged = true;
      pass.isStartDamaged ||= held === null && kept === null;
      continue;
    }
    pass.isEndDamaged = false;
    if (held !== null && !isInOrder(held, run)) {
      // Either may be the wrong one, so neither is kept.
      pass.isDamaged = pass.isEndDamaged = true;
      pass.isStartDamaged ||= kept === null;
      held = null;
      continue;
    }
    if (held !== null) yield keep(held);
    held = run;
  }
  if (held !== null) yield keep(held);
}

/** The first message that the store should have. */
function firstNeeded(
  members: Members,
  messages: Pass,
  lastSeq: number,
  evidence: Evidence,
): number {
  // Nothing tells what lost members still need, or which of the unreadable messages were pruned.
  if (members.lost !== null && messages.isStartDamaged) return 1;
  // Format 1 pruned past members that were away for longer than td, without moving their cursors.
  const mayBeStale = evidence.format === 1 && !messages.isStartDamaged;
  const cursors = members.records
    .filter(({ offlineSince }) => !mayBeStale || offlineSince === null)
    .map(({ cursor }) => cursor + 1);
  return Math.min(messages.first || lastSeq + 1, ...cursors);
}

function gapsOf({ first, last, gaps }: Pass, neededAfter: number, lastSeq: number): Deletion[] {
  const all = first === 0 ? [{ first: neededAfter + 1, last: lastSeq }] : [
    { first: neededAfter + 1, last: first - 1 },
    ...gaps,
    { first: last + 1, last: lastSeq },
  ];
  return all.filter((gap) => gap.first <= gap.last);
}
