/**
 * Reads a replicated store from outside, while its coordinators may be running. It creates no consumer, and
 * changes nothing in the stream or the bucket.
 *
 * The members and answers of a moment are in the entries after the checkpoint, which the leader purges as
 * it goes on. So the bulk of the messages is copied first, and only then is the moment chosen.
 *
 * @module
 */

import type { Millis } from "../../../core/protocol/process.ts";
import type { Checkpoint, Entry, Leader, Mark } from "../../protocol/replication/entries.ts";
import { EntryStream } from "../../protocol/replication/entry_stream.ts";
import { REPLICATION_LIMITS } from "../../protocol/replication/limits.ts";
import { type Salvage, StoreReader } from "../../protocol/replication/store_reader.ts";
import {
  attempt,
  call,
  type CheckpointKey,
  StreamFailure,
  type Task,
} from "../../protocol/replication/tasks.ts";
import { EMPTY_HISTORY } from "../../protocol/store_history.ts";
import type { JetStream } from "../replication/jet_stream.ts";
import {
  DamagedSource,
  MOMENTS_MAX,
  overtaken,
  PART_ITEMS,
  type StoreHead,
  type StoreSink,
  type StoreState,
} from "./store_copy.ts";

/** A store that is only read, and in order, needs almost no answers and few marks. */
const READING = { limits: { ...REPLICATION_LIMITS, answersKept: 16, marksKept: 256 }, seed: 0 };

const KEYS: readonly CheckpointKey[] = ["checkpoint", "latest"];

/** A replicated store, as read by a process that isn't its coordinator. */
export class ReplicatedStore {
  readonly stream: EntryStream = new EntryStream({
    limits: READING.limits,
    now: (): Millis => performance.now(),
    trouble: () => {}, // If it lasts, the task fails and says why.
  }, PART_ITEMS);
  readonly #jetStream: JetStream;
  readonly #signal: AbortSignal | undefined;
  /** What was read last, to go on from. */
  #reader: StoreReader | null = null;

  /** @param signal Stops its work when aborted. */
  constructor(jetStream: JetStream, signal?: AbortSignal) {
    this.#jetStream = jetStream;
    this.#signal = signal;
  }

  /** Whether it has anything that would be lost with it. An incomplete copy doesn't count. */
  async isUsed(): Promise<boolean> {
    const { hasEntries, checkpoints } = await this.#parts();
    return checkpoints.every(({ store }) => store !== "") && (hasEntries || checkpoints.length > 0);
  }

  /** The coordinator that leads it now, even if it is damaged; null if none does. */
  async leader(): Promise<Leader | null> {
    // The bucket usually names it, which saves reading the stream.
    return await this.#liveLeaderOf((await this.#parts()).checkpoints) ??
      await this.#liveLeaderOf(await this.#knownStates());
  }

