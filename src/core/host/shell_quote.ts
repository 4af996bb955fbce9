/**
 * Words and command lines for a POSIX shell.
 *
 * ```ts
 * import { shellQuote } from "./shell_quote.ts";
 *
 * console.assert(shellQuote("it's") === `'it'\\''s'`);
 * console.assert(shellQuote("--port=5680") === "--port=5680");
 * ```
 *
 * @module
 */

/** Quotes a word if a shell would interpret it as more than a word. */
export function shellQuote(word: string): string {
  return /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;
}

/** A word in pieces: plain, in single quotes, in double quotes, or behind a backslash. */
const PIECE = /(\s+)|([^\s'"\\]+)|'([^']*)'|"((?:[^"\\]|\\[^])*)"|\\([^])/y;

/**
 * The words of a command line, as a shell would take its quotes and backslashes. Nothing is expanded.
 *
 * @throws {SyntaxError} If a quote isn't closed.
 */
export function shellWords(line: string): string[] {
  const words: string[] = [];
  let isInWord = false;
  for (let at = 0; at < line.length; at = PIECE.lastIndex) {
    PIECE.lastIndex = at;
    const [whole, blank, plain, single, double, escaped] = PIECE.exec(line) ?? [];
    if (whole === undefined) throw new SyntaxError(`a ${line[at]} isn't closed`);
    const piece = plain ?? single ?? double?.replace(/\\([$`"\\])/g, "$1") ?? escaped;
    if (piece !== undefined) words.push((isInWord ? words.pop() : "") + piece);
    isInWord = blank === undefined;
  }
  return words;
}

/** Options with their values, as words; those without a value are left out. */
export function optionWords(
  options: Readonly<Record<`--${string}`, string | number | undefined>>,
): string[] {
  return Object.entries(options)
    .flatMap(([name, value]) => value === undefined ? [] : [name, String(value)]);
}

/** A command line that can be typed into a shell. */
export function commandLine(words: readonly string[]): string {
  return words.map(shellQuote).join(" ");
}
