/**
 * Draws the schedule of pauses, crashes, clogs and partitions from the seed, before the run starts.
 * A clogged link delays its datagrams until the clog ends; a partition drops them.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import type { Faults, PartitionMode } from "./faults.ts";
import type { Micros } from "./virtual_time.ts";

/** A directed link. */
export interface Link {
  readonly from: ProcessId;
  readonly to: ProcessId;
}

/** A fault from `at` until `end`, which is Infinity if the fault is permanent. */
export type Fault =
  & { readonly at: Micros; readonly end: Micros }
  & (
    | { readonly kind: "pause" | "crash"; readonly process: ProcessId }
    | { readonly kind: "clog"; readonly links: readonly Link[] }
    | {
      readonly kind: "partition";
      readonly mode: PartitionMode;
      readonly links: readonly Link[];
    }
  );

/**
 * Draws the faults of a run. All start and end within `periodMs`, except crashes, which are
 * permanent.
 */
export function scheduleFaults(
  faults: Faults,
  size: number,
  periodMs: Millis,
  random: Random,
): Fault[] {
  const period = Math.round(periodMs * 1000);
  const drawPeriod = (maxMs: Millis) => {
    const at = Math.floor(random.between(0, period));
    return { at, end: Math.min(period, at + 1 + Math.floor(random.between(0, maxMs * 1000))) };
  };
  const schedule: Fault[] = [];
  for (let i = 0; i < faults.pauses; i++) {
    schedule.push({ kind: "pause", process: random.below(size), ...drawPeriod(faults.pauseMaxMs) });
  }
  for (const process of sampleProcesses(size, Math.min(faults.crashes, size - 1), random)) {
    const at = Math.floor(random.between(0, period));
    schedule.push({ kind: "crash", process, at, end: Infinity });
  }
  if (size < 2) return schedule;
  for (let i = 0; i < faults.clogs; i++) {
    const from = random.below(size);
    const to = (from + 1 + random.below(size - 1)) % size;
    schedule.push({ kind: "clog", links: [{ from, to }], ...drawPeriod(faults.clogMaxMs) });
  }
  for (let i = 0; i < faults.partitions; i++) {
    const mode = faults.partitionModes[random.below(faults.partitionModes.length)]!;
    const links = drawPartitionLinks(mode, size, random);
    schedule.push({ kind: "partition", mode, links, ...drawPeriod(faults.partitionMaxMs) });
  }
  return schedule;
}

/**
 * Draws the links between two processes that can't reach each other, in one or both directions.
 * `size` must be at least 2.
 */
export function drawLinkCut(size: number, random: Random): Link[] {
  const from = random.below(size);
  const to = (from + 1 + random.below(size - 1)) % size;
  const isBidirectional = random.chance(0.5);
  return [{ from, to }, ...(isBidirectional ? [{ from: to, to: from }] : [])];
}

/** Draws `count` distinct processes from 0 to `size - 1`. */
export function sampleProcesses(size: number, count: number, random: Random): ProcessId[] {
  const processes = Array.from({ length: size }, (_, p) => p);
  for (let i = 0; i < count; i++) {
    const j = i + random.below(size - i);
    [processes[i], processes[j]] = [processes[j]!, processes[i]!];
  }
  return processes.slice(0, count);
}

/**
 * Draws a partition into two sides, and returns the links that it cuts. `size` must be at least 2.
 */
export function drawPartitionLinks(mode: PartitionMode, size: number, random: Random): Link[] {
  const count = mode === "isolate" ? 1 : 1 + random.below(size - 1);
  const side = new Set(sampleProcesses(size, count, random));
  const links: Link[] = [];
  for (let from = 0; from < size; from++) {
    for (let to = 0; to < size; to++) {
      if (side.has(from) === side.has(to)) continue;
      if (mode !== "one-way" || side.has(from)) links.push({ from, to });
    }
  }
  return links;
}
