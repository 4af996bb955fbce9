/** Adapts parse functions, which throw errors, to Optique's value parsers, which return errors. */

import { text } from "@optique/core/message";
import type { NonEmptyString } from "@optique/core/nonempty";
import type { Suggestion } from "@optique/core/parser";
import type { ValueParser } from "@optique/core/valueparser";

/** How to parse, format and complete one type of value. */
export interface ValueParserSpec<T> {
  /** The placeholder for the value in the help, such as `HOST:PORT`. */
  readonly metavar: NonEmptyString;
  /** Any valid input. */
  readonly example: string;
  /** Throws a RangeError or a SyntaxError with a one-line message if the text is invalid. */
  readonly parse: (text: string) => T;
  /** The inverse of `parse`. */
  readonly format: (value: T) => string;
  /** Shell completions. Strings that don't start with the prefix are filtered out. */
  readonly complete?: (prefix: string) => Iterable<string | Suggestion>;
}

export function anyText(metavar: NonEmptyString): ValueParser<"sync", string> {
  return valueParser({ metavar, example: "", parse: String, format: String });
}

/** Creates an Optique value parser. Only RangeErrors and SyntaxErrors become usage messages. */
export function valueParser<T>(spec: ValueParserSpec<T>): ValueParser<"sync", T> {
  return {
    mode: "sync",
    metavar: spec.metavar,
    placeholder: spec.parse(spec.example),
    format: spec.format,
    parse(input) {
      try {
        return { success: true, value: spec.parse(input) };
      } catch (error) {
        if (!(error instanceof RangeError || error instanceof SyntaxError)) throw error;
        return { success: false, error: [text(error.message)] };
      }
    },
    *suggest(prefix) {
      for (const suggestion of spec.complete?.(prefix) ?? []) {
        if (typeof suggestion !== "string") yield suggestion;
        else if (suggestion.startsWith(prefix)) yield { kind: "literal", text: suggestion };
      }
    },
  };
}
