/**
 * Measures how far and how fast rumors spread, from receipts that nodes send to the origin. The
 * measures are those of Demers et al. 1987, section 1.4: residue, traffic and delay.
 *
 * Receipts can be lost. So an origin requests missing receipts with an inquiry, and each node
 * remembers how each rumor reached it.
 */

import type { Millis } from "../../base/process.ts";
import { GOSSIP_COVERAGE_POINTS } from "./coverage.ts";
import type { GossipOptions } from "./gossip_options.ts";
import type { Arrival, Envelope, Inquiry, NodeName, Receipt, Rumor, RumorId } from "./messages.ts";
import type { Overlay } from "./overlay.ts";
import { type RumorKey, toRumorKey } from "./rumor_store.ts";

/** The spread of a rumor that this node created. */
export interface RumorSpreadStats {
  /** How many other nodes were up when the rumor was created. */
  readonly peerCount: number;
  /** How many of those nodes have received the rumor. */
  readonly reached: number;
  /**
   * How many of those nodes received the rumor only by anti-entropy, or haven't received it yet. As
   * a share of the peers, this is the residue.
   */
  readonly missed: number;
  /**
   * The longest delay so far until a node received the rumor; null if no node has. This is an upper
   * bound, since it includes the receipt's latency.
   */
  readonly lastMs: Millis | null;
  /** The rumor's highest hop count at any node; 0 if no node has received it. */
  readonly lastHops: number;
}

interface TrackedRumor {
  readonly createdAt: Millis;
  readonly peers: ReadonlySet<NodeName>;
  readonly reachedByMongering: Set<NodeName>;
  readonly reachedByAntiEntropy: Set<NodeName>;
  lastMs: Millis | null;
  lastHops: number;
  /** When to send the next inquiry for missing receipts. */
  nextInquiryAt: Millis;
  inquiryCount: number;
}

/**
 * Missing receipts are requested after this time, then with exponential backoff, at most
 * `MAX_INQUIRIES` times.
 */
const FIRST_INQUIRY_DELAY_MS: Millis = 1000;
const MAX_INQUIRIES = 8;

/** How many of its latest rumors a node tracks. */
const MAX_TRACKED = 100;

/** Tracks the receipts for the rumors that this node created. */
export class ReceiptTracker {
  /** By sequence number, oldest first. */
  readonly #tracked = new Map<number, TrackedRumor>();
  #deadline: Millis = Infinity;

  /** The earliest time at which an inquiry may be due; Infinity if never. */
  get deadline(): Millis {
    return this.#deadline;
  }

  /** Starts tracking a rumor. `peers` are the other nodes that are up. */
  track(seq: number, peers: Iterable<NodeName>, now: Millis): void {
    this.#tracked.set(seq, {
      createdAt: now,
      peers: new Set(peers),
      reachedByMongering: new Set(),
      reachedByAntiEntropy: new Set(),
      lastMs: null,
      lastHops: 0,
      nextInquiryAt: now + FIRST_INQUIRY_DELAY_MS,
      inquiryCount: 0,
    });
    this.#deadline = Math.min(this.#deadline, now + FIRST_INQUIRY_DELAY_MS);
    if (this.#tracked.size > MAX_TRACKED) this.#tracked.delete(this.#tracked.keys().next().value!);
  }

  /** Returns the inquiries that are due: the sequence numbers to ask each node about. */
  takeInquiries(now: Millis): ReadonlyMap<NodeName, readonly number[]> {
    const inquiries = new Map<NodeName, number[]>();
    this.#deadline = Infinity;
    for (const [seq, tracked] of this.#tracked) {
      const { peers, reachedByMongering, reachedByAntiEntropy } = tracked;
      if (tracked.nextInquiryAt <= now) {
        tracked.inquiryCount++;
        const backoffMs = FIRST_INQUIRY_DELAY_MS * 2 ** tracked.inquiryCount;
        const isDone = tracked.inquiryCount === MAX_INQUIRIES ||
          reachedByMongering.size + reachedByAntiEntropy.size === peers.size;
        tracked.nextInquiryAt = isDone ? Infinity : now + backoffMs;
        for (const name of peers) {
          if (reachedByMongering.has(name) || reachedByAntiEntropy.has(name)) continue;
          GOSSIP_COVERAGE_POINTS.receiptRequested.hit();
          inquiries.getOrInsertComputed(name, () => []).push(seq);
        }
      }
      this.#deadline = Math.min(this.#deadline, tracked.nextInquiryAt);
    }
    return inquiries;
  }

  /** Records a receipt. Ignores nodes that joined after the rumor was created. */
  recordReceipt(from: NodeName, { seq, hops, isByMongering, ageMs }: Arrival, now: Millis): void {
    const tracked = this.#tracked.get(seq);
    if (tracked === undefined || !tracked.peers.has(from)) return;
    if (tracked.reachedByMongering.has(from)) return;
    if (tracked.reachedByAntiEntropy.has(from)) {
      if (!isByMongering) return;
      // Rumor mongering reached the node too, after anti-entropy.
      tracked.reachedByAntiEntropy.delete(from);
      tracked.reachedByMongering.add(from);
      return;
    }
    (isByMongering ? tracked.reachedByMongering : tracked.reachedByAntiEntropy).add(from);
    const delayMs = Math.max(0, now - ageMs - tracked.createdAt);
    tracked.lastMs = Math.max(tracked.lastMs ?? 0, delayMs);
    tracked.lastHops = Math.max(tracked.lastHops, hops);
  }

  /** The spread of each tracked rumor, oldest first. */
  get spreadStats(): RumorSpreadStats[] {
    return Array.from(
      this.#tracked.values(),
      (
        { peers, reachedByMongering, reachedByAntiEntropy, lastMs, lastHops },
      ) => ({
        peerCount: peers.size,
        reached: reachedByMongering.size + reachedByAntiEntropy.size,
        missed: peers.size - reachedByMongering.size,
        lastMs,
        lastHops,
      }),
    );
  }
}

