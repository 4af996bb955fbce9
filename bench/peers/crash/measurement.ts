/** What happens to a group, of whichever system, and what is measured of it. */

import type { Group, Load, MemberReport } from "../machines/group.ts";
import type { Machines } from "../machines/machines.ts";

/** Shorter times without a delivery are nothing. */
export const MIN_GAP_MS = 10;

/** One thing that happens to a group. */
export interface Course extends Load {
  readonly name: string;
  /**
   * A member is killed with -9, or its machine's link goes down; with `busy`, nobody crashes, but
   * all processors have something else to do.
   */
  readonly fault: "kill" | "unplug" | "busy";
  /** The member whom it happens to, from 1. */
  readonly victim?: number;
  /** How long a datagram takes. */
  readonly delayMs: number;
}

/** What it came to. */
export interface Outcome {
  /** The longest time from the fault on that a survivor spent without a delivery. */
  readonly gapMs: number;
  /** The same before the fault: what this machine does on its own. */
  readonly beforeMs: number;
  /** Whether all survivors delivered the same messages in the same order. */
  readonly isSame: boolean;
  /** How often a survivor missed messages, or got them twice. */
  readonly misplaced: number;
  /** Members that were thought dead and weren't. */
  readonly falselyLeft: number;
  /** What the slowest survivor delivered a second, gap included. */
  readonly perSecond: number;
}

/** A system in one of the ways in which it can be set up. */
export interface Contender {
  readonly system: string;
  readonly setup: string;
  readonly faults: readonly Course["fault"][];
  /** Starts a member on each machine, with its files in a folder; resolves when they multicast. */
  start(machines: Machines, folder: string, course: Course): Promise<Group>;
}

/**
 * The survivors' reports as one outcome.
 *
 * @throws {Error} if one of them hardly delivered anything.
 */
export function combine(
  reports: readonly MemberReport[],
  victim: number | undefined,
  faultAtMs: number,
): Outcome {
  if (!reports.every(({ perSecond }) => perSecond > 0)) {
    throw new Error("a survivor hardly delivered anything");
  }
  const gaps = reports.flatMap(({ gaps }) => gaps);
  const longest = (some: typeof gaps) => Math.round(Math.max(0, ...some.map(([, ms]) => ms)));
  const left = new Set(reports.flatMap(({ left }) => left));
  left.delete(victim ?? 0);
  return {
    gapMs: longest(gaps.filter(([at, ms]) => at + ms >= faultAtMs)),
    beforeMs: longest(gaps.filter(([at, ms]) => at + ms < faultAtMs)),
    isSame: new Set(reports.map(({ order }) => order)).size === 1,
    misplaced: Math.max(...reports.map(({ misplaced }) => misplaced)),
    falselyLeft: left.size,
    perSecond: Math.round(Math.min(...reports.map(({ perSecond }) => perSecond))),
  };
}
