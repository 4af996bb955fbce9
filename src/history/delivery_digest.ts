/**
 * Summarizes a process's deliveries in constant memory, for runs that keep no journal.
 *
 * Sequence numbers start at 1. As long as a sender's messages are delivered in order, a count
 * describes them completely. After a gap, a bitmap of the latest {@linkcode WINDOW_SIZE} numbers
 * distinguishes late messages from duplicates. A message older than that window could be late or a
 * duplicate, and is counted as `unplaced`.
 *
 * ```ts
 * import { DeliveryDigest } from "./delivery_digest.ts";
 *
 * const digest = new DeliveryDigest(0, 2);
 * digest.multicast(1);
 * digest.deliver(0, 1, NaN, 1732100000184);
 * digest.deliver(1, 2, NaN, 1732100000185); // 1:1 was skipped
 * const { senders, firstSkip } = digest.summary();
 * console.assert(senders[0]?.delivered === 1 && senders[1]?.skips === 1);
 * console.assert(firstSkip?.position === 1);
 * ```
 */

import type { DigestDelivery, DigestSummary, SenderSummary } from "../base/digest_summary.ts";
import type { Millis, ProcessId } from "../base/process.ts";
import type { Recorder } from "./journal.ts";
import { SequenceHash, SetHash } from "./message_hash.ts";

export type { DigestDelivery, DigestSummary, SenderSummary };

/**
 * How many recent sequence numbers of each sender are tracked individually. The bitmap takes 8 KiB
 * per sender.
 */
export const WINDOW_SIZE = 65_536;

export class DeliveryDigest implements Recorder {
  readonly process: ProcessId;
  readonly #senders: readonly SenderTracker[];
  readonly #sequenceHash = new SequenceHash();
  readonly #setHash = new SetHash();
  #multicastCount = 0;
  #deliveredCount = 0;
  #firstDeliveryAt: Millis | null = null;
  #lastDeliveryAt: Millis | null = null;
  #firstSkip: DigestDelivery | null = null;
  #firstDuplicate: DigestDelivery | null = null;
  #firstDeliveryBeforeMulticast: DigestDelivery | null = null;

  constructor(process: ProcessId, processCount: number) {
    this.process = process;
    this.#senders = Array.from({ length: processCount }, () => new SenderTracker());
  }

  multicast(seq: number): void {
    this.#multicastCount = seq;
  }

  /** Does nothing, because a digest needs only multicasts and deliveries. */
  receive(): void {}

  deliver(sender: ProcessId, seq: number, _time: number, at: Millis): void {
    const position = this.#deliveredCount++;
    this.#firstDeliveryAt ??= at;
    this.#lastDeliveryAt = at;
    if (sender === this.process && seq > this.#multicastCount) {
      this.#firstDeliveryBeforeMulticast ??= { sender, seq, position };
    }
    const kind = this.#senders[sender]!.deliver(seq);
    if (kind === "repeat") {
      this.#firstDuplicate ??= { sender, seq, position };
      return;
    }
    if (kind === "skip") this.#firstSkip ??= { sender, seq, position };
    this.#sequenceHash.add(sender, seq);
    this.#setHash.add(sender, seq);
  }

  summary(): DigestSummary {
    return {
      multicast: this.#multicastCount,
      senders: this.#senders.map((tracker) => tracker.summary()),
      sequenceHash: this.#sequenceHash.hex,
      setHash: this.#setHash.hex,
      firstAt: this.#firstDeliveryAt,
      lastAt: this.#lastDeliveryAt,
      firstSkip: this.#firstSkip,
      firstRepeat: this.#firstDuplicate,
      firstEarly: this.#firstDeliveryBeforeMulticast,
    };
  }
}

/**
 * How a delivery relates to earlier deliveries from the same sender: it is the next in order, skips
 * some messages, fills a gap ("late"), is a duplicate ("repeat"), or is too old to classify
 * ("unplaced").
 */
type DeliveryKind = "next" | "skip" | "late" | "repeat" | "unplaced";

const WINDOW_MASK = WINDOW_SIZE - 1;

class SenderTracker {
  #deliveredCount = 0;
  #highestSeq = 0;
  #skipCount = 0;
  #duplicateCount = 0;
  #beyondWindowCount = 0;
  /**
   * Bit `seq % WINDOW_SIZE` is set if `seq` was delivered; valid for `seq` above `#highestSeq -
   * WINDOW_SIZE`. Null until the first gap, because until then every message up to the highest has
   * been delivered.
   */
  #seenBits: Uint32Array | null = null;

  deliver(seq: number): DeliveryKind {
    this.#deliveredCount++;
    if (seq === this.#highestSeq + 1) {
      this.#highestSeq = seq;
      if (this.#seenBits !== null) setBit(this.#seenBits, seq);
      return "next";
    }
    if (seq > this.#highestSeq) {
      this.#skipCount++;
      this.#skipTo(seq);
      return "skip";
    }
    return this.#deliverAtOrBelowHighest(seq);
  }

  summary(): SenderSummary {
    return {
      delivered: this.#deliveredCount,
      highest: this.#highestSeq,
      skips: this.#skipCount,
      repeated: this.#duplicateCount,
      unplaced: this.#beyondWindowCount,
    };
  }

  #deliverAtOrBelowHighest(seq: number): DeliveryKind {
    const seen = this.#seenBits;
    if (seen === null || this.#hasNoGaps) return this.#countDuplicate();
    if (seq <= this.#highestSeq - WINDOW_SIZE) {
      this.#beyondWindowCount++;
      return "unplaced";
    }
    if (isBitSet(seen, seq)) return this.#countDuplicate();
    setBit(seen, seq);
    return "late";
  }

  #countDuplicate(): DeliveryKind {
    this.#duplicateCount++;
    return "repeat";
  }

  /** Whether every message up to the highest was delivered before the current delivery. */
  get #hasNoGaps(): boolean {
    return this.#deliveredCount - 1 - this.#duplicateCount - this.#beyondWindowCount ===
      this.#highestSeq;
  }

  #skipTo(seq: number): void {
    // If the bitmap doesn't exist yet, every message up to the highest was delivered.
    const seen = this.#seenBits ??= new Uint32Array(WINDOW_SIZE / 32).fill(0xffff_ffff);
    if (seq - this.#highestSeq > WINDOW_SIZE) seen.fill(0);
    else for (let skipped = this.#highestSeq + 1; skipped < seq; skipped++) clearBit(seen, skipped);
    setBit(seen, seq);
    this.#highestSeq = seq;
  }
}

function isBitSet(bits: Uint32Array, seq: number): boolean {
  return (bits[(seq & WINDOW_MASK) >>> 5]! & (1 << (seq & 31))) !== 0;
}

function setBit(bits: Uint32Array, seq: number): void {
  bits[(seq & WINDOW_MASK) >>> 5]! |= 1 << (seq & 31);
}

function clearBit(bits: Uint32Array, seq: number): void {
  bits[(seq & WINDOW_MASK) >>> 5]! &= ~(1 << (seq & 31));
}
