/**
 * Where paths lose datagrams by nature and round trips are long, parities go with the datagrams: whoever
 * lacks some makes them again, and nobody waits for a repair. Only those get parities who say that they
 * lose something, and only as long as the stream leaves room on its paths.
 *
 * @module
 */

import type { Millis, ProcessId } from "../../../core/protocol/process.ts";
import { Frame, FrameKind, type FrameOutbox, MAX_ROW } from "../frame.ts";

/** Repairs are as good on paths with shorter round trips, */
const FAR_MS: Millis = 20;

/** and where less is lost than this. */
const LEAST_LOST = 1 / 5000;

/** How much the first losses prove: as if so many more datagrams had come. */
const ASSUMED = 50;

/** Datagrams without a loss count up to so many. */
const REMEMBERED = 5000;

/** Losses are told this often, and count for so long; by the next time, this share of all is forgotten. */
const TELL_EVERY_MS: Millis = 500;
const TOLD_MS: Millis = 2000;
const FORGOTTEN = 1 / 4;

/** Which segments of a stream are still to come. */
export interface SegmentRecord {
  lacks(seq: number): boolean;
}

/** What one process loses of each of the others' datagrams. */
export class LossReport {
  readonly #outbox: FrameOutbox;
  readonly #frame = new Frame(0);
  readonly #came: Float64Array;
  readonly #lost: Float64Array;
  /** What has been made up for since it was told last, and between the two times before. */
  readonly #restored: Float64Array;
  readonly #doubted: Float64Array;
  readonly #toldAt: Float64Array;
  readonly #isNew: Uint8Array;

  constructor(self: ProcessId, size: number, outbox: FrameOutbox) {
    this.#outbox = outbox;
    this.#frame.kind = FrameKind.lost;
    this.#frame.from = self;
    this.#came = new Float64Array(size);
    this.#lost = new Float64Array(size);
    this.#restored = new Float64Array(size);
    this.#doubted = new Float64Array(size);
    this.#toldAt = new Float64Array(size).fill(-Infinity);
    this.#isNew = new Uint8Array(size);
  }

