/**
 * What the entries of a replicated store amount to: every coordinator keeps that, the leader as it
 * writes them and the others as they read them.
 *
 * @module
 */

import type { Millis } from "../../../core/protocol/process.ts";
import { AnswerIndex } from "../answer_index.ts";
import type { MemberRecord } from "../message_log.ts";
import type { MemberId } from "../messages.ts";
import { EMPTY_HISTORY, type StoreHistory } from "../store_history.ts";
import { type Checkpoint, type Entry, type Leader, type Mark, markOf } from "./entries.ts";
import type { ReplicationLimits } from "./limits.ts";

/** Drafts are at most this share of the remembered answers apart: a coordinator that starts reads
 * that much more than it needs. */
const DRAFT_SHARE = 1 / 16;

/** The most drafts: more than are made while answers are remembered. */
const DRAFTS_KEPT = 128;

/** Members, answers and the leader, as of an entry. */
export class Ledger {
  readonly #limits: ReplicationLimits;
  readonly #members: Map<MemberId, MemberRecord>;
  readonly #answers: AnswerIndex;
  /** Checkpoints that can be written once their answers are forgotten, oldest first. */
  readonly #drafts: Checkpoint[];
  #mark: Mark;
  #term: string;
  #store: string;
  #history: StoreHistory;
  #leader: Leader | null;

  /** @param seed Any 32 bits. */
  constructor(checkpoint: Checkpoint, limits: ReplicationLimits, seed: number) {
    this.#limits = limits;
    this.#members = new Map(checkpoint.members.map((record) => [record.id, record]));
    this.#answers = new AnswerIndex(limits.answersKept, seed);
    this.#drafts = [checkpoint];
    this.#mark = markOf(checkpoint);
    this.#term = checkpoint.term;
    this.#store = checkpoint.store;
    this.#history = checkpoint.history ?? EMPTY_HISTORY;
    this.#leader = checkpoint.leader;
  }

  /** That of the latest entry. */
  get mark(): Mark {
    return this.#mark;
  }

  /** That of the latest entry. */
  get term(): string {
    return this.#term;
  }

  /** The store's name. */
  get store(): string {
    return this.#store;
  }

  /** The store's history. */
  get history(): StoreHistory {
    return this.#history;
  }

  /** Who has led last; null if nobody has. */
  get leader(): Leader | null {
    return this.#leader;
  }

  /** All members. */
  members(): Iterable<MemberRecord> {
    return this.#members.values();
  }

  /** The number that answered a request; undefined if there was none, or if it is forgotten. */
  seqOfRequest(request: string): number | undefined {
    return this.#answers.find(request);
  }

  /** Whether this can be the next entry. If not, the servers have lost what they had confirmed. */
  isNext({ index, term, leader, lastSeq, messages }: Entry): boolean {
    return index === this.#mark.index + 1 && lastSeq - messages.length === this.#mark.lastSeq &&
      (leader !== null || term === this.#term);
  }

  /** Takes the next entry. */
  apply(entry: Entry): void {
    for (const { request, seq } of entry.answers) this.#answers.add(request, seq);
    for (const record of entry.members) this.#members.set(record.id, record);
    for (const id of entry.removed) this.#members.delete(id);
    this.#mark = markOf(entry);
    this.#term = entry.term;
    this.#store = entry.store ?? this.#store;
    this.#history = entry.history ?? this.#history;
    this.#leader = entry.leader ?? this.#leader;
    const { time, answered } = this.#drafts.at(-1)!;
    const { upkeepMs, answersKept } = this.#limits;
    if (entry.time - time >= upkeepMs || entry.answered - answered >= DRAFT_SHARE * answersKept) {
      this.#draft();
    }
  }

  /** The latest checkpoint all of whose answers are too many, or from before this time. */
  checkpoint(answersBefore: Millis): Checkpoint | undefined {
    if (this.#drafts.at(-1)!.index < this.#mark.index) this.#draft();
    const tooMany = this.#mark.answered - this.#limits.answersKept;
    const ripe = this.#drafts.findLastIndex(({ time, answered }) =>
      time < answersBefore || answered <= tooMany
    );
    if (ripe < 0) return undefined;
    this.#drafts.splice(0, ripe);
    return this.#drafts[0];
  }

  #draft(): void {
    const { mark, term, store, history, leader } = this;
    this.#drafts.push({ ...mark, term, store, history, leader, members: [...this.members()] });
    // The oldest stays, or none might ever get old enough.
    if (this.#drafts.length > DRAFTS_KEPT) this.#drafts.splice(1, 1);
  }
}
