/** Parsers for paths. Each command checks for itself whether a path exists. */

import type { Suggestion } from "@optique/core/parser";
import type { ValueParser } from "@optique/core/valueparser";
import { checkValidUtf8, quote } from "../quote.ts";
import { valueParser } from "./value_parser.ts";

/**
 * Validates a path. A leading hyphen is rejected, because it usually means that the user forgot the
 * value and the text is the next option.
 *
 * @throws {SyntaxError} if the path is empty, starts with a hyphen, contains NUL or isn't valid
 * UTF-8.
 */
export function parsePath(text: string): string {
  if (text === "") throw new SyntaxError("The name of a file or folder is empty");
  if (text.startsWith("-")) {
    throw new SyntaxError(`${quote(text)} looks like an option: write ./${text} for a file`);
  }
  if (text.includes("\0")) throw new SyntaxError(`${quote(text)} can't be the name of a file`);
  checkValidUtf8(text);
  return text;
}

export function file(metavar: "FILE" | "CONFIG" = "FILE"): ValueParser<"sync", string> {
  return pathParser(metavar, "file");
}

export function directory(): ValueParser<"sync", string> {
  return pathParser("DIR", "directory");
}

/** Returns a suggestion that makes the shell complete paths. */
export function completePath(prefix: string, type: "file" | "directory"): Suggestion {
  return { kind: "file", type, pattern: prefix };
}

function pathParser(metavar: "FILE" | "CONFIG" | "DIR", type: "file" | "directory") {
  return valueParser({
    metavar,
    example: "name",
    parse: parsePath,
    format: String,
    complete: (prefix) => [completePath(prefix, type)],
  });
}
