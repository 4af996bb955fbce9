/**
 * Quotes and splits command lines for a POSIX shell.
 *
 * ```ts
 * import { shellQuote } from "./shell_quote.ts";
 *
 * console.assert(shellQuote("it's") === `'it'\\''s'`);
 * console.assert(shellQuote("--port=5680") === "--port=5680");
 * ```
 */

/** Quotes a word if a shell would otherwise split or interpret it. */
export function shellQuote(word: string): string {
  return /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;
}

/** Matches whitespace or one piece of a word: unquoted, single-quoted, double-quoted or escaped. */
const WORD_PIECE = /(\s+)|([^\s'"\\]+)|'([^']*)'|"((?:[^"\\]|\\[^])*)"|\\([^])/y;

/**
 * Splits a command line, handling quotes and backslashes like a shell. Nothing is expanded.
 *
 * @throws {SyntaxError} if a quote isn't closed.
 */
export function shellSplit(line: string): string[] {
  const words: string[] = [];
  let isInWord = false;
  for (let offset = 0; offset < line.length; offset = WORD_PIECE.lastIndex) {
    WORD_PIECE.lastIndex = offset;
    const [match, whitespace, unquoted, singleQuoted, doubleQuoted, escaped] =
      WORD_PIECE.exec(line) ??
        [];
    if (match === undefined) throw new SyntaxError(`a ${line[offset]} isn't closed`);
    const piece = unquoted ?? singleQuoted ?? doubleQuoted?.replace(/\\([$`"\\])/g, "$1") ??
      escaped;
    if (piece !== undefined) words.push((isInWord ? words.pop() : "") + piece);
    isInWord = whitespace === undefined;
  }
  return words;
}

/** @throws {SyntaxError} if an argument is an operator that only a shell understands. */
export function rejectShellOperators(args: readonly string[]): void {
  const operator = args.find((word) => /^(?:&&|\|\|?|;|2?>|<)$/.test(word));
  if (operator !== undefined) {
    throw new SyntaxError(`${operator} needs a shell: use sh -c 'COMMAND'`);
  }
}

/** Converts options to arguments, omitting those whose value is undefined. */
export function optionArgs(
  options: Readonly<Record<`--${string}`, string | number | undefined>>,
): string[] {
  return Object.entries(options)
    .flatMap(([name, value]) => value === undefined ? [] : [name, String(value)]);
}

/** Joins arguments into a command line that can be pasted into a shell. */
export function commandLine(args: readonly string[]): string {
  return args.map(shellQuote).join(" ");
}
