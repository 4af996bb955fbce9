/** Interprets the arguments of `mpcomm tokenring`: `[NAME] [ACTION] [COMMAND...]`. */

import { findSimilar } from "@optique/core/suggestion";
import { UsageError, withInputError } from "../../cli/exit_codes.ts";
import { givenName } from "../../cli/node_options.ts";
import { parseKeyword, parseName } from "../../cli/values/keywords.ts";
import { RING_COMMANDS } from "../wire/ring_control_messages.ts";

export const ACTIONS = [...RING_COMMANDS, "status"] as const;

type Action = typeof ACTIONS[number];

/** The arguments by position, and the value of `--name`. */
export interface RawArguments {
  readonly firstWord: string | undefined;
  readonly secondWord: string | undefined;
  readonly otherWords: readonly string[];
  readonly name: string | undefined;
}

export interface TokenringArguments {
  readonly name: string | undefined;
  readonly action: Action | undefined;
  readonly command: readonly string[];
}

/**
 * The first word is the node's name unless it is an action, so a node that is named like an action
 * needs `--name`. All words after the action belong to the command.
 *
 * @throws {UsageError} if the name or the action is invalid, or two names are given.
 */
export function interpretArguments(
  { firstWord, secondWord, otherWords, name }: RawArguments,
): TokenringArguments {
  if (firstWord === undefined) return { name, action: undefined, command: [] };
  // Next to --name, a word that resembles an action is more likely a typo than a second name.
  const isMisspelledAction = name !== undefined && firstWord !== name &&
    findSimilar(firstWord, ACTIONS, { maxDistance: 2 }).length > 0;
  if (isAction(firstWord) || isMisspelledAction) {
    const command = secondWord === undefined ? [] : [secondWord, ...otherWords];
    return { name, action: parseAction(firstWord), command };
  }
  return {
    name: givenName({ nameArgument: withInputError("NAME", () => parseName(firstWord)), name }),
    action: secondWord === undefined ? undefined : parseAction(secondWord),
    command: otherWords,
  };
}

function isAction(word: string): boolean {
  return ACTIONS.some((action) => action === word);
}

function parseAction(word: string): Action {
  return withInputError("ACTION", () => parseKeyword(word, { noun: "action", keywords: ACTIONS }));
}

/**
 * Rejects a name that follows the action, as in `status ada`. After `lock`, it couldn't be told
 * from a command.
 *
 * @throws {UsageError} showing the right order.
 */
export function checkNameComesFirst(
  { name, action, command }: TokenringArguments,
  args: readonly string[],
): void {
  if (name !== undefined || command.length === 0) return;
  const separatorIndex = args.indexOf("--");
  if (separatorIndex >= 0 && command.length < args.length - separatorIndex) return;
  throw new UsageError(`the node's name goes before the action: mpcomm tokenring NAME ${action}`);
}