  async #liveLeaderOf(states: readonly Checkpoint[]): Promise<Leader | null> {
    for (const { leader } of states) {
      if (leader !== null && await this.run(attempt("ping", leader)) !== null) return leader;
    }
    return null;
  }

  /** The furthest that it is known to have come, even if it is damaged; null if nothing is known. */
  async head(): Promise<StoreHead | null> {
    const state = await this.furthestState();
    return state && stateOf(state);
  }

  /** The same as a checkpoint. During an incomplete copy, it is that of the store being replaced. */
  async furthestState(): Promise<Checkpoint | null> {
    const states = (await this.#knownStates()).filter(({ store }) => store !== "");
    return states.sort((one, other) => other.lastSeq - one.lastSeq)[0] ?? null;
  }

  /**
   * Reads it as a `StoreSource`.
   *
   * @param onDamage Called for damage that has cost no message and no member.
   */
  async copyTo(sink: StoreSink, onDamage?: (problem: string) => void): Promise<StoreState> {
    const { last } = await this.run(this.stream.bounds());
    const end = last === 0 ? null : await this.run(this.stream.get(last));
    let progress: Progress = { after: 0, lastMissing: 0 };
    if (end !== null) progress = await this.#copyMessages(sink, progress, end);
    const answers = new AnswerQueue(sink);
    for (let moments = 0; moments < MOMENTS_MAX; moments++) {
      const { first } = await this.run(this.stream.bounds());
      const { state, loss, problems } = await this.#salvage(answers);
      const isWhole = loss === null && state.store !== "";
      if (isWhole) progress = await this.#copyMessages(sink, progress, state);
      const isOvertaken = problems.length > 0 || isUnexplained(progress.lastMissing, state);
      if (isOvertaken && (await this.run(this.stream.bounds())).first > first) continue;
      if (!isWhole) throw new DamagedSource(problems.join("; ") || "its name is lost");
      await this.#requireEntry(end);
      for (const problem of problems) onDamage?.(problem);
      return stateOf(state);
    }
    throw overtaken();
  }

  /** Runs a task on its servers.
   *
   * @param between Awaited before each of its calls. */
  async run<T>(task: Task<T>, between?: () => Promise<void>): Promise<T> {
    let step = task.next([]);
    while (!step.done) {
      await between?.();
      this.#signal?.throwIfAborted();
      step = task.next(await Promise.all(step.value.map((one) => this.#jetStream.perform(one))));
    }
    return step.value;
  }

  async #parts(): Promise<{ hasEntries: boolean; checkpoints: Checkpoint[] }> {
    const { stream, bucket } = await this.#jetStream.admin.inspect();
    const checkpoints: Checkpoint[] = [];
    for (const key of bucket === null ? [] : KEYS) {
      const stored = await this.run(call("getCheckpoint", { key }));
      if (stored !== null) checkpoints.push(stored.checkpoint);
    }
    return { hasEntries: (stream?.state.last_seq ?? 0) > 0, checkpoints };
  }

  /** What the stream amounts to, and what the bucket has. */
  async #knownStates(): Promise<Checkpoint[]> {
    const { hasEntries, checkpoints } = await this.#parts();
    if (!hasEntries || checkpoints.some(({ store }) => store === "")) return checkpoints;
    if (this.#reader === null || !await this.run(this.#reader.readToEnd())) {
      this.#reader = await this.run(StoreReader.open(this.stream, READING));
    }
    return [this.#reader.ledger.state, ...checkpoints];
  }

  /** Reads the state at the stream's end, and copies its answers. */
  async #salvage(answers: AnswerQueue): Promise<Salvage> {
    const options = { ...READING, onEntry: (entry: Entry) => answers.add(entry) };
    const pinged = await this.#lastAcknowledged();
    for (const since = performance.now();;) {
      const reader = await this.run(StoreReader.open(this.stream, options), () => answers.flush());
      await answers.flush();
      const salvage = reader.salvage();
      if (salvage.state.index >= pinged) return salvage;
      if (performance.now() - since > REPLICATION_LIMITS.silenceMs) {
        throw new Error("the servers lack what its coordinator has acknowledged: try again");
      }
      await this.run(call("pause", { ms: REPLICATION_LIMITS.retryMs }));
    }
  }

  /** The index of the leading coordinator's latest entry; 0 if none says. A server that lags reports too
   * early an end of the stream. */
  async #lastAcknowledged(): Promise<number> {
    const leader = (await this.#parts()).checkpoints.at(-1)?.leader ?? null;
    const pong = leader && await this.run(attempt("ping", leader));
    return pong === null || pong instanceof StreamFailure || pong.term === null ? 0 : pong.index;
  }

  /** @throws {Error} if the stream is another one than it was when this entry was read. */
  async #requireEntry(entry: Entry | null): Promise<void> {
    const now = entry && await this.run(this.stream.get(entry.index));
    if (now === null || (now.term === entry!.term && now.time === entry!.time)) return;
    throw new Error("the store was replaced meanwhile: try again");
  }

  /** Copies the messages after a number that are needed as of `end`, and that the stream still has. */
  async #copyMessages(sink: StoreSink, from: Progress, end: Mark): Promise<Progress> {
    let { lastMissing } = from;
    let after = Math.max(from.after, end.prunedUpTo);
    while (after < end.lastSeq) {
      const { messages, missing } = await this.run(this.stream.messagesAfter(after, end));
      if (missing === null) await sink.addMessages(messages);
      else lastMissing = missing.last;
      after = missing?.last ?? messages.at(-1)!.seq;
    }
    return { after, lastMissing };
  }
}

/** How far messages have been copied, and the last one that the stream lacked; 0 if it had all. */
interface Progress {
  readonly after: number;
  readonly lastMissing: number;
}

/** Passes the answers of entries on to a sink, once, however often the entries are read. */
class AnswerQueue {
  readonly #sink: StoreSink;
  readonly #entries: Entry[] = [];
  #lastIndex = 0;

  constructor(sink: StoreSink) {
    this.#sink = sink;
  }

  add(entry: Entry): void {
    if (entry.index <= this.#lastIndex || entry.answers.length === 0) return;
    this.#lastIndex = entry.index;
    this.#entries.push(entry);
  }

  async flush(): Promise<void> {
    for (const { answers, time } of this.#entries.splice(0)) {
      await this.#sink.addAnswers(answers, time);
    }
  }
}

/** Whether a missing message is needed, and not known to be lost. */
function isUnexplained(seq: number, { prunedUpTo, history }: Checkpoint): boolean {
  return seq > prunedUpTo &&
    !history?.deletions.some(({ first, last }) => first <= seq && seq <= last);
}

function stateOf(checkpoint: Checkpoint): StoreState {
  const { store, history = EMPTY_HISTORY, lastSeq, lastAt, prunedUpTo, members } = checkpoint;
  return { store, history, lastSeq, lastAt, prunedUpTo, members };
}
