/** Lets a script's steps wait for a condition, or until the programs are quiet. */

import type { Millis } from "../../../base/process.ts";
import type { ScriptedPrograms, ScriptRules } from "./scripted_programs.ts";

/** Each `yield` waits for the next poll. */
export type Waiting<Result = void> = Generator<void, Result, void>;

/** The programs are quiet after this time plus a round trip without a packet or a computation. */
const QUIET_MS = 500;

/**
 * Programs with heartbeats or busy loops are never quiet, so a step waits at most this long, plus
 * `MAX_SETTLING_DELAYS` link delays. A higher limit makes their runs slower.
 */
const MAX_SETTLING_MS = 1200;
const MAX_SETTLING_DELAYS = 8;

export class ScriptTimer {
  now: Millis = 0;
  packetCount = 0;
  lastPacketAt: Millis = -Infinity;
  /** The delay of the last step that set one. */
  extraDelayMs: Millis = 0;
  /** From when the next check's timeout counts. Failed checks share one, if no step between them waits. */
  expectedSince: Millis = 0;
  readonly #rules: ScriptRules;
  readonly #programs: ScriptedPrograms;

  constructor(rules: ScriptRules, programs: ScriptedPrograms) {
    this.#rules = rules;
    this.#programs = programs;
  }

  poll(now: Millis): void {
    this.now = now;
    const packetCount = this.#programs.countPackets();
    if (packetCount !== this.packetCount) this.lastPacketAt = now;
    this.packetCount = packetCount;
  }

  *settle(): Waiting {
    const delayMs = this.#rules.delayMs + this.extraDelayMs;
    const startedAt = this.now;
    let runnableAt = startedAt;
    const isQuiet = (): boolean => {
      if (this.#programs.isAnyRunnable()) runnableAt = this.now;
      return this.now - Math.max(runnableAt, this.lastPacketAt) >= QUIET_MS + 2 * delayMs;
    };
    yield* this.until(isQuiet, startedAt + MAX_SETTLING_MS + MAX_SETTLING_DELAYS * delayMs);
  }

  /** Returns whether the condition came true by the deadline. */
  *until(condition: () => boolean, deadline: Millis): Waiting<boolean> {
    while (!condition()) {
      if (this.now >= deadline) return false;
      yield;
    }
    return true;
  }
}
