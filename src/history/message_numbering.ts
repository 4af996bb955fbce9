/**
 * Assigns dense indices to messages, so that per-message data fits into typed arrays.
 *
 * A sender's sequence numbers usually have no gaps, so message `seq` gets the index `base + seq`. A
 * corrupt log may mention message 4,294,967,295. Sequence numbers far beyond the event count
 * therefore go into a map, which keeps memory proportional to the number of events.
 */

import type { ProcessId } from "../base/process.ts";

/** A sender's table has at most this many slots per event. */
const SLOTS_PER_EVENT = 2;
/** Additional slots, so that short logs with losses need no map. */
const EXTRA_SLOTS = 16;
/** Senders whose ID is below this limit are looked up in an array, the others in a map. */
const ARRAY_SENDER_LIMIT = 1024;

interface SenderTable {
  readonly sender: ProcessId;
  eventCount: number;
  highestSeq: number;
  /**
   * The index of this sender's message 0. It is reserved even if the sender numbers its messages
   * from 1.
   */
  base: number;
  /** Messages up to this sequence number have the index `base + seq`. */
  maxTableSeq: number;
  /** The indices of the messages beyond the table. */
  overflow: Map<number, number> | null;
}

/**
 * Gives every message of a run an index, from 0.
 *
 * Call `register` for every event, `layOut` once, and `add` for every event again. After that,
 * `find` and `messageIds` can be used.
 */
export class MessageNumbering {
  readonly #tablesInArray: (SenderTable | undefined)[] = [];
  readonly #tablesInMap = new Map<ProcessId, SenderTable>();
  readonly #tables: SenderTable[] = [];
  #size = 0;

  /**
   * The exclusive upper bound of the indices. Some indices belong to messages that no event
   * mentions.
   */
  get size(): number {
    return this.#size;
  }

  /** First pass: registers a message. */
  register(sender: ProcessId, seq: number): void {
    const table = this.#findTable(sender) ?? this.#createTable(sender);
    table.eventCount++;
    if (seq > table.highestSeq) table.highestSeq = seq;
  }

  /** Between the passes: assigns each sender its range of indices. */
  layOut(): void {
    for (const table of this.#tables) {
      table.maxTableSeq = Math.min(
        table.highestSeq,
        SLOTS_PER_EVENT * table.eventCount + EXTRA_SLOTS,
      );
      table.base = this.#size;
      this.#size += table.maxTableSeq + 1;
    }
  }

  /** Second pass: returns the index of a registered message. */
  add(sender: ProcessId, seq: number): number {
    const table = this.#findTable(sender)!;
    if (seq <= table.maxTableSeq) return table.base + seq;
    table.overflow ??= new Map();
    let index = table.overflow.get(seq);
    if (index === undefined) table.overflow.set(seq, index = this.#size++);
    return index;
  }

  /** Returns a message's index, or -1 if it has none. */
  find(sender: ProcessId, seq: number): number {
    const table = this.#findTable(sender);
    if (table === undefined) return -1;
    if (seq <= table.maxTableSeq) return table.base + seq;
    return table.overflow?.get(seq) ?? -1;
  }

  /** Returns the sender and sequence number of each message, by index. */
  messageIds(): { senders: Uint32Array; seqs: Uint32Array } {
    const senders = new Uint32Array(this.#size);
    const seqs = new Uint32Array(this.#size);
    for (const table of this.#tables) {
      senders.fill(table.sender, table.base, table.base + table.maxTableSeq + 1);
      for (let seq = 0; seq <= table.maxTableSeq; seq++) seqs[table.base + seq] = seq;
      for (const [seq, index] of table.overflow ?? []) {
        senders[index] = table.sender;
        seqs[index] = seq;
      }
    }
    return { senders, seqs };
  }

  #findTable(sender: ProcessId): SenderTable | undefined {
    return sender < ARRAY_SENDER_LIMIT
      ? this.#tablesInArray[sender]
      : this.#tablesInMap.get(sender);
  }

  #createTable(sender: ProcessId): SenderTable {
    const table = { sender, eventCount: 0, highestSeq: 0, base: 0, maxTableSeq: 0, overflow: null };
    if (sender < ARRAY_SENDER_LIMIT) this.#tablesInArray[sender] = table;
    else this.#tablesInMap.set(sender, table);
    this.#tables.push(table);
    return table;
  }
}
