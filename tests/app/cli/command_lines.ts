/** Parses the command lines that appear in a text, as the program would. */

import assert from "node:assert/strict";
import { COMMANDS } from "../../../main.ts";
import { findTopic } from "../../../src/app/cli/topics.ts";
import { parseOptions } from "../../../src/cli/parse_options.ts";
import { shellSplit } from "../../../src/os/shell_quote.ts";

/**
 * Checks that the program accepts `line`: `mpcomm`, a command of one or two words, and compatible
 * options.
 */
export async function assertCommandLine(line: string): Promise<void> {
  const [program, ...words] = shellSplit(line);
  assert.equal(program, "mpcomm", line);
  const [first, second, ...others] = words;
  if (first === "help" && second !== undefined) {
    const topicOrCommand = [second, ...others].filter((word) => !word.startsWith("-")).join(" ");
    assert.ok(findTopic(topicOrCommand) ?? COMMANDS[topicOrCommand], line);
    const options = others.filter((word) => word.startsWith("-"));
    parseOptions((await COMMANDS["help"]!.load()).command, options);
    return;
  }
  const name = [`${first} ${second}`, `${first}`].find((name) => Object.hasOwn(COMMANDS, name));
  assert.ok(name !== undefined, line);
  const rest = words.slice(name.split(" ").length);
  if (["--help", "--help-all"].includes(rest.join(" "))) return;
  parseOptions((await COMMANDS[name]!.load()).command, rest);
}

/** All options that some command has. */
export async function allOptions(commands: readonly string[]): Promise<ReadonlySet<string>> {
  const options = new Set<string>();
  for (const name of commands) {
    const { command } = await COMMANDS[name]!.load();
    for (const word of command.parser.leadingNames) options.add(word);
  }
  return options;
}
