/** The README's table of assignments, as sections that a reader can type. */

import assert from "node:assert/strict";
import { type CommandLine, type Input, readPage, type Section } from "./page.ts";

/** What the last terminal of each row must print, and after how many typed lines. */
const EXPECTED: Readonly<Record<string, readonly [linesTyped: number, text: string]>> = {
  "ordered multicast": [1, "With lamport, "],
  chat: [1, "ben: hello"],
  "persistent multicast": [2, "ada: hello"],
  "token ring": [2, "You have the lock"],
  gossip: [2, "ben: hello"],
};

function codeSpans(cell: string): string[] {
  return [...cell.matchAll(/`([^`]+)`/g)].map(([, code]) => code!);
}

export function readAssignmentTable(readme: string): Section[] {
  const files = readPage(readme).flatMap(({ steps }) => steps).filter(({ type }) =>
    type === "file"
  );
  const lines = readme.split("\n");
  return Object.entries(EXPECTED).map(([heading, [linesTyped, text]]) => {
    const index = lines.findIndex((line) => line.startsWith(`| ${heading} `));
    assert.ok(index >= 0, `the README has no row for ${heading}`);
    const [, , commands, typed] = lines[index]!.split("|").map(codeSpans);
    const inputs = typed!.map((text): Input => ({ type: "type", text }))
      .toSpliced(linesTyped, 0, { type: "wait", text });
    const commandLines = commands!.map((command, i): CommandLine => ({
      command,
      inputs: i === commands!.length - 1 ? inputs : [],
      exitCode: 0,
      line: index + 1,
    }));
    return { heading, steps: [...files, { type: "run", lines: commandLines }] };
  });
}
