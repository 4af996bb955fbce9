/** Measurements of the network path from one process to another. */

import type { Millis, ProcessId } from "./process.ts";

/**
 * What limits a stream's throughput:
 *
 * - `sender`: the sender has nothing more to send, or its machine is busy.
 * - `start`: the stream ended before reaching the path's capacity.
 * - `path`: the network is saturated.
 * - `receiver`: the receiver can't keep up.
 */
export const PATH_LIMITS = ["sender", "start", "path", "receiver"] as const;

export type PathLimit = (typeof PATH_LIMITS)[number];

export interface PathState {
  /** The minimum round-trip time; null until one is measured. */
  readonly roundTripMs: Millis | null;
  /** The average goodput of this process's stream since it started. */
  readonly bytesPerSecond: number;
  /** The estimated loss rate. The name is part of the wire and JSON formats. */
  readonly lostRate: number;
  /** The largest datagram size in use. */
  readonly datagramBytes: number;
  /** What has limited the stream for most of the time. */
  readonly limitedBy: PathLimit;
}

/** Whether the path or the receiver limits the stream. */
export function isThrottled({ limitedBy }: PathState): boolean {
  return limitedBy === "path" || limitedBy === "receiver";
}

/**
 * A process that is busy for this fraction of the time counts as CPU-bound. For comparison, three
 * processes sending at full speed on two cores are only 65 to 82 % busy, because they wait for each
 * other.
 */
export const CPU_BOUND_THRESHOLD = 0.6;

/** The path between two processes of a run. */
export interface RunPath extends PathState {
  readonly from: ProcessId;
  readonly to: ProcessId;
}

/** Rounds a path's measurements for display and storage. */
export function roundPath<P extends PathState>(path: P): P {
  const round = (value: number, scale: number) => Math.round(value * scale) / scale;
  return {
    ...path,
    roundTripMs: path.roundTripMs === null ? null : round(path.roundTripMs, 1000),
    bytesPerSecond: Math.round(path.bytesPerSecond),
    lostRate: round(path.lostRate, 1e5),
  };
}

/**
 * Finds the member that limits all other senders. Each stream goes to every member, so one slow
 * receiver throttles all streams. That member's outgoing paths may be throttled too.
 *
 * @returns The member, or null if there is no candidate or more than one.
 */
export function findBottleneck(paths: readonly RunPath[]): ProcessId | null {
  const throttledPaths = paths.filter(isThrottled);
  const senders = new Set(paths.filter(hasTraffic).map(({ from }) => from));
  const candidates = [...new Set(throttledPaths.map(({ to }) => to))].filter((process) =>
    throttledPaths.every(({ from, to }) => from === process || to === process) &&
    [...senders].every((sender) =>
      sender === process || throttledPaths.some(({ from, to }) => from === sender && to === process)
    )
  );
  return candidates.length === 1 ? candidates[0]! : null;
}

function hasTraffic({ bytesPerSecond }: RunPath): boolean {
  return bytesPerSecond > 0;
}
