/**
 * Copies a whole store from a file to JetStream, or back: its name, members, messages and answers. So
 * participants go on where they were, and a request that is repeated is still done once.
 *
 * The source stays as it is. The target can't be used before it is complete.
 *
 * @module
 */

import type { Millis } from "../../../core/protocol/process.ts";
import { ANSWERS_KEPT } from "../../protocol/answer_index.ts";
import { LOAD_BYTES, LOAD_MESSAGES } from "../../protocol/loaded_messages.ts";
import type { Message } from "../../protocol/messages.ts";
import { pagesOf } from "../../protocol/recent_messages.ts";
import {
  BEGINNING,
  type Checkpoint,
  emptyEntry,
  type Entry,
  type Leader,
  type Mark,
  markOf,
} from "../../protocol/replication/entries.ts";
import { EntryStream } from "../../protocol/replication/entry_stream.ts";
import { Ledger } from "../../protocol/replication/ledger.ts";
import { REPLICATION_LIMITS } from "../../protocol/replication/limits.ts";
import { attempt, call, type Task } from "../../protocol/replication/tasks.ts";
import { latestTime } from "../../protocol/td_rule.ts";
import type { SqliteMessageLog } from "../sqlite_message_log.ts";
import type { JetStream } from "./jet_stream.ts";

/** What has been copied so far. */
export interface Copied {
  messages: number;
  members: number;
  answers: number;
}

/** How many messages or answers go into one entry: at most 400 bytes each, besides payloads. */
const ENTRY_ITEMS = 2048;

/** How a copy goes. */
export interface CopyOptions {
  /** Stops it when aborted. */
  readonly signal: AbortSignal;
  readonly onProgress: (copied: Readonly<Copied>) => void;
}

/** The stream isn't as it was a moment ago, or as the checkpoint says. */
export class Disturbed extends Error {
  constructor() {
    super("the stream has changed meanwhile, or is damaged: stop all of its coordinators first");
  }
}

