/**
 * The sending end of this process's stream. It queues segments, releases them as the congestion
 * windows of all paths and the pacer allow, and keeps them until they are stable.
 */

import type { Millis, ProcessId } from "../../../base/process.ts";
import { type Frame, MAX_SEQ } from "../frame.ts";
import type { GroupLimits } from "../limits.ts";
import { CongestionWindow } from "./congestion_control.ts";
import { DatagramPacker, SEGMENT_OVERHEAD_BYTES } from "./datagram_packer.ts";
import { Pacer } from "./pacer.ts";
import { SegmentBuffer } from "./segment_buffer.ts";

const INITIAL_CAPACITY = 64;

/** The cumulative bytes sent up to each segment, in a ring that grows as needed. */
class SentBytes {
  #totals = new Float64Array(INITIAL_CAPACITY);

  total = 0;

  /** Records that segment `seq` is sent. The totals from `first` on are still needed. */
  add(first: number, seq: number, bytes: number): void {
    if (seq - first >= this.#totals.length) this.#grow(first, seq);
    this.total += bytes;
    this.#totals[seq & (this.#totals.length - 1)] = this.total;
  }

  /** Returns the total up to and including segment `seq`. */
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

/** The maximum number of segments that are unsent or unacknowledged. */
const MAX_QUEUED = 2 ** 20;

/** The bounds of one batch of retransmissions to a member. */
const MAX_REPAIR_BYTES = 48 * 1024;
const MIN_REPAIR_BYTES = 1024;

/** The assumed number of lossy paths whose retransmissions compete with new data. */
const LOSSY_PATHS = 2;

/** Roughly the base datagram size. */
const BASE_DATAGRAM_BYTES = 1200;

/**
 * With this many bytes in flight, segments are coalesced into datagrams for a fraction of the
 * shortest round trip, up to a maximum delay.
 */
const COALESCE_ABOVE_BYTES = 16_000;
const COALESCE_RTT_FRACTION = 1 / 32;
const MAX_COALESCE_MS: Millis = 2;

/** A path also counts as a bottleneck if its rate is within this factor of the slowest one. */
const BOTTLENECK_FACTOR = 1.25;

/** The fraction of the initial window that may be sent in one burst. */
const BURST_FRACTION = 1 / 4;

/** Datagrams are packed only if they are smaller than this fraction of the window. */
const PACKING_FRACTION = 1 / 4;

/**
 * Avoids the silly window syndrome (RFC 9293, section 3.8.6.2.1). An unpaced stream with a backlog
 * sends only when this fraction of the window, or this many bytes, is open. Otherwise each
 * acknowledgement would release a single message in its own datagram.
 */
const MIN_OPEN_FRACTION = 1 / 4;
const MIN_OPEN_BYTES = 15_000;

/**
 * The smallest share of the receive buffer, however large the group, unless the buffer itself is
 * smaller.
 */
const MIN_SHARE_BYTES = 4 * 1024;

/** Invariant: `stable <= transmitted <= queued`. */
export class OutgoingStream {
  readonly #reorderLimit: number;
  /** The segments from `stable + 1` to `queued`. */
  readonly #segments = new SegmentBuffer(MAX_QUEUED);
  readonly #sent = new SentBytes();
  readonly #fragmentBytes: number;
  readonly #isLocal: boolean;
  /** The datagram boundaries of the queued segments, and of the segments being sent. */
  readonly #queuedPacker: DatagramPacker;
  readonly #sendingPacker: DatagramPacker;
  readonly #pacer: Pacer;
  /** The congestion windows, by process number. */
  readonly #paths: readonly CongestionWindow[];
  readonly #others: readonly CongestionWindow[];
  #queued = 0;
  #queuedBytes = 0;
  #transmitted = 0;
  #stable = 0;
  #startedAt: Millis = Infinity;

  /** The bytes that may be sent before a window is full, and the window that fills first. */
  #roomBytes = Infinity;
  #tightest: CongestionWindow | null = null;
  /** The pacing rate of the slowest path, in bytes per millisecond. */
  #rate = Infinity;

  constructor(
    self: ProcessId,
    size: number,
    { reorderLimit, sharedBufferBytes }: GroupLimits,
    fragmentBytes: number,
    isLocal: boolean,
  ) {
    this.#reorderLimit = reorderLimit;
    this.#fragmentBytes = fragmentBytes;
    this.#isLocal = isLocal;
    this.#queuedPacker = new DatagramPacker(fragmentBytes + SEGMENT_OVERHEAD_BYTES);
    this.#sendingPacker = new DatagramPacker(fragmentBytes + SEGMENT_OVERHEAD_BYTES);
    // The kernel's receive buffer is small, can't be resized from here, and drops datagrams when it
    // is full. All senders share one half; the other half is for the kernel's overhead and
    // acknowledgements.
    const halfBytes = Math.max(1, sharedBufferBytes / 2);
    const shareBytes = Math.max(
      Math.min(MIN_SHARE_BYTES, halfBytes),
      halfBytes / Math.max(1, size - 1),
    );
    this.#pacer = new Pacer(shareBytes * BURST_FRACTION);
    this.#paths = Array.from({ length: size }, () => new CongestionWindow(shareBytes, !isLocal));
    this.#others = this.#paths.filter((_, q) => q !== self);
    this.#updateLimits();
  }

  /** The last segment sent at least once. */
  get transmitted(): number {
    return this.#transmitted;
  }

  /** The last segment that all members have. */
  get stable(): number {
    return this.#stable;
  }

  get hasUnsent(): boolean {
    return this.#transmitted < this.#queued;
  }

  /**
   * When the pacer allows the next segment; Infinity if nothing is queued or a window is closed.
   */
  get deadline(): Millis {
    if (!this.hasUnsent || !this.#isOpen) return Infinity;
    return this.#pacer.readyAt(this.#queuedBytes);
  }

  /** Whether another segment would be sent soon, rather than sit in the queue. */
  get writable(): boolean {
    const roomBytes = Math.max(this.#roomBytes, this.#minOpenBytes);
    return this.#queuedBytes < Math.min(roomBytes, 2 * this.#pacer.quantumBytes) &&
      this.#queued - this.#stable < this.#reorderLimit && this.#queued < MAX_SEQ;
  }

  /** Whether sending more requires acknowledgements. */
  get isBlocked(): boolean {
    return this.#queuedBytes >= this.#roomBytes ||
      this.#queued - this.#stable >= this.#reorderLimit;
  }

  get saturatesPath(): boolean {
    return this.#others.some((path) => path.isSaturated);
  }

  /** Whether more than half of a window is in use. */
  get isNearlyFull(): boolean {
    return this.#roomBytes < (this.#tightest?.bytes ?? 0) / 2 ||
      this.#transmitted - this.#stable > this.#reorderLimit / 2;
  }

  /** The number of segments that can be queued, regardless of the windows. */
  get room(): number {
    return Math.min(MAX_QUEUED - (this.#queued - this.#stable), MAX_SEQ - this.#queued);
  }

  /**
   * Returns whether to measure the path to q now, and if so records the start of the measurement.
   */
  startSample(q: ProcessId, now: Millis): boolean {
    return this.#paths[q]!.startSample(this.#sent.total, now);
  }

  /** Records a round-trip time to q, and its one-way part. */
  sample(q: ProcessId, ms: Millis, oneWayMs: Millis, now: Millis): void {
    this.#paths[q]!.sample(ms, oneWayMs, this.#sent.total, now);
    this.#updateLimits();
  }

  /** Applies q's advertised rate limit, in bytes per millisecond. */
  applyRateLimit(q: ProcessId, rate: number, now: Millis): void {
    this.#paths[q]!.applyRateLimit(rate, now);
    this.#updateLimits();
  }

  /** Returns the average throughput to q since the first segment was sent. */
  bytesPerSecond(q: ProcessId, now: Millis): number {
    return 1000 * this.#paths[q]!.arrivedBytes / Math.max(1, now - this.#startedAt);
  }

  windowTo(q: ProcessId): CongestionWindow {
    return this.#paths[q]!;
  }

  /** Sets how much larger than the base size a datagram may be. */
  set extraDatagramBytes(bytes: number) {
    const capacity = this.#fragmentBytes + SEGMENT_OVERHEAD_BYTES + bytes;
    this.#queuedPacker.capacity = this.#sendingPacker.capacity = capacity;
  }

  /** Returns how many of a message's remaining bytes go into the next segment. */
  nextFragmentBytes(payloadBytes: number): number {
    const maxBytes = Math.min(payloadBytes, this.#fragmentBytes);
    return this.hasUnsent && this.#packsDatagrams
      ? this.#queuedPacker.nextFragmentBytes(maxBytes)
      : maxBytes;
  }

  /**
   * Queues a segment and returns its sequence number.
   *
   * @throws {RangeError} The queue is full.
   */
  push(time: number, kind: number, payload: Uint8Array): number {
    const seq = this.#queued + 1;
    if (!this.hasUnsent) this.#queuedPacker.startDatagram();
    this.#queuedPacker.add(payload.length);
    this.#segments.put(this.#stable + 1, seq, time, kind, payload);
    this.#queued = seq;
    this.#queuedBytes += payload.length + SEGMENT_OVERHEAD_BYTES;
    return seq;
  }

  /**
   * Marks as transmitted the queued segments that may be sent now, and returns how many they are.
   */
  takeSendable(now: Millis): number {
    if (!this.hasUnsent) return 0;
    if (!this.#isOpen) {
      this.#markBottlenecks();
      return 0;
    }
    if (this.#transmitted === 0) this.#startedAt = now;
    const before = this.#transmitted;
    let allowed = this.#pacer.allow(this.#rate, this.#queuedBytes, now);
    const packsDatagrams = this.#packsDatagrams;
    this.#sendingPacker.startDatagram();
    while (this.hasUnsent) {
      const payloadBytes = this.#segments.payloadAt(this.#transmitted + 1).length;
      const isDue = allowed > 0 && this.#roomBytes > 0;
      if (!isDue && !(packsDatagrams && this.#sendingPacker.fits(payloadBytes))) break;
      this.#sendingPacker.add(payloadBytes);
      const seq = ++this.#transmitted;
      const bytes = payloadBytes + SEGMENT_OVERHEAD_BYTES;
      this.#sent.add(this.#stable, seq, bytes);
      this.#pacer.spend(bytes);
      this.#queuedBytes -= bytes;
      this.#roomBytes -= bytes;
      allowed -= bytes;
    }
    const hasBacklog = this.hasUnsent && !this.#pacer.isCoalescing;
    if (this.#roomBytes <= this.#queuedBytes || hasBacklog) this.#markBottlenecks();
    this.#pacer.isBusy = hasBacklog || this.#roomBytes <= 0;
    return this.#transmitted - before;
  }

  /**
   * The size of one batch of retransmissions to a member. Retransmissions are paced too, and delay
   * new segments.
   */
  get repairBytes(): number {
    return Math.min(MAX_REPAIR_BYTES, Math.max(this.#pacer.quantumBytes, MIN_REPAIR_BYTES));
  }

  /**
   * Charges the pacer for a retransmission to one member. Returns how long it takes on the slowest
   * path.
   */
  chargeRepair(bytes: number): Millis {
    // A retransmission uses only one path, and in a large group the others mostly use different
    // ones.
    this.#pacer.spend(bytes * Math.min(1, LOSSY_PATHS / this.#others.length));
    return bytes / this.#rate;
  }

  /** Records that q has lost these segments. `datagramBytes` is 0 for the base size. */
  onLoss(q: ProcessId, first: number, last: number, datagramBytes: number): void {
    const bytes = this.#sent.upTo(last) - this.#sent.upTo(first - 1);
    this.#paths[q]!.onLoss(bytes, Math.max(datagramBytes, BASE_DATAGRAM_BYTES));
  }

  /** Records that every segment up to `seq` has either reached q or been lost. */
  onAckedOrLost(q: ProcessId, seq: number, now: Millis): void {
    this.#paths[q]!.onAckedOrLost(this.#sent.upTo(seq), this.#sent.total, now);
    this.#updateLimits();
  }

  /** Records that every segment up to `seq` has reached q. */
  onAcked(q: ProcessId, seq: number, now: Millis): void {
    this.#paths[q]!.onAcked(this.#sent.upTo(seq), this.#sent.total, now);
    this.#updateLimits();
  }

  /** Discards the segments up to `stable`, which all members have. */
  release(stable: number): void {
    // In a group of one, even unsent segments are stable.
    const end = Math.min(stable, this.#transmitted);
    while (this.#stable < end) this.#segments.drop(++this.#stable);
  }

  /**
   * Appends the segments from `first` to `last` to the frame, stopping at `maxBytes`. Returns their
   * size.
   */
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

  /**
   * Returns the clock that a frame may announce. Queued segments already have timestamps, and the
   * clock must be below all of them.
   */
  announcedClock(clock: number): number {
    if (!this.hasUnsent) return clock;
    return Math.max(0, this.#segments.timeAt(this.#transmitted + 1) - 1);
  }

  /** Whether the windows allow sending. */
  get #isOpen(): boolean {
    return this.#roomBytes > 0 &&
      this.#roomBytes >= Math.min(this.#queuedBytes, this.#minOpenBytes);
  }

  get #packsDatagrams(): boolean {
    return !this.#isLocal &&
      this.#sendingPacker.capacity < PACKING_FRACTION * (this.#tightest?.bytes ?? 0);
  }

  get #minOpenBytes(): number {
    const isPaced = this.#rate < Infinity;
    return this.#isLocal || isPaced
      ? 0
      : Math.min(MIN_OPEN_BYTES, MIN_OPEN_FRACTION * (this.#tightest?.bytes ?? 0));
  }

  /** Notifies the paths that limit the stream, or nearly do. */
  #markBottlenecks(): void {
    for (const path of this.#others) {
      const roomBytes = path.bytes - (this.#sent.total - path.arrivedBytes);
      if (roomBytes <= this.#queuedBytes) path.markLimiting(true);
      else if (roomBytes < path.bytes / 4 || path.rate < BOTTLENECK_FACTOR * this.#rate) {
        path.markLimiting(false);
      }
    }
  }

  /** Recomputes the limits that the slowest paths impose. */
  #updateLimits(): void {
    this.#roomBytes = this.#rate = Infinity;
    let shortestMs = Infinity;
    let inFlightBytes = 0;
    for (const path of this.#others) {
      inFlightBytes = Math.max(inFlightBytes, this.#sent.total - path.arrivedBytes);
      const roomBytes = path.bytes - (this.#sent.total - path.arrivedBytes);
      if (roomBytes < this.#roomBytes) {
        this.#roomBytes = roomBytes;
        this.#tightest = path;
      }
      shortestMs = Math.min(shortestMs, path.shortestMs);
      const { rate } = path;
      if (rate < this.#rate) this.#rate = rate;
    }
    this.#pacer.coalesceMs = inFlightBytes < COALESCE_ABOVE_BYTES
      ? 0
      : Math.min(COALESCE_RTT_FRACTION * shortestMs, MAX_COALESCE_MS);
  }
}
