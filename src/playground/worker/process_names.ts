/** All scenes call their processes p0, p1 and so on, whatever their simulators call them. */

import type { ProcessId } from "../../base/process.ts";
import type { FoundViolation } from "../../report/simulated_run.ts";

export function processName(process: ProcessId): string {
  return `p${process}`;
}

export function listProcessNames(count: number): string[] {
  return Array.from({ length: count }, (_, process) => processName(process));
}

/** @param noun What a checker calls a process, as in "node 2", or "node 0, 1" for several. */
export function renameProcesses(sentence: string, noun: "process" | "node"): string {
  return sentence.replaceAll(
    new RegExp(`\\b${noun} (\\d+(?:, \\d+(?![:\\d]))*)`, "g"),
    (_, numbers: string) => numbers.split(", ").map(Number).map(processName).join(", "),
  );
}

export function renameNodes(violations: readonly FoundViolation[]): FoundViolation[] {
  return violations.map((each) => ({ ...each, witness: renameProcesses(each.witness, "node") }));
}
