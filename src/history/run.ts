/**
 * A run: the journals of a group that used one delivery order, and the metadata stored next to
 * them in `run.json`.
 *
 * ```json
 * {"processes":3,"incomplete":[2],"latencyOf":"last-delivery","seed":7}
 * ```
 */

import type { Millis, ProcessId } from "../base/process.ts";
import type { Journal } from "./journal.ts";
import { MAX_PROCESSES } from "./json_lines.ts";
import { isIntegerIn, parseObject } from "./json_values.ts";

/** The input of the checkers. */
export interface Run {
  /** The number of processes, which are numbered from 0. */
  readonly processes: number;
  /** The available journals. A process that crashed or never replied may have none. */
  readonly journals: ReadonlyMap<ProcessId, Journal>;
  /**
   * Processes that didn't reach the end of the run because they crashed, hung or were stopped.
   * Includes every process without a journal.
   */
  readonly incomplete: ReadonlySet<ProcessId>;
  /**
   * The incomplete processes whose journals are truncated. The name is part of the `run.json`
   * format, and is unrelated to a view's cut.
   */
  readonly cut?: ReadonlySet<ProcessId> | undefined;
  /**
   * The restarts: maps each restarted process's new number to its previous one. The name is part of
   * the `run.json` format.
   */
  readonly returns?: ReadonlyMap<ProcessId, ProcessId> | undefined;
  /** Returns a message's text. Only present for opaque entries, whose IDs mean nothing to users. */
  readonly textOf?: (sender: ProcessId, seq: number) => string;
}

/** Where delivery latency is measured: at the last process, or at the sender itself. */
export type LatencyEndpoint = "last-delivery" | "own-delivery";

/** The evidence that a machine was overloaded. The field names are part of the JSON output. */
export interface Overload {
  /** The mean share of the run in which a process was running or waiting for a processor. */
  readonly busyRate: number;
  /** The median time from a multicast to a receipt, minus the minimum delay of that link. */
  readonly latenessMs: Millis;
  /** The mean of those links' minimum delays; 0 without emulation. */
  readonly delayMs: Millis;
}

/** The properties of a run that its journals don't record. */
export interface RunInfo extends Omit<Run, "journals" | "textOf"> {
  /**
   * Where latency is measured. It can be `last-delivery` only if all processes share one machine's
   * clock.
   */
  readonly latencyOf: LatencyEndpoint;
  /**
   * The number of events written to each process's log, or null if unknown. A log with fewer events
   * was truncated.
   */
  readonly events?: readonly (number | null)[];
  /** Anything else to keep, such as the seed, interval and topology. */
  readonly metadata: Readonly<Record<string, unknown>>;
}

/** Formats a run's info as one line of JSON. Metadata can't override the other fields. */
export function formatRunInfo(info: RunInfo): string {
  return JSON.stringify({
    ...info.metadata,
    processes: info.processes,
    incomplete: sortProcesses(info.incomplete),
    ...(info.cut === undefined ? {} : { cut: sortProcesses(info.cut) }),
    ...(info.returns?.size ? { returns: [...info.returns] } : {}),
    latencyOf: info.latencyOf,
    events: info.events,
  }) + "\n";
}

function sortProcesses(processes: ReadonlySet<ProcessId>): ProcessId[] {
  return [...processes].sort((a, b) => a - b);
}

/**
 * The inverse of {@linkcode formatRunInfo}.
 *
 * @param defaults Used for fields missing from the text.
 * @throws {SyntaxError} if the text is not a JSON object.
 * @throws {RangeError} if a field is invalid or missing.
 */
export function parseRunInfo(
  text: string,
  defaults: Partial<Omit<RunInfo, "metadata">> = {},
): RunInfo {
  const {
    processes = defaults.processes,
    incomplete = defaults.incomplete && [...defaults.incomplete],
    cut,
    returns,
    latencyOf = defaults.latencyOf,
    events = [],
    ...metadata
  } = parseObject(text);
  if (!isIntegerIn(processes, 1, MAX_PROCESSES)) {
    throw new RangeError(`"processes" is not a whole number from 1 to ${MAX_PROCESSES}`);
  }
  const isProcessList = (value: unknown): value is ProcessId[] =>
    Array.isArray(value) && value.every((p) => isIntegerIn(p, 0, processes - 1));
  if (!isProcessList(incomplete)) {
    throw new RangeError(`"incomplete" is not a list of process numbers below ${processes}`);
  }
  if (cut !== undefined && !isProcessList(cut)) {
    throw new RangeError(`"cut" is not a list of process numbers below ${processes}`);
  }
  const isPair = (value: unknown) => isProcessList(value) && value.length === 2;
  if (returns !== undefined && !(Array.isArray(returns) && returns.every(isPair))) {
    throw new RangeError(`"returns" is not a list of pairs of process numbers below ${processes}`);
  }
  if (latencyOf !== "last-delivery" && latencyOf !== "own-delivery") {
    throw new RangeError(`"latencyOf" is neither "last-delivery" nor "own-delivery"`);
  }
  if (
    !Array.isArray(events) ||
    !events.every((count) => count === null || isIntegerIn(count, 0, Number.MAX_SAFE_INTEGER))
  ) {
    throw new RangeError(`"events" is not a list of whole numbers, or null for what is unknown`);
  }
  return {
    processes,
    incomplete: new Set(incomplete),
    ...(cut === undefined ? {} : { cut: new Set(cut) }),
    ...(returns === undefined ? {} : { returns: new Map(returns) }),
    latencyOf,
    events,
    metadata,
  };
}
