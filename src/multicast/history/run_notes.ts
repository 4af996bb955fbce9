/**
 * The metadata in `run.json` that the checkers don't need: the processes' names, the run's cost,
 * and its provenance.
 *
 * The file is untrusted. Invalid fields are treated as absent.
 */

import { PATH_LIMITS, type PathLimit, type RunPath } from "../../base/path_state.ts";
import type { Millis, ProcessId } from "../../base/process.ts";
import { isIntegerIn, isObject, isTime, type JsonObject } from "../../history/json_values.ts";

const MAX_MESSAGES = 10_000_000;
const MAX_NAME_LENGTH = 128;
const MAX_FACTS = 64;
const MAX_FACT_LENGTH = 1000;
const MAX_COMMAND_LENGTH = 10_000;
const MAX_PATHS = 50 * 49;

export interface RunNotes {
  /** The intended number of messages per sender; null if unknown. */
  readonly messagesPerPeer: number | null;
  /** The number of processes that multicast, starting from process 0; null if all do. */
  readonly senders: number | null;
  /** Whether processes multicast as fast as they could, with no interval between messages. */
  readonly isUnpaced: boolean;
  /** Indexed by process number; null where unknown. */
  readonly names: readonly (string | null)[];
  /** Indexed by process number; null where unknown. */
  readonly regions: readonly (string | null)[];
  /** The minimum delays of emulated links; null if unknown. */
  readonly delaysMs: LinkDelays | null;
  /** The numbers of datagrams and bytes sent; null if unknown. */
  readonly datagrams: number | null;
  readonly bytes: number | null;
  /** The largest jump of a machine's clock during the run; null if there was none. */
  readonly clockJumpMs: Millis | null;
  /**
   * The number of datagrams dropped because a process was too busy to read them; null if unknown.
   */
  readonly overflowed: number | null;
  /** The measured network paths between the processes; empty if unknown. */
  readonly paths: readonly RunPath[];
  /**
   * The share of the time in which each process was busy, indexed by process number; empty if
   * unknown.
   */
  readonly busyRates: readonly (number | null)[];
  /** The number of corrupted deliveries per process, which the logs don't show. */
  readonly corrupted: readonly (readonly [process: ProcessId, count: number])[];
  /** The processes that exited during the run. The field name is part of the `run.json` format. */
  readonly ended: readonly ProcessId[];
  /** Descriptions of the processes' problems, each without a full stop. */
  readonly problems: readonly string[];
  /** The version of mpcomm that produced the run, and the command to repeat it. */
  readonly version: string | null;
  readonly command: string | null;
  /** Labeled facts for reports, such as the options and the seed. */
  readonly facts: readonly (readonly [name: string, value: string])[];
}

/** Extracts the notes from the metadata of a run with `processCount` processes. */
export function readRunNotes(
  metadata: JsonObject,
  processCount: number,
): RunNotes {
  const { command = metadata.replay, datagrams, bytes, isUnpaced } = metadata;
  const senders = readCount(metadata.senders, processCount - 1);
  return {
    messagesPerPeer: readCount(metadata.messagesPerPeer, MAX_MESSAGES),
    senders: senders === 0 ? null : senders,
    isUnpaced: isUnpaced === true,
    names: readNames(metadata.names, processCount),
    regions: readNames(metadata.regions, processCount),
    delaysMs: readDelays(metadata.delaysMs, processCount),
    datagrams: readCount(datagrams, Number.MAX_SAFE_INTEGER),
    bytes: readCount(bytes, Number.MAX_SAFE_INTEGER),
    clockJumpMs: isTime(metadata.clockJumpMs) ? metadata.clockJumpMs : null,
    overflowed: readCount(metadata.overflowed, Number.MAX_SAFE_INTEGER),
    paths: readPaths(metadata.paths, processCount),
    busyRates: readBusyRates(metadata.busyRates, processCount),
    corrupted: readCorruptedCounts(metadata.corrupted, processCount),
    ended: readList(metadata.ended, processCount)
      .flatMap((process) => readCount(process, processCount - 1) ?? []),
    problems: readList(metadata.problems, processCount)
      .flatMap((problem) => readText(problem, MAX_FACT_LENGTH) ?? []),
    version: readText(metadata.version, MAX_NAME_LENGTH),
    command: isCommand(command) ? command : null,
    facts: readFacts(metadata.facts),
  };
}

