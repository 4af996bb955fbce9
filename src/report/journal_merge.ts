/** Merges the journals of a run into one linear order, which `linear_order.ts` describes. */

import { DueQueue } from "../base/due_queue.ts";
import type { ProcessId } from "../base/process.ts";
import { sumBy } from "../base/sum.ts";
import type { JournalColumns } from "../history/journal.ts";
import { MessageNumbers } from "../history/message_numbers.ts";
import type { Run } from "../history/run.ts";
import { MULTICAST } from "./event_columns.ts";
import { columnsWithTimes } from "./restored_deliveries.ts";

/** A cursor into one of the journals being merged. */
interface Source {
  /** The index in `#sources`, which breaks ties. */
  readonly index: number;
  readonly process: ProcessId;
  readonly columns: JournalColumns;
  /** The position of the next event in the journal. */
  next: number;
  /**
   * The sort key of the next event: its time, clamped so that it never decreases. Without times,
   * the length of the longest causal chain that leads to the event.
   */
  key: number;
  /** The message whose multicast must be merged first, or -1. */
  waitsFor: number;
}

/** Merges the journals of a run. Each instance can be used only once. */
export class JournalMerge {
  readonly #isTimed: boolean;
  readonly #sources: Source[];
  readonly #numbers: MessageNumbers;
  /** By message: 1 while its multicast is in a journal but not merged yet. */
  readonly #isAwaited: Uint8Array;
  /** By message: the key of its multicast, once merged. */
  readonly #multicastKeys: Float64Array;
  readonly #waiting = new Map<number, Source[]>();
  /** Sources whose next event can be merged, ordered by key and then by index. */
  readonly #ready = new DueQueue<Source>();
  /** Sources that had to wait. Entries may be stale. */
  readonly #blocked = new DueQueue<Source>();

  /** @param sharesClock Whether all processes used the same machine's clock. */
  constructor({ journals }: Run, sharesClock: boolean) {
    this.#sources = [...journals].sort(([a], [b]) => a - b).map(([process, journal], index) => ({
      index,
      process,
      columns: columnsWithTimes(journal),
      next: 0,
      key: 0,
      waitsFor: -1,
    }));
    this.#isTimed = sharesClock && this.#sources.every(({ columns }) => !columns.at.some(isNaN));
    this.#numbers = numberMulticasts(this.#sources);
    this.#isAwaited = new Uint8Array(this.#numbers.size);
    forEachMulticast(this.#sources, (sender, seq) => {
      this.#isAwaited[this.#numbers.find(sender, seq)] = 1;
    });
    this.#multicastKeys = new Float64Array(this.#numbers.size);
  }

  /** Returns the process of each event, in order. */
  merge(): Uint32Array {
    const total = sumBy(this.#sources, ({ columns }) => columns.kind.length);
    const processes = new Uint32Array(total);
    for (const source of this.#sources) this.#enqueue(source);
    for (let position = 0; position < total; position++) {
      const source = this.#shift();
      processes[position] = source.process;
      this.#advance(source);
      this.#enqueue(source);
    }
    return processes;
  }

  /** Removes and returns the source of the next event. */
  #shift(): Source {
    const ready = this.#ready.pop();
    if (ready !== undefined) return ready;
    // The sources are waiting for each other in a cycle. Break it at the earliest one.
    for (;;) {
      const source = this.#blocked.pop()!;
      if (source.waitsFor >= 0) return source;
    }
  }

  /** Advances past the event that was just merged, and releases the sources that waited for it. */
  #advance(source: Source): void {
    const { process, columns, next } = source;
    source.next++;
    source.waitsFor = -1;
    if (columns.kind[next] !== MULTICAST) return;
    const message = this.#numbers.find(process, columns.seq[next]!);
    if (this.#isAwaited[message] === 0) return; // A duplicate multicast; the first one counts.
    this.#isAwaited[message] = 0;
    this.#multicastKeys[message] = source.key;
    const waiting = this.#waiting.get(message) ?? [];
    this.#waiting.delete(message);
    for (const other of waiting) {
      if (other.waitsFor === message) this.#release(other, message);
    }
  }

  /** Queues a source for its next event. */
  #enqueue(source: Source): void {
    const { columns: { kind, at }, next } = source;
    if (next === kind.length) return;
    source.key = this.#isTimed ? Math.max(source.key, at[next]!) : source.key + 1;
    const message = this.#causeOf(source);
    if (message < 0 || this.#isAwaited[message] === 0) this.#release(source, message);
    else this.#block(source, message);
  }

  /**
   * Returns the message from another process whose multicast must precede the next event, or -1.
   */
  #causeOf({ process, columns: { kind, sender, seq }, next }: Source): number {
    // A process's own messages are already in order in its journal.
    const isOwn = kind[next] === MULTICAST || sender[next] === process;
    return isOwn ? -1 : this.#numbers.find(sender[next]!, seq[next]!);
  }

  #release(source: Source, message: number): void {
    source.waitsFor = -1;
    if (!this.#isTimed && message >= 0) {
      source.key = Math.max(source.key, this.#multicastKeys[message]! + 1);
    }
    this.#ready.push(source.key, source, source.index);
  }

  #block(source: Source, message: number): void {
    source.waitsFor = message;
    const waiting = this.#waiting.get(message);
    if (waiting === undefined) this.#waiting.set(message, [source]);
    else waiting.push(source);
    this.#blocked.push(source.key, source, source.index);
  }
}

function numberMulticasts(sources: readonly Source[]): MessageNumbers {
  const numbers = new MessageNumbers();
  forEachMulticast(sources, (sender, seq) => numbers.register(sender, seq));
  numbers.layOut();
  forEachMulticast(sources, (sender, seq) => void numbers.add(sender, seq));
  return numbers;
}

function forEachMulticast(
  sources: readonly Source[],
  visit: (sender: ProcessId, seq: number) => void,
): void {
  for (const { process, columns: { kind, seq } } of sources) {
    for (let i = 0; i < kind.length; i++) {
      if (kind[i] === MULTICAST) visit(process, seq[i]!);
    }
  }
}
