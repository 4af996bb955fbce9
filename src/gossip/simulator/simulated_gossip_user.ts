/** Simulates the user of a node, who starts rumors at random times. */

import type { Millis } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import type { GossipWorld } from "./gossip_world.ts";
import type { SimulatedGossipNode } from "./simulated_gossip_node.ts";

/** Characters of one, two, three and four bytes in UTF-8. */
const FILLER_CHARACTERS = ["o", "é", "–", "🙂"] as const;

export class SimulatedGossipUser {
  readonly #world: GossipWorld;
  readonly #random: Random;
  readonly #node: SimulatedGossipNode;
  #rumorCount = 0;

  constructor(world: GossipWorld, random: Random, node: SimulatedGossipNode) {
    this.#world = world;
    this.#random = random;
    this.#node = node;
  }

  /** Starts rumors at random intervals until `endMs`. */
  startRumorsUntil(endMs: Millis): void {
    const { meanRumorIntervalMs } = this.#world.options;
    if (meanRumorIntervalMs === null) return;
    const pauseMs = this.#random.exponential(meanRumorIntervalMs);
    if (this.#world.time.nowMs + pauseMs >= endMs) return;
    this.#world.time.after(pauseMs, () => {
      this.startRumors();
      this.startRumorsUntil(endMs);
    });
  }

  /** Starts the user's last rumors, including a large one if the run has large rumors. */
  startLastRumors(): void {
    this.startRumors();
    if (this.#world.options.largeRate > 0) this.#node.say(this.#createText(1));
  }

  /** Starts one rumor, or a burst of them. */
  startRumors(): void {
    const { burstRate, burstMax } = this.#world.options;
    const rumorCount = this.#random.chance(burstRate) ? 1 + this.#random.below(burstMax) : 1;
    for (let i = 0; i < rumorCount; i++) this.#node.say(this.#createText());
  }

  /** Starts one small rumor. It draws no random number, so the other rumors keep their times. */
  startPlannedRumor(onStart: () => void): void {
    this.#node.sayWhenRunning(this.#createShortText(), onStart);
  }

  #createShortText(): string {
    return `node ${this.#node.self} says ${++this.#rumorCount}`;
  }

  /** Returns a unique text. */
  #createText(largeRate = this.#world.options.largeRate): string {
    const { largeMaxChars } = this.#world.options;
    const prefix = this.#createShortText();
    if (!this.#random.chance(largeRate)) return prefix;
    const filler = this.#random.pick(FILLER_CHARACTERS);
    const fillerLength = Math.floor(this.#random.between(largeMaxChars / 4, largeMaxChars));
    return `${prefix}: ${filler.repeat(fillerLength)}`;
  }
}
