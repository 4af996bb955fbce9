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
import { MAX_ENTRY_BYTES, type ReplicationLimits } from "./limits.ts";

/** Drafts are at most this share of the remembered answers apart: a coordinator that starts reads
 * that much more than it needs. */
const DRAFT_SHARE = 1 / 16;

/** The most drafts: more than are made while answers are remembered. */
const DRAFTS_KEPT = 128;

/** Roughly what an entry, and an answer with its message, take in memory besides payloads. */
const ITEM_BYTES = 64;

/** Members, answers and the leader, as of an entry. */
export class Ledger {
  readonly #limits: ReplicationLimits;
  readonly #members = new Map<MemberId, MemberRecord>();
  readonly #answers: AnswerIndex;
  /** Checkpoints that can be written once their answers are forgotten, oldest first. */
  #drafts: Checkpoint[] = [];
  /** The latest one that can. */
  #ripe: Checkpoint | undefined;
  /** The latest entries with messages or answers, about as much as one entry takes, in two halves. */
  #recent: Entry[] = [];
  #lessRecent: Entry[] = [];
  #recentBytes = 0;
  #mark!: Mark;
  #term!: string;
  #store!: string;
  #history!: StoreHistory;
  #leader!: Leader | null;
  #rosterIndex!: number;
  #reserve!: readonly number[];
  #isComplete!: boolean;

  /** @param checkpoint Has no store's name if the roster is unknown.
   * @param seed Any 32 bits. */
  constructor(checkpoint: Checkpoint, limits: ReplicationLimits, seed: number) {
    this.#limits = limits;
    this.#answers = new AnswerIndex(limits.answersKept, seed);
    this.adopt(checkpoint);
    if (this.#isComplete) this.#drafts.push(this.#ripe = checkpoint);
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

  /** The latest entry that has changed the roster, other than by a member's progress; or a later one. */
  get rosterIndex(): number {
    return this.#rosterIndex;
  }

  /** The entries with padding that may still exist. */
  get reserve(): readonly number[] {
    return this.#reserve;
  }

  /** How many members there are. */
  get size(): number {
    return this.#members.size;
  }

  /** False if entries were skipped that may have changed the roster. */
  get isComplete(): boolean {
    return this.#isComplete;
  }

  /** Everything but the answers. */
  get state(): Checkpoint {
    const { mark, term, store, history, leader, reserve } = this;
    return { ...mark, term, store, history, leader, reserve, members: [...this.members()] };
  }

  /** The latest entries that have messages or answers, oldest first. */
  get recent(): readonly Entry[] {
    return [...this.#lessRecent, ...this.#recent];
  }

  /** Whether an entry continues this ledger, with nothing between them but members' progress. */
  isNext(entry: Entry): boolean {
    const { index, lastSeq, answered } = this.#mark;
    if (entry.isSnapshot) {
      return entry.index > index && entry.lastSeq === lastSeq && entry.answered === answered;
    }
    if (entry.lastSeq - entry.messages.length !== lastSeq) return false;
    if (entry.leader === null && entry.term !== this.#term) return false;
    return entry.index === index + 1 || entry.index > index &&
        this.#hasRosterBefore(entry) && entry.answered - entry.answers.length === answered;
  }

  #hasRosterBefore({ index, rosterIndex = index - 1 }: Entry): boolean {
    return rosterIndex <= this.#mark.index;
  }

  /** Takes a later entry: the next one, unless some are missing. */
  apply(entry: Entry): void {
    if (entry.isSnapshot) this.#beginSnapshot(entry);
    else if (!this.#hasRosterBefore(entry)) this.#isComplete = false;
    if (this.#changesRoster(entry)) this.#rosterIndex = entry.index;
    for (const { request, seq } of entry.answers) this.#answers.add(request, seq);
    for (const record of entry.members) this.#members.set(record.id, record);
    for (const id of entry.removed) this.#members.delete(id);
    this.#mark = markOf(entry);
    this.#leader = entry.leader ?? (entry.term === this.#term ? this.#leader : null);
    this.#term = entry.term;
    this.#store = entry.store ?? this.#store;
    this.#history = entry.history ?? this.#history;
    this.#reserve = entry.reserve ?? this.#reserve;
    if (entry.padding !== undefined) this.#reserve = [...this.#reserve, entry.index];
    this.#keepRecent(entry);
    const { time = -Infinity, answered = 0 } = this.#drafts.at(-1) ?? {};
    const { upkeepMs, answersKept } = this.#limits;
    if (entry.time - time >= upkeepMs || entry.answered - answered >= DRAFT_SHARE * answersKept) {
      this.#draft();
    }
  }

  /** Replaces everything but the answers. */
  adopt(state: Checkpoint): void {
    this.#members.clear();
    for (const record of state.members) this.#members.set(record.id, record);
    this.#mark = markOf(state);
    this.#term = state.term;
    this.#store = state.store;
    this.#history = state.history ?? EMPTY_HISTORY;
    this.#leader = state.leader;
    this.#rosterIndex = state.index;
    this.#reserve = state.reserve ?? [];
    this.#isComplete = state.store !== "";
  }

  #beginSnapshot({ index, term }: Entry): void {
    this.#members.clear();
    this.#isComplete = true;
    if (index > this.#mark.index || term === this.#term) return;
    // The stream has begun again, so earlier checkpoints refer to entries of another one.
    this.#drafts = [];
    this.#ripe = undefined;
  }

  #changesRoster({ store, members, removed }: Entry): boolean {
    return store !== null || removed.length > 0 || members.some((record) => {
      const known = this.#members.get(record.id);
      return known?.session !== record.session || known.state !== record.state ||
        known.address.host !== record.address.host || known.address.port !== record.address.port;
    });
  }

  #keepRecent(entry: Entry): void {
    const { messages, answers } = entry;
    if (messages.length === 0 && answers.length === 0) return;
    if (this.#recentBytes >= MAX_ENTRY_BYTES) {
      this.#lessRecent = this.#recent;
      this.#recent = [];
      this.#recentBytes = 0;
    }
    this.#recent.push(entry);
    this.#recentBytes += ITEM_BYTES * (1 + answers.length + entry.members.length);
    for (const { payload } of messages) this.#recentBytes += payload.length;
  }

  /** The latest checkpoint all of whose answers are too many, or from before this time; at least the
   * one that it began with. */
  checkpoint(answersBefore: Millis): Checkpoint | undefined {
    if (this.#drafts.at(-1)?.index !== this.#mark.index) this.#draft();
    const tooMany = this.#mark.answered - this.#limits.answersKept;
    const ripe = this.#drafts.findLastIndex(({ time, answered }) =>
      time < answersBefore || answered <= tooMany
    );
    if (ripe < 0) return this.#ripe;
    this.#drafts.splice(0, ripe);
    return this.#ripe = this.#drafts[0];
  }

  /** The latest entry is a snapshot with nothing before it in the stream, so it is a checkpoint at once. */
  ripen(): void {
    this.#drafts = [this.#ripe = this.state];
  }

  #draft(): void {
    if (!this.#isComplete) return;
    this.#drafts.push(this.state);
    // The oldest stays, or none might ever get old enough.
    if (this.#drafts.length > DRAFTS_KEPT) this.#drafts.splice(1, 1);
  }
}
