/** Merges the journals of a run into one linear order, which `linear_order.ts` describes. */

import { DueQueue } from "../base/due_queue.ts";
import type { ProcessId } from "../base/process.ts";
import { sumBy } from "../base/sum.ts";
import { type JournalColumns, MULTICAST } from "../history/journal.ts";
import { MessageNumbering } from "../history/message_numbering.ts";
import type { Run } from "../history/run.ts";
import { columnsWithTimes } from "./restored_deliveries.ts";

/** A cursor into one of the journals being merged. */
interface JournalCursor {
  /** The index in `#cursors`, which breaks ties. */
  readonly index: number;
  readonly process: ProcessId;
  readonly columns: JournalColumns;
  /** The position of the next event in the journal. */
  next: number;
  /**
   * The sort key of the next event: its timestamp, clamped so that it never decreases. If there are
   * no usable timestamps, the key is the length of the longest causal chain that leads to the
   * event.
   */
  key: number;
  /** The message whose multicast must be merged before the next event, or -1. */
  awaitedMessage: number;
}

/** Merges the journals of a run. Each instance can be used only once. */
export class JournalMerge {
  readonly #usesTimestamps: boolean;
  readonly #cursors: JournalCursor[];
  readonly #messageNumbers: MessageNumbering;
  /** Indexed by message: 1 while its multicast is in a journal but hasn't been merged yet. */
  readonly #isMulticastPending: Uint8Array;
  /** Indexed by message: the sort key of its multicast, once that has been merged. */
  readonly #multicastKeys: Float64Array;
  readonly #waitersByMessage = new Map<number, JournalCursor[]>();
  /** Cursors whose next event can be merged, ordered by key and then by index. */
  readonly #ready = new DueQueue<JournalCursor>();
  /** Cursors that had to wait for a multicast. Some of them may have been released since. */
  readonly #blocked = new DueQueue<JournalCursor>();

  /** @param sharesClock Whether all processes used the same machine's clock. */
  constructor({ journals }: Run, sharesClock: boolean) {
    this.#cursors = [...journals].sort(([a], [b]) => a - b).map(([process, journal], index) => ({
      index,
      process,
      columns: columnsWithTimes(journal),
      next: 0,
      key: 0,
      awaitedMessage: -1,
    }));
    this.#usesTimestamps = sharesClock &&
      this.#cursors.every(({ columns }) => !columns.at.some(isNaN));
    this.#messageNumbers = numberMulticasts(this.#cursors);
    this.#isMulticastPending = new Uint8Array(this.#messageNumbers.size);
    forEachMulticast(this.#cursors, (sender, seq) => {
      this.#isMulticastPending[this.#messageNumbers.find(sender, seq)] = 1;
    });
    this.#multicastKeys = new Float64Array(this.#messageNumbers.size);
  }

  /** Returns the process of each event, in order. */
  merge(): Uint32Array {
    const total = sumBy(this.#cursors, ({ columns }) => columns.kind.length);
    const processes = new Uint32Array(total);
    for (const cursor of this.#cursors) this.#enqueue(cursor);
    for (let position = 0; position < total; position++) {
      const cursor = this.#popNextCursor();
      processes[position] = cursor.process;
      this.#advance(cursor);
      this.#enqueue(cursor);
    }
    return processes;
  }

  /** Removes and returns the cursor of the next event. */
  #popNextCursor(): JournalCursor {
    const ready = this.#ready.pop();
    if (ready !== undefined) return ready;
    // The cursors are waiting for each other in a cycle. Break the cycle at the earliest cursor.
    for (;;) {
      const cursor = this.#blocked.pop()!;
      if (cursor.awaitedMessage >= 0) return cursor;
    }
  }

  /** Advances past the event that was just merged, and releases the cursors waiting for it. */
  #advance(cursor: JournalCursor): void {
    const { process, columns, next } = cursor;
    cursor.next++;
    cursor.awaitedMessage = -1;
    if (columns.kind[next] !== MULTICAST) return;
    const message = this.#messageNumbers.find(process, columns.seq[next]!);
    if (this.#isMulticastPending[message] === 0) return; // A duplicate multicast; the first one counts.
    this.#isMulticastPending[message] = 0;
    this.#multicastKeys[message] = cursor.key;
    const waiters = this.#waitersByMessage.get(message) ?? [];
    this.#waitersByMessage.delete(message);
    for (const waiter of waiters) {
      if (waiter.awaitedMessage === message) this.#release(waiter, message);
    }
  }

  /** Queues a cursor for its next event. */
  #enqueue(cursor: JournalCursor): void {
    const { columns: { kind, at }, next } = cursor;
    if (next === kind.length) return;
    cursor.key = this.#usesTimestamps ? Math.max(cursor.key, at[next]!) : cursor.key + 1;
    const message = this.#findCause(cursor);
    if (message < 0 || this.#isMulticastPending[message] === 0) this.#release(cursor, message);
    else this.#block(cursor, message);
  }

  /**
   * Returns the message from another process whose multicast must precede the cursor's next event,
   * or -1 if there is none.
   */
  #findCause({ process, columns: { kind, sender, seq }, next }: JournalCursor): number {
    // A process's own messages are already in order in its journal.
    const isFromSameProcess = kind[next] === MULTICAST || sender[next] === process;
    return isFromSameProcess ? -1 : this.#messageNumbers.find(sender[next]!, seq[next]!);
  }

  #release(cursor: JournalCursor, message: number): void {
    cursor.awaitedMessage = -1;
    if (!this.#usesTimestamps && message >= 0) {
      cursor.key = Math.max(cursor.key, this.#multicastKeys[message]! + 1);
    }
    this.#ready.push(cursor.key, cursor, cursor.index);
  }

  #block(cursor: JournalCursor, message: number): void {
    cursor.awaitedMessage = message;
    const waiters = this.#waitersByMessage.get(message);
    if (waiters === undefined) this.#waitersByMessage.set(message, [cursor]);
    else waiters.push(cursor);
    this.#blocked.push(cursor.key, cursor, cursor.index);
  }
}

function numberMulticasts(cursors: readonly JournalCursor[]): MessageNumbering {
  const numbers = new MessageNumbering();
  forEachMulticast(cursors, (sender, seq) => numbers.register(sender, seq));
  numbers.layOut();
  forEachMulticast(cursors, (sender, seq) => void numbers.add(sender, seq));
  return numbers;
}

function forEachMulticast(
  cursors: readonly JournalCursor[],
  visit: (sender: ProcessId, seq: number) => void,
): void {
  for (const { process, columns: { kind, seq } } of cursors) {
    for (let i = 0; i < kind.length; i++) {
      if (kind[i] === MULTICAST) visit(process, seq[i]!);
    }
  }
}
