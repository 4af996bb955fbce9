/**
 * Reads what remains of a replicated store, and plans the recovery from any damage. Coordinators,
 * backups and checks all read a store this way.
 *
 * The stream determines which messages exist. A **witness** is a copy of the store's state that is
 * kept outside the stream, and so may reflect entries that the stream has lost. There are up to
 * three: the two checkpoints in the bucket, and the ledger that a running coordinator had before it
 * reopened the store. A witness supplies the roster where entries are missing. A witness that is
 * ahead of the whole stream proves that the stream was restored.
 *
 * A lagging server can make the stream look shorter than it is. That is harmless, because a repair
 * is an ordinary conditional append: the servers refuse it unless the stream really ends at the
 * expected index.
 *
 * Reading the stream's state after each append would detect damage sooner, but double the calls on
 * the hot path. Refusing a damaged store would stop members that are missing nothing.
 */

import type { Millis } from "../../../base/process.ts";
import {
  type Deletion,
  EMPTY_HISTORY,
  type HistoryLog,
  isDeletionRecorded,
  recordRestore,
  type Restore,
} from "../store_history.ts";
import {
  type Checkpoint,
  type Entry,
  isLater,
  type Leader,
  snapshotEntry,
  UNKNOWN_STATE,
} from "./entries.ts";
import type { EntryStream } from "./entry_stream.ts";
import { Ledger } from "./ledger.ts";
import type { ReplicationLimits } from "./limits.ts";
import { withCopies } from "./open_batch.ts";
import { saveCheckpoint } from "./store_maintenance.ts";
import {
  call,
  catchFailure,
  type CheckpointKey,
  MissingFailure,
  type StreamBounds,
  StreamFailure,
  type Task,
  tryCall,
} from "./tasks.ts";

export interface ReaderOptions {
  readonly limits: ReplicationLimits;
  /** An arbitrary 32-bit hash seed. */
  readonly seed: number;
  /** This coordinator's ledger from before the store had to be reopened. */
  readonly previousLedger?: Ledger | undefined;
  /**
   * Called for each entry after the checkpoint. These entries hold the stored replies that
   * deduplicate retried requests.
   */
  readonly onEntry?: (entry: Entry) => void;
}

/** The state to continue from, and the damage that was found. */
export interface RecoveryPlan {
  /** The state as of the stream's last index. `store` is empty if the store's name is unknown. */
  readonly state: Checkpoint;
  /** The loss to record with `recordRestore`, or null if the store still has its latest state. */
  readonly loss: Omit<Restore, "store" | "at"> | null;
  /**
   * Problems with the stream's tail, the entries after the checkpoint, or the bucket. Messages
   * before the checkpoint aren't read.
   */
  readonly problems: readonly string[];
}

/** The parameters of a new term. */
export interface TermStart {
  readonly term: string;
  readonly leader: Leader;
  readonly time: Millis;
  /** The store's new name, in case the store is new or was restored. Must be globally unique. */
  readonly name: string;
}

/**
 * Reads a replicated store. The generator methods are tasks. They throw a `StreamFailure` if the
 * servers don't reply, if the stream doesn't exist or is replaced while it is opened, or if a
 * restore or migration into the stream is unfinished. They never throw because of damage.
 */
export class StoreReader {
  readonly stream: EntryStream;
  readonly #options: ReaderOptions;
  #ledger: Ledger;
  #previousLedger: Ledger | undefined;
  readonly #bucketCheckpoints = new Map<CheckpointKey, Checkpoint>();
  #bounds: StreamBounds = { first: 1, last: 0, holes: 0, isRestored: false };
  /** Whether entries were skipped since the roster was last replaced as a whole. */
  #hasSkippedEntries = false;
  #problems: string[] = [];
  /** The stream's last index when it was opened. */
  #lastIndexAtOpen = 0;
  /**
   * The ranges of missing messages, oldest first, and the last sequence number that was either read
   * or found missing while the store was opened.
   */
  #gaps: Deletion[] = [];
  #lastSeqAtOpen = 0;

  /** Reads a store up to its end. */
  static *open(stream: EntryStream, options: ReaderOptions): Task<StoreReader> {
    const reader = new StoreReader(stream, options);
    yield* reader.#open();
    return reader;
  }

