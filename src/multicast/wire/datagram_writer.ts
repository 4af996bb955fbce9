/**
 * Encodes frames as datagrams. The format is in docs/PROTOCOL.md: each datagram is one standard
 * msgpack array, so any msgpack library can read it.
 *
 * The encoder is hand-written because this is the hot path. A library would allocate an array and
 * an object for every segment.
 *
 * The kernel can send datagrams as one batch only if they have the same size. So a frame's full
 * datagrams are padded to the largest of them, by encoding some numbers in a longer format.
 */

import { binaryHeaderBytes, MsgpackWriter, uintBytes } from "../../codec/msgpack_writer.ts";
import { DATAGRAM_VERSION, MAX_DATAGRAM_BYTES } from "../../codec/tuples.ts";
import { type Frame, FrameKind, SEGMENT_OVERHEAD_BYTES, SegmentKind } from "../protocol/frame.ts";
import { encodeFeedback } from "./feedback_datagram.ts";
import { ParityEncoder } from "./parity.ts";
import { encodeMtuProbe } from "./probe_datagram.ts";

/**
 * Returns the maximum size of a datagram's header. A fragment of `maxDatagramBytes` minus this size
 * always fits.
 */
export function maxHeaderBytes(groupSize: number): number {
  return 96 + 5 * groupSize;
}

/**
 * Shared by all `DatagramWriter`s. This is safe because each datagram is transmitted before the
 * next is written.
 */
const writer = new MsgpackWriter(MAX_DATAGRAM_BYTES);

/** The size of the segment list's header, which always has the format array 16. */
const LIST_HEADER_BYTES = 3;

const MAX_BINARY_HEADER_BYTES = 5;
const UINT32_BYTES = 5;

/**
 * A fraction of a datagram and a few more bytes are reserved for the parity's overhead, since a
 * parity is longer than the datagrams that it protects.
 */
const PARITY_OVERHEAD_FRACTION = 1 / 16;
const PARITY_OVERHEAD_BYTES = 12;

/**
 * A frame with fewer datagrams isn't padded. Such frames are typical of slow paths, where bytes are
 * scarcer than CPU time.
 */
const MIN_PADDED_DATAGRAMS = 9;

/** The part of a data frame that goes into one datagram. */
interface DatagramPlan {
  readonly firstIndex: number;
  readonly endIndex: number;
  /** The datagram's size without padding. */
  readonly sizeBytes: number;
}

/** Writes frames as datagrams of a bounded size. */
export class DatagramWriter {
  readonly #runNumber: number;
  readonly #maxDatagramBytes: number;
  readonly #parityEncoder = new ParityEncoder();

  /**
   * @param maxDatagramBytes The size limit. It is exceeded only if a frame's `datagramBytes` is
   * higher, or if a single segment is larger.
   */
  constructor(run: number, maxDatagramBytes: number) {
    this.#runNumber = run;
    this.#maxDatagramBytes = maxDatagramBytes;
  }

  /**
   * Encodes a frame, and passes each resulting datagram to `transmit`. The bytes are reused once
   * `transmit` returns, so `transmit` must not call any writer.
   *
   * @throws {RangeError} A segment does not fit into any datagram.
   */
  write(frame: Frame, transmit: (datagram: Uint8Array) => void): void {
    if (frame.kind === FrameKind.data) return this.#writeData(frame, transmit);
    if (frame.kind === FrameKind.mtuProbe) {
      return transmit(encodeMtuProbe(this.#runNumber, frame.probeTarget, frame.probeBytes));
    }
    if (frame.kind === FrameKind.rateLimit) return transmit(this.#encodeFeedback(frame, "pace"));
    if (frame.kind === FrameKind.lossReport) return transmit(this.#encodeFeedback(frame, "lost"));
    if (frame.kind === FrameKind.parity) return this.#writeParities(frame, transmit);
    if (frame.kind === FrameKind.hello) this.#writeHello(frame);
    else this.#writeBestEffort(frame);
    transmit(writer.buffer.subarray(0, writer.length));
  }

  #encodeFeedback({ from, bytesPerSecond, lossRate }: Frame, kind: "pace" | "lost"): Uint8Array {
    const value = kind === "pace" ? bytesPerSecond : Math.ceil(1e6 * lossRate);
    return encodeFeedback({ run: this.#runNumber, from, kind, value });
  }

  #writeParities(frame: Frame, transmit: (datagram: Uint8Array) => void): void {
    for (
      const { firstSeq, segmentCounts, index, bytes } of this.#parityEncoder.parities(
        frame.stripe,
        frame.parityIndex,
      )
    ) {
      this.#writeHeader(frame, 10);
      writer.uint(frame.clock);
      writer.uint(firstSeq);
      writer.array(segmentCounts.length);
      for (const count of segmentCounts) writer.uint(count);
      writer.uint(index);
      this.#writeBinary(bytes);
      transmit(writer.buffer.subarray(0, writer.length));
    }
  }

  #writeHello(frame: Frame): void {
    this.#writeHeader(frame, 7);
    writer.float(frame.sentAt);
    writer.float(frame.echoedSentAt);
  }

  #writeBestEffort(frame: Frame): void {
    this.#writeHeader(frame, 9);
    writer.uint(frame.bestEffortSeq);
    writer.uint(frame.fragmentIndex);
    writer.uint(frame.fragmentCount);
    this.#writeBinary(frame.payloads[0]!);
  }

  #writeData(frame: Frame, transmit: (datagram: Uint8Array) => void): void {
    this.#writeHeader(frame, 11);
    writer.uint(frame.clock);
    writer.uint(frame.lastSentSeq);
    writer.array(frame.acks.length);
    for (let p = 0; p < frame.acks.length; p++) writer.uint(frame.acks[p]!);
    // The gaps fit into one datagram, since a frame with gaps has no segments.
    writer.array(frame.gaps.length);
    for (let i = 0; i < frame.gaps.length; i++) writer.uint(frame.gaps[i]!);
    const headerBytes = writer.length;
    const plans = this.#planDatagrams(frame, headerBytes);
    let fullBytes = 0;
    for (let i = 0; i < plans.length; i++) fullBytes = Math.max(fullBytes, plans[i]!.sizeBytes);
    for (let i = 0; i < plans.length; i++) {
      const plan = plans[i]!;
      const firstSeq = frame.firstSeq + plan.firstIndex;
      // A receiver combines a parity with whichever copy of a datagram it has. So the segments of a
      // stripe are never padded, not even when they are retransmitted.
      const mayBeInStripe = frame.stripe > 0 || firstSeq < this.#parityEncoder.nextSeq;
      const isPadded = plans.length >= MIN_PADDED_DATAGRAMS && i < plans.length - 1 &&
        !mayBeInStripe;
      writer.length = headerBytes;
      writer.uint(firstSeq);
      this.#writeSegments(frame, plan, isPadded ? fullBytes - plan.sizeBytes : 0);
      transmit(writer.buffer.subarray(0, writer.length));
    }
  }

