/**
 * Distinguishes elapsed time from changes to the system clock.
 *
 * The wall clock jumps ahead when the machine wakes from sleep, and also when the clock is
 * corrected, which may happen while the coordinator is down. The uptime distinguishes the two
 * cases: on Linux, macOS and Windows, `Deno.osUptime()` includes sleep and isn't affected by
 * setting the clock.
 */

import type { Millis } from "../../base/process.ts";
import { programOutput } from "../../os/subprocess.ts";
import { WallClock } from "../../os/wall_clock.ts";

/** A simultaneous reading of the wall clock and the uptime. */
export interface ClockReading {
  /** The wall-clock time. */
  readonly at: Millis;
  /** The machine's uptime. */
  readonly upMs: Millis;
  /** The boot ID. */
  readonly boot: string;
}

/** Uptimes are whole seconds, so the difference between two uptimes can be off by this much. */
const UPTIME_RESOLUTION_MS: Millis = 1000;

/**
 * Returns how far the wall clock was set ahead between two readings, or 0 if that is unknown. Errs
 * on the high side, because an underestimate would shorten td for offline members.
 */
export function clockAdjustmentMs(previous: ClockReading, current: ClockReading): Millis {
  if (previous.boot !== current.boot) return 0;
  const aheadMs = current.at - previous.at - (current.upMs - previous.upMs);
  return aheadMs > 2 * UPTIME_RESOLUTION_MS ? aheadMs + UPTIME_RESOLUTION_MS : 0;
}

/** A wall clock that reports its jumps. */
export class MachineClock {
  readonly #clock = new WallClock();
  readonly #bootId: string;
  /** The reading at the last jump, or at the call to `subscribe`. */
  #lastReading: ClockReading | null = null;
  /** The total of all forward jumps as of `#lastReading`. */
  #totalJumpsMs: Millis = 0;
  #onReading: (reading: ClockReading, clockAdjustmentMs: Millis) => void = () => {};

  /** @param bootId The result of {@linkcode bootIdOrRandom}. */
  constructor(bootId: string) {
    this.#bootId = bootId;
  }

  /**
   * Calls `onReading` immediately, and again after each jump, before `now` returns the new time.
   * The callback receives the reading, and how far the clock was set ahead since the previous
   * reading.
   *
   * @param previous The last reading that an earlier process stored, if any.
   */
  subscribe(
    previous: ClockReading | null,
    onReading: (reading: ClockReading, clockAdjustmentMs: Millis) => void,
  ): void {
    this.#lastReading = previous;
    this.#onReading = onReading;
    this.#notify(this.#clock.now());
  }

  /** Returns the milliseconds since the epoch. The result never decreases. */
  now(): Millis {
    const now = this.#clock.now();
    if (this.#clock.forwardJumpsMs !== this.#totalJumpsMs) this.#notify(now);
    return now;
  }

  #notify(at: Millis): void {
    const reading = { at, upMs: Deno.osUptime() * 1000, boot: this.#bootId };
    const aheadMs = clockAdjustmentMs(this.#lastReading ?? reading, reading);
    this.#totalJumpsMs = this.#clock.forwardJumpsMs;
    this.#lastReading = reading;
    this.#onReading(reading, aheadMs);
  }
}

/** Returns the machine's boot ID, or a random ID if it is unavailable. */
export async function bootIdOrRandom(): Promise<string> {
  try {
    const bootId = (await readBootId()).trim();
    if (bootId !== "") return bootId;
  } catch {
    // Windows has neither /proc nor sysctl.
  }
  return crypto.randomUUID();
}

async function readBootId(): Promise<string> {
  if (Deno.build.os === "linux") return await Deno.readTextFile("/proc/sys/kernel/random/boot_id");
  const { stdout } = await programOutput("sysctl", { args: ["-n", "kern.bootsessionuuid"] });
  return new TextDecoder().decode(stdout);
}
