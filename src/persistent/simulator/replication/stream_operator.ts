/**
 * The operator of a replicated store's servers. It purges, trims, deletes and restores the stream
 * and the bucket, and limits the stream's size. It does so either while the coordinators run or
 * after killing all of them.
 *
 * The roster is stored in both the stream and the bucket. If both copies and all coordinators are
 * destroyed, no protocol can keep its guarantees. After damaging one copy, the operator therefore
 * doesn't touch the other until the damage has been repaired.
 */

import type { Millis } from "../../../base/process.ts";
import type { Random } from "../../../base/random.ts";
import { sumBy } from "../../../base/sum.ts";
import {
  copyPosition,
  type Entry,
  isLater,
  type StreamPosition,
} from "../../protocol/replication/entries.ts";
import type { StoredCheckpoint } from "../../protocol/replication/tasks.ts";
import type { PersistentWorld } from "../persistent_world.ts";
import {
  entryAt,
  readFromState,
  type StoreState,
  type StreamState,
  type StreamStates,
} from "./stream_states.ts";

/** The probability that the operator kills all coordinators after an action. */
const KILL_PROBABILITY = 0.4;

/** The maximum delay between a membership request and the trim that it triggers. */
const TRIM_DELAY_MAX_MS: Millis = 100;

/** The maximum free space that a new size limit leaves in the stream. */
const MAX_HEADROOM_BYTES = 2000;

/**
 * A size limit is permanent only if both the reserve and the rest of the stream are at least this
 * large.
 */
const MIN_PERMANENT_LIMIT_BYTES = 8192;

/** The coordinators, as the operator sees them. */
export interface OperatedCoordinators {
  /** Returns whether there is a leader, and it has replied to all requests that it has stored. */
  isIdle(): boolean;
  /** Returns the names of all terms so far. */
  terms(): Iterable<string>;
  killAll(): void;
  /** Delays the leader's packets, so that its offers arrive after those of the next leader. */
  isolateLeader(): void;
}

export class StreamOperator {
  readonly #world: PersistentWorld;
  readonly #random: Random;
  readonly #states: StreamStates;
  readonly #coordinators: OperatedCoordinators;
  /**
   * Whether the operator has deleted the stream's tail, or restored the stream, since the latest
   * entry.
   */
  #hasLostTail = false;
  /** Whether the operator killed all coordinators after its latest action. */
  #hasKilledCoordinators = false;
  /** Whether the stream's size limit is never lifted. */
  #isLimitPermanent = false;
  /** Whether any leader has written a reserve. */
  #hasWrittenReserve = false;
  /** The number of trims that are waiting for a membership request to trigger them. */
  #waitingTrimCount = 0;
  /** The latest entry that changed a member or stored a reply. */
  #lastChange: StreamPosition | null = null;
  /** An action to run when the next entry is stored. */
  #followUp: (() => void) | null = null;

  constructor(
    world: PersistentWorld,
    random: Random,
    states: StreamStates,
    coordinators: OperatedCoordinators,
  ) {
    this.#world = world;
    this.#random = random;
    this.#states = states;
    this.#coordinators = coordinators;
  }

