/**
 * Why a run wasn't faster: its paths as a table, and what limited them in a sentence.
 *
 * @module
 */

import { BUSY_RATE, type PathLimit, type RunPath } from "../core/protocol/path_state.ts";
import { grouped, milliseconds } from "./model/event_words.ts";
import { formatShare } from "./model/formats.ts";
import { type RunEvent, runTitle } from "./run_event.ts";

/** What the cells of a path say, besides its ends. */
export const PATH_COLUMNS = ["limited by", "rate", "round trip", "lost", "datagram"] as const;

/** Describes a path, in these columns. */
export function pathCells(path: RunPath): string[] {
  const { roundTripMs, bytesPerSecond, lostRate, datagramBytes, limitedBy } = path;
  return [
    limitedBy,
    formatRate(bytesPerSecond),
    roundTripMs === null ? "–" : milliseconds(roundTripMs),
    formatShare(Math.round(1000 * lostRate) / 1000),
    `${grouped(datagramBytes)} B`,
  ];
}

/** `850 kB/s`, `12.3 MB/s`. */
export function formatRate(bytesPerSecond: number): string {
  const [value, unit] = bytesPerSecond < 1e6
    ? [bytesPerSecond / 1e3, "kB/s"]
    : [bytesPerSecond / 1e6, "MB/s"];
  return `${value < 100 ? value.toFixed(1) : grouped(Math.round(value))} ${unit}`;
}

/** Says what kept a run from being faster, if its processes went as fast as they could. */
export function tellLimit(run: RunEvent): string[] {
  const { paths = [], slowest, deliveredPerSecond } = run;
  if (paths.length === 0 || !deliveredPerSecond) return [];
  return [`${runTitle(run)}: ${slowest === undefined ? limitOf(run) : tellSlowest(run, slowest)}.`];
}

function tellSlowest({ paths = [], peers }: RunEvent, slowest: number): string {
  const isFull = paths.some(({ to, limitedBy }) => to === slowest && limitedBy === "receiver");
  const others = peers === 2 ? "the other one" : "the others";
  return `process ${slowest} was the slowest, and ${others} waited for it: ` +
    (isFull ? "it couldn't take more" : "the network to it couldn't take more");
}

function limitOf({ paths = [], busyRates = [] }: RunEvent): string {
  const count = (limit: PathLimit) => paths.filter(({ limitedBy }) => limitedBy === limit).length;
const path = count("path");
const receiver = count("receiver");
  const on = (part: number) =>
    part === paths.length ? "all paths" : `${part} of ${paths.length} paths`;
  const limits = [
    ...(path > 0 ? [`the network couldn't take more on ${on(path)}`] : []),
    ...(receiver > 0 ? [`the receiver couldn't take more on ${on(receiver)}`] : []),
  ];
  if (limits.length > 0) return limits.join(", and ");
  if (count("start") > 0) return "the run ended before it was known how much the network can take";
  const known = busyRates.filter((rate) => rate !== null);
  const busy = known.reduce((sum, rate) => sum + rate, 0) / Math.max(1, known.length);
  return busy >= BUSY_RATE
    ? `the processors were the limit: the processes were busy for ${formatShare(busy)} of the time`
    : "the senders were the limit, and not their paths";
}
