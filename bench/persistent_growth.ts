/**
 * What a replicated store takes as it grows: calls to the servers with a terabyte of backlog, and what
 * is written for the cursors of many members.
 *
 * `deno run -A bench/persistent_growth.ts`
 *
 * The real protocol runs in virtual time, on a stream whose entries are computed when they are read. So
 * these are counts, and the same on every machine. Calls that are made side by side are one round trip.
 */

import { formatTable } from "../src/text/table.ts";
import { COORDINATOR_LIMITS } from "../src/persistent/protocol/limits.ts";
import type { MemberRecord } from "../src/persistent/protocol/message_log.ts";
import type {
  Checkpoint,
  Entry,
  StreamPosition,
} from "../src/persistent/protocol/replication/entries.ts";
import { REPLICATION_LIMITS } from "../src/persistent/protocol/replication/limits.ts";
import type { Call } from "../src/persistent/protocol/replication/tasks.ts";
import { encodeEntry } from "../src/persistent/wire/stored_data.ts";
import { type Actor, Stage } from "../tests/persistent/protocol/replication/stage.ts";

const BACKLOG_BYTES = 1e12;
const ADDRESS = { host: "192.168.100.100", port: 50_000 };
const TERM = "earlier-1";

/** How a backlog came about. */
interface Load {
  readonly name: string;
  readonly messageBytes: number;
  readonly messagesPerEntry: number;
  readonly entryEveryMs: number;
}

const LOADS: readonly Load[] = [
  { name: "50,000 a second, 100 B", messageBytes: 100, messagesPerEntry: 1000, entryEveryMs: 20 },
  { name: "1,000 a second, 100 B", messageBytes: 100, messagesPerEntry: 1, entryEveryMs: 1 },
  { name: "100 a second, 10 kB", messageBytes: 10_000, messagesPerEntry: 1, entryEveryMs: 10 },
];

/**
 * A stream with a terabyte from the last td, and a quarter of that from before. A member has been away
 * for all of it, and the leader has ended.
 */
class Backlog {
  readonly tdMs: number;
  /** The payload that has been read. */
  readBytes = 0;
  readonly #load: Load;
  readonly #payload: Uint8Array;
  #last: number;
  readonly #computed: number;
  readonly #appended: Entry[] = [];

  constructor(load: Load) {
    const entries = BACKLOG_BYTES / (load.messageBytes * load.messagesPerEntry);
    this.#load = load;
    this.#payload = new Uint8Array(load.messageBytes);
    this.tdMs = entries * load.entryEveryMs;
    this.#last = this.#computed = 1.25 * entries;
  }

  perform(call: Call): unknown {
    if (call.type === "bounds") return { first: 1, last: this.#last };
    if (call.type === "getCheckpoint") return { checkpoint: this.#checkpoint(), revision: 1 };
    if (call.type === "get") return this.#entry(call.index);
    if (call.type !== "append") return null;
    this.#last = this.#computed + this.#appended.push(call.entry);
    return true;
  }

  #mark(index: number): StreamPosition {
    const [lastSeq, time] = [index * this.#load.messagesPerEntry, index * this.#load.entryEveryMs];
    return { index, lastSeq, lastAt: time, time, answered: lastSeq, prunedUpTo: 0 };
  }

  /** As old as its answers must be, or as many; and from just before the leader's next upkeep. */
  #checkpoint(): Checkpoint {
    const { entryEveryMs, messagesPerEntry } = this.#load;
    const { maxCachedReplies, maintenanceIntervalMs } = REPLICATION_LIMITS;
    const remembered = Math.min(
      COORDINATOR_LIMITS.replyRetentionMs / entryEveryMs,
      maxCachedReplies / messagesPerEntry,
    );
    const mark = this.#mark(
      this.#computed - Math.ceil(remembered + maintenanceIntervalMs / entryEveryMs),
    );
    const away: MemberRecord = {
      ...{ id: "away", address: ADDRESS, state: "offline", session: "old" },
      ...{ cursor: 0, offlineSince: 0 },
    };
    return { ...mark, term: TERM, store: "store", leader: null, members: [away] };
  }

