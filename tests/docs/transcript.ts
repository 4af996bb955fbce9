/** What a terminal shows below a command: the program's output, and the user's input. */

import { stripVTControlCharacters } from "node:util";
import { masked, MEASURED, type Varying } from "../cli/masked_output.ts";

/** A line that the program prints, or that the user types. */
export type TranscriptLine = { readonly type: "printed" | "typed"; readonly text: string };

/** A line behind a node's prompt, as in `ada> hello`. */
const PROMPT = /^[\w-]+> (.*)$/;

/** A request to `mpcomm member`, which has no prompt. */
const REQUEST = /^\{"multicast":.*$/;

/** A question of the program, and the answer behind it. */
const QUESTION = new RegExp(
  "^(" + [
    String.raw`Your name \(.*\)\?`,
    String.raw`Next node in the ring\? \[\w+\]`,
    String.raw`How many nodes to add .*\[0\]`,
    String.raw`Messages per peer \(0 to quit\):`,
  ].join("|") + ") ?(.*)$",
);

/** A fencing number, which starts from the time in microseconds. */
export const FENCE = /\b[1-9]\d{15}\b/g;

/** What may differ between a transcript and a run. Every other number must be the same. */
const VARYING: Varying = [
  // Times of day, and times since the start of a trace.
  [/\b(?:\d{4}-\d\d-\d\dT)?\d\d:\d\d:\d\d(?:\.\d{3})?/g, "#"],
  [/^ *\d+\.\d{4}(?= )/, "#"],
  // Measured durations and rates. A recent rate may be 0, but not that of a whole run.
  [/(?<=^latency .*)\d[\d.,]* (?:µs|ms|s)\b/g, "#"],
  [/\d[\d.,]* (?:ms|s)(?= ago\b)/g, "#"],
  [/(?<=per second: [^;]*)\d[\d.,]*(?= )/g, "#"],
  [/(?<=^delivered per second .*) [1-9][\d.,]*/g, " #"],
  // Ephemeral ports, and random seeds.
  [/(?<=\.\d+:)\d{5}\b/g, "#"],
  [/(?<=, seed )\d+/, "#"],
  // A ring may replace its token, which starts a new epoch. `facts_test.ts` checks that a page's
  // fencing numbers count up.
  [/^Token [1-9]\d* \(epoch [1-9]\d*\)/, "Token # (epoch #)"],
  [FENCE, "#"],
  ...MEASURED,
];

/** Among three nodes that all talk to each other, a rumor may come by way of the third. */
const DETOUR: Varying = [[/\(hops [12]\)$/, "(hops #)"]];

/** A restarted group has had a view change for each member that stopped while it had a majority. */
const LATER_VIEWS: Varying = [[/(?<="view","number":|running in view )[2-9]\b/, "#"]];

/** What may differ between the transcript of a command that isn't seeded, and a run. */
export function varyingIn(command: string): Varying {
  return [
    ...VARYING,
    ...command.includes(" --neighbors") ? [] : DETOUR,
    ...command.includes(" --machines") ? LATER_VIEWS : [],
  ];
}

/** Tells input from output. Empty lines and `...` say nothing about either. */
export function readTranscript(text: string): TranscriptLine[] {
  return text.split("\n").flatMap((line): TranscriptLine[] => {
    if (line.trim() === "" || line === "...") return [];
    const typed = PROMPT.exec(line)?.[1] ?? REQUEST.exec(line)?.[0];
    if (typed !== undefined) return [{ type: "typed", text: typed }];
    const [, question, answer] = QUESTION.exec(line) ?? [];
    if (question === undefined) return [{ type: "printed", text: line }];
    return [{ type: "printed", text: question }, { type: "typed", text: answer! }];
  });
}

/** How many lines of a command's `output` are `line`, apart from what varies between runs. */
export function countLines(output: string, line: string, command = ""): number {
  const [wanted] = comparableLines(line, command);
  if (wanted === undefined) return Infinity; // The program prints this line only in some runs.
  return comparableLines(output, command).filter((printed) => printed === wanted).length;
}

/** The masked lines, without answers to questions. A terminal overwrites its prompt after `\r`. */
function comparableLines(output: string, command: string): string[] {
  const lines = stripVTControlCharacters(output).split(/[\r\n]/)
    .map((line) => QUESTION.exec(line)?.[1] ?? line);
  return masked(lines.join("\n"), varyingIn(command)).map((line) => line.trim());
}
