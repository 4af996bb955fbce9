/** Combines the senders' and receivers' measurements into the network paths of a run. */

import {
  CPU_BOUND_THRESHOLD,
  isThrottled,
  type PathLimit,
  roundPath,
  type RunPath,
} from "../../base/path_state.ts";
import type { ProcessId } from "../../base/process.ts";
import { sumBy } from "../../base/sum.ts";

/** One process's measurements. */
export interface PathMeasurements {
  readonly process: ProcessId;
  /** The total number of datagrams that the process sent. */
  readonly datagrams: number;
  /**
   * The paths to the other processes. This field and the following ones are undefined if unknown.
   */
  readonly paths?: readonly Omit<RunPath, "from">[] | undefined;
  /** The number of datagrams dropped because the process was too busy to read them. */
  readonly dropped?: number | undefined;
  /** The fraction of the time in which the process was busy. */
  readonly busyRate?: number | undefined;
}

/** How well a process kept up with incoming traffic. */
export interface ReceiverLoad {
  readonly busyRate: number;
  /** The fraction of arriving datagrams that overflowed its buffer. */
  readonly droppedRate: number;
  /** The fraction of segments lost on the way to the process or in its buffer. */
  readonly lostRate: number;
}

/**
 * Determines what limits a path's rate. A sender can't distinguish a slow network from a slow
 * receiver, since both cause loss and delay. The receiver counts as the bottleneck if it was busy
 * all the time, or if its buffer caused at least half of the loss.
 */
export function determinePathLimit(
  limitedBy: PathLimit,
  { busyRate, droppedRate, lostRate }: ReceiverLoad,
): PathLimit {
  if (limitedBy !== "path") return limitedBy;
  const isBufferFull = droppedRate > 0 && droppedRate >= lostRate / 2;
  return busyRate >= CPU_BOUND_THRESHOLD || isBufferFull ? "receiver" : "path";
}

/** The maximum number of reported paths: a full mesh of 50 processes. */
const MAX_PATHS = 50 * 49;

/**
 * If a path has less than this share of the highest rate, its sender is assumed not to multicast.
 */
const MIN_RATE_SHARE = 1 / 100;

/** Returns the paths that carried multicasts, bottlenecks first. */
export function combinePaths(
  measurements: readonly PathMeasurements[],
  processCount: number,
): RunPath[] {
  const receiverLoads = new Map(
    measurements.map((
      measurement,
    ) => [measurement.process, estimateReceiverLoad(measurement, measurements)]),
  );
  const paths = measurements.flatMap(({ process: from, paths = [] }) =>
    paths.filter(({ to }) => to !== from && to < processCount).map((path): RunPath => {
      const receiverLoad = receiverLoads.get(path.to);
      const limitedBy = receiverLoad
        ? determinePathLimit(path.limitedBy, receiverLoad)
        : path.limitedBy;
      return { from, ...roundPath(path), limitedBy };
    })
  );
  const highestRate = Math.max(...paths.map(({ bytesPerSecond }) => bytesPerSecond));
  return paths.filter(({ bytesPerSecond }) => bytesPerSecond >= MIN_RATE_SHARE * highestRate).sort((
    a,
    b,
  ) =>
    Number(isThrottled(b)) - Number(isThrottled(a)) || a.bytesPerSecond - b.bytesPerSecond ||
    (b.roundTripMs ?? 0) - (a.roundTripMs ?? 0)
  ).slice(0, MAX_PATHS);
}

/** Estimates a receiver's load, assuming that each process sends about equally to all others. */
function estimateReceiverLoad(
  { process, dropped = 0, busyRate = 0 }: PathMeasurements,
  measurements: readonly PathMeasurements[],
): ReceiverLoad {
  const senders = measurements.filter((measurement) => measurement.process !== process);
  const sentCount = sumBy(senders, ({ datagrams }) => datagrams);
  const arrivalCount = Math.max(1, dropped, sentCount / Math.max(1, senders.length));
  const paths = senders.flatMap((measurement) =>
    measurement.paths?.filter(({ to }) => to === process) ?? []
  );
  const totalLossRate = sumBy(paths, ({ lostRate }) => lostRate);
  return {
    busyRate,
    droppedRate: dropped / arrivalCount,
    lostRate: totalLossRate / Math.max(1, paths.length),
  };
}
