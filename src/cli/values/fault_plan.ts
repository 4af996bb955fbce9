/**
 * Parses scheduled faults: `2@3s`, `2@3s-5s` and `0,1/2,3,4@2s-8s`, or comma-separated lists of one
 * kind. For `test`, a partition may have a shape: `one-way:0/1,2@2s-8s` or `ring:0,1,2,3,4@2s-8s`.
 */

import type { ValueParser } from "@optique/core/valueparser";
import {
  type FaultPlan,
  type IntervalFault,
  MIN_RING_SIZE,
  type PlannedDrop,
  type PlannedFault,
  type PlannedPartition,
  type PointFault,
  processesOf,
} from "../../base/fault_plan.ts";
import type { ProcessId } from "../../base/process.ts";
import { formatDuration, parseDuration, parseDurationRange } from "../../os/parse_quantity.ts";
import { quote } from "../quote.ts";
import { valueParser } from "./value_parser.ts";

/**
 * Matches `PROCESSES@TIME`. A time never contains a comma, so a comma after it starts the next
 * fault.
 */
const FAULT_PATTERN = /([\d,/]+)@([^@,]+)(?:,(?=[^@]*@)|$)/y;
/** Like `FAULT_PATTERN`, with an optional `SHAPE:` before the processes. */
const PARTITION_PATTERN = /((?:[a-z-]+:)?[\d,/]+)@([^@,]+)(?:,(?=[^@]*@)|$)/y;
const PARTITION_EXAMPLE = "0,1/2,3,4@2s-8s";
const DROP_EXAMPLE = "0/1@3s";
const LINK_PATTERN = /^(\d{1,3})\/(\d{1,3})$/;
const PROCESS_PATTERN = /^\d{1,3}$/;

/** The option for each kind of fault. */
export const PLAN_OPTIONS = {
  crashes: "--crash",
  restarts: "--restart",
  stops: "--stop",
  cuts: "--cut",
} as const satisfies Record<keyof FaultPlan, string>;

/** A value parser for faults at a point in time: `2@3s`, or `2,3@3s,4@5s`. */
export function pointFaults(): ValueParser<"sync", readonly PointFault[]> {
  return valueParser({
    metavar: "PROCESS@TIME,...",
    example: "2@3s",
    parse: parsePointFaults,
    format: (faults) =>
      faults.map(({ process, atMs }) => `${process}@${formatDuration(atMs)}`).join(","),
  });
}

/** A value parser for faults that last for an interval: `2@3s-5s`. */
export function intervalFaults(): ValueParser<"sync", readonly IntervalFault[]> {
  return valueParser({
    metavar: "PROCESS@FROM-UNTIL,...",
    example: "2@3s-5s",
    parse: parseIntervalFaults,
    format: (intervals) =>
      intervals.map((interval) => `${interval.process}@${formatInterval(interval)}`).join(","),
  });
}

/** A value parser for single losses on a link: `0/1@3s`. */
export function plannedDrops(): ValueParser<"sync", readonly PlannedDrop[]> {
  return valueParser({
    metavar: "FROM/TO@TIME,...",
    example: DROP_EXAMPLE,
    parse: parseDrops,
    format: (drops) =>
      drops.map(({ from, to, atMs }) => `${from}/${to}@${formatDuration(atMs)}`).join(","),
  });
}

function parseDrops(text: string): readonly PlannedDrop[] {
  const drops = splitFaults(text, DROP_EXAMPLE).map(([linkText, timeText]) => {
    const [from, to] = LINK_PATTERN.exec(linkText)?.slice(1).map(Number) ?? [];
    if (from === undefined || to === undefined || from === to) {
      throw new SyntaxError(
        `expected a sender and another process, such as ${DROP_EXAMPLE}, got ${quote(linkText)}`,
      );
    }
    return { from, to, atMs: parseDuration(timeText) };
  });
  return drops.sort((a, b) => a.atMs - b.atMs);
}

