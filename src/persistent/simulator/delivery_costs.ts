/**
 * What the deliveries of a run cost: how long they took as compared with what its network and disks
 * explain, and how much was sent for them.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import type { Costs } from "../../simulation/simulator/costs.ts";
import type { VirtualTime } from "../../simulation/simulator/virtual_time.ts";
import type { MemberNumber } from "../history/persistent_history.ts";
import type { PersistentSimulationOptions } from "./persistent_simulation_options.ts";

/** Collects the costs of a run. */
export class DeliveryCosts {
  readonly #time: VirtualTime;
  /** How long a message takes on average from the coordinator into a log. */
  readonly #explainedMs: Millis;
  /** When each message was stored, by its number. */
  readonly #storedAt: Millis[] = [0];
  readonly #deliveries: Millis[] = [];
  readonly #returns: Millis[] = [];
  readonly #restarts: Millis[] = [];
  /** Who is catching up: since when, and up to which message. */
  readonly #returning = new Map<MemberNumber, { readonly at: Millis; readonly lastSeq: number }>();
  #restartedAt: Millis | null = null;
  #logged = 0;
  /** Messages sent to members; one that went to three counts three times. */
  sent = 0;
  /** Attempts to connect. */
  dials = 0;

  constructor(options: PersistentSimulationOptions, time: VirtualTime) {
    const { faults, syncMaxMs, pushPauseMs } = options;
    this.#time = time;
    this.#explainedMs = 1 + faults.delayMeanMs + syncMaxMs / 2 + pushPauseMs;
  }

  /** The coordinator has started again. */
  restarted(): void {
    this.#restartedAt = this.#time.nowMs;
  }

  /** The store went back to a state with this last message. */
  restored(lastSeq: number): void {
    this.#storedAt.splice(lastSeq + 1);
    this.#returning.clear();
  }

  /** A member came back when this was the latest message. */
  returned(member: MemberNumber, lastSeq: number): void {
    this.#returning.set(member, { at: this.#time.nowMs, lastSeq });
  }

  /** Messages up to this number are on the coordinator's disk. */
  stored(seq: number): void {
    const { nowMs } = this.#time;
    while (this.#storedAt.length <= seq) this.#storedAt.push(nowMs);
  }

  /** A message is in a member's log, which has been undisturbed since `calmAt`. */
  logged(member: MemberNumber, seq: number, calmAt: Millis): void {
    const { nowMs } = this.#time;
    const storedAt = this.#storedAt[seq] ?? nowMs;
    this.#logged++;
    if (storedAt >= calmAt) this.#deliveries.push(nowMs - storedAt);
    if (this.#restartedAt !== null) {
      this.#restarts.push(nowMs - this.#restartedAt);
      this.#restartedAt = null;
    }
    const returning = this.#returning.get(member);
    if (returning === undefined || seq < returning.lastSeq) return;
    if (seq === returning.lastSeq) this.#returns.push(nowMs - returning.at);
    this.#returning.delete(member);
  }

  /** All of them. */
  get costs(): Costs {
    const costs: Record<string, number> = {};
    const add = (name: string, values: Millis[], share: number) => {
      if (values.length === 0) return;
      values.sort((one, other) => one - other);
      costs[name] = values[Math.floor(share * (values.length - 1))]! / this.#explainedMs;
    };
    add("delivery", this.#deliveries, 0.5);
    add("slowDelivery", this.#deliveries, 0.95);
    add("return", this.#returns, 0.5);
    add("restart", this.#restarts, 0.5);
    if (this.#logged > 0) {
      costs.copies = this.sent / this.#logged;
      costs.connections = this.dials / this.#logged;
    }
    return costs;
  }
}
