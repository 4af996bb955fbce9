/**
 * This process's own segments: from multicast, through the windows of all paths, until all have them.
 *
 * @module
 */

import type { Millis, ProcessId } from "../../../core/protocol/process.ts";
import { type Frame, MAX_SEQ } from "../frame.ts";
import type { GroupLimits } from "../limits.ts";
import { DatagramFilling, SEGMENT_OVERHEAD_BYTES } from "./datagram_filling.ts";
import { Pacer } from "./pacer.ts";
import { PathWindow } from "./path_window.ts";
import { SegmentBuffer } from "./segment_buffer.ts";

const FIRST_CAPACITY = 64;

/** Running totals by segment, in a ring that grows as needed. */
class SentBytes {
  #totals = new Float64Array(FIRST_CAPACITY);

  /** How many in all. */
  total = 0;

  /** Segment `seq` leaves. Totals from `first` on are still needed. */
  add(first: number, seq: number, bytes: number): void {
    if (seq - first >= this.#totals.length) this.#grow(first, seq);
    this.total += bytes;
    this.#totals[seq & (this.#totals.length - 1)] = this.total;
  }

  /** The total up to and with this segment. */
  upTo(seq: number): number {
    return this.#totals[seq & (this.#totals.length - 1)]!;
  }

  #grow(first: number, seq: number): void {
    const before = this.#totals;
    this.#totals = new Float64Array(2 * before.length);
    for (let s = first; s < seq; s++) {
      this.#totals[s & (this.#totals.length - 1)] = before[s & (before.length - 1)]!;
    }
  }
}

/** The most segments waiting for room in the windows, or for acknowledgements. */
const MAX_QUEUED = 2 ** 20;

/** At once, a member gets so much again at most, and at least. */
const MAX_REPAIR_BYTES = 48 * 1024;
const MIN_REPAIR_BYTES = 1024;

/** Of the paths on which something is repeated, about so many share what leaves at a time. */
const LOSSY_PATHS = 2;

/** About what passes everywhere. */
const SMALL_DATAGRAM_BYTES = 1200;

/** If so much is under way, what leaves within this share of the shortest round trip shares its
 * datagrams; but nothing waits longer than this for it. */
const MUCH_BYTES = 16_000;
const SHARE = 1 / 32;
const MOST_SHARED_MS: Millis = 2;

/** A path holds the stream up as well if it isn't faster than the slowest by more than this. */
const NEARLY = 1.25;

/** The share of the first window that may leave at once. */
const BURST = 1 / 4;

/** Datagrams are worth filling if they are smaller than this share of the window. */
const SMALL = 1 / 4;

/** If nothing else paces the stream, and more is waiting than there is room for, some of it leaves only when
 * this share of the window is open, or so many bytes: else each acknowledgement would let out a single
 * message, in a datagram of its own. (RFC 9293, section 3.8.6.2.1.) */
const LEAST_OPEN = 1 / 4;
const OPEN_BYTES = 15_000;

/** The smallest window, however large the group: some fragments, unless the buffer is even smaller. */
const MIN_SHARE_BYTES = 4 * 1024;

/** The sending end of a stream. Invariant: `stable <= transmitted <= queued`. */
export class OutgoingStream {
  readonly #maxAhead: number;
  /** The segments from `stable + 1` to `queued`. */
  readonly #segments = new SegmentBuffer(MAX_QUEUED);
  readonly #sent = new SentBytes();
  readonly #fragmentBytes: number;
  readonly #isLocal: boolean;
  /** The datagrams of the segments that wait, and of those that leave. */
  readonly #waiting: DatagramFilling;
  readonly #leaving: DatagramFilling;
  readonly #pacer: Pacer;
  /** The paths to the others, by number. */
  readonly #paths: readonly PathWindow[];
  readonly #others: readonly PathWindow[];
  #queued = 0;
  #queuedBytes = 0;
  #transmitted = 0;
  #stable = 0;
  #beganAt: Millis = Infinity;

  /** How many bytes may leave before a window is full, and which is the first. */
  #roomBytes = Infinity;
  #tightest: PathWindow | null = null;
  /** How fast they may leave. */
  #rate = Infinity;

  /** For process `self` of a group of `size` processes with these limits, all on one machine or not. */
  constructor(
    self: ProcessId,
    size: number,
    { aheadLimit, sharedBufferBytes }: GroupLimits,
    fragmentBytes: number,
    isLocal: boolean,
  ) {
    this.#maxAhead = aheadLimit;
    this.#fragmentBytes = fragmentBytes;
    this.#isLocal = isLocal;
    this.#waiting = new DatagramFilling(fragmentBytes + SEGMENT_OVERHEAD_BYTES);
    this.#leaving = new DatagramFilling(fragmentBytes + SEGMENT_OVERHEAD_BYTES);
    // The kernel's receive buffer is small, can't be set from here, and drops what overflows. All
    // senders share one half; the other is for the kernel's own overhead and acknowledgements.
    const halfBytes = Math.max(1, sharedBufferBytes / 2);
    const shareBytes = Math.max(
      Math.min(MIN_SHARE_BYTES, halfBytes),
      halfBytes / Math.max(1, size - 1),
    );
    this.#pacer = new Pacer(shareBytes * BURST);
    this.#paths = Array.from({ length: size }, () => new PathWindow(shareBytes, !isLocal));
    this.#others = this.#paths.filter((_, q) => q !== self);
    this.#measure();
  }

