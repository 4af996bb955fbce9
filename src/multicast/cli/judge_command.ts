/**
 * `mpcomm judge`: was a replicated store linearizable?
 *
 * @module
 */

import { merge, object } from "@optique/core/constructs";
import { text } from "@optique/core/message";
import { multiple } from "@optique/core/modifiers";
import { argument } from "@optique/core/primitives";
import type { Command } from "../../core/cli/command.ts";
import { outputOptions } from "../../core/cli/options.ts";
import { file } from "../../core/cli/values/path.ts";
import type { JudgeOptions } from "./run_judge.ts";

const parser = merge(
  object("Arguments", {
    files: multiple(
      argument(file(), {
        description: [text("What clients noted; several files are one history")],
        errors: { endOfInput: [text("FILE is missing: what the clients noted")] },
      }),
      { min: 1, errors: { tooFew: [text("FILE is missing: what the clients noted")] } },
    ),
  }),
  outputOptions,
);

export const command: Command<JudgeOptions> = {
  usage: ["judge FILE... [OPTIONS]"],
  description: [
    "Says whether a replicated store or counter answered its clients as if there were one copy: " +
    "did each read find the latest write? (It is then called linearizable.) If not, it names the " +
    "operations that contradict each other.",
    "Each client notes what it asked and what was answered, one JSON object a line, in any " +
    "language:",
    // With blanks, where lines may break.
    '{"client": "c1", "op": "put", "key": "x", "value": 1, "start": 12.001, "end": 12.004}',
    "op is get, put, delete, cas (with old, and result: true or false) or add. start and end are " +
    "times by one clock, in any unit. Without an answer there is no end. What certainly didn't " +
    'happen has "failed":true. docs/judge.md has the details.',
    "Exit code 3: it wasn't linearizable. Exit code 1: the files aren't enough to tell, or it " +
    "would take too long.",
  ],
  parser,
  examples: {
    "judge history.jsonl": "one file",
    "judge c1.jsonl c2.jsonl c3.jsonl": "a file for each client",
    "judge history.jsonl --json": "the verdict as a JSON object, for a script",
  },
  async run(options, terminal) {
    return await (await import("./run_judge.ts")).runJudge(options, terminal);
  },
};
