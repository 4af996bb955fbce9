/**
 * Tells whether time has passed or somebody has set the clock.
 *
 * The wall clock jumps ahead when the machine wakes up, and when somebody corrects it, which may
 * happen while the coordinator is down. How long the machine has been up shows which it was: on
 * Linux, macOS and Windows `Deno.osUptime()` includes sleep, and setting the clock doesn't change it.
 *
 * @module
 */

import { WallClock } from "../../core/host/wall_clock.ts";
import type { Millis } from "../../core/protocol/process.ts";
import { programOutput } from "../../core/host/subprocess.ts";

/** A moment, by both clocks. */
export interface ClockNote {
  /** By the wall clock. */
  readonly at: Millis;
  /** Since the machine was started. */
  readonly upMs: Millis;
  /** Identifies that start. */
  readonly boot: string;
}

/** Uptimes are whole seconds, so the time between two may be wrong by as much. */
const ROUNDING_MS: Millis = 1000;

/** How far the wall clock was set ahead between two moments; 0 if that is unknown. Errs on the high
 * side, because too little would cut short the td of members that are away. */
export function setAheadMs(before: ClockNote, after: ClockNote): Millis {
  if (before.boot !== after.boot) return 0;
  const aheadMs = after.at - before.at - (after.upMs - before.upMs);
  return aheadMs > 2 * ROUNDING_MS ? aheadMs + ROUNDING_MS : 0;
}

/** The time of day, which tells when it has jumped. */
export class MachineClock {
  readonly #clock = new WallClock();
  readonly #boot: string;
  /** When it last jumped, or was first followed. */
  #note: ClockNote | null = null;
  /** How far it had jumped when it was last read. */
  #jumpedMs: Millis = 0;
  #onNote: (note: ClockNote, setAheadMs: Millis) => void = () => {};

  /** @param boot What {@linkcode readBoot} says. */
  constructor(boot: string) {
    this.#boot = boot;
  }

  /** Calls back at once, and after each jump before the new time is told: with that moment, and with
   * how far the clock was set ahead since the previous one.
   *
   * @param before The last moment that an earlier process has noted, if any. */
  follow(before: ClockNote | null, onNote: (note: ClockNote, setAheadMs: Millis) => void): void {
    this.#note = before;
    this.#onNote = onNote;
    this.#tell(this.#clock.now());
  }

  /** Milliseconds since the epoch. They never go back. */
  now(): Millis {
    const now = this.#clock.now();
    if (this.#clock.aheadMs !== this.#jumpedMs) this.#tell(now);
    return now;
  }

  #tell(at: Millis): void {
    const note = { at, upMs: Deno.osUptime() * 1000, boot: this.#boot };
    const aheadMs = setAheadMs(this.#note ?? note, note);
    this.#jumpedMs = this.#clock.aheadMs;
    this.#note = note;
    this.#onNote(note, aheadMs);
  }
}

/** Identifies this start of the machine; where that can't be found out, this start of the process. */
export async function readBoot(): Promise<string> {
  try {
    const boot = (await readBootId()).trim();
    if (boot !== "") return boot;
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
