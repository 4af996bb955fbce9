/**
 * Lets faults wait for a moment of the protocol. A window such as that between a write and its sync
 * is so short that a fault at a random time seldom hits it.
 */

import type { Random } from "../../../base/random.ts";
import type { Moment } from "./durable_options.ts";
import type { DurableProcess } from "./durable_process.ts";

/**
 * An aimed fault strikes at each matching moment with this probability. The longer the series in
 * which a moment comes, the lower it is, so that faults also reach the end of the series.
 */
const STRIKE_PROBABILITIES: Readonly<Record<Moment, number>> = {
  "write": 0.3,
  "sync": 0.3,
  "delivery": 0.5,
  "vote": 0.3,
  "proposal": 0.6,
  "decision": 1,
  "view": 0.5,
  "catch-up": 0.2,
  "truncation": 0.7,
  "snapshot": 0.4,
  "learner": 0.4,
  "copy": 0.3,
  "bootstrap": 0.2,
  "roster": 0.4,
};

export interface Aim {
  readonly moment: Moment;
  /** Injects the fault, which may stop any process. */
  strike(trigger: DurableProcess): void;
}

export class FaultAimer {
  readonly #random: Random;
  /** Oldest first. */
  #aims: Aim[] = [];

  constructor(random: Random) {
    this.#random = random;
  }

  add(aim: Aim): void {
    this.#aims.push(aim);
  }

  /** Returns whether the fault was still waiting. */
  remove(aim: Aim): boolean {
    const index = this.#aims.indexOf(aim);
    if (index !== -1) this.#aims.splice(index, 1);
    return index !== -1;
  }

  clear(): void {
    this.#aims = [];
  }

  /** Must be called at each moment that a process reaches. */
  reach(moment: Moment, process: DurableProcess): void {
    const aim = this.#aims.find((each) => each.moment === moment);
    if (aim === undefined || !this.#random.chance(STRIKE_PROBABILITIES[moment])) return;
    this.remove(aim);
    aim.strike(process);
  }
}
