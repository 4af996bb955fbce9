/** The README, as sections that a reader can type. */

import assert from "node:assert/strict";
import { readPage, type Section } from "./page.ts";

/** What the last terminal of each assignment must print, and after how many of its inputs. */
const EXPECTED: readonly (readonly [inputsBefore: number, text: string])[] = [
  [1, "With lamport, "],
  [2, "ada: hello"],
  [1, "cem: hello"],
  [2, "You have the lock"],
  [1, "cem: hello"],
];

export function readReadme(markdown: string): Section[] {
  return readPage(markdown).flatMap((section) =>
    section.heading === "The assignments" ? splitAssignments(section) : [section]
  );
}

/** Gives each assignment its own section, because they use the same ports. */
function splitAssignments({ heading, steps }: Section): Section[] {
  const files = steps.filter((step) => step.type === "file");
  const blocks = steps.filter((step) => step.type === "run");
  assert.equal(blocks.length, EXPECTED.length);
  return blocks.map(({ lines }, i) => {
    const [inputsBefore, text] = EXPECTED[i]!;
    const last = lines.at(-1)!;
    const inputs = last.inputs.toSpliced(inputsBefore, 0, { type: "wait", text });
    return {
      heading,
      steps: [...files, { type: "run", lines: lines.with(-1, { ...last, inputs }) }],
    };
  });
}
