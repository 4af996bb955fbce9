/**
 * Simulates the spread of one rumor under the synchronous rules behind the tables of Demers et al.
 * 1987 (section 1.4). Each node uses the same {@linkcode RumorMongering} class as a real node on
 * the network.
 *
 * Time is counted in cycles. In each cycle:
 *
 * - Push: a node that spreads the rumor sends it to its partners. Pull: every node asks its
 *   partners, and each partner that spreads the rumor replies with it. Push-pull: both, with the
 *   same partners.
 * - A node that receives the rumor spreads it from the next cycle on.
 * - Feedback arrives at the end of the cycle, and reports whether the partner knew the rumor when
 *   the cycle started. A node's pushes count individually. All its replies to pulls count as one
 *   contact, which is useful if the rumor was new to any of the receivers.
 * - Blind nodes count each send immediately, and may stop in the middle of a cycle.
 *
 * The rule about pulls matters: if each pull counted separately, k = 1 would miss 7.1 % of the
 * nodes instead of 3.2 %, and k = 3 would miss a hundred times as many nodes as in the paper.
 */

import { assert } from "../../base/assert.ts";
import type { Random } from "../../base/random.ts";
import type { MongeringOptions } from "../protocol/gossip_options.ts";
import { RumorMongering } from "../protocol/rumor_mongering.ts";

export interface EpidemicOptions extends MongeringOptions {
  /** The number of nodes, from 2 to 2^20. */
  readonly nodes: number;
  /** Partners per cycle; less than `nodes`. */
  readonly fanout: number;
}

export interface EpidemicResult {
  /** The share of nodes that never received the rumor. */
  readonly residue: number;
  /** How many times the rumor was sent, per node. Pull requests don't count. */
  readonly traffic: number;
  /** The cycle in which the last node received the rumor. */
  readonly tLast: number;
  /**
   * The mean cycle in which a node received the rumor, over the nodes that were reached. The origin
   * counts as cycle 0.
   */
  readonly tAverage: number;
}

const RUMOR = 0;

/** The reception cycle of a node that hasn't received the rumor. */
const NEVER = 0x7fffffff;

/** Flags for the outcome of a node's replies to pulls. */
const PULL_REDUNDANT = 1;
const PULL_USEFUL = 2;

/** An epidemic that starts at node 0. */
export class Epidemic {
  readonly #nodes: readonly RumorMongering<number>[];
  readonly #sampler: PartnerSampler;
  readonly #isPushing: boolean;
  readonly #isPulling: boolean;
  readonly #receivedInCycle: Int32Array;
  /** The nodes that spread the rumor at the start of the cycle. */
  #hotNodes: number[] = [0];
  /** The nodes that received the rumor in this cycle. */
  #newlyReached: number[] = [];
  /**
   * Feedback for pushes, encoded as twice the sender's number, plus 1 if the partner already knew
   * the rumor.
   */
  #pushFeedback: number[] = [];
  /** The nodes that replied to pulls with the rumor. `#pullOutcomes` holds their outcome flags. */
  #pullResponders: number[] = [];
  readonly #pullOutcomes: Uint8Array;
  #cycle = 0;
  #reachedCount = 1;
  #sendCount = 0;

  constructor(options: EpidemicOptions, random: Random) {
    const { nodes, fanout, mode } = options;
    this.#nodes = Array.from({ length: nodes }, () => new RumorMongering<number>(options, random));
    this.#sampler = new PartnerSampler(nodes, fanout, random);
    this.#isPushing = mode !== "pull";
    this.#isPulling = mode !== "push";
    this.#receivedInCycle = new Int32Array(nodes).fill(NEVER);
    this.#pullOutcomes = new Uint8Array(nodes);
    this.#receivedInCycle[0] = 0;
    this.#nodes[0]!.learn(RUMOR);
  }

  get cycle(): number {
    return this.#cycle;
  }

  /** The number of nodes that have received the rumor. */
  get reached(): number {
    return this.#reachedCount;
  }

  /** The number of nodes that are spreading the rumor. */
  get spreading(): number {
    return this.#hotNodes.length;
  }

  get isOver(): boolean {
    return this.#hotNodes.length === 0;
  }