  private constructor(stream: EntryStream, options: ReaderOptions) {
    this.stream = stream;
    this.#options = { ...options, previousLedger: undefined };
    this.#previousLedger = options.previousLedger;
    this.#ledger = new Ledger(UNKNOWN_STATE, options.limits, options.seed);
  }

  /** The state after the entries read so far. */
  get ledger(): Ledger {
    return this.#ledger;
  }

  /** The most advanced ledger, to be kept as a witness if the store must be reopened. */
  get latestLedger(): Ledger {
    const previousLedger = this.#previousLedger;
    return previousLedger !== undefined && isLater(previousLedger.position, this.#ledger.position)
      ? previousLedger
      : this.#ledger;
  }

  /** Whether there is no evidence that any coordinator has written to the store. */
  get isBlank(): boolean {
    return this.#bounds.last === 0 && this.#witnesses.length === 0;
  }

  /**
   * The messages that members may still need, but that were missing when the store was opened or
   * when its latest term started. Excludes the messages that the history already records as
   * deleted.
   */
  get missingMessages(): Deletion[] {
    const { lastSeq, prunedUpTo, members, history = EMPTY_HISTORY } = this.#ledger.state;
    const minCursor = members.reduce((min, { cursor }) => Math.min(min, cursor), lastSeq);
    const firstNeededSeq = Math.max(prunedUpTo, minCursor) + 1;
    return this.#gaps
      .map(({ first, last }) => ({ first: Math.max(first, firstNeededSeq), last }))
      .filter((gap) => gap.first <= gap.last && !isDeletionRecorded(history, gap));
  }

  get #isEmpty(): boolean {
    const { first, last } = this.#bounds;
    return first > last || last === 0;
  }

  get #witnesses(): Checkpoint[] {
    const previousStates = this.#previousLedger?.isComplete ? [this.#previousLedger.state] : [];
    return [...previousStates, ...this.#bucketCheckpoints.values()];
  }

  // --- reading

  /** Reads the bucket before the stream, so that the bucket can only be ahead after a restore. */
  *#open(): Task<void> {
    yield* this.#readCheckpoint("checkpoint");
    yield* this.#readCheckpoint("latest");
    const checkpoint = this.#bucketCheckpoints.get("checkpoint");
    if (checkpoint?.store === "") {
      throw new StreamFailure("a restore or a migration to it hasn't finished: rerun that command");
    }
    const { last } = this.#bounds = yield* this.stream.bounds();
    this.#lastIndexAtOpen = last;
    if (checkpoint !== undefined) yield* this.#startFromCheckpoint(checkpoint);
    for (let from = this.#ledger.position.index + 1; from <= last;) {
      const entries = yield* this.stream.readBatch(from, last);
      for (const entry of entries) {
        const lacksTermStart = entry.leader === null && entry.term !== this.#ledger.term;
        if (lacksTermStart && (yield* this.#isLastEntryReplaced())) {
          throw new StreamFailure("the stream was replaced while it was being read");
        }
        this.#applyEntry(entry);
      }
      from = (entries.at(-1)?.index ?? last) + 1;
    }
    if (this.#bucketCheckpoints.size === 0 && last > 0) {
      this.#problems.push("the bucket has no checkpoint");
    }
  }

