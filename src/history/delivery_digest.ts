/**
 * Summarizes a process's deliveries in constant memory, for runs that keep no journal.
 *
 * Sequence numbers start at 1. As long as a sender's messages are delivered in order, a count
 * describes them completely. After a gap, a bitmap of the latest {@linkcode WINDOW} numbers
 * distinguishes late messages from duplicates. Older ones could be either, and are counted as
 * `unplaced`.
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
export const WINDOW = 65_536;

export class DeliveryDigest implements Recorder {
  readonly process: ProcessId;
  readonly #senders: readonly SenderTracker[];
  readonly #sequence = new SequenceHash();
  readonly #set = new SetHash();
  #multicast = 0;
  #delivered = 0;
  #firstAt: Millis | null = null;
  #lastAt: Millis | null = null;
  #firstSkip: DigestDelivery | null = null;
  #firstRepeat: DigestDelivery | null = null;
  #firstEarly: DigestDelivery | null = null;

  constructor(process: ProcessId, size: number) {
    this.process = process;
    this.#senders = Array.from({ length: size }, () => new SenderTracker());
  }

  multicast(seq: number): void {
    this.#multicast = seq;
  }

  /** A digest needs only multicasts and deliveries. */
  receive(): void {}

  deliver(sender: ProcessId, seq: number, _time: number, at: Millis): void {
    const position = this.#delivered++;
    this.#firstAt ??= at;
    this.#lastAt = at;
    if (sender === this.process && seq > this.#multicast) {
      this.#firstEarly ??= { sender, seq, position };
    }
    const kind = this.#senders[sender]!.deliver(seq);
    if (kind === "repeat") {
      this.#firstRepeat ??= { sender, seq, position };
      return;
    }
    if (kind === "skip") this.#firstSkip ??= { sender, seq, position };
    this.#sequence.add(sender, seq);
    this.#set.add(sender, seq);
  }

  summary(): DigestSummary {
    return {
      multicast: this.#multicast,
      senders: this.#senders.map((count) => count.summary()),
      sequenceHash: this.#sequence.hex,
      setHash: this.#set.hex,
      firstAt: this.#firstAt,
      lastAt: this.#lastAt,
      firstSkip: this.#firstSkip,
      firstRepeat: this.#firstRepeat,
      firstEarly: this.#firstEarly,
    };
  }
}

/** How a delivery relates to earlier ones of the same sender. */
type Kind = "next" | "skip" | "late" | "repeat" | "unplaced";

const MASK = WINDOW - 1;

class SenderTracker {
  #delivered = 0;
  #highest = 0;
  #skips = 0;
  #repeated = 0;
  #unplaced = 0;
  /**
   * Bit `seq % WINDOW` is set if `seq` was delivered; valid for `seq` above `#highest - WINDOW`.
   * Null until the first gap, because until then every message up to the highest has been
   * delivered.
   */
  #seen: Uint32Array | null = null;

  deliver(seq: number): Kind {
    this.#delivered++;
    if (seq === this.#highest + 1) {
      this.#highest = seq;
      if (this.#seen !== null) mark(this.#seen, seq);
      return "next";
    }
    if (seq > this.#highest) {
      this.#skips++;
      this.#skipTo(seq);
      return "skip";
    }
    return this.#deliverOld(seq);
  }

  summary(): SenderSummary {
    return {
      delivered: this.#delivered,
      highest: this.#highest,
      skips: this.#skips,
      repeated: this.#repeated,
      unplaced: this.#unplaced,
    };
  }

  #deliverOld(seq: number): Kind {
    const seen = this.#seen;
    if (seen === null || this.#hasNoGaps) return this.#repeat();
    if (seq <= this.#highest - WINDOW) {
      this.#unplaced++;
      return "unplaced";
    }
    if (isMarked(seen, seq)) return this.#repeat();
    mark(seen, seq);
    return "late";
  }

  #repeat(): Kind {
    this.#repeated++;
    return "repeat";
  }

  /** Whether every message up to the highest was delivered before the current delivery. */
  get #hasNoGaps(): boolean {
    return this.#delivered - 1 - this.#repeated - this.#unplaced === this.#highest;
  }

  #skipTo(seq: number): void {
    // If the window doesn't exist yet, every message up to the highest was delivered.
    const seen = this.#seen ??= new Uint32Array(WINDOW / 32).fill(0xffff_ffff);
    if (seq - this.#highest > WINDOW) seen.fill(0);
    else for (let skipped = this.#highest + 1; skipped < seq; skipped++) clear(seen, skipped);
    mark(seen, seq);
    this.#highest = seq;
  }
}

function isMarked(bits: Uint32Array, seq: number): boolean {
  return (bits[(seq & MASK) >>> 5]! & (1 << (seq & 31))) !== 0;
}

function mark(bits: Uint32Array, seq: number): void {
  bits[(seq & MASK) >>> 5]! |= 1 << (seq & 31);
}

function clear(bits: Uint32Array, seq: number): void {
  bits[(seq & MASK) >>> 5]! &= ~(1 << (seq & 31));
}
