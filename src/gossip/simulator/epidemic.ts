/**
 * Simulates the spread of one rumor under the synchronous rules behind the tables of Demers et al.
 * 1987 (section 1.4). Each node is the same {@linkcode RumorMongering} that runs over sockets.
 *
 * Time is counted in cycles. In each cycle:
 *
 * - Push: a node that spreads the rumor sends it to its partners. Pull: every node asks its
 *   partners, and each partner that spreads the rumor sends it back. Push-pull: both, with the same
 *   partners.
 * - A node that receives the rumor spreads it from the next cycle on.
 * - Feedback arrives at the end of the cycle, and reports whether the partner knew the rumor when
 *   the cycle started. A node's pushes count individually. All its answers to pulls count as one
 *   contact, which is useful if any of them was.
 * - Blind nodes count each send immediately, and may stop in the middle of a cycle.
 *
 * The rule about pulls matters: if each pull counted separately, k = 1 would miss 7.1 % of the
 * nodes instead of 3.2 %, and k = 3 a hundred times as many as in the paper.
 */

import { assert } from "../../base/assert.ts";
import type { Random } from "../../base/random.ts";
import type { MongeringOptions } from "../protocol/gossip_options.ts";
import { type MongeringRules, RumorMongering } from "../protocol/rumor_mongering.ts";

export { GOSSIP_MODES } from "../protocol/gossip_options.ts";
export type { MongeringOptions };

export interface EpidemicOptions extends MongeringOptions {
  /** From 2 to 2^20. */
  readonly nodes: number;
  /** Partners per cycle; less than `nodes`. */
  readonly fanout: number;
  /** Replaces the real rules, for a planted bug. */
  readonly rules?: MongeringRules;
}

export interface EpidemicResult {
  /** The share of nodes that never received the rumor. */
  readonly residue: number;
  /** How often the rumor was sent, per node. Pull requests don't count. */
  readonly traffic: number;
  /** The cycle in which the last node received the rumor. */
  readonly tLast: number;
  /**
   * The mean cycle of reception, over the nodes that were reached. The first node counts as cycle
   * 0.
   */
  readonly tAverage: number;
}

const RUMOR = 0;

/** The reception cycle of a node that hasn't received the rumor. */
const NEVER = 0x7fffffff;

/** Flags for the outcome of a node's answers to pulls. */
const ALL_KNEW = 1;
const NEW_TO_SOME = 2;

/** An epidemic that starts at node 0. */
export class Epidemic {
  readonly #nodes: readonly RumorMongering<number>[];
  readonly #partners: PartnerSampler;
  readonly #pushes: boolean;
  readonly #pulls: boolean;
  readonly #receivedAt: Int32Array;
  /** The nodes that spread the rumor at the start of the cycle. */
  #hot: number[] = [0];
  /** The nodes that received the rumor in this cycle. */
  #fresh: number[] = [];
  /**
   * Feedback for pushes, encoded as twice the sender's number, plus 1 if the partner already knew
   * the rumor.
   */
  #pushFeedback: number[] = [];
  /** The nodes that answered pulls with the rumor. `#outcomes` has their flags. */
  #pulledFrom: number[] = [];
  readonly #outcomes: Uint8Array;
  #cycle = 0;
  #reached = 1;
  #sent = 0;

