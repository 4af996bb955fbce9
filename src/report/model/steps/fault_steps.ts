/**
 * Faults and violations as steps. No DOM here.
 *
 * @module
 */

import type { FaultSpan, TracedFault } from "../../../core/history/network_trace.ts";
import type { SimulatedWorld } from "../../simulated_run.ts";
import type { ShownBreach } from "../lanes/breaches.ts";
import { describeLinks } from "../lanes/fault_bars.ts";
import { inOrder, type Step } from "./step.ts";

/** A fault of any kind. */
type Fault = FaultSpan | TracedFault;

/** What is said when a fault begins and when it ends; null for nothing. The name of the process
 * comes first; those of links come last. */
const WORDS: Readonly<
  Record<Fault["kind"], readonly [began: string | null, ended: string | null]>
> = {
  late: [null, "started"],
  crash: ["crashed", "started again"],
  leave: ["left", "came back"],
  pause: ["was paused", "went on after a pause"],
  slow: ["became slow", "was no longer slow"],
  cut: ["links cut", "links work again"],
  partition: ["links cut", "links work again"],
  clog: ["links blocked", "links no longer blocked"],
  store: ["could no longer write to its disk", "could write to its disk again"],
  clock: ["had its clock changed", null],
  restore: ["had its store restored from a backup", null],
  deletion: ["had messages deleted from its store", null],
};

/** The steps of faults. At the same time, what a fault made impossible follows its end, and what was
 * still possible comes before its beginning. */
export interface FaultSteps {
  readonly began: readonly Step[];
  readonly ended: readonly Step[];
}

/**
 * The beginning and the end of each fault.
 *
 * @param nameOf Names the process or the links concerned.
 * @param numberOf The number of the process concerned, among those that steps name.
 */
export function faultSteps<F extends Fault>(
  faults: readonly F[],
  nameOf: (fault: F) => string,
  numberOf: (process: number | null) => number = Number,
): FaultSteps {
  const step = (fault: F, at: number | null, words: string | null): Step[] => {
    const { links, process } = fault;
    if (at === null || words === null) return [];
    const ends = new Set(links.flatMap(({ from, to }) => [numberOf(from), numberOf(to)]));
    const name = nameOf(fault);
    return links.length > 0
      ? [{ at, processes: [...ends], kind: "fault", words: `${words}: ${name}` }]
      : [{ at, processes: [numberOf(process)], kind: "fault", words: `${name} ${words}` }];
  };
  return {
    began: faults.flatMap((fault) => step(fault, fault.at, WORDS[fault.kind][0])),
    ended: faults.flatMap((fault) => step(fault, fault.end, WORDS[fault.kind][1])),
  };
}

/**
 * The steps of a simulated world, in order: what its processes did, its faults, and its violations.
 *
 * @param own What its processes did.
 * @param breaches Where the picture shows the violations.
 * @param names The processes, by the numbers that steps use.
 * @param numberOf The number of the process concerned by a fault or a violation.
 */
export function worldSteps(
  { run, durationMs, healedAt, faults }: SimulatedWorld,
  own: readonly Step[],
  breaches: readonly ShownBreach[],
  names: readonly string[],
  numberOf: (process: number | null) => number = Number,
): Step[] {
  const nameOf = ({ links, process }: FaultSpan) =>
    links.length > 0 ? describeLinks(links, names) : names[numberOf(process)]!;
  const { began, ended } = faultSteps(faults, nameOf, numberOf);
  const healed: Step = { at: healedAt, processes: [], kind: "fault", words: "the faults ended" };
  const broken = run.properties.flatMap(({ property, sentence, isPromised }): Step[] => {
    if (sentence === null) return [];
    const shown = breaches.find((breach) => breach.property === property);
    return [{
      // Those without a place come at the end.
      at: shown?.at ?? durationMs,
      processes: shown?.places.map(([process]) => numberOf(process)) ?? [],
      ...violationWords(property, sentence, isPromised),
    }];
  });
  return inOrder([...ended, healed, ...own, ...began, ...broken]);
}

/** What a step says of a violation. One that breaks no promise is as bad as a fault. */
export function violationWords(
  property: string,
  sentence: string,
  isPromised: boolean,
): Pick<Step, "kind" | "words"> {
  const verdict = isPromised ? "was violated" : "does not hold (not promised)";
  return {
    kind: isPromised ? "violation" : "fault",
    words: `✗ ${property} ${verdict}: ${sentence}`,
  };
}