  *#readCheckpoint(key: CheckpointKey): Task<void> {
    const stored = yield* tryCall("getCheckpoint", { key });
    if (stored instanceof MissingFailure || stored === null) return;
    if (stored instanceof StreamFailure) throw stored;
    this.#bucketCheckpoints.set(key, stored.checkpoint);
  }

  /** Starts from a checkpoint, if the stream continues from it. */
  *#startFromCheckpoint(checkpoint: Checkpoint): Task<void> {
    const { limits, seed, onEntry } = this.#options;
    if (checkpoint.index > this.#bounds.last) return;
    const entry = yield* this.stream.readNext(checkpoint.index, this.#bounds.last);
    const isCheckpointEntry = entry?.index === checkpoint.index;
    if (
      isCheckpointEntry ? entry.term !== checkpoint.term : entry && entry.time < checkpoint.time
    ) return;
    if (entry?.term !== checkpoint.term && (yield* this.#isFromEarlierStream(checkpoint))) return;
    this.#ledger = new Ledger(checkpoint, limits, seed);
    if (this.#bounds.first <= checkpoint.index) this.#lastSeqAtOpen = checkpoint.lastSeq;
    if (!isCheckpointEntry || !entry.isSnapshot) return;
    // A snapshot may contain copies of stored replies.
    this.#ledger.apply(entry);
    onEntry?.(entry);
  }

  /** Whether the last remaining entry before a checkpoint's index was written after it. */
  *#isFromEarlierStream({ index, time }: Checkpoint): Task<boolean> {
    while (--index >= Math.max(1, this.#bounds.first)) {
      const previous = yield* this.stream.get(index);
      if (previous !== null) return previous.time > time;
    }
    return false;
  }

  /** Applies the next remaining entry, even if entries before it are missing. */
  #applyEntry(entry: Entry): void {
    const ledger = this.#ledger;
    const { index } = ledger.position;
    if (index === 0 && entry.index === 1 && !ledger.isComplete && entry.leader !== null) {
      // Older mpcomm versions keep the store's name only in the bucket. Such a store is named after
      // its first leader.
      ledger.adopt({ ...UNKNOWN_STATE, store: entry.leader.name });
    }
    if (entry.index > index + 1) {
      if (!ledger.isContinuedBy(entry)) this.#skipTo(entry);
      // The checkpoint that fills an earlier gap may belong to a padding entry that has been
      // deleted.
      else if (!ledger.isComplete) this.#adoptWitnessBefore(entry);
    }
    // After a restore, a deposed leader's append may have succeeded because the stream happened to
    // end at the expected index. Such an entry is skipped.
    const isStray = entry.index === index + 1 && ledger.isComplete && !ledger.isContinuedBy(entry);
    if (isStray && !entry.isSnapshot) return;
    this.#recordGap(this.#lastSeqAtOpen, entry);
    this.#lastSeqAtOpen = entry.lastSeq;
    ledger.apply(entry);
    this.#options.onEntry?.(entry);
    if (entry.isSnapshot) {
      // The snapshot's writer has already handled the earlier problems.
      this.#hasSkippedEntries = false;
      this.#problems = [];
      if (entry.index === this.#bounds.first) ledger.checkpointNow();
    }
    if (!this.#hasSkippedEntries && ledger.isComplete) return;
    const matchingCheckpoint = [...this.#bucketCheckpoints.values()]
      .find(({ index, term }) => index === entry.index && term === entry.term);
    if (matchingCheckpoint !== undefined) this.#adopt(matchingCheckpoint);
  }

  /**
   * Records any missing messages between `previousSeq` and the entry's first message.
   *
   * @param previousSeq The sequence number of the last message in the stream before this entry.
   */
  #recordGap(previousSeq: number, { lastSeq, messages }: Entry): void {
    const last = lastSeq - messages.length;
    if (last <= previousSeq) return;
    const first = this.#gaps.at(-1)?.last === previousSeq
      ? this.#gaps.pop()!.first
      : previousSeq + 1;
    this.#gaps.push({ first, last });
  }

  #skipTo(entry: Entry): void {
    const { position, isComplete } = this.#ledger;
    if (isComplete) this.#problems.push(describeMissing(position.index + 1, entry.index - 1));
    this.#adoptWitnessBefore(entry);
    this.#hasSkippedEntries = true;
  }

  /**
   * Continues from the latest witness between the current position and this entry, if there is one.
   */
  #adoptWitnessBefore(entry: Entry): void {
    const { position } = this.#ledger;
    const witness = findLatest(
      this.#witnesses.filter((witness) =>
        position.index < witness.index && witness.index < entry.index &&
        position.time <= witness.time && witness.time <= entry.time
      ),
    );
    if (witness !== undefined) this.#adopt(witness);
  }

  #adopt(witness: Checkpoint): void {
    this.#ledger.adopt(witness);
    this.#hasSkippedEntries = false;
  }

  /**
   * Reads the entries up to index `last`. Returns false if they don't continue the entries read so
   * far, in which case the store must be reopened.
   */
  *readTo(last: number): Task<boolean> {
    const ledger = this.#ledger;
    while (Math.max(ledger.position.index, this.#lastIndexAtOpen) < last) {
      const from = Math.max(ledger.position.index, this.#lastIndexAtOpen) + 1;
      const entries = yield* this.stream.readBatch(from, last);
      if (entries.length === 0) break;
      for (const entry of entries) {
        if (!ledger.isContinuedBy(entry)) return false;
        ledger.apply(entry);
        this.#problems = [];
      }
    }
    if (this.latestLedger === ledger) this.#previousLedger = undefined;
    return true;
  }

  /**
   * Like `readTo`, up to the stream's end. If the stream looks shorter than before, the server is
   * usually lagging, so this retries for a while, unless the stream has been deleted and recreated.
   */
  *readToEnd(): Task<boolean> {
    const { leaderTimeoutMs, retryMs } = this.#options.limits;
    for (let waitedMs = 0; waitedMs < leaderTimeoutMs; waitedMs += retryMs) {
      const { last } = this.#bounds = yield* this.stream.bounds();
      if (last >= Math.max(this.#ledger.position.index, this.#lastIndexAtOpen)) {
        return yield* this.readTo(last);
      }
      if (this.stream.wasDeleted) break;
      yield* call("pause", { ms: retryMs });
    }
    return false;
  }

  /**
   * Rechecks the bucket and the stream's end before a term starts. Returns false if the store must
   * be reopened.
   */
  *verify(): Task<boolean> {
    const { index } = this.#ledger.position;
    const previousLatest = this.#bucketCheckpoints.get("latest");
    const failure = yield* catchFailure(this.#readCheckpoint("latest"));
    // A takeover doesn't wait for the bucket unless the stream's tail is missing.
    if (failure !== null && index < this.#bounds.last) throw failure;
    const latest = this.#bucketCheckpoints.get("latest");
    // A lagging server may have hidden the checkpoint that fills a gap.
    const isNewer = latest !== undefined &&
      (previousLatest === undefined || isLater(latest, previousLatest));
    if (isNewer && !this.#ledger.isComplete) return false;
    return !(yield* this.#isLastEntryReplaced());
  }

  /** Whether another term's entry now has the index of the last one that was applied. */
  *#isLastEntryReplaced(): Task<boolean> {
    const { index } = this.#ledger.position;
    const entry = index === 0 ? null : yield* this.stream.get(index);
    return entry !== null && entry.term !== this.#ledger.term;
  }

  // --- recovery

  /**
   * Determines the state to continue from.
   *
   * @param ownTerm The latest term that this coordinator led. The coordinator knows all entries of
   * that term.
   */
  planRecovery(ownTerm: string | null = null): RecoveryPlan {
    const { first, last, isRestored } = this.#bounds;
    const ledger = this.#ledger;
    const streamState = ledger.state;
    const witness = findLatest(this.#witnesses.filter((witness) => isLater(witness, streamState)));
    const problems = [...this.#problems];
    let state = streamState;
    let hasLostState = false;
    let lostUpTo = 0;
    let membersAfterField = {};
    if (witness !== undefined && (witness.index > last || witness.index <= streamState.index)) {
      const isOwnTerm = witness.term === ownTerm;
      const isEmpty = this.#isEmpty;
      problems.push(isEmpty ? "the stream is empty" : "the stream is an older copy");
      const hasSameMessages = witness.lastSeq === streamState.lastSeq &&
        witness.store === streamState.store;
      if (isEmpty || isOwnTerm && hasSameMessages) {
        state = witness;
        hasLostState = !isOwnTerm;
      } else {
        state = ledger.isComplete ? streamState : rollBackWitness(witness, streamState);
        hasLostState = true;
      }
      state = { ...state, time: witness.time + 1 };
      lostUpTo = witness.lastSeq;
    } else {
      state = witness ?? streamState;
      if (first > last && last > 0) problems.push("the stream has been purged");
      else if (!this.stream.isForeign(streamState.index + 1, last)) {
        problems.push(describeMissing(streamState.index + 1, last));
      }
      hasLostState = !this.stream.isForeign(state.index + 1, last);
      if (witness === undefined && !ledger.isComplete && last > 0) {
        problems.push("changes to the members may be lost");
        membersAfterField = { membersAfter: state.prunedUpTo };
        hasLostState = true;
      }
      if (isRestored && state.term !== ownTerm) {
        problems.push("the stream has been restored from a snapshot");
        hasLostState = true;
      }
    }
    const after = state.lastSeq;
    const loss = hasLostState && state.store !== ""
      ? { after, upTo: Math.max(after, lostUpTo), ...membersAfterField }
      : null;
    return { state: { ...state, index: last }, loss, problems };
  }

  /**
   * Appends the first entry of a term: a snapshot of the recovered state. The entry includes copies
   * of the messages and stored replies that were lost from the stream's tail but are still in this
   * coordinator's memory. Returns false if the append is refused.
   */
  *startTerm(
    { state, loss }: RecoveryPlan,
    { term, leader, time, name }: TermStart,
  ): Task<boolean> {
    let { store, history = EMPTY_HISTORY } = state;
    const log: HistoryLog = {
      store,
      history,
      saveHistory(newName, newHistory): void {
        store = newName;
        history = newHistory;
      },
    };
    if (loss !== null) recordRestore(log, name, loss, time);
    const snapshot = snapshotEntry({ ...state, store: store || name, history }, term, time);
    // The previous ledger has the stored replies. Use it, unless the store continues from an
    // earlier state.
    const { position } = this.latestLedger;
    const ledger = position.answered <= state.answered ? this.latestLedger : this.#ledger;
    const lostEntries = yield* this.#findLostEntries(ledger);
    const entry = withCopies({ ...snapshot, leader }, lostEntries);
    if (!(yield* this.stream.append(entry))) return false;
    const { index, lastSeq } = this.#ledger.position;
    if (this.#isEmpty) this.#gaps = [];
    this.#recordGap(
      this.#isEmpty ? 0 : index > this.#lastIndexAtOpen ? lastSeq : this.#lastSeqAtOpen,
      entry,
    );
    ledger.apply(this.stream.recordPosition(entry));
    if (this.#isEmpty) ledger.checkpointNow();
    this.#ledger = ledger;
    this.#previousLedger = undefined;
    this.#problems = [];
    this.#bucketCheckpoints.clear();
    return true;
  }

  /**
   * Repairs a store that no coordinator is serving, as a starting coordinator would: writes the
   * recovered state to the stream and the bucket. Returns false if a coordinator has written in the
   * meantime.
   */
  *repair(plan: RecoveryPlan, start: TermStart): Task<boolean> {
    if (!(yield* this.startTerm(plan, start))) return false;
    const checkpoint = this.#ledger.selectCheckpoint(0);
    if (checkpoint !== undefined && !(yield* saveCheckpoint("checkpoint", checkpoint))) {
      return false;
    }
    return yield* saveCheckpoint("latest", this.#ledger.state);
  }

  /** Returns the ledger's recent entries that the stream no longer has. */
  *#findLostEntries(ledger: Ledger): Task<readonly Entry[]> {
    const { recentEntries } = ledger;
    const { first, last, holes } = this.#bounds;
    if (this.#isEmpty) return recentEntries;
    if (ledger !== this.#ledger) return recentEntries.filter(({ index }) => index > last);
    // Messages must stay in order, so only those after the last remaining entry can be rewritten.
    let { index } = ledger.position;
    if (holes > 0) {
      while (index >= first && (yield* this.stream.get(index)) === null) index--;
    }
    return recentEntries.filter((entry) => entry.index > index);
  }
}

function findLatest(states: readonly Checkpoint[]): Checkpoint | undefined {
  return states.reduce<Checkpoint | undefined>(
    (latest, state) => latest === undefined || isLater(state, latest) ? state : latest,
    undefined,
  );
}

/**
 * Returns the `earlier` state, whose roster is unknown, with the witness's roster rolled back to
 * that state.
 */
function rollBackWitness(witness: Checkpoint, earlier: Checkpoint): Checkpoint {
  const { lastSeq } = earlier;
  const members = witness.members.map(({ queued, ...record }) => ({
    ...record,
    cursor: Math.min(record.cursor, lastSeq),
    ...(queued !== undefined && queued.seq <= lastSeq ? { queued } : {}),
  }));
  const { store, history = EMPTY_HISTORY } = witness;
  return { ...earlier, members, store, history: { ...history, deletions: [] } };
}

function describeMissing(first: number, last: number): string {
  return first === last
    ? `entry ${first} of the stream is missing or damaged`
    : `entries ${first} to ${last} of the stream are missing or damaged`;
}
