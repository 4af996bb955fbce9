/**
 * The paths of a run, put together from what both ends know.
 *
 * @module
 */

import {
  BUSY_RATE,
  isHeldUp,
  type PathLimit,
  roundPath,
  type RunPath,
} from "../../core/protocol/path_state.ts";
import type { ProcessId } from "../../core/protocol/process.ts";
import { sumBy } from "../../core/protocol/sum.ts";

/** What a process says of its part in the run. */
export interface PathEnd {
  readonly process: ProcessId;
  /** Datagrams that it sent, to all others together. */
  readonly datagrams: number;
  /** Its paths to the others; undefined if unknown, like the rest. */
  readonly paths?: readonly Omit<RunPath, "from">[];
  /** Datagrams that it was too busy to read. */
  readonly dropped?: number;
  /** The share of the time in which it had something to do. */
  readonly busyRate?: number;
}

/** How well a process kept up with what came. */
export interface Receiver {
  readonly busyRate: number;
  /** The share of arriving datagrams that it had no room for. */
  readonly droppedRate: number;
  /** The share of segments that were lost on the way to it, or there. */
  readonly lostRate: number;
}

/**
 * What limited a path. Its sender can't tell a slow network from a slow receiver: both lose or delay
 * what is sent. So a limit in between was really the receiver's if that one was busy all the time, or
 * had no room for at least half of what was lost.
 */
export function limitOf(
  limitedBy: PathLimit,
  { busyRate, droppedRate, lostRate }: Receiver,
): PathLimit {
  if (limitedBy !== "path") return limitedBy;
  const isFull = droppedRate > 0 && droppedRate >= lostRate / 2;
  return busyRate >= BUSY_RATE || isFull ? "receiver" : "path";
}

/** The most paths that are reported: all those of 50 processes. */
const PATHS_MAX = 50 * 49;

/** Whoever only listens sends less than this share of what others do. */
const USED = 1 / 100;

/** The paths between so many processes on which something was multicast, those that were in the way
 * first. */
export function pathsOf(ends: readonly PathEnd[], processes: number): RunPath[] {
  const receivers = new Map(ends.map((end) => [end.process, receiverOf(end, ends)]));
  const paths = ends.flatMap(({ process: from, paths = [] }) =>
    paths.filter(({ to }) => to !== from && to < processes).map((path): RunPath => {
      const receiver = receivers.get(path.to);
      const limitedBy = receiver ? limitOf(path.limitedBy, receiver) : path.limitedBy;
      return { from, ...roundPath(path), limitedBy };
    })
  );
  const most = Math.max(...paths.map(({ bytesPerSecond }) => bytesPerSecond));
  return paths.filter(({ bytesPerSecond }) => bytesPerSecond >= USED * most).sort((a, b) =>
    Number(isHeldUp(b)) - Number(isHeldUp(a)) || a.bytesPerSecond - b.bytesPerSecond ||
    (b.roundTripMs ?? 0) - (a.roundTripMs ?? 0)
  ).slice(0, PATHS_MAX);
}

/** Everybody sends about equally much to each of the others. */
function receiverOf(
  { process, dropped = 0, busyRate = 0 }: PathEnd,
  ends: readonly PathEnd[],
): Receiver {
  const others = ends.filter((end) => end.process !== process);
  const sent = sumBy(others, ({ datagrams }) => datagrams);
  const came = Math.max(1, dropped, sent / Math.max(1, others.length));
  const paths = others.flatMap((end) => end.paths?.filter(({ to }) => to === process) ?? []);
  const lost = sumBy(paths, ({ lostRate }) => lostRate);
  return { busyRate, droppedRate: dropped / came, lostRate: lost / Math.max(1, paths.length) };
}
