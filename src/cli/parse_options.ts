/** Parses a command's options and turns parser errors into one-line messages. */

import type { Message, MessageTerm } from "@optique/core/message";
import { parse } from "@optique/core/parser";
import { findSimilar } from "@optique/core/suggestion";
import { extractOptionNames } from "@optique/core/usage";
import type { Command } from "./command.ts";
import { UsageError } from "./exit_codes.ts";
import { findRenamedOptions, type OutputOptions } from "./options.ts";
import { oneLine, quote } from "./quote.ts";

/**
 * Parses and checks a command's options.
 *
 * @param subcommands The command's subcommands, to suggest for an unexpected argument.
 * @throws {UsageError} naming the invalid option.
 */
export function parseOptions<Options extends OutputOptions>(
  command: Command<Options>,
  args: readonly string[],
  subcommands: readonly string[] = [],
): Options {
  const result = parse(command.parser, command.normalize?.(args) ?? args);
  if (!result.success) {
    const knownNames = [...documentedNames(command), ...subcommands];
    const message = formatParseError(result.error, knownNames, command);
    throw new UsageError(useTypedNames(message, command, args));
  }
  command.check?.(result.value, args);
  return result.value;
}

/** Rewrites an error message so that it calls renamed options by the names that the user typed. */
export function useTypedNames(
  message: string,
  { parser }: Pick<Command, "parser">,
  args: readonly string[],
): string {
  const typedNames = args.map(optionName);
  const renamedOptions = findRenamedOptions(parser.usage);
  // Only whole words outside quotes are replaced: the user's own text stays as it is.
  return message.replace(/"(?:[^"\\]|\\.)*"|(?<!\S)--[a-z-]+/g, (word) => {
    if (typedNames.includes(word)) return word;
    const aliases = renamedOptions.find(({ name }) => name === word)?.aliases;
    return aliases?.find((alias) => typedNames.includes(alias)) ?? word;
  });
}

/** Returns a hint such as ` (did you mean "lab"?)` if `word` resembles a known one, or else "". */
function didYouMean(word: string, knownNames: Iterable<string>): string {
  const [suggestion] = findSimilar(word, knownNames, { maxDistance: 2 });
  return suggestion === undefined ? "" : ` (did you mean ${quote(suggestion)}?)`;
}

/** Returns the names to suggest for a typo. The aliases of renamed options are left out. */
function documentedNames({ parser }: Pick<Command, "parser">): string[] {
  const options = extractOptionNames(parser.usage, true);
  return [...parser.leadingNames].filter((name) => !name.startsWith("-") || options.has(name));
}

type CommandHints = Pick<Command, "foreignOptions" | "argumentHint">;

/** Formats Optique's message in this program's style: on one line, without a full stop. */
function formatParseError(
  message: Message,
  knownNames: readonly string[],
  hints: CommandHints,
): string {
  const [first, second] = message;
  if (
    first?.type === "text" && first.text.startsWith("Unexpected option or argument") &&
    second?.type === "value"
  ) {
    return describeUnexpected(second.value, knownNames, hints);
  }
  return oneLine(message.map(describeTerm).join("")).replace(/\.$/, "");
}

function describeUnexpected(
  word: string,
  knownNames: readonly string[],
  { foreignOptions = {}, argumentHint }: CommandHints,
): string {
  const name = optionName(word);
  if (Object.hasOwn(foreignOptions, name)) {
    return `unknown option ${quote(name)}: ${foreignOptions[name]}`;
  }
  if (!word.startsWith("-")) {
    if (knownNames.includes(word)) {
      return `unexpected argument ${quote(word)}: it must come before the options`;
    }
    const commands = knownNames.filter((candidate) => !candidate.startsWith("-"));
    const hint = argumentHint?.(word) ?? didYouMean(word, commands);
    return `unexpected argument ${quote(word)}${hint}`;
  }
  const options = knownNames.filter((candidate) => candidate.startsWith("--"));
  return `unknown option ${quote(name)}${didYouMean(name, options)}`;
}

function describeTerm(term: MessageTerm): string {
  switch (term.type) {
    case "text":
      return term.text;
    case "optionName":
      return term.optionName;
    case "optionNames":
      return term.optionNames.join("/");
    case "metavar":
      return term.metavar;
    case "value":
      return quote(term.value);
    case "values": // Conflicting arguments: show only the option names.
      return term.values.filter((word) => word.startsWith("--")).map(optionName).join(" ");
    case "envVar":
      return term.envVar;
    case "commandLine":
      return term.commandLine;
    case "lineBreak":
      return " ";
    case "url":
      return term.url.href;
  }
}

function optionName(word: string): string {
  return word.replace(/=.*$/s, "");
}
