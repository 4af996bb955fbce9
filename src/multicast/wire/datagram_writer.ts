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
import { encodeNotice } from "./notice_datagram.ts";
import { ParityEncoder } from "./parity.ts";
import { encodeSizeProbe } from "./probe_datagram.ts";

/**
 * Returns the maximum size of a datagram's header in a group of `size` processes. A fragment of
 * `maxDatagramBytes` minus this always fits.
 */
export function headerBytes(size: number): number {
  return 96 + 5 * size;
}

/** Shared by all writers, since each datagram is handed over before the next is written. */
const out = new MsgpackWriter(MAX_DATAGRAM_BYTES);

/** The maximum size of a segment without its payload. */
const SEGMENT_HEADER_BYTES = 9 + 1 + 5;

/**
 * The fraction of a datagram reserved for the parity's overhead, since a parity is longer than the
 * datagrams that it protects.
 */
const PARITY_OVERHEAD_FRACTION = 1 / 16;

/** Writes frames as datagrams of a bounded size. */
export class DatagramWriter {
  readonly #run: number;
  readonly #maxDatagramBytes: number;
  readonly #parity = new ParityEncoder();

  /**
   * @param maxDatagramBytes Exceeded only if a frame allows more, or a single segment is larger.
   */
  constructor(run: number, maxDatagramBytes: number) {
    this.#run = run;
    this.#maxDatagramBytes = maxDatagramBytes;
  }

  /**
   * Encodes a frame, and passes each resulting datagram to `transmit`. The bytes are reused once
   * `transmit` returns, and it must not call any writer.
   *
   * @throws {RangeError} A segment does not fit into any datagram.
   */
  write(frame: Frame, transmit: (datagram: Uint8Array) => void): void {
    if (frame.kind === FrameKind.data) return this.#writeData(frame, transmit);
    if (frame.kind === FrameKind.size) {
      return transmit(encodeSizeProbe(this.#run, frame.probed, frame.probedBytes));
    }
    if (frame.kind === FrameKind.pace) return transmit(this.#notice(frame, "pace"));
    if (frame.kind === FrameKind.lost) return transmit(this.#notice(frame, "lost"));
    if (frame.kind === FrameKind.parity) return this.#writeParities(frame, transmit);
    if (frame.kind === FrameKind.hello) this.#writeHello(frame);
    else this.#writeBestEffort(frame);
    transmit(out.buffer.subarray(0, out.length));
  }

  #notice({ from, bytesPerSecond, lostRate }: Frame, about: "pace" | "lost"): Uint8Array {
    const value = about === "pace" ? bytesPerSecond : Math.ceil(1e6 * lostRate);
    return encodeNotice({ run: this.#run, from, about, value });
  }

  #writeParities(frame: Frame, transmit: (datagram: Uint8Array) => void): void {
    for (
      const { firstSeq, counts, index, bytes } of this.#parity.parities(frame.stripe, frame.parity)
    ) {
      this.#writeHeader(frame, 10);
      out.uint(frame.clock);
      out.uint(firstSeq);
      out.array(counts.length);
      for (const count of counts) out.uint(count);
      out.uint(index);
      this.#binary(bytes);
      transmit(out.buffer.subarray(0, out.length));
    }
  }

  #writeHello(frame: Frame): void {
    this.#writeHeader(frame, 7);
    out.float(frame.at);
    out.float(frame.echo);
  }

  #writeBestEffort(frame: Frame): void {
    this.#writeHeader(frame, 9);
    out.uint(frame.bestEffortSeq);
    out.uint(frame.fragment);
    out.uint(frame.fragments);
    this.#binary(frame.payloads[0]!);
  }

  #writeData(frame: Frame, transmit: (datagram: Uint8Array) => void): void {
    let next = 0;
    do {
      this.#writeHeader(frame, 11);
      out.uint(frame.clock);
      out.uint(frame.sent);
      out.array(frame.acks.length);
      for (let p = 0; p < frame.acks.length; p++) out.uint(frame.acks[p]!);
      // The gaps fit into the first datagram, which has no segments if there are any gaps.
      const gaps = next === 0 ? frame.gaps : NO_GAPS;
      out.array(gaps.length);
      for (let i = 0; i < gaps.length; i++) out.uint(gaps[i]!);
      out.uint(frame.firstSeq + next);
      next = this.#writeSegments(frame, next);
      transmit(out.buffer.subarray(0, out.length));
    } while (next < frame.times.length);
  }

  /**
   * Writes as many segments as fit, but at least one if there are any. Returns the index of the
   * first that wasn't written.
   */
  #writeSegments(frame: Frame, first: number): number {
    const { firstSeq, stripe } = frame;
    const maxBytes = Math.max(this.#maxDatagramBytes, frame.datagramBytes);
    const limit = stripe === 0 ? maxBytes : (1 - PARITY_OVERHEAD_FRACTION) * maxBytes;
    const countAt = out.length;
    out.length += 3;
    let i = first;
    for (; i < frame.times.length; i++) {
      const payload = frame.payloads[i]!;
      const end = out.length + SEGMENT_HEADER_BYTES + payload.length;
      if (i > first && end > limit) break;
      out.uint(frame.times[i]!);
      out.uint(frame.kinds[i]!);
      this.#binary(payload);
    }
    out.buffer[countAt] = 0xdc;
    out.view.setUint16(countAt + 1, 3 * (i - first));
    if (stripe > 0) {
      this.#parity.add(
        stripe,
        firstSeq + first,
        i - first,
        out.buffer.subarray(countAt, out.length),
      );
    }
    return i;
  }

  #writeHeader(frame: Frame, elements: number): void {
    out.length = 0;
    out.array(elements);
    out.uint(DATAGRAM_VERSION);
    out.uint(frame.kind);
    out.uint(this.#run);
    out.uint(frame.from);
    out.uint(frame.flags);
  }

  #binary(bytes: Uint8Array): void {
    if (out.length + 5 + bytes.length > MAX_DATAGRAM_BYTES) {
      throw new RangeError(`A segment of ${bytes.length} bytes does not fit into a datagram`);
    }
    out.binary(bytes);
  }
}

const NO_GAPS: readonly number[] = [];
