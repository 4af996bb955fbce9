/** One node's replica of all rumors. It delivers each rumor once, however the rumor arrives. */

import type { Millis } from "../../base/process.ts";
import type { GossipOptions, GossipOutbox } from "./gossip_options.ts";
import {
  type DeliveredRumor,
  type DigestEntry,
  fitsRumor,
  MAX_RUMOR_BYTES,
  type Push,
  type Rumor,
  type RumorBatch,
  type SupplyMessage,
} from "./messages.ts";
import type { Receipts } from "./receipts.ts";
import { RequestedRumors } from "./rumor_packer.ts";
import { type RumorKey, RumorStore, toRumorKey } from "./rumor_store.ts";
import { MAX_RUNS, SeenRumors } from "./seen_rumors.ts";

export interface DatabaseStats {
  /** Rumors seen, including the node's own, and how many of them are stored. */
  readonly seenCount: number;
  readonly storedCount: number;
  /** Rumors received by rumor mongering that this node already had. */
  readonly duplicates: number;
  /** Rumors first received by anti-entropy. */
  readonly supplied: number;
  /** The mean and the maximum hop count of the rumors received from other nodes. */
  readonly meanHops: number;
  readonly maxHops: number;
}

export class RumorDatabase {
  /** Only this class adds to `seen` and `stored`. An evicted rumor stays seen. */
  readonly seen: SeenRumors;
  readonly stored: RumorStore<DeliveredRumor>;
  readonly requested = new RequestedRumors();
  readonly #options: GossipOptions;
  readonly #outbox: GossipOutbox;
  readonly #receipts: Receipts;
  readonly #startedAt: Millis;
  readonly #onEvicted: (key: RumorKey) => void;
  readonly #counts = { seenCount: 0, duplicates: 0, supplied: 0, maxHops: 0 };
  #hopsSum = 0;
  #lastSeq = 0;

  constructor(
    options: GossipOptions,
    outbox: GossipOutbox,
    receipts: Receipts,
    now: Millis,
    onEvicted: (key: RumorKey) => void,
  ) {
    this.seen = new SeenRumors(MAX_RUNS, options.maxRanges);
    this.stored = new RumorStore(options.keepRumors, options.keepBytes);
    this.#options = options;
    this.#outbox = outbox;
    this.#receipts = receipts;
    this.#startedAt = now;
    this.#onEvicted = onEvicted;
  }

  get stats(): DatabaseStats {
    const receivedCount = this.#counts.seenCount - this.#lastSeq;
    const meanHops = receivedCount === 0 ? 0 : this.#hopsSum / receivedCount;
    return { ...this.#counts, storedCount: this.stored.size, meanHops };
  }

  /** Creates, stores and delivers a rumor that originates at this node. */
  create(text: string, now: Millis): Rumor {
    if (!fitsRumor(text)) {
      throw new RangeError(`A rumor can have at most ${MAX_RUMOR_BYTES} bytes`);
    }
    const { name: origin, run, wantsReceipts: wantsReceipt } = this.#options;
    const rumor: Rumor = { origin, run, seq: ++this.#lastSeq, text, wantsReceipt, hops: 0 };
    if (wantsReceipt) this.#receipts.track(rumor.seq, now);
    this.seen.add(rumor);
    this.#storeAndDeliver(rumor, now);
    return rumor;
  }

  /**
   * Stores and delivers a message's new rumors, and returns for each rumor whether it was new.
   *
   * @param onNew Called for each new rumor before the next is stored, which may evict it.
   */
  merge(message: Push | SupplyMessage, now: Millis, onNew?: (key: RumorKey) => void): boolean[] {
    const isByMongering = message.type === "push";
    const wasNew = message.rumors.map((rumor, i) => {
      if (!this.seen.add(rumor)) {
        if (isByMongering) {
          this.#counts.duplicates++;
          this.#receipts.recordDuplicate(rumor, now);
        }
        return false;
      }
      const key = toRumorKey(rumor);
      this.requested.markReceived(key);
      // An age must be a lower bound, or a script would skip a new rumor as an earlier one.
      this.#storeAndDeliver(rumor, now - (message.agesMs?.[i] ?? 0));
      this.#receipts.recordFirst(rumor, isByMongering, now);
      if (!isByMongering) this.#counts.supplied++;
      onNew?.(key);
      return true;
    });
    this.#receipts.sendPending();
    return wasNew;
  }

  /**
   * Returns a digest that also lists the rumor that this node would create next. Every node is
   * missing it, and so answers with its own digest.
   */
  digestWithNextRumor(): DigestEntry[] {
    const { name: origin, run } = this.#options;
    const others = this.seen.digest().filter((entry) =>
      entry.origin !== origin || entry.run !== run
    );
    return [...others.slice(1 - MAX_RUNS), { origin, run, ranges: [[1, this.#lastSeq + 1]] }];
  }

  /** Returns stored rumors as they are sent: with one more hop, and with their ages. */
  toBatch(rumors: readonly Rumor[], now: Millis): RumorBatch {
    if (rumors.length === 0) return { rumors };
    return {
      rumors: rumors.map(({ origin, run, seq, text, wantsReceipt, hops }) => (
        { origin, run, seq, text, wantsReceipt, hops: hops + 1 }
      )),
      agesMs: rumors.map((rumor) =>
        Math.floor(now - this.stored.get(toRumorKey(rumor))!.createdAt)
      ),
    };
  }

  #storeAndDeliver({ origin, run, seq, text, wantsReceipt, hops }: Rumor, createdAt: Millis): void {
    const isEarlier = createdAt < this.#startedAt;
    const rumor = { origin, run, seq, text, wantsReceipt, hops, createdAt, isEarlier };
    this.#counts.seenCount++;
    this.#counts.maxHops = Math.max(this.#counts.maxHops, hops);
    this.#hopsSum += hops;
    for (const evictedKey of this.stored.add(rumor)) this.#onEvicted(evictedKey);
    this.#outbox.deliver(rumor);
  }
}
