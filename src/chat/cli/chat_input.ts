/** Parses chat input into text to multicast and slash commands. */

import { quote } from "../../cli/quote.ts";
import { commandName, SessionCommands } from "../../cli/terminal/session_commands.ts";
import type { ChatOutput } from "./chat_output.ts";

/** The part of a chat session that commands act on. */
interface CommandTarget {
  readonly output: ChatOutput;
  setGenerating(isOn: boolean): void;
  listMembers(): void;
  startWithoutUnreachable(): Promise<void>;
  end(): void;
}

/** The commands, without their slash. */
export const CHAT_COMMANDS: SessionCommands<CommandTarget> = new SessionCommands({
  start: {
    description: "send random words at random times",
    run: (session) => session.setGenerating(true),
  },
  stop: { description: "stop sending them", run: (session) => session.setGenerating(false) },
  who: {
    description: "list the members, and how far away they are",
    run: (session) => session.listMembers(),
  },
  new: {
    description: "stop waiting, and chat without those who are gone for good",
    run: (session) => session.startWithoutUnreachable(),
  },
  help: { description: "list these commands", run: ({ output }) => output.help(CHAT_COMMANDS) },
  quit: { description: "leave the chat and exit", run: (session) => session.end() },
});

export type ChatInput =
  | { readonly type: "text"; readonly text: string }
  | { readonly type: "command"; readonly command: string }
  /** Invalid input; `reason` is shown to the user. */
  | { readonly type: "invalid"; readonly reason: string }
  | { readonly type: "empty" };

/**
 * Parses an input line. Surrounding whitespace is kept in text and ignored around a command. A
 * leading `//` stands for a literal slash.
 */
export function parseChatInput(line: string): ChatInput {
  if (line.trim() === "") return { type: "empty" };
  // A chat with the wrong secret asks for this line, and its prompt is the nearest place to paste.
  if (/^\s*echo mpcomm-secret-/.test(line)) {
    return { type: "invalid", reason: "not sent: type /quit, and paste the secret into the shell" };
  }
  if (line.startsWith("//")) return { type: "text", text: line.slice(1) };
  if (!line.startsWith("/")) return { type: "text", text: line };
  const [word = "", ...args] = line.slice(1).trim().split(/\s+/);
  const command = commandName(word);
  if (CHAT_COMMANDS.find(command) !== undefined) {
    if (args.length === 0) return { type: "command", command };
    return { type: "invalid", reason: `/${command} takes no arguments; not sent` };
  }
  const suggestion = CHAT_COMMANDS.findSimilarName(command);
  const hint = suggestion === undefined
    ? "/help lists the commands; to start a line with /, type //"
    : `did you mean /${suggestion}?`;
  return { type: "invalid", reason: `no command ${quote(`/${word}`)} (${hint}); not sent` };
}