  /** Runs one cycle. */
  step(): void {
    this.#cycle++;
    if (this.#isPulling) {
      for (let node = 0; node < this.#nodes.length; node++) this.#contactPartners(node);
    } else for (const node of this.#hotNodes) this.#contactPartners(node);
    this.#deliverPushFeedback();
    this.#deliverPullFeedback();
    this.#hotNodes = this.#hotNodes.filter((node) => !this.#nodes[node]!.isIdle);
    this.#activateNewlyReached();
  }

  /** Returns the result so far. */
  result(): EpidemicResult {
    const nodeCount = this.#nodes.length;
    let tLast = 0;
    let cycleSum = 0;
    for (const receivedInCycle of this.#receivedInCycle) {
      if (receivedInCycle === NEVER) continue;
      cycleSum += receivedInCycle;
      if (receivedInCycle > tLast) tLast = receivedInCycle;
    }
    const reached = this.#reachedCount;
    return {
      residue: (nodeCount - reached) / nodeCount,
      traffic: this.#sendCount / nodeCount,
      tLast,
      tAverage: cycleSum / reached,
    };
  }

  #contactPartners(node: number): void {
    this.#sampler.draw(node);
    const { partners } = this.#sampler;
    for (let i = 0; i < partners.length; i++) {
      const partner = partners[i]!;
      if (this.#isPushing && !this.#nodes[node]!.isIdle) this.#push(node, partner);
      if (this.#isPulling && !this.#nodes[partner]!.isIdle) this.#replyToPull(partner, node);
    }
  }

  #push(from: number, to: number): void {
    const wasKnown = this.#send(from, to);
    this.#pushFeedback.push(2 * from + (wasKnown ? 1 : 0));
  }

  #replyToPull(from: number, to: number): void {
    const wasKnown = this.#send(from, to);
    if (this.#pullOutcomes[from] === 0) this.#pullResponders.push(from);
    this.#pullOutcomes[from]! |= wasKnown ? PULL_REDUNDANT : PULL_USEFUL;
  }

  /** Returns whether the partner knew the rumor when the cycle started. */
  #send(from: number, to: number): boolean {
    this.#sendCount++;
    this.#nodes[from]!.recordSent(RUMOR);
    const receivedInCycle = this.#receivedInCycle[to]!;
    if (receivedInCycle === NEVER) {
      this.#receivedInCycle[to] = this.#cycle;
      this.#newlyReached.push(to);
    }
    return receivedInCycle < this.#cycle;
  }

  #deliverPushFeedback(): void {
    for (const feedback of this.#pushFeedback) {
      this.#nodes[feedback >> 1]!.recordFeedback(RUMOR, feedback % 2 === 1);
    }
    this.#pushFeedback = [];
  }

  #deliverPullFeedback(): void {
    for (const node of this.#pullResponders) {
      this.#nodes[node]!.recordFeedback(RUMOR, this.#pullOutcomes[node] === PULL_REDUNDANT);
      this.#pullOutcomes[node] = 0;
    }
    this.#pullResponders = [];
  }

  #activateNewlyReached(): void {
    for (const node of this.#newlyReached) {
      this.#nodes[node]!.learn(RUMOR);
      this.#hotNodes.push(node);
    }
    this.#reachedCount += this.#newlyReached.length;
    this.#newlyReached = [];
  }
}

const TWO_POW_32 = 2 ** 32;

/** The largest supported node count: its product with a 32-bit number is still an exact integer. */
const MAX_NODES = 2 ** 20;

/** Draws a node's partners uniformly, without repetition, and never the node itself. */
export class PartnerSampler {
  readonly #nodeCount: number;
  readonly #random: Random;
  /** For each node, the number of the latest draw that selected it. */
  readonly #lastDrawnIn: Uint32Array;
  #drawCount = 0;
  /** The result of the last draw, with one entry for each partner. */
  readonly partners: Uint32Array;

  constructor(nodeCount: number, fanout: number, random: Random) {
    assert(nodeCount <= MAX_NODES, "the number of nodes allows exact draws");
    assert(fanout >= 1 && fanout < nodeCount, "the fanout is less than the number of nodes");
    this.#nodeCount = nodeCount;
    this.#random = random;
    this.#lastDrawnIn = new Uint32Array(fanout === 1 ? 0 : nodeCount);
    this.partners = new Uint32Array(fanout);
  }

  /** Draws the partners of a node into {@linkcode PartnerSampler.partners}. */
  draw(self: number): void {
    const otherCount = this.#nodeCount - 1;
    const fanout = this.partners.length;
    if (fanout === 1) this.partners[0] = this.#below(otherCount);
    else this.#drawDistinct(otherCount, fanout);
    // The draw excluded the highest-numbered node, so substitute that node wherever `self` was
    // drawn.
    for (let i = 0; i < fanout; i++) if (this.partners[i] === self) this.partners[i] = otherCount;
  }

  /**
   * Floyd's algorithm (Bentley, Communications of the ACM 30(9), 1987), which needs one random
   * number per partner.
   */
  #drawDistinct(otherCount: number, fanout: number): void {
    const drawNumber = ++this.#drawCount;
    for (let i = 0; i < fanout; i++) {
      const last = otherCount - fanout + i;
      const candidate = this.#below(last + 1);
      const partner = this.#lastDrawnIn[candidate] === drawNumber ? last : candidate;
      this.#lastDrawnIn[partner] = drawNumber;
      this.partners[i] = partner;
    }
  }

  /**
   * Like `Random.below`, but several times as fast, because it multiplies instead of dividing
   * (Lemire, Fast Random Integer Generation in an Interval, 2019). Uses rejection sampling to avoid
   * bias.
   */
  #below(bound: number): number {
    for (;;) {
      const product = this.#random.uint32() * bound;
      const result = Math.floor(product / TWO_POW_32);
      const lowBits = product - result * TWO_POW_32;
      if (lowBits >= bound || lowBits >= TWO_POW_32 % bound) return result;
    }
  }
}