  #entry(index: number): Entry | undefined {
    if (index > this.#computed) return this.#appended[index - this.#computed - 1];
    const mark = this.#mark(index);
    const { messagesPerEntry: length, messageBytes } = this.#load;
    const seqs = Array.from({ length }, (_, i) => mark.lastSeq - length + 1 + i);
    this.readBytes += length * messageBytes;
    return {
      ...{ ...mark, term: TERM, members: [], removed: [], store: null, leader: null },
      messages: seqs.map((seq) => ({ seq, at: mark.time, sender: "ada", payload: this.#payload })),
      answers: seqs.map((seq) => ({ request: `ada ${seq}`, seq })),
    };
  }
}

/** What it takes to start, to grant a return after td, and to send the first page. */
function backlogRows(load: Load): string[][] {
  const backlog = new Backlog(load);
  const { maxCachedReplies } = REPLICATION_LIMITS;
  // No upkeep comes between, whose calls would be counted.
  const stage = new Stage({
    tdMs: backlog.tdMs,
    replication: { maxCachedReplies, maintenanceIntervalMs: 1e9 },
  });
  const actor = stage.add("new", -1e9);
  actor.outcomeOf = (call) => backlog.perform(call);
  const measure = (step: string, begin: () => void, isDone: () => boolean) => {
    const [calls, since, bytes] = [actor.calls.length, stage.time.nowMs, backlog.readBytes];
    begin();
    actor.watchDeadline();
    while (!isDone()) stage.time.step();
    const figures = [actor.calls.length - calls, stage.time.nowMs - since];
    return [load.name, step, ...figures.map(whole), whole((backlog.readBytes - bytes) / 1000)];
  };
  return [
    measure("cold start", () => {}, () => actor.term !== null),
    measure("reconnect", () => actor.give("reconnect", "away", "new"), () => actor.seq! > 0),
    measure(
      "first page",
      () => actor.term!.linkOpened(1, "away", "new", actor.seq!, actor.now),
      () => actor.sent.size > 0,
    ),
  ];
}

/** What is written each second for the cursors of members that keep up with ten messages a second. */
function cursorRow(members: number): string[] {
  const seconds = 20;
  const stage = new Stage();
  const leader = stage.start("leader");
  const sessions = Array.from({ length: members }, () => crypto.randomUUID());
  for (const [i, session] of sessions.entries()) leader.give("register", `member-${i}`, session);
  stage.pass(20);
  for (const [i, session] of sessions.entries()) {
    leader.term!.linkOpened(i, `member-${i}`, session, 0, leader.now);
  }
  const entries = written(stage, leader, seconds).filter(({ members }) => members.length > 0);
  let bytes = 0;
  for (const entry of entries) {
    const rest = entry.messages.length === 0 ? 0 : encodeEntry({ ...entry, members: [] }).length;
    bytes += encodeEntry(entry).length - rest;
  }
  return [members, entries.length / seconds, bytes / seconds].map(whole);
}

/** Sends and acknowledges messages for a time. Returns the entries of that time. */
function written(stage: Stage, leader: Actor, seconds: number): Entry[] {
  const before = leader.calls.length;
  for (let i = 0; i < 10 * seconds; i++) {
    leader.ask("msend", "member-0");
    for (const [link, seq] of leader.sent) leader.term!.acknowledged(link, seq);
    leader.watchDeadline();
    stage.pass(80);
  }
  return leader.calls.slice(before).flatMap((call) => call.type === "append" ? [call.entry] : []);
}

function whole(value: number): string {
  return Math.round(value).toLocaleString("en-US");
}

const tables = [
  formatTable(
    ["a terabyte of messages", "step", "calls", "round trips", "payload read (kB)"],
    LOADS.flatMap(backlogRows),
    { alignRight: [2, 3, 4] },
  ),
  formatTable(
    ["members", "entries with cursors a second", "bytes a second"],
    [10, 1000].map(cursorRow),
    { alignRight: [0, 1, 2] },
  ),
];
await Deno.stdout.write(new TextEncoder().encode(`${tables.join("\n\n")}\n`));
