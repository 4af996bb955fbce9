/** `mpcomm completion`: shell completions for this program's commands and options. */

import { bash, fish, type ShellCompletion, zsh } from "@optique/core/completion";
import { merge, object, or } from "@optique/core/constructs";
import { type InferValue, type Parser, suggest, type Suggestion } from "@optique/core/parser";
import { argument, command as subcommand, option } from "@optique/core/primitives";
import { text } from "@optique/core/message";
import type { Command, CommandEntry, CommandTable } from "../../cli/command.ts";
import { UsageError } from "../../cli/exit_codes.ts";
import { outputOptions, restArguments } from "../../cli/options.ts";
import { quote } from "../../cli/quote.ts";
import { anyText, valueParser } from "../../cli/values/value_parser.ts";
import { TOPICS } from "./topics.ts";

const SHELLS: ReadonlyMap<string, ShellCompletion> = new Map([
  ["bash", bash],
  ["zsh", zsh],
  ["fish", fish],
]);

/**
 * The completion script passes this argument before the words to complete. Users are unlikely to
 * type it by accident.
 */
const SUGGEST_MARKER = "next";

/** A parser that offers no completions. */
const EMPTY_PARSER = object({});

const parser = merge(
  object("Arguments", {
    shell: argument(
      valueParser({
        metavar: "SHELL",
        example: "bash",
        parse: parseShell,
        format: String,
        complete: () => SHELLS.keys(),
      }),
      {
        description: [text("bash, zsh or fish")],
        errors: { endOfInput: [text("SHELL is missing: bash, zsh or fish")] },
      },
    ),
    words: restArguments(anyText("WORD"), { hidden: true }),
  }),
  outputOptions,
);

/**
 * The options of `mpcomm completion`. The script passes {@linkcode SUGGEST_MARKER} and the words
 * before the cursor.
 */
export type CompletionOptions = InferValue<typeof parser>;

export const command: Command<CompletionOptions> = {
  usage: ["completion SHELL"],
  description: [
    "Prints a script that lets bash, zsh or fish complete mpcomm's commands, options and " +
    "values. Install it for new shells as described below, or load it into the current shell " +
    "with the line in the examples.",
    "For bash, save it as ~/.local/share/bash-completion/completions/mpcomm (this needs the " +
    "package bash-completion), or add the line in the example to ~/.bashrc.",
    "For zsh, save it as _mpcomm in a folder in fpath, such as ~/.zfunc, with " +
    "fpath+=(~/.zfunc) before compinit in ~/.zshrc. Or add the line in the example to " +
    "~/.zshrc, after compinit.",
    "For fish, save it as ~/.config/fish/completions/mpcomm.fish.",
  ],
  parser,
  examples: {
    "completion bash": 'in ~/.bashrc: eval "$(mpcomm completion bash)"',
    "completion zsh": 'in ~/.zshrc: eval "$(mpcomm completion zsh)"',
    "completion fish": "in config.fish: mpcomm completion fish | source",
  },
  check({ words: [marker, firstWord] }) {
    const isUnexpected = marker !== undefined &&
      (marker !== SUGGEST_MARKER || firstWord === undefined);
    if (isUnexpected) throw new UsageError(`unexpected argument ${quote(marker)}`);
  },
  async run(options, terminal, table) {
    const shell = SHELLS.get(options.shell);
    if (shell === undefined) throw new RangeError(`Unknown shell ${quote(options.shell)}`);
    const [marker, ...words] = options.words;
    if (marker !== undefined) {
      const suggestions = await suggestNext(words, table);
      // Print one suggestion per line. Optique emits separate line breaks for every shell except
      // zsh.
      const parts = [...shell.encodeSuggestions(suggestions)].filter((part) => part !== "\n");
      terminal.write(parts.map((part) => `${part}\n`).join(""));
      return 0;
    }
    // `--` keeps the words to complete from being parsed as options of this command.
    const script = shell.generateScript("mpcomm", [
      "completion",
      options.shell,
      SUGGEST_MARKER,
      "--",
    ]);
    terminal.event({ event: "completion", shell: options.shell, script });
    if (!terminal.json) terminal.write(`${script}\n`);
    return 0;
  },
};

