/**
 * The state machine of a replicated store: the result of applying its entries. The leader applies
 * entries as it writes them, and followers as they read them.
 */

import type { Millis } from "../../../base/process.ts";
import type { MemberRecord, ReplyRange } from "../message_log.ts";
import type { MemberId } from "../messages.ts";
import { ReplyCache } from "../reply_cache.ts";
import { EMPTY_HISTORY, type StoreHistory } from "../store_history.ts";
import {
  type Checkpoint,
  copyPosition,
  type Entry,
  INITIAL_POSITION,
  type Leader,
  type StreamPosition,
} from "./entries.ts";
import { MAX_ENTRY_BYTES, type ReplicationLimits } from "./limits.ts";

/**
 * The maximum distance between checkpoint candidates, as a fraction of the reply cache's capacity.
 * At startup, a coordinator reads at most that fraction more than it needs.
 */
const CANDIDATE_SPACING = 1 / 16;

/**
 * The maximum number of checkpoint candidates. It exceeds the number created during the retention
 * period of cached replies.
 */
const MAX_CANDIDATES = 128;

/** The approximate memory overhead of an entry, or of a cached reply with its message. */
const ITEM_OVERHEAD_BYTES = 64;

/** The members, cached replies and leader as of an entry. */
export class Ledger {
  readonly #limits: ReplicationLimits;
  readonly #members = new Map<MemberId, MemberRecord>();
  readonly #replyCache: ReplyCache;
  /**
   * Checkpoints that can be written once the replies cached before them have expired, oldest first.
   */
  #checkpointCandidates: Checkpoint[] = [];
  /** The latest checkpoint that can be written. */
  #eligibleCheckpoint: Checkpoint | undefined;
  /**
   * The latest entries with messages or cached replies, in two generations of about
   * `MAX_ENTRY_BYTES` each.
   */
  #recentEntries: Entry[] = [];
  #previousRecentEntries: Entry[] = [];
  #recentBytes = 0;
  /** The replies after this one have been added to the cache in order, without a gap. */
  #repliesAfter = 0;
  #position: StreamPosition = INITIAL_POSITION;
  #term!: string;
  #store!: string;
  #history!: StoreHistory;
  #leader!: Leader | null;
  #rosterIndex!: number;
  #paddingIndexes!: readonly number[];
  #isComplete!: boolean;

  /**
   * @param checkpoint The initial state. Its store name is empty if the roster is unknown.
   * @param seed An arbitrary 32-bit hash seed.
   */
  constructor(checkpoint: Checkpoint, limits: ReplicationLimits, seed: number) {
    this.#limits = limits;
    this.#replyCache = new ReplyCache(limits.maxCachedReplies, seed);
    this.adopt(checkpoint);
    if (this.#isComplete) {
      this.#checkpointCandidates.push(this.#eligibleCheckpoint = checkpoint);
    }
  }

  /** The position of the latest entry. */
  get position(): StreamPosition {
    return this.#position;
  }

  /** The term of the latest entry. */
  get term(): string {
    return this.#term;
  }

  get store(): string {
    return this.#store;
  }

  get history(): StoreHistory {
    return this.#history;
  }

  /** The most recent leader, or null if there hasn't been one. */
  get leader(): Leader | null {
    return this.#leader;
  }

  members(): Iterable<MemberRecord> {
    return this.#members.values();
  }

  /**
   * Returns the sequence number in the cached reply to a request, or undefined if the request is
   * unknown or its reply has expired.
   */
  findCachedReply(request: string): number | undefined {
    return this.#replyCache.find(request);
  }

