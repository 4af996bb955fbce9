/** Virtual time for link emulation: nothing sleeps, and hours pass in no time. */

import assert from "node:assert/strict";

import type { LinkClock, LinkTimer } from "../../src/net/emulation/link_clock.ts";
import type { Millis } from "../../src/base/process.ts";
import { VirtualWorld } from "../base/virtual_world.ts";

/** What a turn of the event loop takes, and a timer at least, in milliseconds. */
const TURN_MS = 0.01;

/** A clock that advances only when the test says so. */
export class VirtualClock implements LinkClock {
  /** How often a timer or a turn called back. */
  timerCalls = 0;
  turnCalls = 0;
  /** By how much timers are off; the test may change it. */
  timerErrorMs = 0;
  readonly #world = new VirtualWorld(1000);
  #pending = 0;

  now(): Millis {
    return this.#world.now;
  }

  startTimer(callback: () => void, afterMs: Millis): LinkTimer {
    assert.ok(afterMs >= 0 && afterMs < Infinity, `a timer of ${afterMs} ms`);
    return this.#add(Math.max(TURN_MS, afterMs + this.timerErrorMs), () => {
      this.timerCalls++;
      callback();
    });
  }

  nextTurn(callback: () => void): void {
    this.#add(TURN_MS, () => {
      this.turnCalls++;
      callback();
    });
  }

  /** How many callbacks are awaited. */
  get pending(): number {
    return this.#pending;
  }

  /** Lets time pass, and calls back all that asked for it on the way. */
  pass(ms: Millis): void {
    this.#world.run(ms);
  }

  /** Lets time pass until nobody asks to be called back any more. */
  settle(): void {
    this.#world.runUntil(() => this.#pending === 0, Infinity);
  }

  #add(afterMs: Millis, call: () => void): LinkTimer {
    this.#pending++;
    let isAwaited = true;
    const finish = () => {
      if (isAwaited) this.#pending--;
      isAwaited = false;
    };
    this.#world.after(afterMs, () => {
      if (!isAwaited) return;
      finish();
      call();
    });
    return { stop: finish };
  }
}
