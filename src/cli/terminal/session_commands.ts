/**
 * The table of commands that users and scripts can send to a running node. It drives parsing, help
 * and suggestions for typos.
 */

import { findSimilar } from "@optique/core/suggestion";
import { UsageError } from "../exit_codes.ts";
import { quote } from "../quote.ts";
import type { SessionOutput } from "./session_output.ts";

export interface SessionCommand<Session> {
  /** The arguments as the help shows them; absent if the command takes none. */
  readonly argumentSyntax?: string;
  /** The description in the help. */
  readonly description?: string;
  /** Words that users may try instead. They get a suggestion, and don't run the command. */
  readonly synonyms?: readonly string[];
  /**
   * Runs the command. `rest` is everything after the command's name, including spaces. Throws a
   * UsageError to reject the command.
   */
  readonly run: (session: Session, rest: string) => void | Promise<void>;
}

interface SessionCommandsOptions {
  /** The command that sends text, which is suggested for a line that isn't a command. */
  readonly textCommand?: string;
}

/** From this length on, a word that is two edits away from a command counts as a typo. */
const LONG_WORD_LENGTH = 6;

/** Returns the command that a typed word names. Every prompt ignores case, and takes `exit` for `quit`. */
export function commandName(word: string): string {
  const name = word.trim().toLowerCase();
  return name === "exit" ? "quit" : name;
}

export class SessionCommands<Session extends { readonly output: SessionOutput }> {
  readonly #commands: ReadonlyMap<string, SessionCommand<Session>>;
  readonly #textCommand: string | undefined;

  /** The help lists the commands in the order of `commands`. */
  constructor(
    commands: Readonly<Record<string, SessionCommand<Session>>>,
    { textCommand }: SessionCommandsOptions = {},
  ) {
    this.#commands = new Map(Object.entries(commands));
    this.#textCommand = textCommand;
  }

  /** The syntax of each command, such as `add NAME`. */
  get usages(): readonly string[] {
    return Array.from(
      this.#commands,
      ([name, { argumentSyntax }]) =>
        argumentSyntax === undefined ? name : `${name} ${argumentSyntax}`,
    );
  }

  /** One line of help for each command. */
  get help(): readonly string[] {
    const { usages } = this;
    const usageWidth = Math.max(...usages.map((usage) => usage.length)) + 2;
    return Array.from(
      this.#commands.values(),
      ({ description }, i) => usages[i]!.padEnd(usageWidth) + description,
    );
  }

  find(word: string): SessionCommand<Session> | undefined {
    return this.#commands.get(word);
  }

  /** Returns the command name that is most similar to a misspelled one, if any. */
  findSimilarName(word: string): string | undefined {
    return findSimilar(word, [...this.#commands.keys()], { maxDistance: 2 })[0];
  }

  /** Runs the command in a line, or reports why it is invalid. */
  async execute(line: string, session: Session): Promise<void> {
    const [, word, rest = ""] = /^\s*(\S+)([^]*)$/.exec(line) ?? [];
    if (word === undefined) return;
    const name = commandName(word);
    const command = this.find(name);
    if (command === undefined) {
      return session.output.reject(word, `no command ${quote(word)}: ${this.#hint(word, rest)}`);
    }
    try {
      if (command.argumentSyntax === undefined && rest.trim() !== "") {
        throw new UsageError(`${name} takes no arguments`);
      }
      await command.run(session, rest);
    } catch (error) {
      if (!(error instanceof UsageError)) throw error;
      session.output.reject(name, error.message);
    }
  }

  /** Says what to type instead of a line whose first word isn't a command. */
  #hint(word: string, rest: string): string {
    if (word === "mpcomm") return "run that in another terminal";
    const name = this.#findIntendedName(word);
    const textCommand = this.#textCommand;
    if (textCommand === undefined || name === textCommand) {
      return name === undefined ? `use ${this.usages.join(", ")}` : `did you mean ${name}?`;
    }
    const line = `${textCommand} ${word}${rest.trimEnd()}`;
    // A line that `quote` shortens or escapes can't be typed as shown.
    const example = quote(line) === `"${line}"` ? line : `${textCommand} TEXT`;
    return name === undefined
      ? `to send it as text, type "${example}"; help lists the commands`
      : `did you mean ${name}? To send it as text, type "${example}"`;
  }

  /** Like {@linkcode findSimilarName}, for a word that may just as well be ordinary text. */
  #findIntendedName(word: string): string | undefined {
    const names = [...this.#commands.keys()];
    const typed = word.toLowerCase();
    // Two edits turn many short words into commands, such as "hello" into "help".
    const maxDistance = typed.length < LONG_WORD_LENGTH ? 1 : 2;
    return names.find((name) => this.find(name)!.synonyms?.includes(typed)) ??
      findSimilar(typed, names, { maxDistance })[0] ??
      names.find((name) => isAnagram(name, typed) || (typed.length > 2 && name.startsWith(typed)));
  }
}

function isAnagram(a: string, b: string): boolean {
  return a.length === b.length && [...a].sort().join("") === [...b].sort().join("");
}