/** A value parser for partitions without a shape: `0,1/2,3,4@2s-8s`. */
export function plannedPartitions(): ValueParser<"sync", readonly PlannedPartition[]> {
  return partitionParser((text) => {
    const partitions = parsePartitions(text);
    const shape = partitions.find(({ shape }) => shape !== undefined)?.shape;
    if (shape === undefined) return partitions;
    throw new SyntaxError(
      `only 'mpcomm test' makes ${shape} cuts: specify sides, such as ${PARTITION_EXAMPLE}`,
    );
  });
}

/** A value parser for partitions of any shape. */
export function shapedPartitions(): ValueParser<"sync", readonly PlannedPartition[]> {
  return partitionParser(parsePartitions);
}

function partitionParser(
  parse: (text: string) => readonly PlannedPartition[],
): ValueParser<"sync", readonly PlannedPartition[]> {
  return valueParser({
    metavar: "PART/PART@FROM-UNTIL,...",
    example: PARTITION_EXAMPLE,
    parse,
    format: (partitions) => partitions.map(formatPartition).join(","),
  });
}

/** @throws {SyntaxError} quoting the text, if it is malformed. */
export function parsePointFaults(text: string): readonly PointFault[] {
  const faults = splitFaults(text, "2@3s").flatMap(([processText, timeText]) => {
    const atMs = parseDuration(timeText);
    return parseProcessList(processText).map((process) => ({ process, atMs }));
  });
  return faults.sort((a, b) => a.atMs - b.atMs);
}

/** @throws {SyntaxError} quoting the text, if it is malformed. */
export function parseIntervalFaults(text: string): readonly IntervalFault[] {
  const intervals = splitFaults(text, "2@3s-5s").flatMap(([processText, timeText]) => {
    const interval = parseInterval(timeText);
    return parseProcessList(processText).map((process) => ({ process, ...interval }));
  });
  return intervals.sort((a, b) => a.fromMs - b.fromMs);
}

/** @throws {SyntaxError} quoting the text, if it is malformed or puts a process on two sides. */
export function parsePartitions(text: string): readonly PlannedPartition[] {
  const partitions = splitFaults(text, PARTITION_EXAMPLE, PARTITION_PATTERN).map(
    ([processText, timeText]) => ({ ...parseParts(processText), ...parseInterval(timeText) }),
  );
  return partitions.sort((a, b) => a.fromMs - b.fromMs);
}

/** Parses the text before a partition's `@`. */
function parseParts(text: string): Pick<PlannedPartition, "shape" | "parts"> {
  const colon = text.indexOf(":");
  const shape = colon < 0 ? undefined : text.slice(0, colon);
  const parts = text.slice(colon + 1).split("/").map(parseProcessList);
  const allProcesses = parts.flat();
  const duplicate = allProcesses.find((process, index) => allProcesses.indexOf(process) !== index);
  if (duplicate !== undefined) {
    throw new SyntaxError(`Process ${duplicate} appears twice in ${quote(text)}`);
  }
  switch (shape) {
    case undefined:
      if (parts.length >= 2) return { parts };
      throw new SyntaxError(
        `${quote(text)} has only one side: specify two, such as ${PARTITION_EXAMPLE}`,
      );
    case "one-way":
      if (parts.length === 2) return { shape, parts };
      throw new SyntaxError(
        `${quote(text)} needs two sides, senders and receivers, such as one-way:0/1,2@2s-8s`,
      );
    case "ring":
      if (parts.length === 1 && allProcesses.length >= MIN_RING_SIZE) return { shape, parts };
      throw new SyntaxError(
        `${quote(text)} needs one list of at least ${MIN_RING_SIZE} processes, such as ` +
          "ring:0,1,2,3,4@2s-8s",
      );
    default:
      throw new SyntaxError(
        `unknown shape ${quote(shape)}: expected one-way or ring; for a bridge, leave a process ` +
          "out, as in 0,1/3,4@2s-8s",
      );
  }
}