  /** Schedules the operator's actions. */
  scheduleActions(): void {
    const world = this.#world;
    const { time, options: { faults, faultPeriodMs } } = world;
    world.scheduleFaults(faults.purges, () => this.#purge());
    world.scheduleFaults(faults.trims, () => {
      if (this.#random.chance(0.3)) this.#waitingTrimCount++;
      else this.#trim();
    });
    world.scheduleFaults(faults.bucketLosses, () => this.#loseBucket());
    world.scheduleFaults(faults.sizeLimits, () => this.#limitSize());
    for (let i = 0; i < faults.snapshotRestores; i++) {
      const at = this.#random.between(0, faultPeriodMs);
      const snapshots: Partial<Record<"stream" | "bucket", StoreState>> = {};
      for (const part of ["stream", "bucket"] as const) {
        time.at(this.#random.between(0, at), () => snapshots[part] = this.#states.latest);
      }
      time.at(at, () => this.#restore(snapshots.stream!.stream, snapshots.bucket!.bucket));
    }
  }

  // --- used by the term tracker

  /** Returns whether the operator's actions explain a loss of the stream's tail before this entry. */
  excusesLoss({ index }: Entry, isRecorded: boolean): boolean {
    const { counts } = this.#world;
    const stream = this.#states.latest.stream!;
    do index--; while (entryAt(stream, index) === "foreign");
    // If a leader crashes between releasing its reserve and writing its next entry, the stream
    // looks as if it had lost its tail. If a leader was ahead of a restored stream, it may not
    // record the restore until after another leader's term.
    return this.#hasLostTail || isRecorded && counts.snapshotRestores > 0 ||
      counts.sizeLimits > 0 && entryAt(stream, index) === null;
  }

  onStored(entry: Entry): void {
    this.#hasLostTail = false;
    this.#hasWrittenReserve ||= entry.padding !== undefined;
    const { members, removed, answers, messages, store } = entry;
    const hasMembershipRequest = answers.length > messages.length;
    const hasOfflineMember = members.some(({ state }) => state === "offline");
    if (hasMembershipRequest || hasOfflineMember || removed.length > 0 || store !== null) {
      this.#lastChange = copyPosition(entry);
    }
    if (hasMembershipRequest && this.#waitingTrimCount > 0) {
      this.#waitingTrimCount--;
      this.#world.time.after(
        this.#random.between(0, TRIM_DELAY_MAX_MS),
        () => this.#trimAllButLastEntry(),
      );
    }
    const followUp = this.#followUp;
    this.#followUp = null;
    if (followUp !== null && this.#now < this.#world.options.faultPeriodMs) followUp();
  }

  /** Returns whether the bucket shows that the store had advanced beyond `position`. */
  isBucketAhead(position: StreamPosition): boolean {
    const latest = this.#latestBucketPosition;
    // A coordinator that is starting must read the bucket. A running coordinator continues even if
    // that read fails.
    const isBucketRead = this.#hasKilledCoordinators || this.#world.counts.failedCalls === 0;
    return isBucketRead && latest !== null && latest.time > position.time;
  }

  /** Called when the store has been rolled back to a state that may be missing some messages. */
  onRestored(lastSeq: number): void {
    let first = 1;
    for (const { messages } of readAllEntries(this.#states.latest.stream!)) {
      if (messages.length === 0) continue;
      this.#reportDeleted(first, messages[0]!.seq - 1);
      first = messages.at(-1)!.seq + 1;
    }
    this.#reportDeleted(first, lastSeq);
  }

  // --- actions

  #purge(): void {
    const stream = this.#damageableStream;
    if (stream === null) return;
    this.#world.counts.purges++;
    this.#reportRemoval(stream, stream.first, stream.last);
    if (this.#random.chance(0.5)) this.#states.purge(Infinity, this.#now);
    else this.#replaceStream(null);
    this.#states.dropEarlierStates();
    // An append can't detect a purge if the preceding entry is padding that the leader itself has
    // deleted.
    if (this.#random.chance(0.5) || this.#world.counts.sizeLimits > 0) return this.#maybeKillAll();
    // After the next entry, destroy everything else, to check that its acknowledgement depends only
    // on the stream.
    this.#followUp = () => {
      this.#replaceParts({ bucket: {} });
      this.#coordinators.killAll();
    };
  }

  #trim(): void {
    const stream = this.#damageableStream;
    if (stream === null) return;
    this.#world.counts.trims++;
    const index = stream.first + this.#random.below(stream.last - stream.first + 1);
    const kind = this.#random.below(5);
    if (kind === 0) this.#states.publish("foreign", this.#now);
    else if (kind <= 2) {
      this.#reportRemoval(stream, stream.first, index - 1);
      this.#states.purge(index, this.#now);
    } else {
      this.#reportRemoval(stream, index, index);
      // An append can't detect a damaged entry, so never damage the latest entry.
      if (kind === 3 || index === stream.last) this.#states.delete(index, this.#now);
      else {this.#replaceParts({
          stream: { ...stream, slots: stream.slots.with(index - 1, "damaged") },
        });}
    }
    this.#maybeKillAll();
  }

  #trimAllButLastEntry(): void {
    const stream = this.#damageableStream;
    if (stream === null || this.#now >= this.#world.options.faultPeriodMs) return;
    this.#world.counts.trims++;
    this.#reportRemoval(stream, stream.first, stream.last - 1);
    this.#states.purge(stream.last, this.#now);
    this.#maybeKillAll();
  }

  #loseBucket(): void {
    if (this.#hasLostTail || !isRecoverable(this.#states.latest.stream)) return;
    this.#world.counts.bucketLosses++;
    const olderBucket = this.#states.at(this.#random.between(0, this.#now)).bucket;
    this.#replaceParts({ bucket: [null, {}, olderBucket][this.#random.below(3)] ?? null });
    this.#maybeKillAll();
  }

  #restore(stream: StreamState | null, bucket: StoreState["bucket"]): void {
    if (this.#hasLostTail || stream === null || !isRecoverable(stream)) return;
    this.#world.counts.snapshotRestores++;
    this.#hasLostTail = true;
    this.#replaceStream({ ...stream, isRestored: this.#random.chance(0.2) });
    if (this.#random.chance(0.7)) this.#replaceParts({ bucket });
    this.#maybeKillAll();
    if (!this.#hasKilledCoordinators && this.#random.chance(0.5)) {
      this.#coordinators.isolateLeader();
    }
  }

  #limitSize(): void {
    const world = this.#world;
    world.counts.sizeLimits++;
    const bytes = this.#states.usedBytes + this.#random.below(MAX_HEADROOM_BYTES);
    const limit = { bytes, isExact: this.#random.chance(0.5) };
    const end = world.drawFaultEnd(world.options.faultPeriodMs);
    if (this.#isLimitPermanent) return;
    this.#states.limit = limit;
    this.#isLimitPermanent = world.counts.sizeLimits === 1 && this.#mustRecoverUnderLimit;
    if (!this.#isLimitPermanent) world.time.at(end, () => this.#states.limit = null);
  }

  // --- helpers

  /**
   * Whether the group is required to recover if the stream is limited to its current size. For
   * that, the stream must have messages, which implies a reserve, and no other action may delete
   * that reserve. The stream must also have enough other data for compaction to free some space.
   */
  get #mustRecoverUnderLimit(): boolean {
    const { purges, trims, snapshotRestores } = this.#world.options.faults;
    if (purges + trims + snapshotRestores > 0) return false;
    const entries = readAllEntries(this.#states.latest.stream!);
    const paddingBytes = sumBy(entries, ({ padding }) => padding?.length ?? 0);
    // A leader whose maintenance has just deleted the reserve writes a new one in its next turn.
    if (this.#hasWrittenReserve && paddingBytes < MIN_PERMANENT_LIMIT_BYTES) return false;
    return entries.some(({ lastSeq }) => lastSeq > 0) &&
      this.#states.usedBytes - paddingBytes >= MIN_PERMANENT_LIMIT_BYTES;
  }

  get #now(): Millis {
    return this.#world.time.nowMs;
  }

  get #latestBucketPosition(): StreamPosition | null {
    const state = this.#states.latest;
    if (state.bucket === null) return null;
    const stored = readFromState(state, { type: "getCheckpoint", key: "latest" }) as
      | StoredCheckpoint
      | null;
    return stored?.checkpoint ?? null;
  }

  /**
   * The stream if the operator may damage it, otherwise null. The stream must have entries, and
   * either the roster is in the bucket or nothing has prevented the leader from saving it there.
   */
  get #damageableStream(): StreamState | null {
    const { stream } = this.#states.latest;
    const latest = this.#latestBucketPosition;
    if (this.#hasLostTail || stream === null || stream.first > stream.last) return null;
    if (this.#lastChange === null) return null;
    const { failedCalls, staleReads, bucketLosses, snapshotRestores } = this.#world.counts;
    const wasFaultFree = failedCalls + staleReads + bucketLosses + snapshotRestores === 0;
    const isSaved = latest !== null && !isLater(this.#lastChange, latest) &&
      latest.index <= stream.last;
    return isSaved || wasFaultFree && this.#coordinators.isIdle() ? stream : null;
  }

  /** Notifies the checkers of the entries that are about to be lost. */
  #reportRemoval(stream: StreamState, first: number, last: number): void {
    for (const { index, messages } of readAllEntries(stream)) {
      if (index < first || index > last || messages.length === 0) continue;
      this.#reportDeleted(messages[0]!.seq, messages.at(-1)!.seq);
    }
    this.#hasLostTail ||= readAllEntries(stream).every(({ index }) => index <= last);
    this.#world.spans.addInstantFault("deletion", null);
    // Reads of the bucket go through its leader, which has all changes made before this action.
    this.#states.dropEarlierStates();
  }

  #reportDeleted(first: number, lastDeleted: number): void {
    if (first <= lastDeleted) {
      this.#world.recordEvent({ event: "deleted", first, lastDeleted });
    }
  }

  /**
   * Replaces parts of the store. A deletion or restore applies to all servers, so no server serves
   * reads from an earlier state.
   */
  #replaceParts(parts: Partial<StoreState>): void {
    this.#states.change(parts, this.#now);
    this.#states.dropEarlierStates();
  }

  #replaceStream(stream: StreamState | null): void {
    for (const term of this.#coordinators.terms()) this.#states.fencedTerms.add(term);
    this.#replaceParts({ stream });
  }

  #maybeKillAll(): void {
    this.#hasKilledCoordinators = this.#random.chance(KILL_PROBABILITY);
    if (this.#hasKilledCoordinators) this.#coordinators.killAll();
  }
}

function readAllEntries(stream: StreamState): Entry[] {
  const entries: Entry[] = [];
  for (let index = stream.first; index <= stream.last; index++) {
    const entry = entryAt(stream, index);
    if (typeof entry === "object" && entry !== null) entries.push(entry);
  }
  return entries;
}

/** Whether a stream has a snapshot entry, and none of the later entries is missing or damaged. */
function isRecoverable(stream: StreamState | null): boolean {
  for (let index = stream?.last ?? 0; index > 0; index--) {
    const entry = entryAt(stream!, index);
    if (entry === null || entry === "damaged") return false;
    if (entry !== "foreign" && entry.isSnapshot) return true;
  }
  return false;
}
