/**
 * Explains what limited a run's throughput: a table of its paths, and a sentence about the
 * bottleneck.
 */

import { CPU_BOUND_THRESHOLD, type PathLimit, type RunPath } from "../base/path_state.ts";
import { formatInteger } from "../base/plural.ts";
import { sum } from "../base/sum.ts";
import { formatMillis } from "./model/event_text.ts";
import { formatPercent } from "./model/formats.ts";
import { formatRunTitle, type RunSummary } from "./run_event.ts";

/** The table columns that describe a path. They follow the column with the path's endpoints. */
export const PATH_COLUMNS = ["limited by", "rate", "round trip", "lost", "datagram"] as const;

/** Returns the cells of a path for `PATH_COLUMNS`. */
export function formatPathCells(path: RunPath): string[] {
  const { roundTripMs, bytesPerSecond, lostRate, datagramBytes, limitedBy } = path;
  return [
    limitedBy,
    formatRate(bytesPerSecond),
    roundTripMs === null ? "–" : formatMillis(roundTripMs),
    formatPercent(Math.round(1000 * lostRate) / 1000),
    `${formatInteger(datagramBytes)} B`,
  ];
}

/** Formats a rate such as `850 kB/s` or `12.3 MB/s`. */
export function formatRate(bytesPerSecond: number): string {
  const [value, unit] = bytesPerSecond < 1e6
    ? [bytesPerSecond / 1e3, "kB/s"]
    : [bytesPerSecond / 1e6, "MB/s"];
  return `${value < 100 ? value.toFixed(1) : formatInteger(Math.round(value))} ${unit}`;
}

/** Describes the bottleneck of a run whose processes multicast at full speed. */
export function describeBottleneck(run: RunSummary): string[] {
  const { paths = [], slowest, deliveredPerSecond } = run;
  if (paths.length === 0 || !deliveredPerSecond) return [];
  return [
    `${formatRunTitle(run)}: ${
      slowest === undefined ? describeLimits(run) : describeSlowest(run, slowest)
    }.`,
  ];
}

function describeSlowest({ paths = [], peers }: RunSummary, slowest: number): string {
  const isReceiverLimited = paths.some(({ to, limitedBy }) =>
    to === slowest && limitedBy === "receiver"
  );
  const othersText = peers === 2 ? "the other one" : "the others";
  return `process ${slowest} was the slowest, and ${othersText} waited for it: ` +
    (isReceiverLimited ? "it couldn't keep up" : "the network to it was saturated");
}

function describeLimits({ paths = [], busyRates = [] }: RunSummary): string {
  const countLimitedBy = (limit: PathLimit) =>
    paths.filter(({ limitedBy }) => limitedBy === limit).length;
  const networkLimitedCount = countLimitedBy("path");
  const receiverLimitedCount = countLimitedBy("receiver");
  const describePaths = (pathCount: number) =>
    pathCount === paths.length ? "all paths" : `${pathCount} of ${paths.length} paths`;
  const limits = [
    ...(networkLimitedCount > 0
      ? [`the network was saturated on ${describePaths(networkLimitedCount)}`]
      : []),
    ...(receiverLimitedCount > 0
      ? [`the receiver couldn't keep up on ${describePaths(receiverLimitedCount)}`]
      : []),
  ];
  if (limits.length > 0) return limits.join(", and ");
  if (countLimitedBy("start") > 0) return "the run ended before the network's capacity was known";
  const knownRates = busyRates.filter((rate) => rate !== null);
  const meanBusyRate = sum(knownRates) / Math.max(1, knownRates.length);
  return meanBusyRate >= CPU_BOUND_THRESHOLD
    ? `the processors were the limit: the processes were busy for ${
      formatPercent(meanBusyRate)
    } of the time`
    : "the senders were the limit, and not their paths";
}
