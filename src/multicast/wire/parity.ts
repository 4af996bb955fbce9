/**
 * Parity over the segments of a row of datagrams: whoever has lost some of them makes them again, and needs
 * no repair. It covers no more of a datagram than its segments, which are the same however often they are
 * sent, and in whatever datagram.
 *
 * @module
 */

import { MAX_BLOCKS, parityOf, restore } from "./erasure_code.ts";

/** What a parity says besides its clock. */
export interface Parity {
  /** The first segment, and how many there are in each datagram. */
  readonly firstSeq: number;
  readonly counts: readonly number[];
  /** Which of the row's parities it is. */
  readonly index: number;
  readonly bytes: Uint8Array;
}

/** Datagrams one after the other. */
interface Row {
  readonly firstSeq: number;
  readonly counts: number[];
  /** Their segments, encoded. */
  readonly parts: Uint8Array[];
}

/** Makes parities of what a process multicasts. */
export class ParityMaker {
  /** The latest row, and the one before it. Either may be several, if it is too long. */
  readonly #rows = new Map<number, Row[]>();
  #nextSeq = 0;
  /** The latest parities: several processes may want them. */
  #made: { readonly row: number; readonly index: number; readonly parities: Parity[] } | null =
    null;

  /** A datagram of this row leaves, with these segments. */
  add(number: number, firstSeq: number, count: number, part: Uint8Array): void {
    const rows = this.#rows.getOrInsertComputed(number, () => []);
    if (this.#rows.size > 2) this.#rows.delete(this.#rows.keys().next().value!);
    let row = rows.at(-1);
    if (row === undefined || row.parts.length === MAX_BLOCKS || firstSeq !== this.#nextSeq) {
      row = { firstSeq, counts: [], parts: [] };
      rows.push(row);
    }
    this.#nextSeq = firstSeq + count;
    row.counts.push(count);
    row.parts.push(part.slice());
  }

  /** The parities of this row with this number. */
  parities(number: number, index: number): readonly Parity[] {
    if (this.#made?.row !== number || this.#made.index !== index) {
      const parities = (this.#rows.get(number) ?? []).map(({ firstSeq, counts, parts }) => ({
        firstSeq,
        counts,
        index,
        bytes: parityOf(parts, index),
      }));
      this.#made = { row: number, index, parities };
    }
    return this.#made.parities;
  }
}

/** What a process keeps of each sender: */
const KEPT_DATAGRAMS = 256;
const KEPT_ROWS = 16;

/** as long as parities come at least once in so many datagrams. */
const DATAGRAMS_WITHOUT = 1024;

/** Encoded segments that were missing, and those between them. */
export interface Restored {
  readonly firstSeq: number;
  readonly parts: readonly Uint8Array[];
  /** How many segments each part should have. */
  readonly counts: readonly number[];
}

/** The parities of a row that have come. */
interface Parities {
  readonly counts: readonly number[];
  readonly byIndex: Map<number, Uint8Array>;
}

/** Makes up for what one sender's datagrams have lost. */
export class ParityUser {
  /** By the first segment. */
  readonly #parts = new Map<number, { readonly count: number; readonly part: Uint8Array }>();
  readonly #rows = new Map<number, Parities>();
  #expected = 0;

  /** Have parities come of late? */
  get isUsed(): boolean {
    return this.#expected > 0;
  }

  /** A datagram with these segments has come. */
  add(firstSeq: number, count: number, part: Uint8Array): void {
    if (--this.#expected <= 0) {
      this.#parts.clear();
      this.#rows.clear();
      return;
    }
    // A repair may bring less.
    if ((this.#parts.get(firstSeq)?.count ?? 0) > count) return;
    // What is kept must not keep others: a block of memory holds many datagrams.
    keep(this.#parts, firstSeq, { count, part: part.slice() }, KEPT_DATAGRAMS);
  }

  /** A parity has come. Returns what can be made again with it; null if nothing can, or need. */
  use({ firstSeq, counts, index, bytes }: Parity): Restored | null {
    this.#expected = DATAGRAMS_WITHOUT;
    const firsts = counts.map((_, i) => counts.slice(0, i).reduce((sum, n) => sum + n, firstSeq));
    const parts = counts.map((count, i) => {
      const kept = this.#parts.get(firsts[i]!);
      return kept?.count === count && kept.part.length <= bytes.length ? kept.part : null;
    });
    const missing = parts.filter((part) => part === null).length;
    if (missing === 0) return null;
    let row = this.#rows.get(firstSeq);
    // No row has parities of different lengths.
    const isSame = row?.counts.join() === counts.join() &&
      row.byIndex.values().next().value!.length === bytes.length;
    if (row === undefined || !isSame) row = { counts, byIndex: new Map() };
    row.byIndex.set(index, bytes.slice());
    keep(this.#rows, firstSeq, row, KEPT_ROWS);
    if (row.byIndex.size < missing) return null;
    const restored = restore(parts, row.byIndex);
    const from = parts.indexOf(null);
    const end = parts.lastIndexOf(null) + 1;
    for (let i = from; i < end; i++) {
      parts[i] ??= restored.shift()!;
      this.add(firsts[i]!, counts[i]!, parts[i]!);
    }
    return {
      firstSeq: firsts[from]!,
      parts: parts.slice(from, end) as Uint8Array[],
      counts: counts.slice(from, end),
    };
  }
}

/** Sets an entry, and drops the oldest if there are too many. */
function keep<T>(entries: Map<number, T>, key: number, value: T, most: number): void {
  entries.set(key, value);
  if (entries.size > most) entries.delete(entries.keys().next().value!);
}