/** Returns the completions of the last word, which may be incomplete or empty. */
export async function suggestNext(
  words: readonly string[],
  table: CommandTable,
): Promise<readonly Suggestion[]> {
  const [firstWord = "", ...laterWords] = words;
  if (laterWords.length > 0 && !Object.hasOwn(table, firstWord)) return [];
  return suggest(await buildProgramParser(table, words), [firstWord, ...laterWords]);
}

type AnyParser = Parser<"sync", unknown, unknown>;

/**
 * Builds a parser for the whole program. To keep completion fast, only the commands named in
 * `words` are loaded.
 */
async function buildProgramParser(
  table: CommandTable,
  words: readonly string[],
): Promise<AnyParser> {
  const [firstWord, secondWord] = words;
  const parsers = await Promise.all(
    Object.entries(table).filter(([name]) => !name.includes(" ")).map(async ([name, entry]) => {
      const subcommands = findSubcommands(name, table);
      const argsParser = name !== firstWord || words.length < 2
        ? EMPTY_PARSER
        : name === "help"
        ? buildHelpParser(table)
        : await buildCommandParser(entry, subcommands, words.length > 2 ? secondWord : undefined);
      return commandWithBrief(name, argsParser, entry.brief);
    }),
  );
  return anyOf([...parsers, option("-h", "--help"), option("--help-all"), option("--version")]);
}

/** Builds the parser for a command's arguments: its own options, or a subcommand. */
async function buildCommandParser(
  parent: CommandEntry,
  subcommands: CommandTable,
  chosenSubcommand: string | undefined,
): Promise<AnyParser> {
  const parsers = await Promise.all(
    Object.entries(subcommands).map(async ([word, entry]) =>
      commandWithBrief(
        word,
        word === chosenSubcommand ? await loadParser(entry) : EMPTY_PARSER,
        entry.brief,
      )
    ),
  );
  return anyOf([...parsers, await loadParser(parent)]);
}

async function loadParser({ load }: CommandEntry): Promise<AnyParser> {
  const { command } = await load();
  return command.documentedParser ?? command.parser;
}

/**
 * Builds the parser for the arguments of `help`: a command with an optional subcommand, or a topic.
 */
function buildHelpParser(table: CommandTable): AnyParser {
  const topics = Object.entries(TOPICS)
    .map(([name, { brief }]) => commandWithBrief(name, EMPTY_PARSER, brief));
  const commands = Object.entries(table).filter(([name]) => !name.includes(" "))
    .map(([name, { brief }]) => {
      const subcommandParsers = Object.entries(findSubcommands(name, table))
        .map(([word, entry]) => commandWithBrief(word, EMPTY_PARSER, entry.brief));
      return commandWithBrief(name, anyOf([...subcommandParsers, EMPTY_PARSER]), brief);
    });
  return anyOf([...topics, ...commands]);
}

/** Returns a command's subcommands, keyed by their second word. */
function findSubcommands(name: string, table: CommandTable): CommandTable {
  const subcommandEntries = Object.entries(table).filter(([child]) => child.startsWith(`${name} `));
  return Object.fromEntries(
    subcommandEntries.map(([child, entry]) => [child.slice(name.length + 1), entry]),
  );
}

function commandWithBrief(name: string, argsParser: AnyParser, brief: string): AnyParser {
  return subcommand(name, argsParser, { description: [text(brief)] });
}

/** Like `or`, for any number of parsers of any type. */
function anyOf(parsers: readonly AnyParser[]): AnyParser {
  return parsers.reduceRight((alternatives, parser) => or(parser, alternatives));
}

function parseShell(name: string): string {
  if (SHELLS.has(name)) return name;
  throw new RangeError(`No completion is available for ${quote(name)}: use bash, zsh or fish`);
}