  /** The last segment sent at least once. */
  get transmitted(): number {
    return this.#transmitted;
  }

  /** The last segment that all have. */
  get stable(): number {
    return this.#stable;
  }

  /** Is something waiting to leave? */
  get isWaiting(): boolean {
    return this.#transmitted < this.#queued;
  }

  /** When some of it may leave, unless a window has to open first. */
  get deadline(): Millis {
    if (!this.isWaiting || !this.#isOpen) return Infinity;
    return this.#pacer.readyAt(this.#queuedBytes);
  }

  /** May another segment leave soon? If not, it would wait here for long. */
  get writable(): boolean {
    const roomBytes = Math.max(this.#roomBytes, this.#leastOpenBytes);
    return this.#queuedBytes < Math.min(roomBytes, 2 * this.#pacer.portionBytes) &&
      this.#queued - this.#stable < this.#maxAhead && this.#queued < MAX_SEQ;
  }

  /** Does it take acknowledgements to let more out? */
  get isBlocked(): boolean {
    return this.#queuedBytes >= this.#roomBytes || this.#queued - this.#stable >= this.#maxAhead;
  }

  /** Does it fill a path? */
  get fillsPath(): boolean {
    return this.#others.some((path) => path.isFilled);
  }

  /** Will that be so soon? */
  get isTight(): boolean {
    return this.#roomBytes < (this.#tightest?.bytes ?? 0) / 2 ||
      this.#transmitted - this.#stable > this.#maxAhead / 2;
  }

  /** How many segments can be taken, whatever the windows. */
  get room(): number {
    return Math.min(MAX_QUEUED - (this.#queued - this.#stable), MAX_SEQ - this.#queued);
  }

  /** Is it time to measure the path to q? If so, this call counts as it. */
  takeSample(q: ProcessId, now: Millis): boolean {
    return this.#paths[q]!.takeSample(this.#sent.total, now);
  }

  /** A round trip to q was measured. */
  sample(q: ProcessId, ms: Millis, thereMs: Millis, now: Millis): void {
    this.#paths[q]!.sample(ms, thereMs, this.#sent.total, now);
    this.#measure();
  }

  /** q says how many bytes a millisecond it can take. */
  heed(q: ProcessId, rate: number, now: Millis): void {
    this.#paths[q]!.heed(rate, now);
    this.#measure();
  }

  /** How much has arrived at q, on average since the first segment left. */
  bytesPerSecond(q: ProcessId, now: Millis): number {
    return 1000 * this.#paths[q]!.arrivedBytes / Math.max(1, now - this.#beganAt);
  }

  /** The path to q. */
  pathTo(q: ProcessId): PathWindow {
    return this.#paths[q]!;
  }

  /** Datagrams may be so much larger than those with a single fragment. */
  set moreBytes(bytes: number) {
    const capacity = this.#fragmentBytes + SEGMENT_OVERHEAD_BYTES + bytes;
    this.#waiting.capacity = this.#leaving.capacity = capacity;
  }

  /** How much of a message to put into the next segment, if so much of it is left. */
  cut(payloadBytes: number): number {
    const mostBytes = Math.min(payloadBytes, this.#fragmentBytes);
    return this.isWaiting && this.#fillsDatagrams ? this.#waiting.cut(mostBytes) : mostBytes;
  }

  /** Takes a segment and returns its number.
   *
   * @throws {RangeError} There is no room. */
  push(time: number, kind: number, payload: Uint8Array): number {
    const seq = this.#queued + 1;
    if (!this.isWaiting) this.#waiting.begin();
    this.#waiting.add(payload.length);
    this.#segments.put(this.#stable + 1, seq, time, kind, payload);
    this.#queued = seq;
    this.#queuedBytes += payload.length + SEGMENT_OVERHEAD_BYTES;
    return seq;
  }

  /** Takes out waiting segments, to be transmitted now. Returns how many. */
  openWindow(now: Millis): number {
    if (!this.isWaiting) return 0;
    if (!this.#isOpen) {
      this.#block();
      return 0;
    }
    if (this.#transmitted === 0) this.#beganAt = now;
    const before = this.#transmitted;
    let allowed = this.#pacer.allow(this.#rate, this.#queuedBytes, now);
    const fillsDatagrams = this.#fillsDatagrams;
    this.#leaving.begin();
    while (this.isWaiting) {
      const payloadBytes = this.#segments.payloadAt(this.#transmitted + 1).length;
      const isDue = allowed > 0 && this.#roomBytes > 0;
      if (!isDue && !(fillsDatagrams && this.#leaving.fits(payloadBytes))) break;
      this.#leaving.add(payloadBytes);
      const seq = ++this.#transmitted;
      const bytes = payloadBytes + SEGMENT_OVERHEAD_BYTES;
      this.#sent.add(this.#stable, seq, bytes);
      this.#pacer.spend(bytes);
      this.#queuedBytes -= bytes;
      this.#roomBytes -= bytes;
      allowed -= bytes;
    }
    const isLate = this.isWaiting && !this.#pacer.isSharing;
    if (this.#roomBytes <= this.#queuedBytes || isLate) this.#block();
    this.#pacer.isBusy = isLate || this.#roomBytes <= 0;
    return this.#transmitted - before;
  }

  /** How many bytes to repeat to one member at once. They count as sent, so that new ones wait. */
  get repairBytes(): number {
    return Math.min(MAX_REPAIR_BYTES, Math.max(this.#pacer.portionBytes, MIN_REPAIR_BYTES));
  }

  /** So many bytes were repeated to one member. Returns how long that takes on the slowest path. */
  repeat(bytes: number): Millis {
    // They take one path each, and in a large group what is repeated to others takes other ones.
    this.#pacer.spend(bytes * Math.min(1, LOSSY_PATHS / this.#others.length));
    return bytes / this.#rate;
  }

  /** These segments didn't reach q, in datagrams of this size or of the one that passes everywhere. */
  lose(q: ProcessId, first: number, last: number, datagramBytes: number): void {
    const bytes = this.#sent.upTo(last) - this.#sent.upTo(first - 1);
    this.#paths[q]!.lose(bytes, Math.max(datagramBytes, SMALL_DATAGRAM_BYTES));
  }

  /** Everything up to `seq` has arrived at q, or is known to be lost. */
  pass(q: ProcessId, seq: number, now: Millis): void {
    this.#paths[q]!.pass(this.#sent.upTo(seq), this.#sent.total, now);
    this.#measure();
  }

  /** Everything up to `seq` has arrived at q. */
  arrive(q: ProcessId, seq: number, now: Millis): void {
    this.#paths[q]!.arrive(this.#sent.upTo(seq), this.#sent.total, now);
    this.#measure();
  }

  /** All have everything up to `stable`: it is dropped. */
  release(stable: number): void {
    // In a group of one, even what waits is known to all.
    const end = Math.min(stable, this.#transmitted);
    while (this.#stable < end) this.#segments.drop(++this.#stable);
  }

  /** Fills in the segments from `first` to `last`, up to `maxBytes`. Returns their bytes. */
  fill(frame: Frame, first: number, last: number, maxBytes: number): number {
    frame.firstSeq = first;
    let bytes = 0;
    for (let seq = first; seq <= last && bytes < maxBytes; seq++) {
      const payload = this.#segments.payloadAt(seq);
      frame.push(this.#segments.timeAt(seq), this.#segments.kindAt(seq), payload);
      bytes += payload.length + SEGMENT_OVERHEAD_BYTES;
    }
    return bytes;
  }

  /** The clock that a frame may announce: below everything not yet sent. Segments that wait are
   * already stamped. */
  announcedClock(clock: number): number {
    if (!this.isWaiting) return clock;
    return Math.max(0, this.#segments.timeAt(this.#transmitted + 1) - 1);
  }

  /** May some of what waits leave, as far as the windows are concerned? */
  get #isOpen(): boolean {
    return this.#roomBytes > 0 &&
      this.#roomBytes >= Math.min(this.#queuedBytes, this.#leastOpenBytes);
  }

  get #fillsDatagrams(): boolean {
    return !this.#isLocal && this.#leaving.capacity < SMALL * (this.#tightest?.bytes ?? 0);
  }

  get #leastOpenBytes(): number {
    const isPaced = this.#rate < Infinity;
    return this.#isLocal || isPaced
      ? 0
      : Math.min(OPEN_BYTES, LEAST_OPEN * (this.#tightest?.bytes ?? 0));
  }

  /** Tells the paths that hold the stream up, or nearly do. */
  #block(): void {
    for (const path of this.#others) {
      const roomBytes = path.bytes - (this.#sent.total - path.arrivedBytes);
      if (roomBytes <= this.#queuedBytes) path.block(true);
      else if (roomBytes < path.bytes / 4 || path.rate < NEARLY * this.#rate) path.block(false);
    }
  }

  /** Finds the paths that hold the stream up. */
  #measure(): void {
    this.#roomBytes = this.#rate = Infinity;
    let shortestMs = Infinity;
    let underWay = 0;
    for (const path of this.#others) {
      underWay = Math.max(underWay, this.#sent.total - path.arrivedBytes);
      const roomBytes = path.bytes - (this.#sent.total - path.arrivedBytes);
      if (roomBytes < this.#roomBytes) {
        this.#roomBytes = roomBytes;
        this.#tightest = path;
      }
      shortestMs = Math.min(shortestMs, path.shortestMs);
      const { rate } = path;
      if (rate < this.#rate) this.#rate = rate;
    }
    this.#pacer.gapMs = underWay < MUCH_BYTES ? 0 : Math.min(SHARE * shortestMs, MOST_SHARED_MS);
  }
}
