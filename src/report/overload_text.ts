/** Warns that latencies measure an overloaded machine. */

import { formatList } from "../base/plural.ts";
import { formatMillis } from "./model/event_text.ts";
import { formatPercent } from "./model/formats.ts";
import { formatRunTitle, type RunSummary } from "./run_event.ts";

/** Returns one warning for all overloaded runs, with the evidence of the worst; or none. */
export function describeOverload(runs: readonly RunSummary[]): string[] {
  const overloadedRuns = runs.filter(({ overload }) => overload !== undefined);
  const [worst] = overloadedRuns.toSorted((a, b) =>
    b.overload!.latenessMs - a.overload!.latenessMs
  );
  if (worst === undefined) return [];
  const { busyRate, latenessMs, delayMs } = worst.overload!;
  const where = overloadedRuns.length === 1 ? "The" : `With ${formatRunTitle(worst)}, the`;
  const arrival = delayMs === 0
    ? `took ${formatMillis(latenessMs)} to arrive`
    : `arrived ${formatMillis(latenessMs)} late over emulated links of ${formatMillis(delayMs)}`;
  return [
    `${stateOverload(overloadedRuns)} ${where} ` +
    `processes were running or waiting for a processor for ${formatPercent(busyRate)} of the ` +
    `time, and a typical message ${arrival}. Use fewer processes or a longer --interval, or ` +
    `measure in virtual time with 'mpcomm simulate order --peers ${worst.peers} --report ` +
    "run.html' and the same order and network.",
  ];
}

/** Returns the warning without its evidence and advice, for a page that has them elsewhere. */
export function describeOverloadBriefly(runs: readonly RunSummary[]): string[] {
  const overloadedRuns = runs.filter(({ overload }) => overload !== undefined);
  return overloadedRuns.length === 0 ? [] : [stateOverload(overloadedRuns)];
}

function stateOverload(overloadedRuns: readonly RunSummary[]): string {
  const titles = formatList(overloadedRuns.map(formatRunTitle));
  return `The latencies of ${titles} measure the machine rather than the protocol.`;
}
