/** Helpers for declaring command-line options with Optique. */

import { object } from "@optique/core/constructs";
import { text } from "@optique/core/message";
import { map, multiple, optional, withDefault } from "@optique/core/modifiers";
import type { Parser, ParserContext } from "@optique/core/parser";
import { argument, type ArgumentOptions, option } from "@optique/core/primitives";
import type { OptionName, Usage, UsageTerm } from "@optique/core/usage";
import type { ValueParser } from "@optique/core/valueparser";
import { quote } from "./quote.ts";

/** The name of an option that has been renamed. See {@linkcode renamed}. */
export interface RenamedOption {
  readonly name: OptionName;
  readonly aliases: readonly OptionName[];
}

/** The name under which an option is declared. */
export type DeclaredName = OptionName | RenamedOption;

/**
 * Names an option that had other names in earlier releases, in this command or in another one. The
 * old names are still accepted as aliases, but the help, the man page and completions show only
 * `name`.
 */
export function renamed(name: OptionName, ...aliases: OptionName[]): RenamedOption {
  return { name, aliases };
}

/**
 * Without a fixed message, Optique searches all names for a suggestion whenever an option meets an
 * argument that is meant for another one. `parseOptions` makes its own suggestions.
 */
const NO_MATCH = [text("unknown option")];

/** Declares a required option. */
export function required<T>(
  declaredName: DeclaredName,
  value: ValueParser<"sync", T>,
  description: string,
) {
  return withAliases(declaredName, (name) =>
    option(name, value, {
      description: [text(description)],
      errors: { noMatch: NO_MATCH, missing: [text(`${name} is missing`)] },
    }));
}

/** Declares an option without a default. The description should explain what happens if it is omitted. */
export function maybe<T>(name: DeclaredName, value: ValueParser<"sync", T>, description: string) {
  return optional(valueOption(name, value, description));
}

/** Declares an option with a default. The help shows the default. */
export function defaulted<T>(
  name: DeclaredName,
  value: ValueParser<"sync", T>,
  defaultValue: NoInfer<T>,
  description: string,
) {
  return withDefault<"sync", T, unknown, T>(
    valueOption(name, value, description),
    () => defaultValue,
    { message: [text(value.format(defaultValue))] },
  );
}

/** Declares an optional positional argument. */
export function maybeArgument<T>(value: ValueParser<"sync", T>, description: string) {
  return optional(argument(value, { description: [text(description)] }));
}

/**
 * Declares the remaining positional arguments. Optique's `multiple` takes time quadratic in the
 * number of its items, so one item holds all words up to the next option, or all words after `--`.
 */
export function restArguments<T>(value: ValueParser<"sync", T>, options: ArgumentOptions) {
  const item = argument<"sync", unknown>(value, options);
  const parseFirstWord = item.parse.bind(item);
  item.parse = (context) => {
    const result = parseFirstWord(context);
    if (!result.success) return result;
    const { buffer, optionsTerminated } = result.next;
    const end = optionsTerminated ? -1 : buffer.findIndex((word) => word.startsWith("-"));
    const words = end < 0 ? buffer : buffer.slice(0, end);
    const parsed = [result.next.state!, ...words.map((word) => value.parse(word))];
    const values = parsed.filter((each) => each.success).map((each) => each.value);
    const state = parsed.find((each) => !each.success) ?? { success: true as const, value: values };
    // `consumed` omits the words, since Optique spreads it into a call, which overflows the stack.
    return { ...result, next: { ...result.next, buffer: buffer.slice(words.length), state } };
  };
  return map(multiple(item), (items) => items.flat() as readonly T[]);
}

/** The output options that every command has. */
export const outputOptions = object("Output", {
  json: toggle(
    ["--json"],
    "Print one JSON object per line on stdout; human-readable text goes to stderr",
  ),
  quiet: toggle(["--quiet"], "Print only results and errors"),
  noColor: toggle(["--no-color"], "Print without colours, as if NO_COLOR were set"),
  help: toggle(["-h", "--help"], "Print examples and the most used options"),
  helpAll: toggle(["--help-all"], "Print the full reference, with all options"),
});

/** The values of {@linkcode outputOptions}. */
export interface OutputOptions {
  /** Print events on stdout as JSON lines. */
  readonly json: boolean;
  /** Print only results and errors. */
  readonly quiet: boolean;
  /** Print without colors, even on a terminal. */
  readonly noColor: boolean;
}

/** Declares a Boolean flag. If several names are given, the help shows all of them. */
export function toggle(
  declaredName: readonly [OptionName, ...OptionName[]] | RenamedOption,
  description: string,
) {
  const createFlag = (...names: [OptionName, ...OptionName[]]) =>
    option(...names, {
      description: [text(description)],
      errors: {
        noMatch: NO_MATCH,
        unexpectedValue: (value) => [text(`${names.at(-1)} takes no value, got ${quote(value)}`)],
      },
    });
  return "aliases" in declaredName
    ? withAliases(declaredName, createFlag)
    : createFlag(...declaredName);
}

/** Declares an option that takes a value, for modifiers such as `multiple`. */
export function valueOption<T>(
  declaredName: DeclaredName,
  value: ValueParser<"sync", T>,
  description: string,
) {
  return withAliases(
    declaredName,
    (name) =>
      option(name, value, { description: [text(description)], errors: { noMatch: NO_MATCH } }),
  );
}

/** The renamed options, by their term in a parser's usage, which combinators pass on unchanged. */
const RENAMED_TERMS = new WeakMap<UsageTerm, RenamedOption>();

/** Returns the renamed options in a parser's usage. */
export function findRenamedOptions(usage: Usage): RenamedOption[] {
  return usage.flatMap((term) =>
    RENAMED_TERMS.get(term) ?? ("terms" in term ? findRenamedOptions(term.terms.flat()) : [])
  );
}

/**
 * Creates an option's parser and makes it accept the aliases. Optique's own aliases can't be hidden
 * from the help, so an alias is replaced with the standard name just before parsing.
 */
function withAliases<T, State>(
  declaredName: DeclaredName,
  create: (name: OptionName) => Parser<"sync", T, State>,
): Parser<"sync", T, State> {
  if (typeof declaredName === "string") return create(declaredName);
  const { name, aliases } = declaredName;
  const parser = create(name);
  for (const term of parser.usage) RENAMED_TERMS.set(term, declaredName);
  const parse = parser.parse.bind(parser);
  return Object.assign(parser, {
    leadingNames: new Set([name, ...aliases]),
    parse(context: ParserContext<State>) {
      const [arg = "", ...rest] = context.buffer;
      const alias = aliases.find((alias) => arg === alias || arg.startsWith(`${alias}=`));
      if (alias === undefined) return parse(context);
      return parse({ ...context, buffer: [name + arg.slice(alias.length), ...rest] });
    },
  });
}
