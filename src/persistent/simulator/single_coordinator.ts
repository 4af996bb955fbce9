/** A single coordinator with a file store, and the scheduling of its faults. */

import type { Millis } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import type { MemberSummary } from "../protocol/coordinator.ts";
import type { Request } from "../protocol/messages.ts";
import type { CoordinatorGroup } from "./coordinator_group.ts";
import type { PersistentWorld } from "./persistent_world.ts";
import type { ConnectionEnd, OutboundOffer, RequestConnection } from "./simulated_connection.ts";
import {
  COORDINATOR_STEPS,
  type CoordinatorState,
  SimulatedCoordinator,
} from "./simulated_coordinator.ts";

/** A planned crash of a coordinator happens within this many steps. */
export const MAX_STEPS_BEFORE_CRASH = 12;

export class SingleCoordinator implements CoordinatorGroup {
  readonly unsettledReason = null;
  readonly #world: PersistentWorld;
  readonly #random: Random;
  readonly #coordinator: SimulatedCoordinator;

  /**
   * @param faultRandom Draws the faults.
   * @param machineRandom Draws the behaviour of the coordinator's machine.
   */
  constructor(world: PersistentWorld, faultRandom: Random, machineRandom: Random) {
    this.#world = world;
    this.#random = faultRandom;
    this.#coordinator = new SimulatedCoordinator(world, machineRandom);
    this.#coordinator.onCrash = () => this.#restart();
  }

  get members(): MemberSummary[] | null {
    return this.#coordinator.members;
  }

  get openLinkCount(): number {
    return this.#coordinator.openLinkCount;
  }

  inspect(nowMs: Millis): CoordinatorState {
    return this.#coordinator.inspect(nowMs);
  }

  start(): void {
    this.#coordinator.start(0);
    this.#coordinator.operator.scheduleActions(() => this.#coordinator.crash());
  }

  accept(_: number, connection: RequestConnection): ConnectionEnd<Request> | null {
    return this.#coordinator.accept(connection);
  }

  acceptOutbound(_: number, offer: OutboundOffer): void {
    this.#coordinator.acceptOutbound(offer);
  }

  status(_: number, onReply: (members: readonly MemberSummary[]) => void): void {
    const members = this.#coordinator.isAwake ? this.members : null;
    if (members !== null) onReply(members);
  }

  /** Crashes the coordinator after a random number of steps, or at a specific kind of step. */
  crash(): void {
    const random = this.#random;
    if (random.chance(0.5)) {
      this.#coordinator.crashAfter(random.below(MAX_STEPS_BEFORE_CRASH), null);
    } else {
      const step = random.pick(COORDINATOR_STEPS);
      this.#coordinator.crashAfter(random.below(2), step);
    }
  }

  crashNow(): void {
    this.#coordinator.crash();
  }

  sleep(): void {
    if (!this.pause()) return;
    const { time, options } = this.#world;
    time.after(this.#random.between(0, options.faults.sleepMaxMs), () => this.resume());
  }

  /** Returns false if the coordinator is already paused, or down. */
  pause(): boolean {
    if (!this.#coordinator.sleep()) return false;
    this.#world.spans.start("pause", null);
    return true;
  }

  failStore(): void {
    const { store } = this.#coordinator;
    if (store.failure !== null) return;
    const { spans, waitTracker, time, options } = this.#world;
    store.failure = "the disk is full";
    spans.start("store", null);
    waitTracker.faultStarted(null);
    time.at(this.#world.drawFaultEnd(options.faults.storeFailureMaxMs), () => {
      store.failure = null;
      spans.end("store", null);
      waitTracker.faultEnded(null);
    });
  }

  pickCoordinator(): number {
    return 0;
  }

  heal(): void {
    this.#coordinator.heal();
    this.resume();
  }

  resume(): void {
    if (this.#world.isCoordinatorPausedByPlan) return;
    this.#coordinator.wake();
    this.#world.spans.end("pause", null);
  }

  #restart(): void {
    const { spans } = this.#world;
    spans.end("pause", null);
    spans.start("crash", null);
    this.#world.restartCoordinator((stepMs) => {
      spans.end("crash", null);
      if (stepMs !== 0) spans.addInstantFault("clock", null);
      this.#coordinator.start(stepMs);
    });
  }
}