  /** Distributes the segments over datagrams. Each gets as many as fit, but at least one. */
  #planDatagrams(frame: Frame, headerBytes: number): DatagramPlan[] {
    const { firstSeq, timestamps, kinds, payloads } = frame;
    const maxBytes = Math.max(this.#maxDatagramBytes, frame.datagramBytes);
    const limitBytes = frame.stripe === 0
      ? maxBytes
      : (1 - PARITY_OVERHEAD_FRACTION) * maxBytes - PARITY_OVERHEAD_BYTES;
    const filledBytes = maxBytes - maxHeaderBytes(frame.acks.length) + SEGMENT_OVERHEAD_BYTES;
    const plans: DatagramPlan[] = [];
    let i = 0;
    do {
      const firstIndex = i;
      let sizeBytes = headerBytes + uintBytes(firstSeq + i) + LIST_HEADER_BYTES;
      let packedBytes = 0;
      while (i < payloads.length) {
        const { length } = payloads[i]!;
        const segmentBytes = uintBytes(timestamps[i]!) + 1 + binaryHeaderBytes(length) + length;
        if (i > firstIndex && sizeBytes + segmentBytes > limitBytes) break;
        sizeBytes += segmentBytes;
        checkFits(sizeBytes, length);
        packedBytes += length + SEGMENT_OVERHEAD_BYTES;
        // A fragment that `DatagramPacker` has cut to fill a datagram is that datagram's last.
        if (kinds[i++] === SegmentKind.more && packedBytes === filledBytes) break;
      }
      plans.push({ firstIndex, endIndex: i, sizeBytes });
    } while (i < payloads.length);
    return plans;
  }

  /** Writes a datagram's segment list, with as much of `paddingBytes` as its formats allow. */
  #writeSegments(frame: Frame, plan: DatagramPlan, paddingBytes: number): void {
    const { firstIndex, endIndex } = plan;
    const listOffset = writer.length;
    writer.buffer[listOffset] = 0xdc;
    writer.view.setUint16(listOffset + 1, 3 * (endIndex - firstIndex));
    writer.length += LIST_HEADER_BYTES;
    let spareBytes = paddingBytes;
    for (let i = firstIndex; i < endIndex; i++) {
      const payload = frame.payloads[i]!;
      const timestamp = frame.timestamps[i]!;
      const timestampPaddingBytes = UINT32_BYTES - uintBytes(timestamp);
      if (timestampPaddingBytes > 0 && spareBytes >= timestampPaddingBytes) {
        writer.uint32(timestamp);
        spareBytes -= timestampPaddingBytes;
      } else writer.uint(timestamp);
      const wideningBytes = MAX_BINARY_HEADER_BYTES - binaryHeaderBytes(payload.length);
      const isWidened = spareBytes >= wideningBytes;
      if (isWidened) spareBytes -= wideningBytes;
      const kindOffset = writer.length;
      writer.paddedUint(frame.kinds[i]!, spareBytes);
      spareBytes -= writer.length - kindOffset - 1;
      if (isWidened) writer.binary32(payload);
      else writer.binary(payload);
    }
    if (frame.stripe === 0) return;
    this.#parityEncoder.add(
      frame.stripe,
      frame.firstSeq + firstIndex,
      endIndex - firstIndex,
      writer.buffer.subarray(listOffset, writer.length),
    );
  }

  #writeHeader(frame: Frame, elementCount: number): void {
    writer.length = 0;
    writer.array(elementCount);
    writer.uint(DATAGRAM_VERSION);
    writer.uint(frame.kind);
    writer.uint(this.#runNumber);
    writer.uint(frame.from);
    writer.uint(frame.flags);
  }

  #writeBinary(bytes: Uint8Array): void {
    checkFits(writer.length + MAX_BINARY_HEADER_BYTES + bytes.length, bytes.length);
    writer.binary(bytes);
  }
}

function checkFits(datagramBytes: number, payloadBytes: number): void {
  if (datagramBytes <= MAX_DATAGRAM_BYTES) return;
  throw new RangeError(`A segment of ${payloadBytes} bytes does not fit into a datagram`);
}