/**
 * Checks that the fault plan is valid for a group of this size.
 *
 * @throws {RangeError} if a process doesn't exist, is killed or stopped while it is dead, or is
 * restarted while it is alive. The message starts with the option's name.
 */
export function checkPlan(plan: FaultPlan, groupSize: number): void {
  for (const [kind, option] of Object.entries(PLAN_OPTIONS)) {
    checkProcessesExist(option, plan[kind as keyof FaultPlan], groupSize);
  }
  const steps = [
    ...plan.crashes.map((fault) => ({ ...fault, option: PLAN_OPTIONS.crashes })),
    ...plan.restarts.map((fault) => ({ ...fault, option: PLAN_OPTIONS.restarts })),
    ...plan.stops.map(({ process, fromMs }) => (
      { process, atMs: fromMs, option: PLAN_OPTIONS.stops }
    )),
  ].sort((a, b) => a.atMs - b.atMs);
  const crashedProcesses = new Set<ProcessId>();
  for (const { process, atMs, option } of steps) {
    const isRestart = option === PLAN_OPTIONS.restarts;
    if (crashedProcesses.has(process) !== isRestart) {
      const [state, missingOption] = isRestart
        ? ["is alive", PLAN_OPTIONS.crashes]
        : ["is dead", PLAN_OPTIONS.restarts];
      throw new RangeError(
        `${option}: process ${process} ${state} at ${
          formatDuration(atMs)
        }: use ${missingOption} before that`,
      );
    }
    if (isRestart) crashedProcesses.delete(process);
    else if (option === PLAN_OPTIONS.crashes) crashedProcesses.add(process);
  }
}

/** @throws {RangeError} starting with the option's name, if a process isn't in the group. */
export function checkProcessesExist(
  optionName: string,
  faults: readonly (PlannedFault | PlannedDrop)[],
  groupSize: number,
): void {
  const process = faults.flatMap(processesOf).find((process) => process >= groupSize);
  if (process === undefined) return;
  throw new RangeError(
    `${optionName}: there is no process ${process}, only 0 to ${groupSize - 1}; a restarted ` +
      "process keeps its number here",
  );
}

function splitFaults(
  text: string,
  example: string,
  pattern = FAULT_PATTERN,
): (readonly [processText: string, timeText: string])[] {
  const faults: [string, string][] = [];
  pattern.lastIndex = 0;
  for (let position = 0; position < text.length; position = pattern.lastIndex) {
    const [, processText, timeText] = pattern.exec(text) ?? [];
    if (processText === undefined || timeText === undefined) break;
    faults.push([processText, timeText]);
  }
  if (faults.length > 0 && pattern.lastIndex === text.length) return faults;
  throw new SyntaxError(`expected processes and a time such as ${example}, got ${quote(text)}`);
}

function parseProcessList(text: string): readonly ProcessId[] {
  return text.split(",").map((digits) => {
    if (PROCESS_PATTERN.test(digits)) return Number(digits);
    throw new SyntaxError(`${quote(digits)} in ${quote(text)} is not the number of a process`);
  });
}

function parseInterval(text: string): Omit<IntervalFault, "process"> {
  const { minMs: fromMs, maxMs: untilMs } = parseDurationRange(text);
  if (fromMs < untilMs) return { fromMs, untilMs };
  throw new SyntaxError(`${quote(text)} is a single point in time: write a range such as 3s-5s`);
}

function formatPartition(partition: PlannedPartition): string {
  const prefix = partition.shape === undefined ? "" : `${partition.shape}:`;
  return `${prefix}${partition.parts.map(String).join("/")}@${formatInterval(partition)}`;
}

function formatInterval({ fromMs, untilMs }: Omit<IntervalFault, "process">): string {
  return `${formatDuration(fromMs)}-${formatDuration(untilMs)}`;
}