/** How many of the latest arrivals to remember. Origins only ask about their latest rumors. */
const MAX_STORED_ARRIVALS = 10_000;

type StoredArrival = Omit<Arrival, "ageMs"> & { readonly at: Millis };

/** Sends receipts for other nodes' rumors, and collects those for this node's rumors. */
export class Receipts {
  readonly #options: GossipOptions;
  readonly #overlay: Overlay;
  readonly #tracker = new ReceiptTracker();
  /** How rumors reached this node, oldest first. */
  readonly #arrivals = new Map<RumorKey, StoredArrival>();
  /** Keyed by origin process. */
  readonly #pendingReceipts = new Map<string, Receipt & { readonly arrivals: Arrival[] }>();

  constructor(options: GossipOptions, overlay: Overlay) {
    this.#options = options;
    this.#overlay = overlay;
  }

  get deadline(): Millis {
    return this.#tracker.deadline;
  }

  get spreadStats(): RumorSpreadStats[] {
    return this.#tracker.spreadStats;
  }

  track(seq: number, now: Millis): void {
    this.#tracker.track(seq, this.#overlay.upNames, now);
  }

  receiveReceipt({ from, origin, run, arrivals }: Receipt & Envelope, now: Millis): void {
    if (origin !== this.#options.name || run !== this.#options.run) return;
    for (const arrival of arrivals) this.#tracker.recordReceipt(from.name, arrival, now);
  }

  /** Requests the missing receipts. */
  tick(now: Millis): void {
    if (now < this.deadline) return;
    for (const [name, seqs] of this.#tracker.takeInquiries(now)) {
      this.#overlay.sendIfUp(name, { type: "inquiry", run: this.#options.run, seqs });
    }
  }

  /** Records a rumor's first arrival. */
  recordFirst(rumor: Rumor, isByMongering: boolean, now: Millis): void {
    if (!rumor.wantsReceipt) return;
    const { origin, run, seq, hops } = rumor;
    this.#arrivals.set(toRumorKey(rumor), { seq, hops, isByMongering, at: now });
    if (this.#arrivals.size > MAX_STORED_ARRIVALS) {
      this.#arrivals.delete(this.#arrivals.keys().next().value!);
    }
    this.#addToReceipt(origin, run, { seq, hops, isByMongering, ageMs: 0 });
  }

  /**
   * Records a duplicate push. If the rumor first arrived by anti-entropy, rumor mongering was
   * slower but didn't miss this node.
   */
  recordDuplicate(rumor: RumorId, now: Millis): void {
    const storedArrival = this.#arrivals.get(toRumorKey(rumor));
    if (storedArrival === undefined || storedArrival.isByMongering) return;
    this.#arrivals.set(toRumorKey(rumor), { ...storedArrival, isByMongering: true });
    const { at, seq, hops } = storedArrival;
    const ageMs = Math.max(0, Math.round(now - at));
    this.#addToReceipt(rumor.origin, rumor.run, { seq, hops, isByMongering: true, ageMs });
  }

  #addToReceipt(origin: NodeName, run: number, arrival: Arrival): void {
    const key = `${run} ${origin}`;
    const receipt = this.#pendingReceipts.get(key);
    if (receipt !== undefined) receipt.arrivals.push(arrival);
    else this.#pendingReceipts.set(key, { type: "receipt", origin, run, arrivals: [arrival] });
  }

  /** Sends one receipt to each origin process, skipping origins that are down. */
  sendPending(): void {
    if (this.#pendingReceipts.size === 0) return;
    for (const receipt of this.#pendingReceipts.values()) {
      this.#overlay.sendIfUp(receipt.origin, receipt);
    }
    this.#pendingReceipts.clear();
  }

  /** Replies with a receipt, unless none of the rumors is remembered. */
  replyToInquiry({ from, run, seqs }: Inquiry & Envelope, now: Millis): void {
    const origin = from.name;
    const arrivals = seqs.flatMap((seq): Arrival[] => {
      const storedArrival = this.#arrivals.get(toRumorKey({ origin, run, seq }));
      if (storedArrival === undefined) return [];
      const { at, ...arrival } = storedArrival;
      return [{ ...arrival, ageMs: Math.max(0, Math.round(now - at)) }];
    });
    if (arrivals.length > 0) this.#overlay.send(from, { type: "receipt", origin, run, arrivals });
  }
}
