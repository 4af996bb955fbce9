/** `mpcomm judge`: checks the history of a replicated store for linearizability. */

import { merge, object } from "@optique/core/constructs";
import { text } from "@optique/core/message";
import { multiple } from "@optique/core/modifiers";
import { argument } from "@optique/core/primitives";
import type { Command } from "../../cli/command.ts";
import { outputOptions } from "../../cli/options.ts";
import { file } from "../../cli/values/path.ts";
import type { JudgeOptions } from "./run_judge.ts";

const parser = merge(
  object("Arguments", {
    files: multiple(
      argument(file(), {
        description: [text("The clients' operation logs; several files form one history")],
        errors: { endOfInput: [text("FILE is missing: the clients' operation log")] },
      }),
      { min: 1, errors: { tooFew: [text("FILE is missing: the clients' operation log")] } },
    ),
  }),
  outputOptions,
);

export const command: Command<JudgeOptions> = {
  usage: ["judge FILE... [OPTIONS]"],
  description: [
    "Checks the history of a replicated store or counter for linearizability: did it behave like " +
    "a single copy, with each read seeing the latest write? If not, it names the operations that " +
    "contradict each other.",
    "Each client, in any language, logs its requests and their results, one JSON object per line:",
    // The spaces let the help wrap this line.
    '{"client": "c1", "op": "put", "key": "x", "value": 1, "start": 12.001, "end": 12.004}',
    '"op" is get, put, delete, cas (with "old", and "result": true or false) or add. "start" and ' +
    '"end" are times on one clock, in any unit. Omit "end" if there was no answer. Mark an ' +
    'operation that definitely had no effect with "failed":true. See docs/judge.md for details.',
    "Exit code 3: the history isn't linearizable. Exit code 1: the logs are incomplete or " +
    "unreadable, or the check would take too long.",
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
