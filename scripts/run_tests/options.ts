/** The command line of the test tasks. */

import { parseArgs } from "node:util";
import { UsageError } from "../command_line.ts";

export const HELP: string = `\
Usage: deno task test [OPTION...] [PATH...]
       deno task test:system [OPTION...] [PATH...]
       deno task check

Runs the default suite, the system suite, or the static checks.
With a PATH, runs the tests in that file or folder, of either suite.

  --filter TEXT     Run only the tests whose names contain TEXT, or match /REGEXP/
  --coverage[=DIR]  Print the coverage of src, and write it to DIR (default: coverage)
                    as lcov.info and html/index.html
  -h, --help        Print this help

Other options, such as --fail-fast or --shuffle=7, are passed on to each process of deno test.
Join their values with "=". CONTRIBUTING.md lists the environment variables.
`;

/** What a command line asks for. */
export interface TestOptions {
  readonly task: "check" | "default" | "system" | "help";
  readonly paths: readonly string[];
  /** The options for `deno test`, including the filter. */
  readonly denoOptions: readonly string[];
  readonly filter: string | undefined;
  readonly coverageFolder: string | undefined;
}

/** These replace the output that the runner reads, or need a single process. */
const SINGLE_PROCESS_OPTION = /^--(?:reporter|junit-path|no-run|watch|inspect|coverage-)/;

/** Reads the arguments. `deno.json` puts `--check` or `--system` first for those tasks. */
export function readTestOptions(args: readonly string[]): TestOptions {
  const task = args[0] === "--check" ? "check" : args[0] === "--system" ? "system" : "default";
  const words = args.slice(task === "default" ? 0 : 1);
  const { values, positionals, tokens } = parseArgs({
    args: words,
    options: { filter: { type: "string" }, help: { type: "boolean", short: "h" } },
    strict: false,
    tokens: true,
  });
  const { filter, coverage, help } = values;
  if (task === "check" && words.length > 0 && help === undefined) {
    throw new UsageError("deno task check takes no arguments");
  }
  if (typeof filter === "boolean") throw new UsageError("--filter needs a value");
  if (coverage === "") throw new UsageError("--coverage= needs a folder");

  const denoOptions = tokens.flatMap((token) => {
    if (token.kind !== "option" || token.name === "coverage") return [];
    if (SINGLE_PROCESS_OPTION.test(token.rawName)) {
      throw new UsageError(`${token.rawName} works only with deno test -A PATH`);
    }
    return token.value === undefined ? token.rawName : `${token.rawName}=${token.value}`;
  });
  return {
    task: help === undefined ? task : "help",
    paths: positionals,
    denoOptions,
    filter,
    coverageFolder: typeof coverage === "boolean" ? "coverage" : coverage,
  };
}
