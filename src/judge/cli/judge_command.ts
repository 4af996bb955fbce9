/** `mpcomm judge`: checks histories for linearizability, or for an isolation level. */

import { merge, object } from "@optique/core/constructs";
import { text } from "@optique/core/message";
import { optional } from "@optique/core/modifiers";
import { option } from "@optique/core/primitives";
import type { Command } from "../../cli/command.ts";
import { outputOptions, restArguments } from "../../cli/options.ts";
import { parseKeyword, word } from "../../cli/values/keywords.ts";
import { completePath, file, parsePath } from "../../cli/values/path.ts";
import { valueParser } from "../../cli/values/value_parser.ts";
import { ELLE_MODELS, ISOLATION_LEVELS } from "../checkers/isolation/levels.ts";
import { MODEL_NAMES } from "../checkers/models.ts";
import type { JudgeOptions } from "./run_judge.ts";

const fileOrStdin = valueParser({
  metavar: "FILE",
  example: "name",
  parse: (text) => text === "-" ? text : parsePath(text),
  format: String,
  complete: (prefix) => [completePath(prefix, "file")],
});

/** JSON, or EDN's `nil`. A plain word is a string. */
function parseInitialValue(text: string): { readonly value: unknown } {
  if (text === "nil") return { value: null };
  try {
    return { value: JSON.parse(text) };
  } catch {
    if (/^[[{"]/.test(text)) throw new SyntaxError("expected JSON, such as [1,2], or a plain word");
    return { value: text.replace(/^:/, "") };
  }
}

const initialValue = valueParser({
  metavar: "VALUE",
  example: "0",
  parse: parseInitialValue,
  format: ({ value }) => JSON.stringify(value),
});

/** Also accepts Elle's names for the levels. */
const isolationLevel = valueParser({
  metavar: "LEVEL",
  example: "serializable",
  parse(text) {
    const model = ELLE_MODELS.get(text);
    if (model?.isExact) return model.level;
    return parseKeyword(text, { noun: "isolation level", keywords: ISOLATION_LEVELS });
  },
  format: String,
  complete: () => ISOLATION_LEVELS,
});

const parser = merge(
  object("Arguments", {
    files: restArguments(fileOrStdin, {
      description: [
        text("A history, optionally gzipped, or a folder with history.edn; - is stdin"),
      ],
    }),
  }),
  object("Options", {
    model: optional(
      option("--model", word({ metavar: "MODEL", noun: "model", keywords: MODEL_NAMES }), {
        description: [text(`${MODEL_NAMES.join(", ")} (default: inferred)`)],
      }),
    ),
    initial: optional(option("--initial", initialValue, {
      description: [text("Each key's value at the start, as JSON (default: the model's)")],
    })),
    isolation: optional(option("--isolation", isolationLevel, {
      description: [
        text(
          "The level for rw-register and list-append (default: strict-serializable, if checkable)",
        ),
      ],
    })),
    each: option("--each", {
      description: [text("Judge each log of operations by itself, instead of all as one history")],
    }),
    report: optional(option("--report", file(), {
      description: [text("Draw the histories in an HTML file")],
    })),
  }),
  outputOptions,
);

export const command: Command<JudgeOptions> = {
  usage: ["judge FILE... [OPTIONS]"],
  description: [
    "Checks the history of a replicated store, counter or lock for linearizability: did it behave " +
    "like a single copy, with each read seeing the latest write? If not, it names the operations " +
    "that contradict each other. Transactions are checked for an isolation level.",
    "It reads the histories of Jepsen and Maelstrom as EDN, JSON or a text log, each by itself. " +
    "Or each client, in any language, logs its operations, one JSON object per line:",
    // The spaces let the help wrap this line.
    '{"client": "c1", "op": "put", "key": "x", "value": 1, "start": 12.001, "end": 12.004}',
    '"op" is get, put, delete, cas (with "old", and "result": true or false), add, append, ' +
    'acquire, release or txn. "start" and "end" are times on one clock, in any unit. Omit "end" ' +
    'if there was no answer. Mark an operation that definitely had no effect with "failed":true. ' +
    "See docs/judge.md for details.",
    "Exit code 3: a history isn't linearizable. Exit code 1: it is incomplete or unreadable, its " +
    "model is unclear, or the check would take too long.",
  ],
  parser,
  examples: {
    "judge c1.jsonl c2.jsonl c3.jsonl": "one history, with a file for each client",
    "judge history.edn --report history.html": "a Jepsen history, with a drawing",
    "judge --model etcd run1.log run2.log": "two histories, with a table of verdicts",
    "judge history.jsonl --json": "the verdict as a JSON object, for a script",
  },
  async run(options, terminal) {
    return await (await import("./run_judge.ts")).runJudge(options, terminal);
  },
};