  get replyRange(): ReplyRange {
    const upTo = this.#position.answered;
    return { after: Math.max(this.#repliesAfter, upTo - this.#replyCache.size), upTo };
  }

  /**
   * An upper bound on the index of the last entry that changed the roster, ignoring changes to
   * members' delivery progress.
   */
  get rosterIndex(): number {
    return this.#rosterIndex;
  }

  /** The indexes of the padding entries that may still exist. */
  get reserve(): readonly number[] {
    return this.#paddingIndexes;
  }

  get memberCount(): number {
    return this.#members.size;
  }

  /** Whether the roster is complete. False if skipped entries may have changed it. */
  get isComplete(): boolean {
    return this.#isComplete;
  }

  /** The state without the cached replies. */
  get state(): Checkpoint {
    const { position, term, store, history, leader, reserve } = this;
    return { ...position, term, store, history, leader, reserve, members: [...this.members()] };
  }

  /** The latest entries that have messages or cached replies, oldest first. */
  get recentEntries(): readonly Entry[] {
    return [...this.#previousRecentEntries, ...this.#recentEntries];
  }

  /**
   * Whether an entry continues this ledger. Skipped entries are allowed if they only recorded
   * members' delivery progress.
   */
  isContinuedBy(entry: Entry): boolean {
    const { index, lastSeq, answered } = this.#position;
    if (entry.isSnapshot) {
      return entry.index > index && entry.lastSeq === lastSeq && entry.answered === answered;
    }
    if (entry.lastSeq - entry.messages.length !== lastSeq) return false;
    if (entry.leader === null && entry.term !== this.#term) return false;
    return entry.index === index + 1 || entry.index > index &&
        this.#hasAllRosterChangesBefore(entry) &&
        entry.answered - entry.answers.length === answered;
  }

  #hasAllRosterChangesBefore({ index, rosterIndex = index - 1 }: Entry): boolean {
    return rosterIndex <= this.#position.index;
  }

  /** Applies a later entry, which is the next one unless entries are missing. */
  apply(entry: Entry): void {
    if (entry.isSnapshot) this.#resetForSnapshot(entry);
    else if (!this.#hasAllRosterChangesBefore(entry)) this.#isComplete = false;
    if (this.#changesRoster(entry)) this.#rosterIndex = entry.index;
    this.#cacheReplies(entry);
    for (const record of entry.members) this.#members.set(record.id, record);
    for (const id of entry.removed) this.#members.delete(id);
    this.#position = copyPosition(entry);
    this.#leader = entry.leader ?? (entry.term === this.#term ? this.#leader : null);
    this.#term = entry.term;
    this.#store = entry.store ?? this.#store;
    this.#history = entry.history ?? this.#history;
    this.#paddingIndexes = entry.reserve ?? this.#paddingIndexes;
    if (entry.padding !== undefined) this.#paddingIndexes = [...this.#paddingIndexes, entry.index];
    this.#cacheRecentEntry(entry);
    const { time = -Infinity, answered = 0 } = this.#checkpointCandidates.at(-1) ?? {};
    const { maintenanceIntervalMs, maxCachedReplies } = this.#limits;
    if (
      entry.time - time >= maintenanceIntervalMs ||
      entry.answered - answered >= CANDIDATE_SPACING * maxCachedReplies
    ) {
      this.#addCandidate();
    }
  }

  /** Replaces all state except the cached replies. */
  adopt(state: Checkpoint): void {
    this.#members.clear();
    for (const record of state.members) this.#members.set(record.id, record);
    if (state.answered !== this.#position.answered) this.#repliesAfter = state.answered;
    this.#position = copyPosition(state);
    this.#term = state.term;
    this.#store = state.store;
    this.#history = state.history ?? EMPTY_HISTORY;
    this.#leader = state.leader;
    this.#rosterIndex = state.index;
    this.#paddingIndexes = state.reserve ?? [];
    this.#isComplete = state.store !== "";
  }

  #cacheReplies({ answers, answered, isSnapshot }: Entry): void {
    const answeredBefore = isSnapshot ? answered : answered - answers.length;
    if (answeredBefore !== this.#position.answered) this.#repliesAfter = answeredBefore;
    for (const { request, seq } of answers) {
      if (isSnapshot) {
        // Copies have no numbers, so one that is added breaks the order.
        if (this.#replyCache.find(request) === seq) continue;
        this.#repliesAfter = answered;
      }
      this.#replyCache.add(request, seq);
    }
  }

  #resetForSnapshot({ index, term }: Entry): void {
    this.#members.clear();
    this.#isComplete = true;
    if (index > this.#position.index || term === this.#term) return;
    // The stream has been recreated, so earlier checkpoints refer to the old stream.
    this.#checkpointCandidates = [];
    this.#eligibleCheckpoint = undefined;
  }

  #changesRoster({ store, members, removed }: Entry): boolean {
    return store !== null || removed.length > 0 || members.some((record) => {
      const currentRecord = this.#members.get(record.id);
      return currentRecord?.session !== record.session || currentRecord.state !== record.state ||
        currentRecord.address.host !== record.address.host ||
        currentRecord.address.port !== record.address.port;
    });
  }

  #cacheRecentEntry(entry: Entry): void {
    const { messages, answers } = entry;
    if (messages.length === 0 && answers.length === 0) return;
    if (this.#recentBytes >= MAX_ENTRY_BYTES) {
      this.#previousRecentEntries = this.#recentEntries;
      this.#recentEntries = [];
      this.#recentBytes = 0;
    }
    this.#recentEntries.push(entry);
    this.#recentBytes += ITEM_OVERHEAD_BYTES * (1 + answers.length + entry.members.length);
    for (const { payload } of messages) this.#recentBytes += payload.length;
  }

  /**
   * Returns the latest checkpoint before which all cached replies have been evicted or are older
   * than `repliesBefore`. Falls back to the checkpoint that the ledger started from.
   */
  selectCheckpoint(repliesBefore: Millis): Checkpoint | undefined {
    if (this.#checkpointCandidates.at(-1)?.index !== this.#position.index) this.#addCandidate();
    const evictedUpTo = this.#position.answered - this.#limits.maxCachedReplies;
    const eligibleIndex = this.#checkpointCandidates.findLastIndex(({ time, answered }) =>
      time < repliesBefore || answered <= evictedUpTo
    );
    if (eligibleIndex < 0) return this.#eligibleCheckpoint;
    this.#checkpointCandidates.splice(0, eligibleIndex);
    return this.#eligibleCheckpoint = this.#checkpointCandidates[0];
  }

  /**
   * Makes the current state a checkpoint immediately. Called when the latest entry is a snapshot
   * and the first entry in the stream.
   */
  checkpointNow(): void {
    this.#checkpointCandidates = [this.#eligibleCheckpoint = this.state];
  }

  #addCandidate(): void {
    if (!this.#isComplete) return;
    this.#checkpointCandidates.push(this.state);
    // Keep the oldest candidate. Otherwise it is possible that no candidate ever becomes old enough
    // to be written.
    if (this.#checkpointCandidates.length > MAX_CANDIDATES) this.#checkpointCandidates.splice(1, 1);
  }
}
