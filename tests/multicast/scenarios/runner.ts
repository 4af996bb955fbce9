/**
 * Runs scenarios and compares their output with the recorded one.
 *
 * A scenario is a text file with comments, and blocks of a command, a line of dashes and its
 * output. The commands are explained in commands.ts. After an intended change,
 *
 * ```sh
 * deno test -A tests/multicast/scenarios -- --update     # or MPCOMM_UPDATE=1 deno test -A tests/multicast/scenarios
 * ```
 *
 * rewrites the outputs; explain in the commit why they changed. A new scenario is written without
 * outputs, and gets them the same way.
 *
 * Whatever the recorded output says, a scenario fails if a promised property is violated, a stop
 * marker overtakes messages, or a payload is corrupted.
 */

import { diff } from "node:util";
import {
  checkRun,
  firstViolatedVerdict,
  promised,
} from "../../../src/multicast/checkers/check_run.ts";
import { Interpreter } from "./commands.ts";
import { type Block, formatTranscript, parseTranscript } from "./transcript.ts";
import type { World } from "./world.ts";

export interface ScenarioResult {
  /** The scenario file with the actual outputs. */
  readonly text: string;
  /** The differences from the recorded outputs; empty if there are none. */
  readonly difference: string;
}

/**
 * Runs a scenario.
 *
 * @param name The scenario's name in error messages.
 * @throws {Error} A command is invalid, or a required property is violated.
 */
export function runScenario(name: string, text: string): ScenarioResult {
  const interpreter = new Interpreter();
  const blocks: Block[] = [];
  const differences: string[] = [];
  for (const block of withLocation(name, () => parseTranscript(text))) {
    if (block.command === "") {
      blocks.push(block);
      continue;
    }
    // A second group ends the first, which nothing can change any more.
    if (block.command.startsWith("group ")) {
      assertRequiredProperties(name, block.line, interpreter.world);
    }
    const { line, command } = block;
    const output = withLocation(`${name}:${line}: ${command}`, () => interpreter.execute(command));
    blocks.push({ ...block, output });
    const difference = diffLines(block.output ?? [], output);
    if (difference !== "") {
      differences.push(`${name}:${block.line}: ${block.command}\n${difference}`);
    }
  }
  assertRequiredProperties(name, blocks.at(-1)?.line ?? 1, interpreter.world);
  return { text: formatTranscript(blocks), difference: differences.join("\n\n") };
}

/** Runs an action, and prefixes its error with the location. */
function withLocation<T>(location: string, action: () => T): T {
  try {
    return action();
  } catch (error) {
    throw new Error(`${location}: ${(error as Error).message}`, { cause: error });
  }
}

function assertRequiredProperties(name: string, line: number, world: World | null): void {
  if (world === null) return;
  for (const { self, process } of world.members) {
    if (process.stopMarkerMismatches === 0) continue;
    throw new Error(`${name}:${line}: a stop marker overtook messages at process ${self}`);
  }
  const violation = firstViolatedVerdict(promised(world.settings.order), checkRun(world.run));
  if (violation === null) return;
  throw new Error(
    `${name}:${line}: ${violation.property} was violated: ${violation.witness!.sentence}`,
  );
}

/**
 * The lines of both, `-` before those that only `expected` has and `+` before those that only
 * `actual` has; empty if they are the same.
 */
function diffLines(expected: readonly string[], actual: readonly string[]): string {
  const lines = diff(expected, actual);
  if (lines.every(([side]) => side === 0)) return "";
  return lines.map(([side, line]) => `${side === 0 ? " " : side < 0 ? "+" : "-"} ${line}`).join(
    "\n",
  );
}
