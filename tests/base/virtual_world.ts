/**
 * A world in virtual time for tests of protocols. Its processes call the protocol as a real host would, and
 * assert what a host relies on: sensible deadlines, and an outbox that never calls back.
 */

import assert from "node:assert/strict";
import { DueQueue } from "../../src/base/due_queue.ts";
import type { Millis } from "../../src/base/process.ts";

/** Ticks at the same moment that a host accepts; more of them are a busy loop. */
const MAX_TICKS_AT_ONCE = 3;

/** The clock, and the actions that are scheduled. */
export class VirtualWorld {
  readonly #queue = new DueQueue<() => void>();
  now: Millis;

  constructor(now: Millis = 0) {
    this.now = now;
  }

  /** Lets time pass. */
  run(ms: Millis): void {
    const end = this.now + ms;
    while (this.#step(end));
    this.now = end;
  }

  /**
   * Lets time pass until a condition holds. Returns how long that took.
   *
   * @throws {assert.AssertionError} If it doesn't hold within `boundMs`.
   */
  runUntil(isSo: () => boolean, boundMs: Millis = 10_000): Millis {
    const start = this.now;
    while (!isSo()) {
      assert.ok(this.#step(start + boundMs), `not within ${boundMs} ms: ${isSo}`);
    }
    return this.now - start;
  }

  /** Schedules an action. */
  after(ms: Millis, action: () => void): void {
    this.#queue.push(this.now + ms, action);
  }

  /** Runs the next action; returns false if there is none until `end`. */
  #step(end: Millis): boolean {
    if (this.#queue.size === 0 || this.#queue.nextDueAt > end) return false;
    this.now = Math.max(this.now, this.#queue.nextDueAt);
    this.#queue.pop()!();
    return true;
  }
}

/** A protocol, as its host sees it. */
interface Node {
  readonly deadline: Millis;
  tick(now: Millis): void;
}

/** A process that runs a protocol. */
export class VirtualProcess<Protocol extends Node> {
  readonly #world: VirtualWorld;
  readonly #clock: () => Millis;
  readonly protocol: Protocol;
  #isPaused = false;
  #isGone = false;
  #inbox: (() => void)[] = [];
  #isInside = true;
  /** The deadline for which a timer is set. */
  #planned: Millis = Infinity;
  #ticksAt: readonly [now: Millis, ticks: number] = [-Infinity, 0];

  /** @param clock Reads the clock of its machine, which must run nearly as fast as the world's. */
  constructor(world: VirtualWorld, make: () => Protocol, clock = () => world.now) {
    this.#world = world;
    this.#clock = clock;
    this.protocol = make();
    this.#isInside = false;
    this.#setTimer();
  }

  /** Passes an input to the protocol, or keeps it until the pause is over. */
  do(input: (protocol: Protocol, now: Millis) => void): void {
    if (this.#isGone) return;
    if (this.#isPaused) {
      this.#inbox.push(() => this.do(input));
      return;
    }
    assert.ok(!this.#isInside, "an outbox calls nothing back");
    this.#isInside = true;
    try {
      input(this.protocol, this.#clock());
    } finally {
      this.#isInside = false;
    }
    this.#setTimer();
  }

  /** Ends the process. */
  end(): void {
    this.#isGone = true;
  }

  /** Pauses the process; input waits. */
  pause(): void {
    this.#isPaused = true;
  }

  /** Ends the pause: timers fire first, then the sockets are read. */
  resume(): void {
    this.#isPaused = false;
    if (this.#planned <= this.#clock()) this.#fire(this.#planned);
    const inbox = this.#inbox;
    this.#inbox = [];
    for (const handle of inbox) handle();
    this.#planned = Infinity; // That timer may have fired in vain.
    this.#setTimer();
  }

  #setTimer(): void {
    const { deadline } = this.protocol;
    assert.ok(!Number.isNaN(deadline), "a deadline is a number");
    if (deadline >= this.#planned || deadline === Infinity) return;
    this.#planned = deadline;
    this.#world.after(Math.max(0, deadline - this.#clock()), () => this.#fire(deadline));
  }

  /** The timer for a deadline fires. It means nothing if another one has been set since. */
  #fire(planned: Millis): void {
    if (planned !== this.#planned || this.#isPaused || this.#isGone) return;
    this.#planned = Infinity;
    // The machine's own clock may still be a little behind.
    const now = Math.max(this.#clock(), planned);
    if (this.protocol.deadline > now) return this.#setTimer();
    const ticks = now === this.#ticksAt[0] ? this.#ticksAt[1] + 1 : 1;
    this.#ticksAt = [now, ticks];
    assert.ok(ticks <= MAX_TICKS_AT_ONCE, `its timer fires again and again at ${now}`);
    this.do((protocol) => protocol.tick(now));
  }
}

/**
 * Copies arrays, plain objects and primitive values. It is much faster than the general
 * `structuredClone`.
 */
export function deepCopy<T>(value: T): T {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(deepCopy) as T;
  if (value instanceof Uint8Array) return new Uint8Array(value) as T;
  if (Object.getPrototypeOf(value) !== Object.prototype) return structuredClone(value);
  const copy: Record<string, unknown> = {};
  for (const key in value) copy[key] = deepCopy(value[key]);
  return copy as T;
}