/** A replicated store, for whoever isn't its coordinator. */
export class ReplicatedStore {
  readonly #jetStream: JetStream;
  readonly #stream = new EntryStream({
    limits: REPLICATION_LIMITS,
    now: (): Millis => performance.now(),
    trouble: () => {}, // If it lasts, the copy fails and says why.
  });

  constructor(jetStream: JetStream) {
    this.#jetStream = jetStream;
  }

  /** Whether it has anything that would be lost with it: what a migration has left unfinished doesn't
   * count. */
  async isUsed(): Promise<boolean> {
    if (await this.#jetStream.describe() === null) return false;
    await this.#jetStream.create(); // Its bucket may be missing.
    const stored = await this.#run(call("getCheckpoint", {}));
    return stored !== null && stored.checkpoint.store !== "";
  }

  /** The coordinator that leads it now; null if none does. */
  async leader(): Promise<Leader | null> {
    if (!await this.isUsed()) return null;
    const { leader } = await this.#read(() => {});
    const isGone = leader === null || await this.#run(attempt("ping", leader)) === null;
    return isGone ? null : leader;
  }

  /** Replaces whatever it has with what a file has. */
  async fill(log: SqliteMessageLog, { signal, onProgress }: CopyOptions): Promise<Copied> {
    await this.#jetStream.destroy();
    await this.#jetStream.create();
    const unfinished = { ...BEGINNING, term: "migration", store: "", leader: null, members: [] };
    await this.#replaceCheckpoint(unfinished);
    const members = [...log.members()];
    const copied = { messages: 0, members: members.length, answers: 0 };
    const time = latestTime(log);
    const pruned = log.lastSeq - log.kept;
    let mark: Mark = { ...BEGINNING, lastSeq: pruned, prunedUpTo: pruned };
    const write = async (contents: Partial<Entry>) => {
      signal.throwIfAborted();
      const entry = { ...emptyEntry(mark, unfinished.term, time), ...contents };
      if (!await this.#run(this.#stream.append(entry))) throw new Disturbed();
      mark = markOf(entry);
      onProgress(copied);
    };
    while (mark.lastSeq < log.lastSeq) {
      for (const { messages } of pagesOf(readMany(log, mark.lastSeq), ENTRY_ITEMS)) {
        const { seq: lastSeq, at: lastAt } = messages.at(-1)!;
        copied.messages += messages.length;
        await write({ messages, lastSeq, lastAt });
      }
    }
    // Coordinators read from the checkpoint on: the answers, and not the messages.
    const { store, history } = log;
    const checkpoint = { ...unfinished, ...mark, time, store, history, members };
    for (const answers of inParts(log.answers(), ENTRY_ITEMS)) {
      await write({ answers, answered: copied.answers += answers.length });
    }
    await this.#replaceCheckpoint(checkpoint);
    return copied;
  }

  /** Copies it into an empty file. */
  async drain(log: SqliteMessageLog, { signal, onProgress }: CopyOptions): Promise<Copied> {
    const copied = { messages: 0, members: 0, answers: 0 };
    const ledger = await this.#read((entries) => {
      signal.throwIfAborted();
      for (const { answers, time } of entries) {
        for (const { request, seq } of answers) log.remember(request, seq, time);
        copied.answers += answers.length;
      }
      log.commit();
    });
    const { index, lastSeq, prunedUpTo } = ledger.mark;
    const isNeeded = (mark: Mark) => mark.lastSeq > prunedUpTo;
    let next = lastSeq === 0 ? index : await this.#run(this.#stream.find(isNeeded, index));
    while (prunedUpTo + copied.messages < lastSeq) {
      signal.throwIfAborted();
      const entries = await this.#run(this.#stream.run(next, index));
      const messages = entries.flatMap(({ messages }) => messages)
        .filter(({ seq }) => seq > prunedUpTo);
      const expected = prunedUpTo + copied.messages + 1;
      if (entries.length === 0 || (messages[0]?.seq ?? expected) !== expected) {
        throw new Disturbed();
      }
      log.appendAll(messages);
      log.commit();
      next += entries.length;
      copied.messages += messages.length;
      onProgress(copied);
    }
    for (const record of ledger.members()) log.saveMember(record);
    log.saveHistory(ledger.store, ledger.history);
    log.commit();
    if ((await this.#run(this.#stream.bounds())).last !== index) throw new Disturbed();
    const answers = Math.min(copied.answers, ANSWERS_KEPT);
    return { ...copied, answers, members: [...ledger.members()].length };
  }

  /** Reads the entries after the checkpoint. */
  async #read(onEntries: (entries: readonly Entry[]) => void): Promise<Ledger> {
    const { checkpoint } = (await this.#run(call("getCheckpoint", {})))!;
    const ledger = new Ledger(checkpoint, { ...REPLICATION_LIMITS, answersKept: 16 }, 0);
    const { last } = await this.#run(this.#stream.bounds());
    while (ledger.mark.index < last) {
      const entries = await this.#run(this.#stream.run(ledger.mark.index + 1, last));
      if (entries.length === 0) throw new Disturbed();
      for (const entry of entries) {
        if (!ledger.isNext(entry)) throw new Disturbed();
        ledger.apply(entry);
      }
      onEntries(entries);
    }
    return ledger;
  }

  async #replaceCheckpoint(checkpoint: Checkpoint): Promise<void> {
    const stored = await this.#run(call("getCheckpoint", {}));
    if (stored !== null && stored.checkpoint.store !== "") throw new Disturbed();
    const revision = stored?.revision ?? 0;
    if (!await this.#run(call("putCheckpoint", { checkpoint, revision }))) throw new Disturbed();
  }

  async #run<T>(task: Task<T>): Promise<T> {
    let step = task.next([]);
    while (!step.done) {
      step = task.next(await Promise.all(step.value.map((one) => this.#jetStream.perform(one))));
    }
    return step.value;
  }
}

/** About a megabyte of the messages above a number. */
function readMany(log: SqliteMessageLog, after: number): Message[] {
  const messages: Message[] = [];
  for (let bytes = 0; bytes < LOAD_BYTES && messages.length < LOAD_MESSAGES;) {
    const page = log.read(after + messages.length, LOAD_MESSAGES, LOAD_BYTES);
    if (page.length === 0) break;
    messages.push(...page);
    for (const { payload } of page) bytes += payload.length;
  }
  return messages;
}

function* inParts<T>(items: Iterable<T>, size: number): Generator<T[]> {
  let part: T[] = [];
  for (const item of items) {
    if (part.push(item) < size) continue;
    yield part;
    part = [];
  }
  if (part.length > 0) yield part;
}
