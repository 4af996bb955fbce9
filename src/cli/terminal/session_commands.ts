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
  /**
   * Runs the command. `rest` is everything after the command's name, including spaces. Throws a
   * UsageError to reject the command.
   */
  readonly run: (session: Session, rest: string) => void | Promise<void>;
}

export class SessionCommands<Session extends { readonly output: SessionOutput }> {
  readonly #commands: ReadonlyMap<string, SessionCommand<Session>>;
  readonly #ignoresCase: boolean;

  /** The help lists the commands in the order of `commands`. */
  constructor(
    commands: Readonly<Record<string, SessionCommand<Session>>>,
    { ignoresCase = false } = {},
  ) {
    this.#commands = new Map(Object.entries(commands));
    this.#ignoresCase = ignoresCase;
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
    const name = this.#ignoresCase ? word.toLowerCase() : word;
    const command = this.find(name);
    if (command === undefined) return session.output.reject(word, this.describeUnknown(word));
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

  /** Returns the error message for an unknown command. */
  describeUnknown(word: string): string {
    const suggestion = this.findSimilarName(word);
    const hint = suggestion === undefined || suggestion === word
      ? `use ${this.usages.join(", ")}`
      : `did you mean ${suggestion}?`;
    return `no command ${quote(word)}: ${hint}`;
  }
}
