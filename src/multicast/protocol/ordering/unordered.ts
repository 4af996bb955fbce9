/**
 * Best-effort multicast, without order or reliability: each message is sent once and delivered on
 * arrival.
 *
 * ```text
 * to multicast m:   send m to all; deliver m
 * on receipt of m:  deliver m, unless it is a duplicate
 * ```
 *
 * This is what a program gets from plain UDP, and the baseline that the orders are compared with.
 */

import type { Millis, ProcessId } from "../../../base/process.ts";
import { ORDER_COVERAGE } from "../coverage.ts";
import { concatBytes, splitIntoFragments } from "../fragmentation.ts";
import { Frame, FrameKind, type GroupOutbox, MAX_MESSAGE_BYTES } from "../frame.ts";

/** The maximum number of incomplete messages per sender. The oldest is evicted. */
const MAX_INCOMPLETE = 16;

export class UnorderedMulticast {
  readonly #self: ProcessId;
  readonly #outbox: GroupOutbox;
  readonly #fragmentBytes: number;
  readonly #frame: Frame;
  readonly #streams: BestEffortStream[];

  /**
   * @param dedupWindow Duplicates are detected among this many of a sender's latest messages. A
   * multiple of 8.
   */
  constructor(
    self: ProcessId,
    size: number,
    outbox: GroupOutbox,
    fragmentBytes: number,
    dedupWindow: number,
  ) {
    this.#self = self;
    this.#outbox = outbox;
    this.#fragmentBytes = fragmentBytes;
    this.#frame = new Frame(size);
    this.#frame.kind = FrameKind.bestEffort;
    this.#frame.from = self;
    this.#streams = Array.from({ length: size }, () => new BestEffortStream(dedupWindow));
  }

  multicast(seq: number, payload: Uint8Array): void {
    const frame = this.#frame;
    frame.bestEffortSeq = seq;
    frame.fragments = Math.max(1, Math.ceil(payload.length / this.#fragmentBytes));
    frame.fragment = 0;
    for (const fragment of splitIntoFragments(payload, this.#fragmentBytes)) {
      frame.payloads[0] = fragment;
      this.#outbox.multicast(frame);
      frame.fragment++;
    }
    this.#streams[this.#self]!.delivered++;
    this.#outbox.deliver(this.#self, seq, NaN, payload);
  }

  /** Handles a best-effort frame. */
  receive(frame: Frame, now: Millis): void {
    const stream = this.#streams[frame.from]!;
    const payload = stream.add(frame);
    if (payload === null) return;
    stream.latestAt = now;
    this.#outbox.received(frame.from, frame.bestEffortSeq, NaN);
    this.#outbox.deliver(frame.from, frame.bestEffortSeq, NaN, payload);
  }

  /** Returns the number of `sender`'s messages that have been delivered. */
  delivered(sender: ProcessId): number {
    return this.#streams[sender]!.delivered;
  }

  /** Returns when `sender`'s latest message arrived, or -Infinity. */
  latestAt(sender: ProcessId): Millis {
    return this.#streams[sender]!.latestAt;
  }
}

/** Reassembly and duplicate detection for one sender. */
class BestEffortStream {
  delivered = 0;
  latestAt: Millis = -Infinity;
  #highest = 0;
  readonly #dedupWindow: number;
  /** A bit for each of the messages `#highest - #dedupWindow + 1` to `#highest`. */
  readonly #seen: Uint8Array;
  readonly #incomplete = new Map<number, IncompleteMessage>();

  constructor(dedupWindow: number) {
    this.#dedupWindow = dedupWindow;
    this.#seen = new Uint8Array(dedupWindow / 8);
  }

  /** Returns the message that this frame completes, unless it was already delivered. */
  add(frame: Frame): Uint8Array | null {
    const seq = frame.bestEffortSeq;
    if (this.#hasSeen(seq)) return null;
    const payload = frame.fragments === 1 ? frame.payloads[0]! : this.#assemble(frame);
    if (payload === null) return null;
    this.#markSeen(seq);
    this.delivered++;
    return payload;
  }

  #assemble(frame: Frame): Uint8Array | null {
    let incomplete = this.#incomplete.get(frame.bestEffortSeq);
    if (incomplete === undefined) {
      incomplete = { parts: [], fragments: frame.fragments, receivedCount: 0, sizeBytes: 0 };
      this.#incomplete.set(frame.bestEffortSeq, incomplete);
      if (this.#incomplete.size > MAX_INCOMPLETE) {
        ORDER_COVERAGE.none.evicted.hit();
        for (const oldest of this.#incomplete.keys()) {
          this.#incomplete.delete(oldest);
          break;
        }
      }
    }
    const fragment = frame.payloads[0]!;
    if (frame.fragments !== incomplete.fragments) return null; // One of the fragments is forged.
    if (incomplete.parts[frame.fragment] !== undefined) return null;
    if (incomplete.sizeBytes + fragment.length > MAX_MESSAGE_BYTES) return null;
    // Copy the fragment, because a view would keep the socket's whole receive block alive.
    incomplete.parts[frame.fragment] = fragment.slice();
    incomplete.sizeBytes += fragment.length;
    if (++incomplete.receivedCount < frame.fragments) return null;
    this.#incomplete.delete(frame.bestEffortSeq);
    return concatBytes(incomplete.parts, incomplete.sizeBytes);
  }

  #hasSeen(seq: number): boolean {
    if (seq > this.#highest) return false;
    if (seq <= this.#highest - this.#dedupWindow) {
      ORDER_COVERAGE.none.tooOld.hit();
      return true;
    }
    const bit = seq % this.#dedupWindow;
    return (this.#seen[bit >> 3]! & (1 << (bit & 7))) !== 0;
  }

  #markSeen(seq: number): void {
    if (seq > this.#highest) {
      if (seq - this.#highest >= this.#dedupWindow) this.#seen.fill(0);
      else for (let s = this.#highest + 1; s < seq; s++) this.#clearSeen(s);
      this.#highest = seq;
    }
    const bit = seq % this.#dedupWindow;
    this.#seen[bit >> 3]! |= 1 << (bit & 7);
  }

  #clearSeen(seq: number): void {
    const bit = seq % this.#dedupWindow;
    this.#seen[bit >> 3]! &= ~(1 << (bit & 7));
  }
}

interface IncompleteMessage {
  parts: Uint8Array[];
  fragments: number;
  receivedCount: number;
  sizeBytes: number;
}
