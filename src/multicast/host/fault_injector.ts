/** Injects a plan of faults into a group of real processes, starting when the group is ready. */

import type { FaultPlan } from "../../base/fault_plan.ts";
import type { Millis, ProcessId } from "../../base/process.ts";

/** The faults that can be injected. Processes are identified by their original numbers. */
export interface FaultTargets {
  crash(process: ProcessId): void;
  /** Allows a crashed process to rejoin from now on. */
  restart(process: ProcessId): void;
  /** Pauses a process. */
  stop(process: ProcessId, ms: Millis): void;
  /** Partitions the network. */
  cut(parts: readonly (readonly ProcessId[])[], ms: Millis): void;
}

/** After the last planned fault, a group is given its failure timeout plus this time to recover. */
const RECOVERY_MS: Millis = 1000;

/**
 * Returns the minimum duration of a run, measured from when the group is ready; 0 if the plan has
 * no faults.
 */
export function minRunDurationMs(plan: FaultPlan, failureTimeoutMs: Millis): Millis {
  return hasFaults(plan) ? planEndMs(plan) + failureTimeoutMs + RECOVERY_MS : 0;
}

/** Returns the time at which the last fault ends; 0 without faults. */
function planEndMs({ crashes, restarts, stops, cuts }: FaultPlan): Millis {
  return Math.max(
    0,
    ...[...crashes, ...restarts].map(({ atMs }) => atMs),
    ...[...stops, ...cuts].map(({ untilMs }) => untilMs),
  );
}

export function hasFaults(plan: FaultPlan): boolean {
  const { crashes, restarts, stops, cuts } = plan;
  return [crashes, restarts, stops, cuts].some(({ length }) => length > 0);
}

/** Injects the faults of a plan, once. */
export class FaultInjector {
  readonly #plan: FaultPlan;
  readonly #targets: FaultTargets;
  readonly #timers: ReturnType<typeof setTimeout>[] = [];
  #startedAt: Millis = Infinity;

  constructor(plan: FaultPlan, targets: FaultTargets) {
    this.#plan = plan;
    this.#targets = targets;
  }

  /** The time since the plan started; -Infinity if it hasn't started. */
  get elapsedMs(): Millis {
    return performance.now() - this.#startedAt;
  }

  /** Whether the plan has started and hasn't ended yet. */
  get isActive(): boolean {
    return this.elapsedMs >= 0 && this.elapsedMs < planEndMs(this.#plan);
  }

  /** The current partitions, with their remaining durations. */
  get activeCuts(): { readonly parts: readonly (readonly ProcessId[])[]; readonly ms: Millis }[] {
    const now = this.elapsedMs;
    return this.#plan.cuts.filter(({ fromMs, untilMs }) => fromMs <= now && now < untilMs)
      .map(({ parts, untilMs }) => ({ parts, ms: untilMs - now }));
  }

  /** Starts the plan. Further calls have no effect. */
  start(): void {
    if (this.#startedAt < Infinity) return;
    this.#startedAt = performance.now();
    const { crashes, restarts, stops, cuts } = this.#plan;
    const targets = this.#targets;
    for (const { process, atMs } of crashes) this.#schedule(atMs, () => targets.crash(process));
    for (const { process, atMs } of restarts) this.#schedule(atMs, () => targets.restart(process));
    for (const { process, fromMs, untilMs } of stops) {
      this.#schedule(fromMs, () => targets.stop(process, untilMs - fromMs));
    }
    for (const { parts, fromMs, untilMs } of cuts) {
      this.#schedule(fromMs, () => targets.cut(parts, untilMs - fromMs));
    }
  }

  /** Cancels the remaining faults. */
  stop(): void {
    for (const timer of this.#timers) clearTimeout(timer);
  }

  #schedule(delayMs: Millis, inject: () => void): void {
    this.#timers.push(setTimeout(inject, delayMs));
  }
}
