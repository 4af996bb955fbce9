/** What an operating system gives a simulated process: a clock, a timer, and pauses. */

import type { Millis } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import { PauseGate } from "./pause_gate.ts";
import type { VirtualTime } from "./virtual_time.ts";

/** A machine's clock, with its own rate and offset. */
export class MachineClock {
  readonly #time: VirtualTime;
  readonly #rate: number;
  #offsetMs: Millis;
  /** The virtual time at which the clock was stopped; null while it runs. */
  #stoppedSince: Millis | null = null;

  constructor(time: VirtualTime, rate: number, offsetMs: Millis) {
    this.#time = time;
    this.#rate = rate;
    this.#offsetMs = offsetMs;
  }

  get now(): Millis {
    return this.#offsetMs + (this.#stoppedSince ?? this.#time.nowMs) * this.#rate;
  }

  /** Whether the clock is stopped, because the machine is asleep. */
  get isStopped(): boolean {
    return this.#stoppedSince !== null;
  }

  stop(): void {
    this.#stoppedSince ??= this.#time.nowMs;
  }

  /** Restarts the clock. Returns how far it would have advanced while it was stopped. */
  resume(): Millis {
    const missedMs = (this.#time.nowMs - (this.#stoppedSince ?? this.#time.nowMs)) * this.#rate;
    this.#offsetMs -= missedMs;
    this.#stoppedSince = null;
    return missedMs;
  }

  /** Returns the virtual time at which the clock reads `reading`, assuming that it doesn't stop. */
  toVirtualTime(reading: Millis): Millis {
    return (reading - this.#offsetMs) / this.#rate;
  }

  /** Runs `action` when the clock reads `reading`, plus a delay of `lateMs`. */
  at(reading: Millis, lateMs: Millis, action: () => void): void {
    // The extra microsecond compensates for rounding between the two clocks.
    const atMs = Math.max(this.#time.nowMs, this.toVirtualTime(reading)) + lateMs + 0.001;
    this.#time.at(atMs, action);
  }
}

/** Returns a clock that reads 0 now. The rates of two such clocks differ by at most `driftRate`. */
export function startClock(time: VirtualTime, driftRate: number, random: Random): MachineClock {
  const rate = 1 + random.between(-0.5, 0.5) * driftRate;
  return new MachineClock(time, rate, -time.nowMs * rate);
}

/** The base of simulated processes. A subclass decides what the process does in a turn. */
export abstract class SimulatedHost {
  readonly clock: MachineClock;
  /** Holds back the work of the current process during a pause. */
  protected gate = new PauseGate();
  /** Whether a timer that is due during a pause waits in line with the input, or is dropped. */
  protected readonly queuesTimers: boolean = true;
  readonly #timerDelayMaxMs: Millis;
  readonly #random: Random;
  /** The deadline of the timer, by `clock`; Infinity if it isn't set. */
  #timerAt: Millis = Infinity;

  /** @param random Draws how late each timer fires. */
  constructor(clock: MachineClock, timerDelayMaxMs: Millis, random: Random) {
    this.clock = clock;
    this.#timerDelayMaxMs = timerDelayMaxMs;
    this.#random = random;
  }

  /** The time on the process's own clock. */
  get now(): Millis {
    return this.clock.now;
  }

  get isPaused(): boolean {
    return this.gate.isPaused;
  }

  /** Stops the process, as SIGSTOP does. Pauses may overlap. */
  pause(): void {
    this.gate.pause();
  }

  /** Ends one pause. The process continues when the last one has ended. */
  resume(): void {
    if (this.gate.endPause()) this.onResume();
  }

  /** Ends all pauses. */
  heal(): void {
    if (!this.isPaused) return;
    while (this.isPaused) this.gate.endPause();
    this.onResume();
  }

  /** Called when the last pause has ended. */
  protected onResume(): void {
    this.gate.runQueued();
  }

  /** Called when the timer has fired, and never during a pause. The timer must be set again. */
  protected abstract onTimer(): void;

  /** Sets the timer, unless it is set for an earlier time. */
  protected wakeBy(deadline: Millis): void {
    if (deadline >= this.#timerAt) return;
    this.#timerAt = deadline;
    const { gate } = this;
    const fire = () => {
      if (this.#timerAt !== deadline) return;
      this.clearTimer();
      this.onTimer();
    };
    const lateMs = this.#timerDelayMaxMs > 0 ? this.#random.between(0, this.#timerDelayMaxMs) : 0;
    this.clock.at(deadline, lateMs, () => {
      if (this.queuesTimers || !gate.isPaused) gate.run(fire);
    });
  }

  protected clearTimer(): void {
    this.#timerAt = Infinity;
  }

  /** Drops the pauses, the queued work and the timer of a process, so that another can start. */
  protected reset(): void {
    this.gate.crash();
    this.gate = new PauseGate();
    this.clearTimer();
  }
}
