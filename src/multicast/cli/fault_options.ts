/**
 * The options with which `compare` and `lab` plan what befalls the processes of a run.
 *
 * @module
 */

import { text } from "@optique/core/message";
import { map, multiple } from "@optique/core/modifiers";
import { option } from "@optique/core/primitives";
import type { OptionName } from "@optique/core/usage";
import type { ValueParser } from "@optique/core/valueparser";
import { inputError, UsageError } from "../../core/cli/exit_codes.ts";
import { defaulted, renamed } from "../../core/cli/options.ts";
import {
  checkPlan,
  PLAN_OPTIONS,
  plannedCuts,
  plannedMoments,
  plannedSpells,
} from "../../core/cli/values/fault_plan.ts";
import { type DurationRange, formatDuration } from "../../core/host/parse_quantity.ts";
import { duration } from "../../core/cli/values/quantities.ts";
import type { FaultPlan, PlannedFault } from "../../core/protocol/fault_plan.ts";
import type { Millis, Order } from "../../core/protocol/process.ts";
import { isPlanned, PATIENCE_MS, plannedMs } from "../host/fault_player.ts";

/** A plan, and how long a process may be silent before the others go on without it. */
export interface FaultOptions extends FaultPlan {
  readonly patienceMs: Millis;
}

/** The options, new ones at each call: each parser owns its options. */
export function faultOptions() {
  return {
    crashes: several(
      PLAN_OPTIONS.crashes,
      plannedMoments(),
      "Kill a process, as by kill -9: 2@3s kills process 2 three seconds after the group has formed. " +
        "This and the next three may be lists, or be given several times",
    ),
    restarts: several(
      PLAN_OPTIONS.restarts,
      plannedMoments(),
      "Bring a killed process back, such as 2@6s. A lab starts it again. With compare alone, you do " +
        "that, under the same name",
    ),
    stops: several(
      PLAN_OPTIONS.stops,
      plannedSpells(),
      "Make a process stand still, as by SIGSTOP, such as 2@3s-5s",
    ),
    cuts: several(
      PLAN_OPTIONS.cuts,
      plannedCuts(),
      "Cut processes off from each other: with 0,1/2,3,4@2s-8s, 0 and 1 reach none of the others",
    ),
    patienceMs: defaulted(
      renamed("--failure-timeout", "--patience"),
      duration({ minMs: 50, maxMs: 3_600_000 }),
      PATIENCE_MS,
      "How long a process may be silent before the others go on without it. Less, and one on a busy " +
        "machine is left out; more, and everybody waits longer for a machine that has vanished",
    ),
  };
}

/** Lists of planned faults, as one in the order of their times. */
export function several<T extends PlannedFault>(
  name: OptionName,
  value: ValueParser<"sync", readonly T[]>,
  description: string,
) {
  const each = option(name, value, { description: [text(description)] });
  const timeOf = (fault: T) => "atMs" in fault ? fault.atMs : fault.fromMs;
  return map(
    multiple(each),
    (lists): readonly T[] => lists.flat().sort((a, b) => timeOf(a) - timeOf(b)),
  );
}

/** What a plan depends on; undefined for what isn't known yet. */
interface PlannedRun extends FaultOptions {
  readonly order?: readonly Order[] | undefined;
  readonly messages?: number | undefined;
  readonly interval: DurationRange;
  readonly timeoutMs: Millis;
  readonly log: "full" | "none";
}

/**
 * Refuses what can't be played.
 *
 * @throws {UsageError} naming the option.
 */
export function checkFaults(run: PlannedRun, peers: number | undefined): void {
  const option = firstPlanned(run);
  if (option === null) return;
  const { order, log, interval, messages, timeoutMs } = run;
  if (order?.includes("none")) {
    throw new UsageError(`${option}: with the order none, members never change: use the others`);
  }
  if (log === "none") {
    throw new UsageError(`${option}: with --log none, nothing would be known of those who crash`);
  }
  if (messages === undefined && interval.maxMs === 0) {
    throw new UsageError(`${option}: with --interval 0ms, say how many --messages there are`);
  }
  const neededMs = plannedMs(run, run.patienceMs);
  if (neededMs >= timeoutMs) {
    const over = formatDuration(timeoutMs);
    const needed = formatDuration(neededMs);
    throw new UsageError(
      `--timeout: after ${over} the run is over, before all has happened that is planned: allow ` +
        `more than ${needed}`,
    );
  }
  if (peers !== undefined) refuseImpossible(run, peers);
}

/** @throws {UsageError} if a group of this size can't follow the plan. */
export function refuseImpossible(plan: FaultPlan, peers: number): void {
  try {
    checkPlan(plan, peers);
  } catch (error) {
    throw inputError(error);
  }
  // It is told to end itself.
  const unheard = plan.crashes.find(({ process, atMs }) =>
    plan.stops.some((stop) =>
      stop.process === process && stop.fromMs <= atMs && atMs < stop.untilMs
    )
  );
  if (unheard === undefined) return;
  const { process, atMs } = unheard;
  throw new UsageError(
    `--crash: process ${process} stands still at ${
      formatDuration(atMs)
    }: crash it before or after that`,
  );
}

/** The first option that plans something; null if none does. */
export function firstPlanned(plan: FaultPlan): string | null {
  const kinds = Object.keys(PLAN_OPTIONS) as (keyof FaultPlan)[];
  const kind = kinds.find((each) => plan[each].length > 0);
  return kind === undefined ? null : PLAN_OPTIONS[kind];
}

/** How many messages last until all is over that is planned; null if nothing is. */
export function messagesFor(run: FaultOptions & Pick<PlannedRun, "interval">): number | null {
  if (!isPlanned(run)) return null;
  const { minMs, maxMs } = run.interval;
  return Math.ceil(plannedMs(run, run.patienceMs) / ((minMs + maxMs) / 2));
}

/** The plan alone. */
export function planOf({ crashes, restarts, stops, cuts }: FaultPlan): FaultPlan {
  return { crashes, restarts, stops, cuts };
}

/** The options as words of a command line, by their names; undefined for those without a value. */
export function faultWords(
  { crashes, restarts, stops, cuts, patienceMs }: FaultOptions,
): Readonly<Record<string, string | undefined>> {
  const words = <T>(value: ValueParser<"sync", readonly T[]>, faults: readonly T[]) =>
    faults.length === 0 ? undefined : value.format(faults);
  return {
    [PLAN_OPTIONS.crashes]: words(plannedMoments(), crashes),
    [PLAN_OPTIONS.restarts]: words(plannedMoments(), restarts),
    [PLAN_OPTIONS.stops]: words(plannedSpells(), stops),
    [PLAN_OPTIONS.cuts]: words(plannedCuts(), cuts),
    "--failure-timeout": patienceMs === PATIENCE_MS ? undefined : formatDuration(patienceMs),
  };
}
