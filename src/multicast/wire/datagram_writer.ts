/**
 * Encodes frames as datagrams. The format is in docs/PROTOCOL.md: each datagram is one standard
 * msgpack array, so any msgpack library can read it.
 *
 * The encoder is hand-written because this is the hot path. A library would allocate an array and
 * an object for every segment.
 */

import { MsgpackWriter } from "../../codec/msgpack_writer.ts";
import { DATAGRAM_VERSION, MAX_DATAGRAM_BYTES } from "../../codec/tuples.ts";
import { type Frame, FrameKind } from "../protocol/frame.ts";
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

/** The maximum size of a segment without its payload. */
const SEGMENT_HEADER_BYTES = 9 + 1 + 5;

/**
 * The fraction of a datagram reserved for the parity's overhead, since a parity is longer than the
 * datagrams that it protects.
 */
const PARITY_OVERHEAD_FRACTION = 1 / 16;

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
    let nextIndex = 0;
    do {
      this.#writeHeader(frame, 11);
      writer.uint(frame.clock);
      writer.uint(frame.lastSentSeq);
      writer.array(frame.acks.length);
      for (let p = 0; p < frame.acks.length; p++) writer.uint(frame.acks[p]!);
      // Only the first datagram carries the gaps. They fit, since a frame with gaps has no
      // segments.
      const gaps = nextIndex === 0 ? frame.gaps : NO_GAPS;
      writer.array(gaps.length);
      for (let i = 0; i < gaps.length; i++) writer.uint(gaps[i]!);
      writer.uint(frame.firstSeq + nextIndex);
      nextIndex = this.#writeSegments(frame, nextIndex);
      transmit(writer.buffer.subarray(0, writer.length));
    } while (nextIndex < frame.timestamps.length);
  }

  /**
   * Writes as many segments as fit, but at least one if there are any. Returns the index of the
   * first segment that wasn't written.
   */
  #writeSegments(frame: Frame, firstIndex: number): number {
    const { firstSeq, stripe } = frame;
    const maxBytes = Math.max(this.#maxDatagramBytes, frame.datagramBytes);
    const limitBytes = stripe === 0 ? maxBytes : (1 - PARITY_OVERHEAD_FRACTION) * maxBytes;
    const countOffset = writer.length;
    writer.length += 3;
    let i = firstIndex;
    for (; i < frame.timestamps.length; i++) {
      const payload = frame.payloads[i]!;
      const end = writer.length + SEGMENT_HEADER_BYTES + payload.length;
      if (i > firstIndex && end > limitBytes) break;
      writer.uint(frame.timestamps[i]!);
      writer.uint(frame.kinds[i]!);
      this.#writeBinary(payload);
    }
    writer.buffer[countOffset] = 0xdc;
    writer.view.setUint16(countOffset + 1, 3 * (i - firstIndex));
    if (stripe > 0) {
      this.#parityEncoder.add(
        stripe,
        firstSeq + firstIndex,
        i - firstIndex,
        writer.buffer.subarray(countOffset, writer.length),
      );
    }
    return i;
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
    if (writer.length + 5 + bytes.length > MAX_DATAGRAM_BYTES) {
      throw new RangeError(`A segment of ${bytes.length} bytes does not fit into a datagram`);
    }
    writer.binary(bytes);
  }
}

const NO_GAPS: readonly number[] = [];
