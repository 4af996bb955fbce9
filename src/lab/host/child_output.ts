/** Reads the output of child processes line by line. */

const MAX_LINE_LENGTH = 65_536;

export async function readLines(
  stream: ReadableStream<Uint8Array>,
  onLine: (line: string) => void,
  afterChunk?: () => Promise<unknown> | undefined,
): Promise<void> {
  const decoder = new TextDecoder();
  let partialLine = "";
  for await (const bytes of stream) {
    const lines = (partialLine + decoder.decode(bytes, { stream: true })).split("\n");
    partialLine = lines.pop()!.slice(-MAX_LINE_LENGTH);
    for (const line of lines) onLine(line);
    await afterChunk?.();
  }
}

/**
 * Resolves to the first non-null result of `match`, or to null at the end of the stream. Keeps
 * draining the stream afterwards, so that the child process doesn't block.
 *
 * @param drainFrom Postpones that draining until it resolves.
 */
export async function findLine<T>(
  stream: ReadableStream<Uint8Array>,
  match: (line: string) => T | null,
  drainFrom?: Promise<unknown>,
): Promise<T | null> {
  const firstMatch = Promise.withResolvers<T | null>();
  let hasMatched = false;
  void readLines(stream, (line) => {
    const result = match(line);
    if (result === null) return;
    hasMatched = true;
    firstMatch.resolve(result);
  }, () => hasMatched ? drainFrom : undefined).then(() => firstMatch.resolve(null));
  return await firstMatch.promise;
}

/** Returns the tail of a process's output. */
export async function readTail(stream: ReadableStream<Uint8Array>): Promise<string> {
  let text = "";
  await readLines(stream, (line) => text = `${text}${line}\n`.slice(-MAX_LINE_LENGTH));
  return text;
}

// Deno colours its errors even if stderr isn't a terminal.
// deno-lint-ignore no-control-regex
const ANSI_STYLE_PATTERN = /\x1b\[[\d;]*m/g;

/**
 * Returns the last non-empty line, without the `mpcomm COMMAND: ` prefix. For a stack trace,
 * returns the line with the error message.
 */
export function extractErrorLine(text: string): string | null {
  const lines = text.replaceAll(ANSI_STYLE_PATTERN, "").split("\n").map((line) => line.trim());
  const line = /^at \S/.test(lines.findLast((line) => line !== "") ?? "")
    ? lines.findLast((line) => line.startsWith("error: ")) ?? ""
    : lines.findLast((line) => line !== "") ?? "";
  return line === "" ? null : line.replace(/^mpcomm [a-z ]+: /, "");
}