  constructor(options: EpidemicOptions, random: Random) {
    const { nodes, fanout, mode, rules } = options;
    this.#nodes = Array.from(
      { length: nodes },
      () => new RumorMongering<number>(options, random, rules),
    );
    this.#partners = new PartnerSampler(nodes, fanout, random);
    this.#pushes = mode !== "pull";
    this.#pulls = mode !== "push";
    this.#receivedAt = new Int32Array(nodes).fill(NEVER);
    this.#outcomes = new Uint8Array(nodes);
    this.#receivedAt[0] = 0;
    this.#nodes[0]!.learn(RUMOR);
  }

  get cycle(): number {
    return this.#cycle;
  }

  /** The number of nodes that have received the rumor. */
  get reached(): number {
    return this.#reached;
  }

  /** The number of nodes that are spreading the rumor. */
  get spreading(): number {
    return this.#hot.length;
  }

  get isOver(): boolean {
    return this.#hot.length === 0;
  }

  /** Runs one cycle. */
  step(): void {
    this.#cycle++;
    if (this.#pulls) {
      for (let node = 0; node < this.#nodes.length; node++) this.#contactPartners(node);
    } else for (const node of this.#hot) this.#contactPartners(node);
    this.#deliverPushFeedback();
    this.#deliverPullFeedback();
    this.#hot = this.#hot.filter((node) => !this.#nodes[node]!.isIdle);
    this.#learn();
  }

  /** Returns the result so far. */
  result(): EpidemicResult {
    const nodes = this.#nodes.length;
    let tLast = 0;
    let sum = 0;
    for (const receivedAt of this.#receivedAt) {
      if (receivedAt === NEVER) continue;
      sum += receivedAt;
      if (receivedAt > tLast) tLast = receivedAt;
    }
    const reached = this.#reached;
    return {
      residue: (nodes - reached) / nodes,
      traffic: this.#sent / nodes,
      tLast,
      tAverage: sum / reached,
    };
  }

  #contactPartners(node: number): void {
    this.#partners.draw(node);
    const { drawn } = this.#partners;
    for (let i = 0; i < drawn.length; i++) {
      const partner = drawn[i]!;
      if (this.#pushes && !this.#nodes[node]!.isIdle) this.#push(node, partner);
      if (this.#pulls && !this.#nodes[partner]!.isIdle) this.#answerPull(partner, node);
    }
  }

  #push(from: number, to: number): void {
    const wasKnown = this.#send(from, to);
    this.#pushFeedback.push(2 * from + (wasKnown ? 1 : 0));
  }

  #answerPull(from: number, to: number): void {
    const wasKnown = this.#send(from, to);
    if (this.#outcomes[from] === 0) this.#pulledFrom.push(from);
    this.#outcomes[from]! |= wasKnown ? ALL_KNEW : NEW_TO_SOME;
  }

  /** Returns whether the partner knew the rumor when the cycle started. */
  #send(from: number, to: number): boolean {
    this.#sent++;
    this.#nodes[from]!.sent(RUMOR);
    const receivedAt = this.#receivedAt[to]!;
    if (receivedAt === NEVER) {
      this.#receivedAt[to] = this.#cycle;
      this.#fresh.push(to);
    }
    return receivedAt < this.#cycle;
  }

  #deliverPushFeedback(): void {
    for (const answer of this.#pushFeedback) {
      this.#nodes[answer >> 1]!.answered(RUMOR, answer % 2 === 1);
    }
    this.#pushFeedback = [];
  }

  #deliverPullFeedback(): void {
    for (const node of this.#pulledFrom) {
      this.#nodes[node]!.answered(RUMOR, this.#outcomes[node] === ALL_KNEW);
      this.#outcomes[node] = 0;
    }
    this.#pulledFrom = [];
  }

  #learn(): void {
    for (const node of this.#fresh) {
      this.#nodes[node]!.learn(RUMOR);
      this.#hot.push(node);
    }
    this.#reached += this.#fresh.length;
    this.#fresh = [];
  }
}

const TWO_32 = 2 ** 32;

/** Up to this bound, its product with a 32-bit number is an exact integer. */
const NODES_MAX = 2 ** 20;

/** Draws a node's partners uniformly, without repetition, and never the node itself. */
export class PartnerSampler {
  readonly #nodes: number;
  readonly #random: Random;
  /** The latest draw in which each node was drawn. */
  readonly #drawnIn: Uint32Array;
  #draws = 0;
  /** The result of the last draw, with one entry for each partner. */
  readonly drawn: Uint32Array;

  constructor(nodes: number, fanout: number, random: Random) {
    assert(nodes <= NODES_MAX, "the number of nodes allows exact draws");
    assert(fanout >= 1 && fanout < nodes, "the fanout is less than the number of nodes");
    this.#nodes = nodes;
    this.#random = random;
    this.#drawnIn = new Uint32Array(fanout === 1 ? 0 : nodes);
    this.drawn = new Uint32Array(fanout);
  }

  /** Draws the partners of a node into {@linkcode Partners.drawn}. */
  draw(self: number): void {
    const others = this.#nodes - 1;
    const fanout = this.drawn.length;
    if (fanout === 1) this.drawn[0] = this.#below(others);
    else this.#drawDistinct(others, fanout);
    // The last node stands in for the drawing node.
    for (let i = 0; i < fanout; i++) if (this.drawn[i] === self) this.drawn[i] = others;
  }

  /**
   * Floyd's algorithm (Bentley, Communications of the ACM 30(9), 1987), which needs one random
   * number per partner.
   */
  #drawDistinct(others: number, fanout: number): void {
    const draw = ++this.#draws;
    for (let i = 0; i < fanout; i++) {
      const last = others - fanout + i;
      const candidate = this.#below(last + 1);
      const partner = this.#drawnIn[candidate] === draw ? last : candidate;
      this.#drawnIn[partner] = draw;
      this.drawn[i] = partner;
    }
  }

  /**
   * Like `Random.below`, but several times as fast, because it multiplies instead of dividing
   * (Lemire, Fast Random Integer Generation in an Interval, 2019). It redraws to avoid bias.
   */
  #below(bound: number): number {
    for (;;) {
      const product = this.#random.uint32() * bound;
      const result = Math.floor(product / TWO_32);
      const rest = product - result * TWO_32;
      if (rest >= bound || rest >= TWO_32 % bound) return result;
    }
  }
}