  /** Segments are about to be taken in. */
  add({ kind, from: q, firstSeq, times, datagrams }: Frame, incoming: SegmentRecord): void {
    this.#isNew[q] = 1;
    if (this.#lost[q]! > 0 || this.#came[q]! < REMEMBERED) this.#came[q]!++;
    if (kind === FrameKind.data && !this.#isOpen(q)) return;
    const missing = times.filter((_, i) => incoming.lacks(firstSeq + i)).length;
    // What a parity makes up for may only be late, so it counts when it is told again.
    if (kind === FrameKind.parity) {
      this.#restored[q]! += Math.ceil(datagrams * missing / times.length);
    } else if (missing === 0) this.#find(q);
  }

  /** So many of q's datagrams are lost. */
  lose(q: ProcessId, datagrams: number): void {
    this.#lost[q]! += datagrams;
  }

  /** Tells q, if it is time for that, and anything has come since the last time.
   *
   * @param roundTripMs The shortest round trip to q. */
  tick(q: ProcessId, roundTripMs: Millis, now: Millis): void {
    const lost = this.#lost[q]! + this.#doubted[q]!;
    const came = this.#came[q]!;
    if (!this.#isOpen(q) || this.#isNew[q] === 0 || now < this.#toldAt[q]! + TELL_EVERY_MS) return;
    this.#toldAt[q] = now;
    this.#isNew[q] = 0;
    const restored = this.#restored[q]!;
    this.#lost[q] = (1 - FORGOTTEN) * lost;
    this.#came[q] = (1 - FORGOTTEN) * came;
    this.#doubted[q] = restored;
    this.#restored[q] = 0;
    if (lost < LEAST_LOST * (came + ASSUMED)) this.#lost[q] = 0;
    else if (roundTripMs >= FAR_MS) {
      this.#frame.lostRate = (lost + restored) / (lost + restored + came + ASSUMED);
      this.#outbox.send(q, this.#frame);
    }
  }

  /** May some that count as lost still come? */
  #isOpen(q: ProcessId): boolean {
    return this.#lost[q]! + this.#doubted[q]! + this.#restored[q]! > 0;
  }

  /** One has come that counted as lost. */
  #find(q: ProcessId): void {
    const counts = [this.#restored, this.#doubted, this.#lost].find((counts) => counts[q]! > 0)!;
    counts[q] = Math.max(0, counts[q]! - 1);
  }
}

/** So many datagrams share their parities, or what leaves within this share of the slowest round trip. */
const ROW_DATAGRAMS = 20;
const ROW_SHARE = 1 / 5;
const LONGEST_ROW_MS: Millis = 40;

/** Not even those of a row that left at once leave faster than in this time. */
const SHORTEST_ROW_MS: Millis = 4;

/** How often a row may still lack some datagrams when all its parities have come. */
const MOST_LACKING = 5e-5;

/** How many parities so many datagrams need, if this share of all is lost. */
export function parityCount(datagrams: number, lostRate: number): number {
  for (let count = 1; count < datagrams; count++) {
    // How likely it is that more than `count` are lost.
    const all = datagrams + count;
    let probability = (1 - lostRate) ** all;
    let lacking = 1 - probability;
    for (let lost = 1; lost <= count; lost++) {
      probability *= (all - lost + 1) / lost * lostRate / (1 - lostRate);
      lacking -= probability;
    }
    if (lacking <= MOST_LACKING) return count;
  }
  return datagrams;
}

/** The parities of one process's stream. They leave evenly among the datagrams of the next row: all at once
 * would be too much for a receive buffer. */
export class Protection {
  readonly #outbox: FrameOutbox;
  readonly #frame = new Frame(0);
  /** For each process, the share that it loses, and until when that counts. */
  readonly #lostRates: Float64Array;
  readonly #until: Float64Array;
  #isWanted = false;

  /** The latest row: its number, what has left of it, when it began, and when it has to end. */
  #row = 0;
  #datagrams = 0;
  #since: Millis = 0;
  #endAt: Millis = Infinity;

  /** How many parities of the last row are left, and when the next is due. */
  #left = 0;
  #gapMs: Millis = 0;
  #dueAt: Millis = Infinity;

  constructor(self: ProcessId, size: number, outbox: FrameOutbox) {
    this.#outbox = outbox;
    this.#frame.kind = FrameKind.parity;
    this.#frame.from = self;
    this.#lostRates = new Float64Array(size);
    this.#until = new Float64Array(size).fill(-Infinity);
  }

  /** When to call `tick` next. */
  get deadline(): Millis {
    return Math.min(this.#endAt, this.#dueAt);
  }

  /** q loses this share of the datagrams. */
  hear(q: ProcessId, lostRate: number, now: Millis): void {
    this.#lostRates[q] = lostRate;
    this.#until[q] = now + TOLD_MS;
    this.#isWanted = true;
  }

  /** How much of all that leaves doesn't arrive at q, as far as it says so. */
  lostRate(q: ProcessId): number {
    return this.#lostRates[q]!;
  }

  /** So many datagrams are about to leave, on paths that have room for more. Returns the number of their
   * row; 0 if nobody wants parities. */
  cover(datagrams: number, roundTripMs: Millis, now: Millis): number {
    if (!this.#isWanted) return 0;
    this.#isWanted = this.#until.some((until) => now < until);
    if (!this.#isWanted) return 0;
    if (this.#endAt === Infinity) {
      this.#row++;
      this.#datagrams = 0;
      this.#since = now;
      this.#endAt = now + Math.min(ROW_SHARE * roundTripMs, LONGEST_ROW_MS);
    }
    this.#datagrams += Math.ceil(datagrams);
    if (this.#datagrams >= ROW_DATAGRAMS) this.#endAt = -Infinity;
    return this.#row;
  }

  /** What leaves now fills a path: no parities of what has left since the last row. */
  leaveOff(): void {
    this.#endAt = Infinity;
  }

  /** Sends what is due, with the clock that frames announce now. */
  tick(clock: number, now: Millis): void {
    this.#frame.clock = clock;
    const wanting = [...this.#until.keys()].filter((q) => now < this.#until[q]!);
    const isNext = now >= this.#endAt;
    // The end of a row is also that of the parities before it.
    while (this.#left > 0 && (isNext || now >= this.#dueAt)) this.#send(wanting);
    if (isNext) {
      const lostRate = Math.max(0, ...wanting.map((q) => this.#lostRates[q]!));
      this.#left = parityCount(Math.min(this.#datagrams, MAX_ROW), lostRate);
      this.#gapMs = Math.max(now - this.#since, SHORTEST_ROW_MS) / this.#left;
      this.#dueAt = now;
      this.#endAt = Infinity;
      this.#frame.row = this.#row;
      this.#frame.parity = 0;
      this.#send(wanting);
    }
    if (this.#left === 0) this.#dueAt = Infinity;
  }

  #send(wanting: readonly ProcessId[]): void {
    for (const q of wanting) this.#outbox.send(q, this.#frame);
    this.#frame.parity++;
    this.#left--;
    this.#dueAt += this.#gapMs;
  }
}
