/** The option `--pattern`, of the commands that read other programs' logs. */

import type { ValueParser } from "@optique/core/valueparser";
import { maybe } from "../../cli/options.ts";
import { valueParser } from "../../cli/values/value_parser.ts";
import { EntryPattern } from "../../base/entry_pattern.ts";

export function entryPattern(): ValueParser<"sync", EntryPattern> {
  return valueParser({
    metavar: "REGEX",
    example: "delivered (?<message>.*)",
    parse: (text) => new EntryPattern(text),
    format: ({ source }) => source,
  });
}

export function patternOption() {
  return {
    pattern: maybe(
      "--pattern",
      entryPattern(),
      "Compare only the log entries that match. Groups such as (?<message>.*) name their fields: " +
        "message, sender, seq, process",
    ),
  };
}
