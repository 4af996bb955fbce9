/** Converts faults and violations to steps. Doesn't use the DOM. */

import { propertyTitle } from "../../../base/property_title.ts";
import type { FaultSpan, TracedFault } from "../../../history/network_trace.ts";
import type { SimulatedRunReport } from "../../simulated_run.ts";
import { describeLinks } from "../lanes/fault_bars.ts";
import type { LocatedViolation } from "../lanes/violation_marks.ts";
import { sortByTime, type Step } from "./step.ts";

type Fault = FaultSpan | TracedFault;

/**
 * The step text for the start and the end of each kind of fault; null if there is no such step. A
 * process name is put before the text, and link names after it.
 */
const FAULT_TEXTS: Readonly<
  Record<Fault["kind"], readonly [started: string | null, ended: string | null]>
> = {
  late: [null, "started"],
  crash: ["crashed", "restarted"],
  leave: ["left", "rejoined"],
  pause: ["was paused", "resumed"],
  slow: ["became slow", "was no longer slow"],
  cut: ["links cut", "links work again"],
  partition: ["links cut", "links work again"],
  clog: ["links slowed down", "links no longer slow"],
  store: ["could no longer write to its disk", "could write to its disk again"],
  clock: ["had its clock changed", null],
  restore: ["had its store restored from a backup", null],
  deletion: ["had messages deleted from its store", null],
};

/**
 * The steps of faults. Starts and ends are separate, because among steps with equal times the ends
 * must sort before the protocol's steps, and the starts after them.
 */
export interface FaultSteps {
  readonly started: readonly Step[];
  readonly ended: readonly Step[];
}

/**
 * Returns the steps for the start and the end of each fault.
 *
 * @param nameOf Names the affected process or links.
 * @param toStepProcess Converts a fault's process to the process number that steps use.
 */
export function buildFaultSteps<F extends Fault>(
  faults: readonly F[],
  nameOf: (fault: F) => string,
  toStepProcess: (process: number | null) => number = Number,
): FaultSteps {
  const makeStep = (fault: F, at: number | null, text: string | null): Step[] => {
    const { links, process } = fault;
    if (at === null || text === null) return [];
    const endpoints = new Set(
      links.flatMap(({ from, to }) => [toStepProcess(from), toStepProcess(to)]),
    );
    const name = nameOf(fault);
    return links.length > 0
      ? [{ at, processes: [...endpoints], kind: "fault", text: `${text}: ${name}` }]
      : [{ at, processes: [toStepProcess(process)], kind: "fault", text: `${name} ${text}` }];
  };
  return {
    started: faults.flatMap((fault) => makeStep(fault, fault.at, FAULT_TEXTS[fault.kind][0])),
    ended: faults.flatMap((fault) => makeStep(fault, fault.end, FAULT_TEXTS[fault.kind][1])),
  };
}

/**
 * Merges the protocol steps, faults and violations of a simulated run in time order.
 *
 * @param violations The violations that have a position on the timeline.
 * @param names The process names, indexed by the process numbers that steps use.
 * @param toStepProcess Converts the process of a fault or violation to the process number that
 * steps use.
 */
export function buildSimulationSteps(
  { run, durationMs, healedAt, faults }: SimulatedRunReport,
  protocolSteps: readonly Step[],
  violations: readonly LocatedViolation[],
  names: readonly string[],
  toStepProcess: (process: number | null) => number = Number,
): Step[] {
  const nameOf = ({ links, process }: FaultSpan) =>
    links.length > 0 ? describeLinks(links, names) : names[toStepProcess(process)]!;
  const { started, ended } = buildFaultSteps(faults, nameOf, toStepProcess);
  const healed: Step = { at: healedAt, processes: [], kind: "fault", text: "the faults ended" };
  const violationSteps = run.properties.flatMap(({ property, sentence, isPromised }): Step[] => {
    if (sentence === null) return [];
    const located = violations.find((violation) => violation.property === property);
    return [{
      // Violations without a location come last.
      at: located?.at ?? durationMs,
      processes: located?.points.map(([process]) => toStepProcess(process)) ?? [],
      ...describeViolationStep(property, sentence, isPromised),
    }];
  });
  return sortByTime([...ended, healed, ...protocolSteps, ...started, ...violationSteps]);
}

/**
 * Returns the kind and text of a violation's step. If the property wasn't promised, the kind is
 * "fault", which is less important than "violation".
 */
export function describeViolationStep(
  property: string,
  description: string,
  isPromised: boolean,
): Pick<Step, "kind" | "text"> {
  const verdict = isPromised ? "was violated" : "does not hold (not promised)";
  return {
    kind: isPromised ? "violation" : "fault",
    text: `✗ ${propertyTitle(property)} ${verdict}: ${description}`,
  };
}