function readCount(value: unknown, max: number): number | null {
  return isIntegerIn(value, 0, max) ? value : null;
}

/** Accepts a string without line breaks or other control characters. */
function readText(value: unknown, maxLength: number): string | null {
  return typeof value === "string" && value !== "" && value.length <= maxLength &&
      !/[\p{Cc}\u2028\u2029]/u.test(value)
    ? value
    : null;
}

/** Accepts one string per process. */
function readNames(value: unknown, processCount: number): (string | null)[] {
  const list: readonly unknown[] = Array.isArray(value) && value.length === processCount
    ? value
    : [];
  return list.map((name) => readText(name, MAX_NAME_LENGTH));
}

function readDelays(value: unknown, processCount: number): LinkDelays | null {
  const isDelay = (delay: unknown) => delay === null || isTime(delay);
  const isRow = (row: unknown) =>
    Array.isArray(row) && row.length === processCount && row.every(isDelay);
  return Array.isArray(value) && value.length === processCount && value.every(isRow) ? value : null;
}

function readPaths(value: unknown, processCount: number): RunPath[] {
  return readList(value, MAX_PATHS).flatMap((path) => {
    if (!isObject(path)) return [];
    const { from, to, roundTripMs, bytesPerSecond, lostRate, datagramBytes, limitedBy } = path;
    const isPath = isIntegerIn(from, 0, processCount - 1) && isIntegerIn(to, 0, processCount - 1) &&
      (roundTripMs === null || isTime(roundTripMs)) && isTime(bytesPerSecond) &&
      isFraction(lostRate) &&
      isIntegerIn(datagramBytes, 0, Number.MAX_SAFE_INTEGER) && isPathLimit(limitedBy);
    if (!isPath) return [];
    return [{ from, to, roundTripMs, bytesPerSecond, lostRate, datagramBytes, limitedBy }];
  });
}

function isPathLimit(value: unknown): value is PathLimit {
  return (PATH_LIMITS as readonly unknown[]).includes(value);
}

function isFraction(value: unknown): value is number {
  return isTime(value) && value <= 1;
}

function readBusyRates(value: unknown, processCount: number): (number | null)[] {
  const rates = readList(value, processCount);
  return rates.length === processCount ? rates.map((rate) => isFraction(rate) ? rate : null) : [];
}

/** Returns the first `max` elements, or an empty list if the value isn't an array. */
function readList(value: unknown, max: number): unknown[] {
  return Array.isArray(value) ? value.slice(0, max) : [];
}

function readCorruptedCounts(
  value: unknown,
  processCount: number,
): (readonly [ProcessId, number])[] {
  return readList(value, processCount).flatMap((entry) => {
    const [process, count] = Array.isArray(entry) ? entry : [];
    const processId = readCount(process, processCount - 1);
    const corruptedCount = readCount(count, Number.MAX_SAFE_INTEGER);
    return processId === null || !corruptedCount ? [] : [[processId, corruptedCount] as const];
  });
}

/**
 * Accepts only a single mpcomm invocation without shell syntax, because users will run the command.
 */
function isCommand(value: unknown): value is string {
  return readText(value, MAX_COMMAND_LENGTH) !== null &&
    /^mpcomm( ([\w@%+=:,./-]+|('[^']*'|\\')+))*$/.test(value as string);
}

function readFacts(value: unknown): (readonly [string, string])[] {
  return readList(value, MAX_FACTS).flatMap((fact) => {
    if (!Array.isArray(fact) || fact.length !== 2) return [];
    const name = readText(fact[0], MAX_NAME_LENGTH);
    const content = readText(fact[1], MAX_FACT_LENGTH);
    return name === null || content === null ? [] : [[name, content] as const];
  });
}

/**
 * The minimum one-way delays in milliseconds: `delays[from][to]`; null on the diagonal and where
 * unknown.
 */
export type LinkDelays = readonly (readonly (Millis | null)[])[];
